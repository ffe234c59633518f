package fetcher

import (
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

func (q *part) needsRepair(why fetchplan.Doubt) verdict {
	q.doubt = why
	return repair
}

// checkAlignment compares the last batch of the mirror with the batch of the source at the same offset (rule E6).
func (q *part) checkAlignment(f *Fetched) verdict {
	last, err := q.Target.LastBatch()
	if err != nil || last == nil || last.BaseOffset() != q.asked.offset {
		return keepFetching // the mirror has changed; the next fetch checks it again
	}
	if len(f.Batches) < batch.HeaderSize {
		if f.HighWatermark >= 0 && f.HighWatermark < last.NextOffset() {
			return q.needsRepair(fetchplan.DoubtHistories)
		}
		return keepFetching // the response had no room for it
	}
	switch fetchplan.Compare(last, f.Batches) {
	case fetchplan.SameBatch:
		q.unproven.Store(false)
		q.aligned = false
		if !q.isBehind() {
			q.broken = 0
		}
		if q.broken <= 1 {
			q.noteSuccess()
		}
		return keepFetching
	case fetchplan.CompactedBatch:
		return q.needsRepair(fetchplan.DoubtRewritten)
	default:
		return q.needsRepair(fetchplan.DoubtContent)
	}
}

// compareAt compares the batches of the mirror and the source at an offset.
func (q *part) compareAt(leader Leader, at kafka.Offset) (fetchplan.Likeness, error) {
	own, err := q.Target.HeaderAt(at)
	if err != nil || own == nil {
		return 0, errors.Join(err, partition.ErrStale)
	}
	if own.BaseOffset() > at {
		return fetchplan.CompactedBatch, nil
	}
	f, err := q.fetchOne(leader, at)
	if err != nil {
		return 0, err
	}
	if len(f.Batches) < batch.HeaderSize {
		return 0, fmt.Errorf("the source has sent no batch for offset %d", at) // the high watermark of a new leader can be behind
	}
	return fetchplan.Compare(own, f.Batches), nil
}

// fetchOne returns the batch of the source at an offset, if there is one. It uses its own connection, because no loop has the partition during
// a repair.
func (q *part) fetchOne(leader Leader, at kafka.Offset) (*Fetched, error) {
	session, err := q.pool.src.Session(q.ctx, leader.Broker)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	// Kafka sends the first batch completely, whatever the limit is.
	want := Want{TopicPartition: q.Source, Offset: at, LastEpoch: kafka.NoEpoch, CurrentEpoch: leader.Epoch, MaxBytes: batch.HeaderSize}
	answers, err := session.Fetch(q.ctx, []Want{want}, Ask{MaxBytes: want.MaxBytes, Pipelined: true})
	if err != nil {
		return nil, err
	}
	if len(answers) != 1 { // as under a quota
		return nil, fmt.Errorf("the source has sent nothing for offset %d", at)
	}
	return &answers[0], answers[0].Err
}

// comparison is what a partition remembers between comparisons of its history with that of the source.
type comparison struct {
	serial   int64           // number of the connection on which the last batch was compared
	doubt    fetchplan.Doubt // why it needs a repair
	aligned  bool            // a repair has compared the histories, so the next new connection need not
	noEpoch  bool            // the source does not know the epoch of the last batch, so do not send it
	reread   bool            // do not send it after an append either, until the histories are compared again
	short    int             // how often in a row the log of the source was shorter than the mirror in the same epoch
	cutUnder kafka.LeaderEpoch
	cutTo    kafka.Offset // where the mirror was last truncated, while the source had the leader epoch cutUnder
}
