package protect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/replay"
	"github.com/hawserio/hawser/meta"
)

// useEvery is how long a status believes that no client has used this cluster. That one has stays true until the next failover.
const useEvery = 2 * time.Second

// lastUse is the last answer of askUse.
type lastUse struct {
	switching.Use
	failoverMs int64
	lostMs     int64 // the failover after which a comparison has found a loss on the source
	at         time.Time
}

// askUse finds the topics that clients have written to since the failover, and the groups that have moved.
func (r *Runner) askUse(ctx context.Context, job Job) (err error) {
	r.mu.Lock()
	last := r.use
	r.mu.Unlock()
	now, failoverMs := r.Broker.Now(), job.State.Record.FailoverMs
	if job.Cached && last.failoverMs == failoverMs && (len(last.Topics)+len(last.Groups) > 0 || now.Sub(last.at) < useEvery) {
		last.SourceLost = last.SourceLost || last.lostMs == failoverMs
		job.Facts.Use = last.Use
		return nil
	}
	if job.Cached {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, useEvery)
		defer cancel()
	}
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
	if err == nil && len(use.Topics)+len(use.Groups) == 0 {
		if job.Cached && r.Remote.Health().Problem.Code != "" { // a status does not wait for a source that is down
			return nil
		}
		use.SourceLost, err = r.endsEarlier(ctx, job.State.Image, mirrors)
	}
	if err != nil {
		use = switching.Use{}
	}
	use.SourceLost = use.SourceLost || job.Cached && last.lostMs == failoverMs
	job.Facts.Use = use
	r.mu.Lock()
	defer r.mu.Unlock()
	r.use = lastUse{use, failoverMs, r.use.lostMs, now}
	return err
}

// noteLoss keeps the status from advising what the comparison of the records refuses.
func (r *Runner) noteLoss(failoverMs int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.use.lostMs = failoverMs
}

// endsEarlier reports whether the source lacks one of the topics, or has less of it than was mirrored.
func (r *Runner) endsEarlier(ctx context.Context, img *meta.Image, mirrors []stored.Mirror) (bool, error) {
	src, err := r.Remote.KnownSource()
	if err != nil {
		return false, err
	}
	var asked []kafka.TopicPartition
	var mirrored []source.End
	for _, m := range mirrors {
		for p, entry := range img.Partitions[m.Topic.ID].List {
			if entry.Stop != nil {
				asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(p)})
				mirrored = append(mirrored, source.End{TopicID: m.Rec.SourceTopicID, Offset: entry.Stop.Offset})
			}
		}
	}
	for i, end := range src.Ends(ctx, asked) {
		had := mirrored[i]
		differs := end.Offset < had.Offset || !had.TopicID.IsZero() && end.TopicID != had.TopicID
		if kafka.CodeOf(end.Err) == kafka.UnknownTopicOrPartition || end.Err == nil && differs {
			return true, nil
		}
		err = cmp.Or(err, end.Err)
	}
	return false, err
}

// hasMoved takes both ends of the gap for one position. A group counts as moved if the failover has not recorded where it was.
func hasMoved(img *meta.Image, p group.Position) bool {
	id, partition := img.TopicIDs[p.TopicPartition.Topic], p.TopicPartition.Partition
	began, stop := outage.AtStop(img, img.Mirrors[id]), img.Partitions[id].List[partition].Stop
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
