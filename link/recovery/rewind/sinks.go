package rewind

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
)

// A Flink job that starts from a checkpoint commits its last transaction again, which another Kafka does not know. Hawser's copy of the source's
// transaction log shows such jobs, also when the source is down. It reaches back as far as the recovery window.

var sinksQuery = scanQuery("rewind.sinks", func(ctx context.Context, p *partition.Partition, s span, _ scanAsked, count func() error) (apps.Sinks, error) {
	last := map[apps.SinkID]apps.Subtask{}
	s.To = p.Offsets().HighWatermark
	err := eachBatch(ctx, p, s, func(b batch.Batch) error {
		for r, err := range b.Records(plainMax) {
			if err != nil || b.IsControl() {
				return err
			}
			id, use, isSink, err := readSinkUse(r)
			if isSink {
				last[id], err = use, cmp.Or(err, count())
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	sinks := apps.Sinks{}
	for id, use := range last {
		sinks.Add(id.Prefix, id.Subtask, use)
	}
	return sinks, err
})

// readSinkUse returns an empty use for a transactional ID that has expired, or whose transaction was aborted.
func readSinkUse(r batch.Record) (id apps.SinkID, found apps.Subtask, isSink bool, _ error) {
	var key kmsg.TxnMetadataKey
	var value kmsg.TxnMetadataValue
	if err := key.ReadFrom(r.Key); err != nil {
		return id, found, false, err
	}
	id, isSink = apps.ParseSinkID(key.TransactionalID)
	if !isSink || r.Value == nil {
		return id, found, isSink, nil
	}
	if err := value.ReadFrom(r.Value); err != nil {
		return id, found, false, err
	}
	use := apps.SinkUse{Checkpoint: id.Checkpoint, AtMs: r.Timestamp, Producer: kafka.ProducerID(value.ProducerID),
		Open: value.State == kmsg.TransactionStateOngoing}
	switch value.State {
	case kmsg.TransactionStateEmpty:
		found.Unused = use
	case kmsg.TransactionStateOngoing, kmsg.TransactionStatePrepareCommit, kmsg.TransactionStateCompleteCommit:
		found.Written = use
	}
	return id, found, true, nil
}

// SinksOfSource sums up the transactional IDs of a link's source that have the form of Flink's, for each partition of its transaction log.
func SinksOfSource(ctx context.Context, b *local.Broker, link kafka.TopicID) (list []apps.Sinks, _ error) {
	log, exists := stored.Hidden(b.Metadata.Image(), stored.Transactions, link)
	if !exists {
		return nil, nil
	}
	whole := scanAsked{Spans: map[kafka.TopicID][]span{log.Topic.ID: make([]span, log.Topic.Partitions)}}
	found, err := sinksQuery.Await(ctx, b, leaders.Of(log), whole)
	for _, one := range found[log.Topic.ID] {
		list = append(list, one)
	}
	return list, err
}
