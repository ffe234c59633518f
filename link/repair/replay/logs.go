package replay

import (
	"cmp"
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/partition"
)

// Partitions is what a replay uses of the other cluster.
type Partitions interface {
	Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (source.Partition, error)
}

// log is a partition of either cluster.
type log interface {
	Bounds() (pushplan.Bounds, error)
	// Fetch returns batches that are valid until the next call.
	Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error)
	// Append returns the offset of a batch once it is durable. It asks allowed just before it writes, and so after any wait for a quota.
	Append(b batch.Batch, allowed func() error) (kafka.Offset, error)
	Close()
}

type remoteLog struct{ source.Partition }

func (l remoteLog) Append(b batch.Batch, allowed func() error) (kafka.Offset, error) {
	l.Guard(source.Guard{Check: allowed})
	l.Send(b)
	base, err := l.Landed()
	if errors.Is(err, source.ErrRestamped) { // the live topic does that to every record
		return base, nil
	}
	return base, err
}

// localLog is a partition of this cluster, on whichever broker leads it.
type localLog struct {
	ctx    context.Context
	broker *local.Broker
	id     kafka.PartitionID
}

// logAsked appends Batch, or reads at From. With neither, it asks for the bounds. With both, it appends to a quarantine topic that ends at From.
type logAsked struct {
	Batch     []byte        `json:",omitempty"`
	From      *kafka.Offset `json:",omitempty"`
	Isolation kafka.Isolation
}

type logAnswer struct {
	Bounds  pushplan.Bounds
	Base    kafka.Offset
	Batches []byte          `json:",omitempty"`
	Aborted []kafka.Aborted `json:",omitempty"`
}

// readBytes is how much one read of a local partition returns.
const readBytes = 1 << 20

var logQuery = leaders.Query[*local.Broker, logAsked, logAnswer]{Name: "replay.log",
	Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, in logAsked) ([]logAnswer, error) {
		if len(led) == 0 {
			return nil, nil
		}
		p, err := led[0].Log()
		if err != nil {
			return nil, err
		}
		out, err := answer(ctx, p, in)
		return []logAnswer{out}, err
	}}

// Methods lists the calls of this package.
func Methods() []leaders.Method[*local.Broker] {
	return []leaders.Method[*local.Broker]{logQuery, resultsQuery, writtenQuery}
}

func answer(ctx context.Context, p *partition.Partition, in logAsked) (out logAnswer, _ error) {
	switch {
	case in.Batch != nil && in.From != nil:
		if err := p.AppendMirrored(ctx, partition.Mirrored{Generation: p.Offsets().Generation, FetchedAt: *in.From, Batches: in.Batch}); err != nil {
			return out, err
		}
		return logAnswer{Base: *in.From}, p.WaitSynced(ctx, p.Offsets().LogEnd)
	case in.Batch != nil:
		done, err := p.Append(ctx, in.Batch, nil)
		if err != nil {
			return out, err
		}
		return logAnswer{Base: done.Base}, p.WaitSynced(ctx, done.Next)
	case in.From != nil:
		read, err := p.Read(partition.Read{From: *in.From, MaxBytes: readBytes, AtLeastOne: true, ToEnd: true, Isolation: in.Isolation,
			CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
		if err != nil {
			return out, err
		}
		defer read.Slice.Close()
		if read.Slice.Length > 0 {
			out.Batches, err = read.Slice.Bytes()
		}
		out.Aborted = read.Aborted
		return out, err
	}
	at := p.Offsets()
	return logAnswer{Bounds: pushplan.Bounds{Start: at.BufferStart(), Stable: at.LastStable, High: at.HighWatermark, End: at.LogEnd}}, nil
}

func (l localLog) ask(in logAsked) (logAnswer, error) {
	answers, err := logQuery.Await(l.ctx, l.broker, []leaders.Range{{Topic: l.id.Topic, First: l.id.Partition, End: l.id.Partition + 1}}, in)
	if out, is := answers[l.id.Topic][l.id.Partition]; is { // other brokers need not answer
		return out, nil
	}
	return logAnswer{}, cmp.Or[error](err, kafka.LeaderNotAvailable)
}

func (l localLog) Bounds() (pushplan.Bounds, error) {
	out, err := l.ask(logAsked{})
	return out.Bounds, err
}

func (l localLog) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	out, err := l.ask(logAsked{From: &from, Isolation: isolation})
	return out.Batches, out.Aborted, err
}

func (l localLog) Append(b batch.Batch, allowed func() error) (kafka.Offset, error) {
	if err := allowed(); err != nil {
		return 0, err
	}
	out, err := l.ask(logAsked{Batch: b})
	return out.Base, err
}

func (localLog) Close() {}
