package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Kafka cannot take a record back, so the standby of a pair, or the target of a move, gets a record only when no failover could remove it (rule
// B1). The coordinator says below which offset the last cut has kept all transactions. From there on, the writer stops at the first committed
// batch of a transaction, and waits for a later cut. Plain records before that batch need no cut: a failover removes only what follows a
// transaction that it drops.
//
// Suppose that the last cut ends at offset 50, and the log has plain records up to offset 59, a transaction at offset 60, and more plain records.
// The target then gets the offsets up to 59 at once, and the others when a cut has passed offset 60.

// Final says below which offset no failover removes a transaction of a partition. It holds only as long as the log is not truncated again.
type Final struct {
	Below       kafka.Offset `json:"b,omitempty"`
	Truncations int64        `json:"t,omitempty"`
}

// Finals has a cut, by topic and partition.
type Finals = map[kafka.TopicID][]Final

// CutQuery passes on a cut between two rounds of the coordinator, and wakes the partitions that follow their appends and wait for one. It gives no
// permit, and does not wait for the target.
var CutQuery = leaders.Query[*Leader, Finals, leaders.None]{Name: "push.cut",
	Here: func(_ context.Context, l *Leader, led []leaders.Led, finals Finals) ([]leaders.None, error) {
		img, f := l.Broker.Metadata.Image(), l.follower.Load()
		for _, part := range led {
			rec := img.Pushes[meta.PushID(l.Link, part.ID.Topic)]
			if f == nil || rec == nil || !Follows(rec) {
				continue
			}
			if allowed := l.runOf(rec).permit.Load(); allowed != nil {
				allowed.laterCut.Store(&finals)
			}
			if l.writerOf(rec, part.ID.Partition).report.followsAndIsHeld() {
				f.wake(part.ID)
			}
		}
		return make([]leaders.None, len(led)), nil
	}}

// hold is the batch at which a writer has stopped, because its transaction was not final.
type hold struct {
	at          kafka.Offset
	truncations int64
	is          bool
}

func finalOf(list []Final, partition int32) Final {
	if int(partition) < len(list) {
		return list[partition]
	}
	return Final{}
}

// finalBelow returns the offset below which the writer may send transactions.
func (r *round) finalBelow() kafka.Offset {
	if r.final.Truncations != r.log.Entry().Truncations {
		return 0 // new records may have the offsets that the cut has judged
	}
	return r.final.Below
}

// heldAt returns the offset from which records wait for a cut, if any do.
func (r *round) heldAt() (_ kafka.Offset, is bool) {
	switch img := r.leader.Broker.Metadata.Image(); {
	case !stored.AwaitsCuts(img, r.rec):
		return 0, false
	case stored.AwaitsLastCut(img, r.rec):
		return r.Pushed.Local, true
	}
	isCurrent := r.hold.is && r.hold.truncations == r.log.Entry().Truncations
	return r.hold.at, isCurrent && r.hold.at >= max(r.finalBelow(), r.Pushed.Local)
}

// withoutUndecided ends a page before its first transaction that is not final, and notes that the writer waits there.
func (r *round) withoutUndecided(page compare.Page) compare.Page {
	switch img := r.leader.Broker.Metadata.Image(); {
	case !stored.AwaitsCuts(img, r.rec), plant.On("standby-gets-undecided"):
		return page
	case stored.AwaitsLastCut(img, r.rec): // it has begun during this round, so the page may have records that the cut has not seen
		return compare.Page{Next: r.Pushed.Local}
	}
	below := r.finalBelow()
	i := slices.IndexFunc(page.Batches, func(b batch.Batch) bool { return b.IsTransactional() && b.NextOffset() > below })
	if i < 0 {
		return page
	}
	at := max(page.Batches[i].BaseOffset(), r.Pushed.Local)
	r.hold = hold{at: at, truncations: r.Truncations, is: true}
	page.Batches, page.Next = page.Batches[:i], at
	return page
}

// RestsQuery reports whether the writer of a partition has seen that a failover makes its last cut, and has ended the round that it was in.
var RestsQuery = leaders.Query[*Leader, leaders.None, bool]{Name: "push.rests",
	Here: func(_ context.Context, l *Leader, led []leaders.Led, _ leaders.None) ([]bool, error) {
		img := l.Broker.Metadata.Image()
		return leaders.Each(led, func(part leaders.Led) bool {
			rec := img.Pushes[meta.PushID(l.Link, part.ID.Topic)]
			if rec == nil || !stored.AwaitsLastCut(img, rec) {
				return false
			}
			w := l.writerOf(rec, part.ID.Partition)
			if !w.mu.TryLock() {
				return false
			}
			w.mu.Unlock()
			return true
		}), nil
	}}

// Due returns the offset below which the target may have all records now.
func (p Progress) Due() kafka.Offset {
	if p.Held {
		return min(p.Stable, p.HeldAt)
	}
	return p.Stable
}
