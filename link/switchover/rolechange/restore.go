package rolechange

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A restore on the cluster whose topic is truncated. Each step is stored before the next one begins, and none is computed again (rule T7):
// the ends of the frozen partitions, the other cluster's consent, the offsets to truncate to, the removed records in the quarantine topic,
// and the partitions' new role. After that the topic follows the other one.

// prepareRestore freezes the topic, has the other cluster hold its topic for this restore, and stores where the two logs part. Nothing is
// removed yet, so the topic can still become what it was (rule T1).
func (r *Runner) prepareRestore(ctx context.Context, m stored.Mirror) (time.Duration, error) {
	ends := stored.FrozenEnds(r.broker.Metadata.Image(), m.Topic, m.Rec.RoleChange.ID)
	if ends == nil {
		if err := r.freezeForRestore(ctx, m); err != nil {
			return restLong, err
		}
		return 0, nil
	}
	held, err := r.other.askHold(ctx, m)
	switch {
	case err != nil && isFinal(err):
		return r.cancelRestore(ctx, m, &failure{errcode.OfPeer(err), "the other cluster does not allow the restore", err})
	case err != nil:
		return restLong, &failure{errcode.OfPeer(err), "request the restore from the other cluster", err}
	}
	cuts, theirs, err := r.findTruncations(ctx, m, held, ends)
	switch {
	case err != nil && isFinal(err):
		return r.cancelRestore(ctx, m, &failure{errcode.OfPeer(err), "the histories cannot be compared", err})
	case err != nil:
		return restLong, &failure{errcode.OfPeer(err), "compare the histories", err}
	}
	caughtUp := fetchplan.RestoredCaughtUp(cuts, theirs, time.UnixMilli(held.StoppedMs), r.broker.Now())
	stored := make([]meta.RestoreCut, len(cuts))
	for p, c := range cuts {
		stored[p] = meta.RestoreCut{To: c.To, Tail: c.Tail, Groups: c.Groups, End: ends[p], Kept: c.Tail >= ends[p]}
	}
	bytes, err := leaders.TailBytes(ctx, r.broker.Broker, m.Topic, stored)
	if err != nil {
		return restLong, err
	}
	if err := r.broker.Partitions.Room(bytes); err != nil {
		return restLong, &failure{string(mirror.PolicyViolation), "find space for the removed records", err}
	}
	_, err = r.advance(ctx, m, mirror.CutsStored, func(rec *meta.Mirror) {
		rec.RoleChange.Cuts = stored
		rec.CaughtUpMs = caughtUp.UnixMilli()
		if bytes > 0 {
			rec.RoleChange.Quarantine = quarantine.Name(r.broker.Metadata.Image(), m.Topic, m.Rec.RoleChange.SinceMs)
		}
	})
	return 0, err
}

// freezeForRestore ends this cluster's own transactions on the topic (rule P6) and has the partitions store their ends.
func (r *Runner) freezeForRestore(ctx context.Context, m stored.Mirror) error {
	open, err := r.broker.open(ctx, m.Topic.Name)
	if err != nil {
		return err
	}
	if len(open) > 0 {
		if err := r.abortTransactions(ctx, m); err != nil {
			return err
		}
	}
	err = r.acting(m, func() error {
		if err := r.takeOverFreeze(ctx, m); err != nil {
			return err
		}
		return leaders.Freeze(ctx, r.broker.Broker, m)
	})
	if err != nil {
		return &failure{string(mirror.InternalError), "state the frozen ends", err}
	}
	return nil
}

// takeOverFreeze passes partitions that are still frozen for a reversal to the restore that has ended this reversal.
func (r *Runner) takeOverFreeze(ctx context.Context, m stored.Mirror) error {
	if m.Rec.RoleChange.From == "" {
		return nil
	}
	return leaders.Refreeze(ctx, r.broker.Broker, m)
}

// cancelRestore makes the topic what it was before, because the other cluster refuses. A topic that was frozen before the restore stays
// frozen: only an operator can decide that it accepts writes beside the mirror topic that was failed over (rule R1).
func (r *Runner) cancelRestore(ctx context.Context, m stored.Mirror, why *failure) (time.Duration, error) {
	if m.Rec.RoleChange.From != "" {
		return restLong, why
	}
	return 0, r.giveUp(ctx, m, why)
}

// findTruncations compares the logs of both clusters and decides where to truncate each partition. It requests the other cluster's
// leader epochs first, and then the batches below the divergence. ends limits this cluster's logs, unless it is nil.
func (r *Runner) findTruncations(ctx context.Context, m stored.Mirror, held protocol.HoldAnswer,
	ends []kafka.Offset) (cuts []fetchplan.Cut, theirs []fetchplan.LogFacts, err error) {
	if held.Partitions < m.Topic.Partitions {
		return nil, nil, kafka.Errorf(kafka.InvalidRequest,
			"The topic has %d partitions on this cluster and %d on the other cluster, and partitions cannot be removed.", m.Topic.Partitions,
			held.Partitions)
	}
	n := int(m.Topic.Partitions)
	common := make([]kafka.Offset, n)
	var mine []fetchplan.LogFacts
	for _, withBatches := range []bool{false, true} {
		var below []kafka.Offset
		if withBatches {
			below = common
		}
		if theirs, err = r.other.logs(ctx, m, n, below); err != nil {
			return nil, nil, err
		}
		if mine, err = r.localLogs(ctx, m, common); err != nil {
			return nil, nil, err
		}
		for p := range mine {
			if ends != nil {
				mine[p].End = ends[p]
			}
			if !withBatches {
				common[p] = fetchplan.Common(mine[p], theirs[p])
			}
		}
	}
	age := r.broker.Now().UnixMilli() - held.StoppedMs
	cuts = make([]fetchplan.Cut, n)
	for p := range cuts {
		unseen := held.Compacted && age > held.DeleteRetentionMs && theirs[p].CleanedTo > common[p]
		cuts[p] = fetchplan.FindTruncation(mine[p], theirs[p], common[p], unseen)
	}
	return cuts, theirs, nil
}

// restore truncates the topic and lets it follow the other one.
func (r *Runner) restore(ctx context.Context, img *meta.Image, m stored.Mirror) (time.Duration, error) {
	frozen := stored.Frozen(img, m.Rec)
	if frozen {
		// An operator may have released the other topic meanwhile, and it may be in another role by now.
		if _, err := r.other.askHold(ctx, m); err != nil {
			return restLong, &failure{errcode.OfPeer(err), "confirm the restore with the other cluster", err}
		}
	}
	if slices.ContainsFunc(m.Rec.RoleChange.Cuts, func(c meta.RestoreCut) bool { return !c.Kept }) && !plant.On("quarantine-skipped") {
		if err := r.quarantine(ctx, m); err != nil {
			return restLong, &failure{string(mirror.InternalError), "copy the records that will be removed", err}
		}
		return 0, nil
	}
	if frozen {
		if err := r.acting(m, func() error { return r.truncate(ctx, img, m) }); err != nil {
			return restLong, &failure{string(mirror.InternalError), "truncate the partitions", err}
		}
		r.link.Wake()
		return 0, nil
	}
	if p := r.link.Unfetched(ctx, m); p >= 0 {
		if problem, is := r.link.Blocked(); is {
			r.note(m, problem)
			return restLong, nil
		}
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: fmt.Sprintf("partition %d has not been fetched yet", p)})
		return restShort, nil
	}
	e := mirror.Restored
	if m.Rec.RoleChange.Paused {
		e = mirror.RestoredPaused
	}
	_, err := r.advance(ctx, m, e, nil)
	return 0, err
}

// truncate lowers group offsets as long as nothing has come from the other cluster (rule T8). Then it truncates the partitions and makes them
// mirrors, which are fetched from then on.
func (r *Runner) truncate(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	link := img.Links[r.id]
	if link == nil {
		return nil
	}
	groups, tos := make([]kafka.Offset, len(m.Rec.RoleChange.Cuts)), make([]kafka.Offset, len(m.Rec.RoleChange.Cuts))
	for p, c := range m.Rec.RoleChange.Cuts {
		groups[p], tos[p] = c.Groups, c.To
		if plant.On("restore-keeps-offsets") {
			groups[p] = c.End
		}
	}
	lowered, err := leaders.Clamp(ctx, r.broker.Broker, m, groups)
	if err != nil {
		return fmt.Errorf("clamp group offsets: %w", err)
	}
	if lowered > 0 {
		r.broker.Logger.Info("group offsets lowered to where a restore truncates", "link", r.name, "topic", m.Topic.Name, "offsets", lowered)
	}
	return leaders.Follow(ctx, r.broker.Broker, m, link.RemoteClusterID, tos)
}

// release tells the other cluster that its topic is no longer in use.
func (r *Runner) release(ctx context.Context, m stored.Mirror) error {
	rq := protocol.HoldRequest{RoleChange: m.Rec.RoleChange.ID, Topic: m.Topic.ID, Name: m.Topic.Name}
	_, err := ask(ctx, r.other, protocol.Release, m.Rec.SourceTopic, rq.Encode(), nothing)
	if err != nil && !isFinal(err) {
		return &failure{errcode.OfPeer(err), "release the topic on the other cluster", err}
	}
	if m.State == mirror.Stopped && m.Rec.RoleChange.Plain && r.untouched(m) {
		return r.forget(ctx, m)
	}
	err = r.change(ctx, m, func(change *meta.RoleChange) { change.Release = false })
	if err == nil {
		r.link.Note(m.Topic.ID, nil)
	}
	return err
}

// untouched reports whether a restore has ended before it made any partition a mirror.
func (r *Runner) untouched(m stored.Mirror) bool {
	states := r.broker.Metadata.Image().Partitions[m.Topic.ID]
	return m.Rec.RoleChange.Cuts == nil || states != nil &&
		!slices.ContainsFunc(states.List, func(p meta.Partition) bool { return len(p.Lineage) > 0 })
}
