package broker_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
	restclient "github.com/hawserio/hawser/rest/client"
)

// offsetsWorld is a broker with 10 records in each of the 2 partitions of the topics t and u, and a group that has committed 4 on t-0.
func offsetsWorld(t *testing.T) (*broker.Broker, *restclient.Client, *kadm.Client) {
	t.Helper()
	b := start(t, t.TempDir(), map[string]string{"group.initial.rebalance.delay.ms": "0"})
	c := manual(t, b)
	for _, topic := range []string{"t", "u"} {
		create(t, c, topic, 2)
		for i := range 20 {
			if err := c.ProduceSync(within(t), &kgo.Record{Topic: topic, Partition: int32(i % 2), Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	admin := kadm.NewClient(c)
	commitOffset(t, admin, "g", "t", 0, 4)
	rest, err := restclient.New("http://"+b.HTTPAddress(), restclient.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return b, rest, admin
}

func commitOffset(t *testing.T, admin *kadm.Client, group, topic string, partition int32, at int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, Partition: partition, At: at, LeaderEpoch: -1})
	if err := admin.CommitAllOffsets(within(t), group, offsets); err != nil {
		t.Fatal(err)
	}
}

// committedOffset returns the offset that Kafka clients see, or -1.
func committedOffset(t *testing.T, admin *kadm.Client, group, topic string, partition int32) int64 {
	t.Helper()
	offsets, err := admin.FetchOffsets(within(t), group)
	if err != nil {
		t.Fatal(err)
	}
	if o, is := offsets.Lookup(topic, partition); is {
		return o.At
	}
	return -1
}

func TestGroupOffsetsAreResetAndDeleted(t *testing.T) {
	_, c, admin := offsetsWorld(t)
	six := int64(6)
	body := api.ResetOffsetsRequest{To: api.ToOffset, Value: &six, Topics: []api.TopicPartitions{{TopicName: "t"}}, ValidateOnly: true}
	changes, err := c.ResetOffsets(within(t), "g", body)
	if err != nil || len(changes) != 2 || *changes[0].CurrentOffset != 4 || *changes[0].NewOffset != 6 || changes[1].CurrentOffset != nil {
		t.Fatalf("dry run: %+v, %v", changes, err)
	}
	if got := committedOffset(t, admin, "g", "t", 0); got != 4 {
		t.Fatalf("a dry run has committed %d", got)
	}
	body.ValidateOnly = false
	if _, err := c.ResetOffsets(within(t), "g", body); err != nil {
		t.Fatal(err)
	}
	if a, b := committedOffset(t, admin, "g", "t", 0), committedOffset(t, admin, "g", "t", 1); a != 6 || b != 6 {
		t.Errorf("committed %d and %d, want 6", a, b)
	}
	// A wrong partition changes none.
	_, err = c.ResetOffsets(within(t), "g", api.ResetOffsetsRequest{Offsets: []api.PartitionOffset{{TopicName: "t", Offset: 1}, {TopicName: "t", PartitionID: 2}}})
	if got := committedOffset(t, admin, "g", "t", 0); err == nil || !strings.Contains(err.Error(), "no partition 2") || got != 6 {
		t.Errorf("committed %d, %v", got, err)
	}
	deleted, err := c.DeleteOffsets(within(t), "g", api.DeleteOffsetsRequest{Topics: []api.TopicPartitions{{TopicName: "t", Partitions: []int32{1}}}})
	if err != nil || len(deleted) != 1 || *deleted[0].CurrentOffset != 6 || deleted[0].NewOffset != nil || committedOffset(t, admin, "g", "t", 1) != -1 {
		t.Errorf("deleted %+v, %v", deleted, err)
	}
	if err := c.DeleteGroup(within(t), "g"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Group(within(t), "g"); !restclient.NotFound(err) {
		t.Errorf("the group is there: %v", err)
	}
}

// TestGroupsWithMembersKeepTheirOffsets: the members would overwrite the change without a word.
func TestGroupsWithMembersKeepTheirOffsets(t *testing.T) {
	b, c, admin := offsetsWorld(t)
	member := client(t, b, kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if fetches := member.PollFetches(within(t)); fetches.Err() != nil { // from offset 4 on
		t.Fatal(fetches.Err())
	}
	_, err := c.ResetOffsets(within(t), "g", api.ResetOffsetsRequest{To: api.ToEarliest, ValidateOnly: true})
	refused := new(restclient.Error)
	if !errors.As(err, &refused) || refused.Status != 400 || !strings.Contains(err.Error(), "is active: its state is Stable, and it has 1 members") {
		t.Errorf("reset: %v", err)
	}
	deleted, err := c.DeleteOffsets(within(t), "g", api.DeleteOffsetsRequest{Topics: []api.TopicPartitions{{TopicName: "t"}}})
	if err != nil || len(deleted) != 1 || deleted[0].ErrorMessage == nil || !strings.Contains(*deleted[0].ErrorMessage, "subscribes to topic 't'") {
		t.Errorf("delete offsets: %+v, %v", deleted, err)
	}
	if err := c.DeleteGroup(within(t), "g"); err == nil || !strings.Contains(err.Error(), "Stop the consumers") {
		t.Errorf("delete the group: %v", err)
	}
	if got := committedOffset(t, admin, "g", "t", 0); got != 4 {
		t.Errorf("committed %d, want 4", got)
	}
	// On t-1 its member has committed nothing: the lag is unknown, and so is the sum.
	lags, err := c.Lags(within(t), "g")
	if err != nil || len(lags) != 2 || lags[0].Lag != 6 || lags[1].Lag != -1 || lags[1].CurrentOffset != -1 || lags[1].ClientID == "" {
		t.Errorf("lags: %+v, %v", lags, err)
	}
	if _, is := scrape(t, b)["hawser_group_lag_records"].samples[`group="g",topic="t"`]; is {
		t.Error("/metrics shows a lag that is unknown")
	}
}

func TestLagOfAllGroups(t *testing.T) {
	b, c, admin := offsetsWorld(t)
	commitOffset(t, admin, "h", "u", 0, 10)
	commitOffset(t, admin, "h", "t", 1, 7)
	sums, err := c.AllLags(within(t))
	if err != nil || len(sums) != 2 || sums[0].ConsumerGroupID != "g" || sums[0].TotalLag != 6 || sums[1].TotalLag != 3 || sums[1].MaxLagTopicName != "t" {
		t.Errorf("%+v, %v", sums, err)
	}
	samples := scrape(t, b)["hawser_group_lag_records"].samples
	if samples[`group="g",topic="t"`] != 6 || samples[`group="h",topic="t"`] != 3 || len(samples) != 3 {
		t.Errorf("/metrics has %v", samples)
	}
}

// TestResettingASyncedGroupWarns: the link's next sync undoes the change.
func TestResettingASyncedGroupWarns(t *testing.T) {
	_, _, c := watched(t)
	eventually.Within(t, 30*time.Second, "the warning", func() (bool, any) {
		changes, err := c.ResetOffsets(within(t), "readers", api.ResetOffsetsRequest{To: api.ToLatest, Topics: []api.TopicPartitions{{TopicName: "orders"}}, ValidateOnly: true})
		return err == nil && len(changes) == 2 && changes[0].SyncedByLink != nil && *changes[0].SyncedByLink == "east", changes
	})
	changes, err := c.ResetOffsets(within(t), "readers", api.ResetOffsetsRequest{To: api.ToLatest, Topics: []api.TopicPartitions{{TopicName: "own"}}})
	if err != nil || changes[0].SyncedByLink != nil {
		t.Errorf("a regular topic: %+v, %v", changes, err)
	}
	lags, err := c.Lags(within(t), "readers")
	for _, lag := range lags {
		if want := map[string]string{"orders": "east"}[lag.TopicName]; lag.SyncedByLink != want {
			t.Errorf("the lag on %s says that link %q syncs it, want %q", lag.TopicName, lag.SyncedByLink, want)
		}
	}
	if err != nil || len(lags) == 0 {
		t.Errorf("lags: %+v, %v", lags, err)
	}
}
