package progress

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/state/stored"
)

// A leader lacks the entries of the one before if it is new, or if all brokers have stopped together. Without the source, only the RPO files of the
// other brokers tell when the outage began.

// inquireMax is how long a broker that does not answer can delay a failover.
const inquireMax = time.Second

var inquireCall = leaders.Call[*Partitions, []kafka.PartitionID, sharedEntries]{Name: "fetching.inquire",
	Here: func(_ context.Context, f *Partitions, ids []kafka.PartitionID) (sharedEntries, error) {
		out := sharedEntries{NowMs: f.broker.Now().UnixMilli()}
		if f.rpoFile == nil {
			return out, nil
		}
		for _, id := range ids {
			out.Entries = append(out.Entries, f.rpoFile.Last(id)...)
		}
		return out, nil
	}}

// inquire asks the other brokers about the partitions of this one whose RPO is unknown.
func (f *Partitions) inquire(ctx context.Context) {
	if f.rpoFile == nil || len(f.broker.Others()) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, inquireMax)
	defer cancel()
	for some := range slices.Chunk(f.withoutRPO(), sharedAtOnce) {
		answers, _ := inquireCall.Others(ctx, f, some) // without an answer, it stays unknown
		if err := f.adopt(f.newer(answers)); err != nil {
			f.broker.Logger.Warn("cannot save the RPOs that other brokers know", "link", f.name, "error", err)
		}
	}
}

func (f *Partitions) withoutRPO() (ids []kafka.PartitionID) {
	img := f.broker.Metadata.Image()
	for _, m := range stored.WithHidden(img, f.id, stored.Mirrors(img, f.id)) {
		for p := int32(0); m.State.Live() && p < m.Topic.Partitions; p++ {
			id := kafka.PartitionID{Topic: m.Topic.ID, Partition: p}
			if f.broker.Partitions.Mirror(id) != nil && f.Status(m, p).CaughtUp.IsZero() {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// newer returns the entries that were caught up later than all that this broker has, oldest first.
func (f *Partitions) newer(answers []sharedEntries) (list []rpo.Entry) {
	for _, answer := range answers {
		for _, e := range answer.byClock(f.broker.Now()) {
			if e.CaughtUp > 0 && !slices.ContainsFunc(f.rpoFile.Last(e.Partition), func(own rpo.Entry) bool { return own.CaughtUp >= e.CaughtUp }) {
				list = append(list, e)
			}
		}
	}
	slices.SortFunc(list, func(a, b rpo.Entry) int { return cmp.Compare(a.At, b.At) })
	return list
}
