package writer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Position is an offset of this cluster, and the offset that its record gets on the target.
type Position struct{ Local, Target kafka.Offset }

// log is what pushes use of partition.Partition.
type log interface {
	local.MirrorPartition
	Entry() meta.Partition
	Released() kafka.Offset
	SourceStart() kafka.Offset
	KeepWhole(d time.Duration, upTo kafka.Offset)
	HeaderAt(at kafka.Offset) (batch.Batch, error)
	SearchBelow(ms int64, below kafka.Offset) (commitlog.TimedOffset, error)
	Committed(from kafka.Offset, maxBytes int, room []byte) (batch.Batches, []kafka.Aborted, error)
}

var _ log = (*partition.Partition)(nil)

func logOf(part local.MirrorPartition) (log, error) {
	l, is := part.(log)
	if !is {
		return nil, errors.New("BUG: the partition cannot be read for a push")
	}
	if l.Entry().Replacing != nil {
		return nil, kafka.Errorf(kafka.LeaderNotAvailable, "a failback is replacing the records of the topic")
	}
	return l, l.Err()
}

// ours is a range of a partition of this cluster. Offsets outside of its committed records count as having no record.
func ours(ctx context.Context, l log, from, to kafka.Offset) compare.Range {
	var room []byte
	return compare.Range{From: from, To: to, Read: func(at kafka.Offset) (compare.Page, error) {
		switch now := l.Offsets(); {
		case ctx.Err() != nil:
			return compare.Page{}, ctx.Err()
		case at < now.LogStart:
			return compare.Page{Next: now.LogStart}, nil
		case at >= now.LastStable:
			return compare.Page{Next: to}, nil
		}
		return readPage(l, at, &room)
	}}
}

// pageBytes is the most that one read of this cluster returns, unless a batch is larger.
const pageBytes = 1 << 20

// readPage reads into room, which it replaces if that is too small.
func readPage(l log, at kafka.Offset, room *[]byte) (compare.Page, error) {
	read, aborted, err := l.Committed(at, pageBytes, *room)
	if err != nil {
		return compare.Page{}, errcode.Local(fmt.Errorf("read offset %d of this cluster: %w", at, err))
	}
	*room = read
	return compare.Committed(read, aborted, at)
}

// theirs is a range of a partition of the target, which starts at start.
func theirs(remote source.Partition, start, from, to kafka.Offset) compare.Range {
	return compare.Range{From: from, To: to, Restamped: restamped, Read: func(at kafka.Offset) (compare.Page, error) {
		if at < start {
			return compare.Page{Next: start}, nil
		}
		read, aborted, err := remote.Fetch(at, kafka.ReadCommitted)
		if err != nil {
			return compare.Page{}, err
		}
		return compare.Committed(read, aborted, at)
	}}
}

// restamped reports whether a pushed batch has landed while someone had set LogAppendTime again. That cannot be undone, and other timestamps on
// some records are better than the loss of all offsets.
func restamped(b batch.Batch) bool {
	return b.ProducerID() == pushplan.PushProducer && b.IsLogAppendTime()
}

func errTruncated(to, pushed kafka.Offset) error {
	return errcode.Final(mirror.PushedRecordsTruncated, fmt.Sprintf("the partition was truncated to offset %d, but the target has its records up to "+
		"offset %d", to, pushed))
}
