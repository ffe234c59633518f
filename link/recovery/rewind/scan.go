package rewind

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/partition"
)

// What the leaders read of their logs for a consistent cut.

// entriesMax limits the runs, states or commits in transactions that a broker returns for one request.
const entriesMax = 500_000

// plainMax limits a decompressed batch of an internal topic, in bytes.
const plainMax = 64 << 20

var errTooMany = kafka.Errorf(kafka.PolicyViolation, "one broker has more than %d recent records of transactions", entriesMax)

// span is a range of offsets. To is exclusive.
type span struct{ From, To kafka.Offset }

type scanAsked struct {
	Spans  map[kafka.TopicID][]span // by partition
	Topics map[string]bool          `json:",omitempty"` // of the source: only their partitions and commits are returned
	// Fold asks for only the last of the plain commits that follow each other.
	Fold bool `json:",omitempty"`
	// Plain leaves out the plain commits beyond it, unless it is nil.
	Plain *plainLimit `json:",omitempty"`
	// NoPlain leaves out all plain commits.
	NoPlain bool `json:",omitempty"`
	// AllTopics asks for the states with all their partitions.
	AllTopics bool `json:",omitempty"`
	// Overtaken has the offsets below which the states are cut.State.Overtaken, by partition.
	Overtaken []kafka.Offset `json:",omitempty"`
}

// scanQuery makes a query that reads a span of each partition. count adds to the entries, and fails if they are too many.
func scanQuery[V any](name string, read func(ctx context.Context, p *partition.Partition, s span, in scanAsked,
	count func() error) (V, error),
) leaders.Query[*local.Broker, scanAsked, V] {
	return leaders.Query[*local.Broker, scanAsked, V]{Name: name,
		Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, in scanAsked) ([]V, error) {
			values := make([]V, len(led))
			var entries atomic.Int64
			count := func() error {
				if entries.Add(1) > entriesMax {
					return errTooMany
				}
				return nil
			}
			return values, parallel.All(scansAtOnce, led, func(i int, l leaders.Led) error {
				p, err := l.Log()
				if spans := in.Spans[l.ID.Topic]; err == nil && int(l.ID.Partition) < len(spans) {
					s := spans[l.ID.Partition]
					values[i], err = read(ctx, p, span{max(s.From, p.Offsets().BufferStart()), s.To}, in, count)
				}
				return err
			})
		}}
}

// scansAtOnce is how many logs a broker reads at the same time. Those in a bucket mostly wait.
const scansAtOnce = 16

// runs collects the runs of a log.
type runs struct {
	cut.Log
	open map[kafka.ProducerID]int // index in Runs
	// gapsAhead has the gaps that the batches have not reached yet.
	gapsAhead []cut.Gap
}

func newRuns(p *partition.Partition, s span) *runs {
	var gaps []cut.Gap
	for _, j := range p.Entry().Jumps {
		if j.From < s.To && j.To > s.From {
			gaps = append(gaps, cut.Gap{From: j.From, To: j.To})
		}
	}
	lost := len(gaps) > 0
	log := cut.Log{End: s.To, Whole: s.From == 0 && !lost && !p.Compacts(), Lost: lost, Gaps: gaps}
	return &runs{Log: log, open: map[kafka.ProducerID]int{}, gapsAhead: gaps}
}

// passGaps ends the runs that were open at a gap, up to an offset. The partition has aborted those without a marker (rule D5).
func (r *runs) passGaps(upTo kafka.Offset) {
	for ; len(r.gapsAhead) > 0 && r.gapsAhead[0].From <= upTo; r.gapsAhead = r.gapsAhead[1:] {
		for _, i := range r.open {
			r.Runs[i].Marker = r.gapsAhead[0].From - 1
		}
		clear(r.open)
	}
}

// finish returns the log after its last batch was added.
func (r *runs) finish() cut.Log {
	r.passGaps(r.End)
	return r.Log
}

// add returns the index of the batch's run, or -1 if it belongs to none.
func (r *runs) add(b batch.Batch, count func() error) (int, error) {
	r.passGaps(b.LastOffset())
	marker, _, ends := b.Marker()
	if !b.IsTransactional() || b.IsControl() && !ends {
		return -1, nil
	}
	i, open := r.open[b.ProducerID()]
	if !open {
		if err := count(); err != nil {
			return -1, err
		}
		i, r.open[b.ProducerID()] = len(r.Runs), len(r.Runs)
		r.Runs = append(r.Runs, cut.Run{Producer: b.ProducerID(), First: b.BaseOffset(), Next: b.BaseOffset(), Marker: kafka.NoOffset})
	}
	run := &r.Runs[i]
	if !ends {
		run.Next = b.NextOffset()
		run.Records += int64(b.NextOffset() - b.BaseOffset())
		return i, nil
	}
	run.Marker, run.MarkerMs, run.Epoch, run.Commit = b.BaseOffset(), b.MaxTimestamp(), b.ProducerEpoch(), marker == batch.Commit
	delete(r.open, b.ProducerID())
	return i, nil
}

var runsQuery = scanQuery("rewind.runs", func(ctx context.Context, p *partition.Partition, s span, in scanAsked,
	count func() error) (cut.Log, error) {
	found := newRuns(p, s)
	// If the partition frees more records from now on, the scan fails. So these markers are the last ones before the runs.
	if entry, id := p.Entry(), p.ID(); in.Spans[id.Topic][id.Partition].From < entry.Freed.To {
		found.Freed.To = entry.Freed.To
		for _, m := range entry.FreedMarkers {
			found.Freed.Markers = append(found.Freed.Markers, cut.Marker(m))
		}
	}
	if !p.KnowsTransactions() {
		return found.Log, nil
	}
	err := p.ScanHeaders(s.From, s.To, func(b batch.Batch) error {
		_, err := found.add(b, count)
		return cmp.Or(err, ctx.Err())
	})
	return found.finish(), err
})

// eachBatch passes the complete batches of a span to yield.
func eachBatch(ctx context.Context, p *partition.Partition, s span, yield func(batch.Batch) error) error {
	for at := s.From; at < s.To; {
		if err := ctx.Err(); err != nil {
			return err
		}
		batches, err := p.Batches(at)
		if err != nil || len(batches) == 0 {
			return err
		}
		for b, err := range batches.All() {
			if err != nil || b.BaseOffset() >= s.To {
				return err
			}
			if err := b.CheckCRC(); err != nil {
				return err
			}
			if err := yield(b); err != nil {
				return fmt.Errorf("read %s at offset %d: %w", p.Name(), b.BaseOffset(), err)
			}
			at = b.NextOffset()
		}
	}
	return nil
}

var statesQuery = scanQuery("rewind.states", func(ctx context.Context, p *partition.Partition, s span, in scanAsked,
	count func() error) (list []cut.State, _ error) {
	next := s.From
	var overtakenBelow kafka.Offset
	if n := int(p.ID().Partition); n < len(in.Overtaken) {
		overtakenBelow = in.Overtaken[n]
	}
	err := eachBatch(ctx, p, s, func(b batch.Batch) error {
		for r, err := range b.Records(plainMax) {
			if err != nil {
				return err
			}
			gap := r.Offset > next
			next = r.Offset + 1
			if r.Value == nil || b.IsControl() {
				continue
			}
			state, err := readState(r, in)
			if err = cmp.Or(err, count()); err != nil {
				return err
			}
			state.Offset, state.AfterGap, state.Overtaken = r.Offset, gap, r.Offset < overtakenBelow
			list = append(list, state)
		}
		return nil
	})
	return list, err
})

func readState(r batch.Record, in scanAsked) (cut.State, error) {
	var key kmsg.TxnMetadataKey
	var value kmsg.TxnMetadataValue
	if err := cmp.Or(key.ReadFrom(r.Key), value.ReadFrom(r.Value)); err != nil {
		return cut.State{}, err
	}
	if key.Version != 0 || value.Version < 0 || value.Version > 1 {
		return cut.State{}, fmt.Errorf("the transaction state has the unknown versions %d and %d", key.Version, value.Version)
	}
	// The time in the value of a CompleteCommit is from before the markers were written, so the record's counts.
	s := cut.State{ID: key.TransactionalID, Producer: kafka.ProducerID(value.ProducerID), Epoch: value.ProducerEpoch, AtMs: r.Timestamp}
	if value.State != kmsg.TransactionStatePrepareCommit {
		return s, nil
	}
	s.Prepares, s.OwnEpoch = true, value.Version > 0 && value.ClientTransactionVersion >= 2
	for _, t := range value.Topics {
		for _, p := range t.Partitions {
			if in.AllTopics || in.Topics[t.Topic] || t.Topic == kafka.ConsumerOffsetsTopic {
				s.Partitions = append(s.Partitions, kafka.TopicPartition{Topic: t.Topic, Partition: p})
			}
		}
	}
	return s, nil
}

// logged is a record of the source's offsets topic. Its offset is NoOffset if it deletes one.
type logged struct {
	window.Commit
	Topic string       `json:"t"`
	At    kafka.Offset `json:"a"`
	Run   int          `json:"r"` // -1 outside of transactions
	// NextEpoch is 1 more than the committed leader epoch, so that 0 means none.
	NextEpoch kafka.LeaderEpoch `json:"e,omitempty"`
	Dates     position.Dates    `json:"d,omitzero"`
	Ms        int64             `json:"ms,omitempty"` // the timestamp of the record
}

func (l logged) position() position.Commit {
	return position.Commit{Offset: l.Offset, Epoch: l.NextEpoch - 1, Dates: l.Dates}
}

type commitsLog struct {
	Log     cut.Log
	Commits []logged
	// Late has the first plain commit of each group and partition that is beyond the plainLimit.
	Late []logged `json:",omitempty"`
}

type commitKey struct {
	group, topic string
	partition    int32
}

func (l logged) key() commitKey { return commitKey{l.Group, l.Topic, l.Partition} }

// folding collects commits. A plain one replaces the plain one before it, so memory grows with the groups and not with time.
type folding struct {
	list []logged          // those of each key are in order
	last map[commitKey]int // index in list
}

// before returns the last commit of a key. One in a transaction may have been aborted, so that the next one only repeats an earlier one. Its
// consumer has read that far nevertheless.
func (f *folding) before(key commitKey) (none position.Commit) {
	if i, has := f.last[key]; has && f.list[i].Offset >= 0 {
		return f.list[i].position()
	}
	return none
}

func (f *folding) add(c logged, fold bool, count func() error) error {
	folds := fold && c.Run < 0
	if i, has := f.last[c.key()]; folds && has && f.list[i].Run < 0 {
		f.list[i] = c
		return nil
	}
	f.last[c.key()] = len(f.list)
	f.list = append(f.list, c)
	if folds {
		return nil
	}
	return count()
}

var commitsQuery = scanQuery("rewind.commits", func(ctx context.Context, p *partition.Partition, s span, in scanAsked,
	count func() error) (commitsLog, error) {
	found := newRuns(p, s)
	commits := folding{last: map[commitKey]int{}}
	late := map[commitKey]logged{}
	next := s.From
	err := eachBatch(ctx, p, s, func(b batch.Batch) error {
		if b.BaseOffset() > next {
			found.Whole = false // the source has compacted it
		}
		next = b.NextOffset()
		run, err := found.add(b, count)
		isUnwantedPlain := run < 0 && in.NoPlain
		if err != nil || b.IsControl() || isUnwantedPlain {
			return err
		}
		for r, err := range b.Records(plainMax) {
			if err != nil {
				return err
			}
			one, err := position.Decode(r)
			if err != nil {
				return err
			}
			if !in.Topics[one.Topic] {
				continue
			}
			c := logged{Commit: window.Commit{Group: one.Group, Partition: one.Partition, Offset: one.Offset, Metadata: one.Metadata}, Topic: one.Topic,
				At: r.Offset, Run: run, NextEpoch: one.Epoch + 1, Ms: r.Timestamp}
			if run < 0 && !in.Plain.counts(p.ID().Partition, r.Offset, r.Timestamp) {
				if _, has := late[c.key()]; !has && c.Offset >= 0 {
					late[c.key()] = c
				}
				continue
			}
			c.Dates = one.After(commits.before(c.key())).Dates
			if err := commits.add(c, in.Fold, count); err != nil {
				return err
			}
		}
		return nil
	})
	return commitsLog{found.finish(), commits.list, slices.Collect(maps.Values(late))}, err
})
