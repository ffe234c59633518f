package writer

import (
	"context"
	"errors"
	"math"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Verify compares all records of a partition that were pushed, and that both clusters still have. Compaction
// explains a record that only one side has, if its key has a later one. connected gets the connection to the target.
func (l *Leader) Verify(ctx context.Context, id kafka.PartitionID, connected func(*source.Contact)) (found compare.Verified, err error) {
	img := l.Broker.Metadata.Image()
	rec, topic, part := img.Pushes[meta.PushID(l.Link, id.Topic)], img.Topics[id.Topic], l.Broker.Partitions.Mirror(id)
	if rec == nil || topic == nil || part == nil {
		return found, errors.New("the push was deleted, or its partition is not open on this broker")
	}
	log, err := logOf(part)
	if err != nil {
		return found, err
	}
	remote, err := l.remote(ctx, logins.Login{}, rec.Target, id.Partition)
	if err != nil {
		return found, err
	}
	defer remote.Close()
	connected(remote.Contact())
	bounds, err := remote.Bounds()
	if err != nil {
		return found, err
	}
	at, pushed, compacted := log.Offsets(), stored.PartOf(rec, id.Partition), configplan.Compacts(topic.Configs["cleanup.policy"])
	found.Here, found.There = compare.Range{From: at.BufferStart(), To: at.LastStable}, compare.Range{From: bounds.Start, To: bounds.Stable}
	r := &round{writer: newWriter(pushed), ctx: ctx, leader: l, rec: rec, partition: id.Partition, log: log, bounds: bounds,
		until: l.Broker.Now().Add(math.MaxInt64)}
	if stored.OfMove(rec) && (!stored.StageOf(rec).Ended() || rec.Merged().LacksHistory) { // afterwards, the target may delete what it likes
		lacking, _, err := r.findLacking()
		if lacking.records > 0 {
			found.Mismatch, found.Theirs = compare.OnlyOurs, lacking.first
		}
		if err != nil || lacking.records > 0 {
			return found, err
		}
	}
	if r.dense() {
		if log.CleanedTo() > pushed.From {
			return found, errors.New("records were removed since they were pushed with translated offsets, so the others cannot be matched")
		}
		from, _, err := r.sharedStart()
		if err != nil {
			return found, err
		}
		found.HereRead, found.ThereRead = compare.Range{From: from.Local, To: pushed.Local}, compare.Range{From: from.Target, To: pushed.Target}
		found.Agreement, err = compare.Visible{Dense: true, Ours: ours(ctx, log, from.Local, at.LastStable),
			Theirs: theirs(remote, bounds.Start, from.Target, pushed.Target)}.Run()
		return found, err
	}
	from, to := max(at.BufferStart(), bounds.Start), min(at.LastStable, bounds.Stable)
	if pushplan.Stage(rec.Stage).Ended() { // both sides may have got other records since
		to = pushed.Local
	}
	to = max(from, to, pushed.Local)
	found.HereRead, found.ThereRead = compare.Range{From: from, To: to}, compare.Range{From: from, To: to}
	v := compare.Visible{Ours: ours(ctx, log, from, to), Theirs: theirs(remote, bounds.Start, from, to)}
	passFillers(&v, stored.FillPart(rec, id.Partition).To, func(kafka.Offset) {})
	if m := img.Mirrors[id.Topic]; m != nil {
		v.Accept = keptIn(m.OnlyOnSource, m.OnlyOnTarget, id.Partition).explains
	}
	if compacted {
		v.Keys = &compare.Keys{}
	}
	if found.Agreement, err = v.Run(); err != nil || found.Mismatch != 0 || !compacted {
		return found, err
	}
	if bounds, err = remote.Bounds(); err != nil { // both cleaners can have used later records
		return found, err
	}
	at = log.Offsets()
	err = errors.Join(v.Keys.ReadLater(compare.OnlyTheirs, ours(ctx, log, to, at.LastStable)),
		v.Keys.ReadLater(compare.OnlyOurs, theirs(remote, bounds.Start, to, bounds.Stable)))
	if kind, first, n := v.Keys.Unexplained(max(at.BufferStart(), bounds.Start)); n > 0 {
		found.Mismatch, found.Theirs, found.Accepted = kind, first, found.Accepted-n
	}
	return found, err
}
