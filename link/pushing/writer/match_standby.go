package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A Kafka that has failed can have records that the live one never got. As a standby, it keeps them if the live Kafka has hawser's markers at their
// offsets, because no offset then has two meanings (rule B7). The comparison finds those records while it goes.

// sampledBytes of such records are searched for a transaction. Those that the failover has aborted come first.
const sampledBytes = 4 << 20

// OwnRecords is the records that only the standby has, in one partition. It is zero for none.
type OwnRecords struct {
	meta.OffsetRange
	// Common is the end of the last record that both Kafkas have.
	Common          kafka.Offset
	HasTransactions bool
}

// isMarked reports whether the source has one of hawser's markers at an offset.
func isMarked(own log, at kafka.Offset) (bool, error) {
	if now := own.Offsets(); at < now.BufferStart() || at >= now.LogEnd {
		return false, nil
	}
	header, err := own.HeaderAt(at)
	return header != nil && header.BaseOffset() == at && header.IsControl() && pushplan.Pushed(header), err
}

// isKept is for compare.Logs.IsKept. It notes the new records of the standby's own, and the first error.
func (r *matchRound) isKept(own log, failure *error) func(compare.Mismatch, kafka.Offset) bool {
	return func(kind compare.Mismatch, at kafka.Offset) bool {
		if r.kept.explains(kind, at) {
			return true
		}
		if !r.OfStandby || kind != compare.OnlyTheirs {
			return false
		}
		marked, err := isMarked(own, at)
		if err != nil {
			*failure = err
		} else if marked && r.own.To == 0 {
			r.own.From, r.own.To = at, at+1
		} else if marked {
			r.own.From, r.own.To = min(r.own.From, at), max(r.own.To, at+1)
		}
		return marked
	}
}

// describeOwn adds what decides where groups continue after such records (rule F13).
func (r *matchRound) describeOwn(ctx context.Context, own log, remote source.Partition) error {
	start, bytes := r.found.Target.Start, 0
	err := theirs(remote, start, r.own.From, r.own.To).Batches(func(b batch.Batch) (bool, error) {
		r.own.HasTransactions = b.IsTransactional()
		bytes += len(b)
		return bytes < sampledBytes && !r.own.HasTransactions, ctx.Err()
	})
	if err != nil {
		return err
	}
	// Records of both Kafkas can follow those of a transaction that the failover has aborted.
	last, err := ours(ctx, own, r.own.From, r.own.To).LastBatch(nil)
	if err == nil && last.From == kafka.NoOffset {
		last, err = theirs(remote, start, start, r.own.From).LastBatch(nil)
	}
	r.own.Common = max(last.To, start)
	return err
}
