package leaders

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// State is the state of a partition on its leader.
type State struct {
	Start, Synced, End kafka.Offset // log start, high watermark and log end. They mean nothing if it is offline
	Role               meta.Role
	Generation         int64
	LastEpoch          kafka.LeaderEpoch    `json:",omitempty"` // of its records
	Offline            string               `json:",omitempty"` // why it is
	IsFull             bool                 `json:",omitempty"` // it is a buffer without room
	Damaged            bool                 `json:",omitempty"`
	Transactions       []partition.Producer `json:",omitempty"` // producers with an open transaction; only from StatesWithTransactions
	Transactional      bool                 `json:",omitempty"` // a producer that it knows has written transactions; as Transactions
}

var statesQuery = Query[*local.Broker, bool, State]{"partitions.states",
	func(_ context.Context, _ *local.Broker, led []Led, transactions bool) ([]State, error) {
		return Each(led, func(l Led) State { return stateOf(l.MirrorPartition, transactions) }), nil
	}}

func stateOf(part local.MirrorPartition, transactions bool) State {
	at := part.Offsets()
	s := State{Start: at.LogStart, Synced: at.HighWatermark, End: at.LogEnd, Role: at.Role, Generation: at.Generation, IsFull: at.Buffer.IsFull}
	if err := part.Err(); err != nil {
		s.Offline, s.Damaged = err.Error(), errors.Is(err, partition.ErrDamaged)
	} else if epochs := part.Epochs(); len(epochs) > 0 {
		s.LastEpoch = epochs[len(epochs)-1].Epoch
	}
	if transactions {
		if p, is := part.(*partition.Partition); is { // a restart can forget the producers of freed records
			s.Transactional = slices.ContainsFunc(p.Entry().FreedMarkers, func(m meta.FreedMarker) bool { return m.HasRecords })
		}
		for _, producer := range part.Producers() {
			filler := pushplan.InMarkerRange(producer.ID) && producer.TxnStart == kafka.NoOffset // a failback has used up offsets with its markers
			s.Transactional = s.Transactional || producer.Transactional() && !filler
			if producer.TxnStart != kafka.NoOffset {
				s.Transactions = append(s.Transactions, producer)
			}
		}
	}
	return s
}

// States returns the states of partitions. The error says why some are missing.
func States(ctx context.Context, b *local.Broker, ranges []Range) (Parts[State], error) {
	return statesQuery.Ask(ctx, b, ranges, false)
}

// AwaitStates is States, but waits a short time for partitions that move.
func AwaitStates(ctx context.Context, b *local.Broker, ranges []Range) (Parts[State], error) {
	return statesQuery.Await(ctx, b, ranges, false)
}

// StatesWithTransactions is States with the open transactions of each partition.
func StatesWithTransactions(ctx context.Context, b *local.Broker, ranges []Range) (Parts[State], error) {
	return statesQuery.Ask(ctx, b, ranges, true)
}

// AwaitTransactions is StatesWithTransactions, but waits a short time for partitions that move.
func AwaitTransactions(ctx context.Context, b *local.Broker, ranges []Range) (Parts[State], error) {
	return statesQuery.Await(ctx, b, ranges, true)
}

var historyQuery = Query[*local.Broker, map[int32]kafka.Offset, partition.History]{"partitions.histories",
	func(_ context.Context, b *local.Broker, led []Led, below map[int32]kafka.Offset) (list []partition.History, err error) {
		list = make([]partition.History, len(led))
		for i, l := range led {
			if list[i], err = b.Partitions.History(l.ID, below[l.ID.Partition]); err != nil {
				return nil, err
			}
		}
		return list, nil
	}}

// HistoriesAtOnce is how many histories fit in one response of a broker.
const HistoriesAtOnce = 256

// Histories describes some partitions, in order; see partition.Owner.History. below begins with the first of them, and may be shorter.
func Histories(ctx context.Context, b *local.Broker, r Range, below []kafka.Offset) (list []partition.History, _ error) {
	for first := r.First; first < r.End; first += HistoriesAtOnce {
		some := Range{r.Topic, first, min(first+HistoriesAtOnce, r.End)}
		limits := map[int32]kafka.Offset{}
		for p := first; p < some.End && int(p-r.First) < len(below); p++ {
			limits[p] = below[p-r.First]
		}
		found, err := historyQuery.Await(ctx, b, []Range{some}, limits)
		if err != nil {
			return nil, err
		}
		for p := first; p < some.End; p++ {
			list = append(list, found[r.Topic][p])
		}
	}
	return list, nil
}

// removed returns what a restore still has to save of a partition.
func removed(cuts []meta.RestoreCut, p int32) (cut meta.RestoreCut, is bool) {
	if int(p) >= len(cuts) {
		return cut, false
	}
	return cuts[p], !cuts[p].Kept
}

var tailQuery = Query[*local.Broker, []meta.RestoreCut, int64]{"partitions.tails",
	func(_ context.Context, b *local.Broker, led []Led, cuts []meta.RestoreCut) ([]int64, error) {
		return Each(led, func(l Led) int64 {
			if cut, is := removed(cuts, l.ID.Partition); is {
				return b.Partitions.Tail(l.ID, cut.Tail)
			}
			return 0
		}), nil
	}}

// TailBytes returns the approximate size of the records that a restore removes.
func TailBytes(ctx context.Context, b *local.Broker, topic *meta.Topic, cuts []meta.RestoreCut) (sum int64, _ error) {
	sizes, err := tailQuery.Await(ctx, b, Whole(topic), cuts)
	for _, bytes := range sizes[topic.ID] {
		sum += bytes
	}
	return sum, err
}

const (
	// copiesAtOnce is how many partitions a broker copies to a quarantine topic at once: they share syncs.
	copiesAtOnce = 64
	// copyTime limits one attempt in a cluster. The next one continues where it has ended.
	copyTime = 5 * time.Minute
)

type tails struct {
	To   kafka.TopicID
	Cuts []meta.RestoreCut
}

var copyTailQuery = Query[*local.Broker, tails, None]{"partitions.copy-tails",
	func(ctx context.Context, b *local.Broker, led []Led, in tails) ([]None, error) {
		return make([]None, len(led)), parallel.All(copiesAtOnce, led, func(_ int, l Led) error {
			cut, is := removed(in.Cuts, l.ID.Partition)
			if !is {
				return nil
			}
			return b.Partitions.CopyTail(ctx, l.ID, kafka.PartitionID{Topic: in.To, Partition: l.ID.Partition}, cut.Tail, cut.End)
		})
	}}

// CopyTails copies the records that a restore removes to a quarantine topic. Its partitions first move to the leaders of the topic, which
// moves no records between brokers.
func CopyTails(ctx context.Context, b *local.Broker, topic *meta.Topic, to kafka.TopicID, cuts []meta.RestoreCut) error {
	if b.Cluster != nil {
		if err := b.Cluster.PlaceBeside(ctx, to, topic.ID); err != nil {
			return err
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, copyTime)
		defer cancel()
	}
	_, err := copyTailQuery.Await(ctx, b, Whole(topic), tails{to, cuts})
	return err
}

// CopyOwnTail is CopyTails for one partition that this broker leads. end is exclusive.
func CopyOwnTail(ctx context.Context, b *local.Broker, id kafka.PartitionID, to kafka.TopicID, first, end kafka.Offset) error {
	into := kafka.PartitionID{Topic: to, Partition: id.Partition}
	if b.Cluster != nil && b.Partitions.Mirror(into) == nil {
		if err := b.Cluster.PlaceBeside(ctx, to, id.Topic); err != nil {
			return err
		}
	}
	return whileMoving(ctx, b, func() error { return b.Partitions.CopyTail(ctx, id, into, first, end) })
}

type copyOf struct {
	Topic, Copy kafka.TopicID
	Partitions  int32
}

var dropCopyCall = Call[*local.Broker, copyOf, None]{"partitions.drop-copy",
	func(ctx context.Context, b *local.Broker, in copyOf) (None, error) {
		return None{}, b.Partitions.DropCopy(ctx, in.Topic, in.Copy, in.Partitions)
	}}

// DropCopy removes the logs of a mirror topic's copy on all brokers; see partition.Owner.DropCopy.
func DropCopy(ctx context.Context, b *local.Broker, entries *meta.Partitions) error {
	_, err := dropCopyCall.All(ctx, b, copyOf{entries.CopyOf, entries.Topic, int32(len(entries.List))})
	return err
}
