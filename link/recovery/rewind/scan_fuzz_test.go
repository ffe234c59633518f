package rewind

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/position"
)

func FuzzRecordsOfCoordinators(f *testing.F) {
	f.Add((&kmsg.TxnMetadataKey{TransactionalID: "t"}).AppendTo(nil), (&kmsg.TxnMetadataValue{Version: 1, State: kmsg.TransactionStatePrepareCommit,
		Topics: []kmsg.TxnMetadataValueTopic{{Topic: "orders", Partitions: []int32{0}}}}).AppendTo(nil))
	f.Add((&kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "orders"}).AppendTo(nil), (&kmsg.OffsetCommitValue{Version: 4}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r := batch.Record{Key: key, Value: value}
		if s, err := readState(r, scanAsked{Topics: map[string]bool{"orders": true}}); err == nil && 4*len(s.Partitions) > len(value) {
			t.Errorf("%d partitions from %d bytes", len(s.Partitions), len(value))
		}
		if c, err := position.Decode(r); err == nil && len(c.Group)+len(c.Topic) > len(key) {
			t.Errorf("%+v from a key of %d bytes", c, len(key))
		}
	})
}
