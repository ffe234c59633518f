package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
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
