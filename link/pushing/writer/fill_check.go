package writer

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// CheckOnlyCopy returns an error unless the push has written all that the target's topic has.
func (l *Leader) CheckOnlyCopy(ctx context.Context, target source.Brokers, rec *meta.Push, t pushplan.Target) error {
	errs := make([]error, t.Partitions)
	source.Waves{}.Run(ctx, len(errs), func(p int, open source.Open) {
		var found source.Producing
		remote, err := open(target, kafka.TopicPartition{Topic: rec.Target.Name, Partition: int32(p)}, t.ID, true)
		if err == nil {
			found, err = remote.Producer(pushplan.PushProducer)
		}
		if err == nil && (!found.Known || found.Sequence != sequenceAt(found.End)) { // otherwise, each offset has had a sequence number
			err = checkPushed(remote, p, max(stored.PartOf(rec, int32(p)).Target, found.Start), found.End)
		}
		errs[p] = err
	})
	return cmp.Or(errs...)
}

// checkPushed returns an error unless a range that was not compared is short, and has only batches and markers of pushes.
func checkPushed(remote source.Partition, partition int, from, to kafka.Offset) error {
	const pagesMax = 64
	errForeign := kafka.Errorf(kafka.InvalidRequest, "partition %d may have records of someone else. Save what you need, and delete the topic yourself",
		partition)
	for pages := 0; from < to; pages++ {
		if pages == pagesMax {
			return errForeign
		}
		read, err := fetchWhole(remote, from)
		if err != nil {
			return err
		}
		for b, err := range read.All() {
			if err != nil || !pushplan.Pushed(b) {
				return cmp.Or(err, errForeign)
			}
			from = b.NextOffset()
		}
	}
	return nil
}

// LacksRecord reports whether a log has passed an offset, and has no record there.
func LacksRecord(remote source.Partition, at kafka.Offset) (bool, error) {
	read, _, err := remote.Fetch(at, kafka.ReadUncommitted)
	if err != nil {
		return false, err
	}
	for b, err := range wholeBatches(read).All() {
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return false, err
		}
		if b.NextOffset() <= at {
			continue
		}
		for record, err := range b.Records(plainMax) {
			if err != nil || record.Offset >= at {
				return err == nil && record.Offset > at, err
			}
		}
		return true, nil
	}
	return false, nil
}
