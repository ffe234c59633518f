package writer

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// This file finds the records on a target that no push has written.

// countedPages limits the fetches of one count.
const countedPages = 16

// Count is a number of records. UpTo says that some offsets were counted without being read.
type Count struct {
	N    int64
	UpTo bool
}

// Plus returns the sum.
func (c Count) Plus(other Count) Count { return Count{c.N + other.N, c.UpTo || other.UpTo} }

// CountRecords counts the records in a range whose batches pass a test.
func CountRecords(remote source.Partition, from, to kafka.Offset, counts func(batch.Batch) bool) (c Count, _ error) {
	for pages := 0; from < to && pages < countedPages; pages++ {
		read, err := fetchWhole(remote, from)
		if err != nil {
			return c, err
		}
		for b, err := range read.All() {
			if err != nil {
				return c, err
			}
			if inside := min(b.NextOffset(), to) - max(b.BaseOffset(), from); inside > 0 && !b.IsControl() && counts(b) {
				c = c.Plus(Count{min(int64(b.Count()), int64(inside)), b.IsTransactional()})
			}
			from = max(from, b.NextOffset())
		}
	}
	return c.Plus(Count{int64(max(to-from, 0)), from < to}), nil
}

// PushedEnd returns where the batches of others begin that a range ends with, or its end. A push stops at the first one, so they are together.
func PushedEnd(remote source.Partition, from, to kafka.Offset) (kafka.Offset, error) {
	for at := to - 1; from < to; at = from + (to-from)/2 {
		read, err := fetchWhole(remote, at)
		if err != nil {
			return 0, err
		}
		if pushplan.Pushed(batch.Batch(read)) {
			from = at + 1
		} else {
			to = at
		}
	}
	return to, nil
}

// checkUncomparable looks for them below the log start of a move. No comparison would find them there, and the next purge would delete them.
func (r *round) checkUncomparable() error {
	if !stored.OfMove(r.rec) || r.dense() {
		return nil
	}
	to := min(r.log.Offsets().LogStart, r.bounds.End)
	end, err := PushedEnd(r.remote, max(r.Compared.Target, r.bounds.Start), to)
	if err == nil && end < to {
		return errcode.Differs("someone else has written to the target from offset %d on", end)
	}
	return err
}
