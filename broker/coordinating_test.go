package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The broker that creates an internal topic decides its number of partitions. The others were started before, with other configs.
func TestCoordinatorsUseThePartitionCountOfTheirTopic(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 2, nil, func(id int32, settings map[string]string) {
		settings["offsets.topic.num.partitions"] = fmt.Sprint(1 + 3*id)
		settings["transaction.state.log.num.partitions"] = fmt.Sprint(10 - 3*id)
	})
	s.topic("t")
	admin := kadm.NewClient(client(t, s.brokers[0]))
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1, -1)
	for i := range 8 {
		id := fmt.Sprint("id", i)
		if err := admin.CommitAllOffsets(within(t), id, offsets); err != nil {
			t.Fatalf("commit of group %s: %v", id, err)
		}
		if _, _, err := client(t, s.brokers[0], kgo.TransactionalID(id)).ProducerID(within(t)); err != nil {
			t.Fatalf("producer id of %s: %v", id, err)
		}
	}
}

// A producer can fail after AddOffsetsToTxn, before any client has looked for a group coordinator.
func TestTransactionEndsInAClusterWithoutGroups(t *testing.T) {
	t.Parallel()
	c := client(t, startSeveral(t, 1, nil).brokers[0], kgo.TransactionalID("x"))
	id, epoch, err := c.ProducerID(within(t))
	if err != nil {
		t.Fatal(err)
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", ProducerID: id, ProducerEpoch: epoch, Group: "g"}
	if resp, err := add.RequestWith(within(t), c); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("add offsets: %+v, %v", resp, err)
	}
	end := kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: id, ProducerEpoch: epoch}
	if resp, err := end.RequestWith(within(t), c); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("abort: %+v, %v", resp, err)
	}
	found, err := kadm.NewClient(c).DescribeTransactions(within(t), "x")
	if err != nil || found["x"].State != "CompleteAbort" {
		t.Errorf("the transaction is %s: %v", found["x"].State, err)
	}
}
