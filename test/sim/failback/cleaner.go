package failback

import (
	"context"
	"slices"
	"strconv"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/plan"
)

// followerID is the broker that has the second replica of each partition. Its cleaner comes after the leader's.
const followerID = 100

// segments is what a log knows for its cleaner.
type segments struct {
	active  kafka.Offset // where the newest segment begins
	firstMs int64        // of its first batch
	// stale has the batches below staleEnd as the follower still has them, or nil if it has those of the leader.
	stale    []batch.Batch
	staleEnd kafka.Offset
}

// roll begins a new segment by the timestamp of a batch, and not by the clock.
func (l *stockLog) roll(b batch.Batch) {
	age, _ := strconv.ParseInt(l.topic.effective()["segment.ms"], 10, 64) // hawser and the scenarios set only numbers
	if l.active == l.end || b.MaxTimestamp()-l.firstMs > age {
		l.active, l.firstMs = l.end, b.MaxTimestamp()
	}
}

func lacksKey(b batch.Batch) bool {
	for record := range b.Records(1 << 24) {
		if record.Key == nil {
			return true
		}
	}
	return false
}

// clean compacts the closed segments of the leader, or lets the follower do the same.
func (w *world) clean(l *stockLog) {
	if !plan.Compacts(l.topic.effective()["cleanup.policy"]) {
		return
	}
	if l.stale != nil {
		l.stale = nil
		return
	}
	n := slices.IndexFunc(l.batches, func(b batch.Batch) bool { return b.BaseOffset() >= l.active })
	if n <= 0 {
		return
	}
	var kept []batch.Batch
	later := map[string]bool{}
	for _, b := range slices.Backward(l.batches[:n]) {
		var records []batch.Record
		for record, err := range b.Records(1 << 24) {
			w.must(err)
			records = append(records, record)
		}
		slices.Reverse(records)
		records = slices.DeleteFunc(records, func(r batch.Record) bool {
			old := later[string(r.Key)]
			later[string(r.Key)] = true
			return !b.IsControl() && (old || r.Key == nil)
		})
		slices.Reverse(records)
		if len(records) > 0 || kept == nil {
			rebuilt, err := b.Rebuild(records, batch.NoHorizon)
			w.must(err)
			kept = append(kept, rebuilt)
		}
	}
	slices.Reverse(kept)
	l.stale, l.staleEnd, l.batches = l.batches[:n], l.active, append(kept, l.batches[n:]...)
}

// follower returns the log as the second replica has it.
func (l *stockLog) follower() *stockLog {
	other := *l
	if l.stale != nil {
		other.batches = slices.Concat(l.stale, slices.DeleteFunc(slices.Clone(l.batches), func(b batch.Batch) bool { return b.BaseOffset() < l.staleEnd }))
	}
	return &other
}

func (t target) Copies(ctx context.Context, topic string) ([]fetcher.Leaders, error) {
	leaders, err := t.Leaders(ctx, topic, true)
	return []fetcher.Leaders{leaders, {TopicID: leaders.TopicID, List: slices.Repeat([]fetcher.Leader{{Broker: followerID}}, len(leaders.List))}}, err
}
