package protect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// useEvery is how long a status believes that no client has used this cluster. That one has stays true until the next failover.
const useEvery = 2 * time.Second

// lastUse is the last answer of askUse, or of askTargetUse in a pair.
type lastUse struct {
	switching.Use
	failoverMs int64
	// compared has the topics whose loss only a comparison has found, after the failover at comparedMs.
	compared   []string
	comparedMs int64
	at         time.Time
}

// rememberUse gives a job the answer of ask. A status gets the last answer while that is recent, and otherwise waits only a moment.
func (r *Runner) rememberUse(ctx context.Context, job Job, ask func(context.Context, Job) (switching.Use, error)) error {
	r.mu.Lock()
	last := r.use
	r.mu.Unlock()
	now, failoverMs := r.Broker.Now(), job.State.Record.FailoverMs
	withCompared := func(use switching.Use) switching.Use {
		if job.Cached && last.comparedMs == failoverMs && len(use.Lost) == 0 {
			use.Lost = last.compared
		}
		return use
	}
	if job.Cached && last.failoverMs == failoverMs && (len(last.Topics)+len(last.Groups) > 0 || now.Sub(last.at) < useEvery) {
		job.Facts.Use = withCompared(last.Use)
		return nil
	}
	if job.Cached {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, useEvery)
		defer cancel()
	}
	use, err := ask(ctx, job)
	if err == nil && !use.Known { // nobody was asked, so the next status must try again
		return nil
	}
	if err != nil {
		use = switching.Use{}
	}
	job.Facts.Use = withCompared(use)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.use.Use, r.use.failoverMs, r.use.at = use, failoverMs, now
	return err
}

func (r *Runner) askUse(ctx context.Context, job Job) error {
	return r.rememberUse(ctx, job, r.useHere)
}

// useHere finds the topics that clients have written to since the failover, and the groups that have moved.
func (r *Runner) useHere(ctx context.Context, job Job) (_ switching.Use, err error) {
	mirrors := slices.DeleteFunc(job.mirrors(), func(m stored.Mirror) bool { return m.Rec == nil })
	use := switching.Use{Known: true}
	var positions []group.Position
	if use.Topics, err = replay.WrittenByClients(ctx, r.Broker, mirrors); err == nil {
		positions, err = leaders.Positions(ctx, r.Broker, mirrors)
	}
	for _, p := range positions {
		if hasMoved(job.State.Image, p) {
			use.Groups = append(use.Groups, p.Group)
		}
	}
	use.Groups = slices.Compact(slices.Sorted(slices.Values(use.Groups)))
	if err == nil && len(use.Topics) == 0 {
		if job.Cached && r.Remote.Health().Problem.Code != "" { // a status does not wait for a source that is down
			return switching.Use{}, nil
		}
		err = r.askSource(ctx, job.State, mirrors, &use)
	}
	return use, err
}

// noteLoss keeps the status from advising what the comparison of the records refuses.
func (r *Runner) noteLoss(failoverMs int64, topics []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.use.compared, r.use.comparedMs = topics, failoverMs
}

// askSource leaves out the groups that the source does not know: they have only ever read here, and a mirror topic serves them too. It then
// finds the topics that the source lacks, or of which it has less than was mirrored.
func (r *Runner) askSource(ctx context.Context, s switching.State, mirrors []stored.Mirror, use *switching.Use) error {
	src, err := r.Remote.KnownSource()
	if err != nil {
		return err
	}
	if len(use.Groups) > 0 {
		there, err := src.Groups(ctx)
		if err != nil {
			return fmt.Errorf("list the groups of the source: %w", err)
		}
		use.Groups = slices.DeleteFunc(use.Groups, func(name string) bool {
			theirs, maySync := strings.CutPrefix(name, settings.GroupPrefixOf(s.Link))
			return !maySync || !slices.Contains(there, theirs)
		})
	}
	gone, shorter, err := compareEnds(ctx, src, s.Image, mirrors)
	var lives []loss.Life
	for _, m := range mirrors {
		life := loss.Life{AppearedMs: m.Rec.AppearedMs, Exists: !gone[m.Topic.Name]}
		if !life.Exists {
			life.LostMs, life.Noticed = r.Broker.Now().UnixMilli(), true
		}
		lives = append(lives, life)
	}
	use.Gone = slices.Sorted(maps.Keys(gone))
	if _, mass := loss.MassOfTopics(lives); mass {
		maps.Copy(shorter, gone)
	}
	use.Lost = slices.Sorted(maps.Keys(shorter))
	return err
}

// compareEnds returns the topics that the source has deleted, and those that end there before the offset where mirroring stopped.
func compareEnds(ctx context.Context, src source.Client, img *meta.Image, mirrors []stored.Mirror) (gone, shorter map[string]bool, err error) {
	var asked []kafka.TopicPartition
	var of []stored.Mirror
	for _, m := range mirrors {
		for p, entry := range img.Partitions[m.Topic.ID].List {
			if entry.Stop != nil {
				asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(p)})
				of = append(of, m)
			}
		}
	}
	gone, shorter = map[string]bool{}, map[string]bool{}
	for i, end := range src.Ends(ctx, asked) {
		m, p := of[i], asked[i].Partition
		missing := kafka.CodeOf(end.Err) == kafka.UnknownTopicOrPartition
		switch id := m.Rec.SourceTopicID; {
		case missing && p == 0, end.Err == nil && !id.IsZero() && end.TopicID != id:
			gone[m.Topic.Name] = true
		case missing, end.Err == nil && end.Offset < img.Partitions[m.Topic.ID].List[p].Stop.Offset:
			shorter[m.Topic.Name] = true
		default:
			err = cmp.Or(err, end.Err)
		}
	}
	maps.DeleteFunc(shorter, func(name string, _ bool) bool { return gone[name] })
	return gone, shorter, err
}

// hasMoved takes both ends of the gap for one position. A group counts as moved if the failover has not recorded where it was.
func hasMoved(img *meta.Image, p group.Position) bool {
	id, partition := img.TopicIDs[p.TopicPartition.Topic], p.TopicPartition.Partition
	began, stop := stored.AtStop(img, img.Mirrors[id]), img.Partitions[id].List[partition].Stop
	if began == nil || stop == nil {
		return true
	}
	inGap := func(offset kafka.Offset) bool {
		return offset >= stop.Offset && offset <= max(stop.Offset, stop.GapEnd)
	}
	then, known := began.Groups[p.Group][partition]
	return !known || then != p.Offset && !(inGap(then) && inGap(p.Offset))
}

// dropChoices ends those of a false alarm. The topics have the records at their own offsets again.
func (r *Runner) dropChoices(ctx context.Context, failoverMs int64) error {
	for _, a := range stored.SetAside(r.image(), r.ID) {
		if a.Cause == meta.CauseHeld && !a.Settled && a.AtMs >= failoverMs {
			if err := aside.Settle(ctx, r.Broker, r.ID, a.Topic); err != nil {
				return err
			}
		}
	}
	return nil
}
