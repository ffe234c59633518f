package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

type StageAsked struct {
	Topics map[kafka.TopicID]FetchAsked // by staging topic
	Time   time.Duration
	Rate   int64 `json:",omitempty"` // as in RoundAsked
}

type FetchAsked struct {
	Login  logins.Login
	Target meta.PushTarget
	Ranges []meta.OffsetRange
	// Replaces is the topic whose bytes the copy will replace, or zero. Step is the state of its failback.
	Replaces kafka.TopicID `json:",omitzero"`
	Step     Step          `json:",omitzero"`
}

type Fetched struct {
	Done    bool
	Problem mirror.Problem
}

// FetchQuery copies the target's records into a quarantine topic, for one round.
var FetchQuery = leaders.Query[*Leader, FetchAsked, Fetched]{Name: "push.fetch",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in FetchAsked) ([]Fetched, error) {
		return l.fetchAll(ctx, led, RoundTime, 0, func(leaders.Led) FetchAsked { return in }), nil
	}}

// StageQuery is FetchQuery for many staging topics.
var StageQuery = leaders.Query[*Leader, StageAsked, Fetched]{Name: "push.stage",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in StageAsked) ([]Fetched, error) {
		return l.fetchAll(ctx, led, in.Time, in.Rate, func(part leaders.Led) FetchAsked { return in.Topics[part.ID.Topic] }), nil
	}}

// waiter is a partition that can wait for its sync.
type waiter interface {
	WaitSynced(ctx context.Context, next kafka.Offset) error
}

func (l *Leader) fetchAll(ctx context.Context, led []leaders.Led, limit time.Duration, rate int64, asked func(leaders.Led) FetchAsked) []Fetched {
	until := l.Broker.Now().Add(limit)
	waves := l.roundWaves(ctx, until, rate)
	waves.PatientUntil = time.Now().Add(limit + RoundTime) // all pushes wait for this call, and the next one continues after what it has stored
	results := inWaves(ctx, l, led, waves, func(part leaders.Led, open dial) Fetched {
		done, err := l.fetch(ctx, part, open, asked(part), until)
		if err != nil && !errors.Is(err, source.ErrNoTurn) {
			return Fetched{Problem: errcode.Problem(err)}
		}
		return Fetched{Done: done}
	})
	leaders.AtOnce(l.Broker, len(led), RolesAtOnce, func(i int) { // after the waves, so that the partitions share their syncs
		if log, is := led[i].MirrorPartition.(waiter); is && results[i].Problem.Code == "" {
			if err := log.WaitSynced(ctx, led[i].Offsets().LogEnd); err != nil {
				results[i] = Fetched{Problem: errcode.Problem(errcode.Local(err))}
			}
		}
	})
	return results
}

func (l *Leader) fetch(ctx context.Context, part leaders.Led, open dial, in FetchAsked, until time.Time) (done bool, _ error) {
	if _, is := part.MirrorPartition.(waiter); !is || int(part.ID.Partition) >= len(in.Ranges) {
		return false, errors.New("BUG: the partition does not belong to the quarantine topic")
	}
	end := in.Ranges[part.ID.Partition].To
	if part.Offsets().LogEnd >= end {
		return true, nil
	}
	return l.fetchTo(ctx, part, open, in, end, until)
}

// originalOf returns the partition that a staged one replaces, or nil if it replaces none.
func (l *Leader) originalOf(in FetchAsked, partition int32) (*original, error) {
	if in.Replaces.IsZero() {
		return nil, nil
	}
	rec, err := l.current(in.Replaces, in.Step)
	if err != nil {
		return nil, err
	}
	part := l.Broker.Partitions.Mirror(kafka.PartitionID{Topic: in.Replaces, Partition: partition})
	if part == nil {
		return nil, errcode.Local(errors.New("the staging topic is still moving to the leader of the partition"))
	}
	log, err := logOf(part)
	if err != nil {
		return nil, errcode.Local(err)
	}
	return l.originalIn(rec, partition, log), nil
}

// checkedPatience is how long a fetch waits for a quota after the check for lost records. Each call repeats that check, which could otherwise use up
// a small quota every time.
const checkedPatience = 30 * time.Second

func (l *Leader) fetchTo(ctx context.Context, part leaders.Led, open dial, in FetchAsked, end kafka.Offset, until time.Time) (done bool, _ error) {
	own, err := l.originalOf(in, part.ID.Partition)
	if err != nil {
		return false, err
	}
	remote, err := open(in.Login, in.Target, part.ID.Partition, true)
	if err != nil {
		return false, err
	}
	if own != nil {
		own.log = rationed{own.log, remote}
	}
	bounds, err := remote.Bounds()
	if err == nil && own != nil {
		err = checkReaches(bounds, own.part.Target)
	}
	if err != nil {
		return false, err
	}
	if own != nil && own.part.Target <= own.part.Base { // no pushed record would show a loss
		if lost, err := own.lostMirrored(ctx, remote, bounds); lost || err != nil {
			return false, cmp.Or(err, errcode.Differs("the source has lost mirrored records. %s", FailBackAgain))
		}
		remote.PatientUntil(time.Now().Add(checkedPatience))
	}
	return stage(ctx, part, remote, own, bounds.Start, min(end, bounds.End), func() bool { return l.Broker.Now().After(until) })
}

// stage copies the target's batches below end, until it has had enough. start is the target's log start. own may be nil.
func stage(ctx context.Context, part leaders.Led, remote source.Partition, own *original, start, end kafka.Offset, enough func() bool) (done bool, err error) {
	for more := true; more; more = !enough() {
		var read batch.Batches
		deleted := start // retention may have removed some since
		if from := max(part.Offsets().LogEnd, deleted); from < end {
			if read, err = fetchWhole(remote, from); err != nil {
				return false, err
			}
			deleted = min(deleted, batch.Batch(read).BaseOffset())
		}
		if own != nil {
			if ready, err := own.admit(ctx, part, read, deleted, enough); !ready {
				return false, err
			}
		} else {
			read = withoutPushed(read, end)
		}
		if len(read) == 0 {
			return true, nil
		}
		if err := storeFetched(ctx, part, read); err != nil {
			return false, err
		}
	}
	return part.Offsets().LogEnd >= end, nil
}

// withoutPushed ends a response before the pushed records that follow an offset. A quarantine topic must not keep those, because they may be purged.
func withoutPushed(read batch.Batches, from kafka.Offset) batch.Batches {
	size := 0
	for b, err := range read.All() {
		if err == nil && b.BaseOffset() >= from && b.ProducerID() == pushplan.PushProducer {
			return read[:size]
		}
		size += len(b)
	}
	return read
}

// fetchWhole returns at least one batch.
func fetchWhole(remote source.Partition, from kafka.Offset) (batch.Batches, error) {
	read, _, err := remote.Fetch(from, kafka.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	read = wholeBatches(read)
	if len(read) < batch.HeaderSize {
		return nil, kafka.Errorf(kafka.OffsetNotAvailable, "the other cluster has sent no records for offset %d", from)
	}
	return read, nil
}

func storeFetched(ctx context.Context, part leaders.Led, read batch.Batches) error {
	at := part.Offsets()
	if err := part.AppendMirrored(ctx, partition.Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: read}); err != nil {
		return errcode.Local(fmt.Errorf("store the records of the other cluster: %w", err))
	}
	return nil
}

// wholeBatches drops the incomplete batch at the end of a response. It keeps other damage, which the append reports.
func wholeBatches(read batch.Batches) batch.Batches {
	size := 0
	for b, err := range read.All() {
		if errors.Is(err, batch.ErrShort) {
			return read[:size]
		}
		size += len(b)
	}
	return read
}
