package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// shareSettings make the internal topics small, and allow short locks.
func shareSettings() map[string]string {
	return map[string]string{"offsets.topic.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "3",
		"transaction.state.log.num.partitions": "1", "group.share.min.record.lock.duration.ms": "1000"}
}

// worker is a member of the share group "workers" that sends the requests itself, about one partition.
type worker struct {
	t         *testing.T
	c         *kgo.Client
	id        string
	topic     kadm.TopicID
	partition int32
	epoch     int32
}

// hire joins the group for the topic "jobs".
func hire(t *testing.T, b *broker.Broker, id string) *worker {
	t.Helper()
	w := &worker{t: t, c: client(t, b), id: id}
	topics, err := kadm.NewClient(w.c).ListTopics(within(t), "jobs")
	if err != nil {
		t.Fatal(err)
	}
	w.topic = topics["jobs"].ID
	w.beat(0)
	return w
}

func (w *worker) beat(epoch int32) {
	w.t.Helper()
	eventually.Within(w.t, time.Minute, "a heartbeat", func() (bool, any) {
		resp, err := (&kmsg.ShareGroupHeartbeatRequest{GroupID: "workers", MemberID: w.id, MemberEpoch: epoch,
			SubscribedTopicNames: []string{"jobs"}}).RequestWith(within(w.t), w.c)
		return err == nil && resp.ErrorCode == 0, fmt.Sprint(resp, err)
	})
}

func ack(first, last int64, verdicts ...ranges.Verdict) kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch {
	b := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: first, LastOffset: last}
	for _, v := range verdicts {
		b.AcknowledgeTypes = append(b.AcknowledgeTypes, int8(v))
	}
	return b
}

// send describes the response as errors and acquired ranges, such as "0-4x1 7-7x2".
func (w *worker) send(change func(*kmsg.ShareFetchRequest), list ...kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) string {
	w.t.Helper()
	rq := &kmsg.ShareFetchRequest{GroupID: kmsg.StringPtr("workers"), MemberID: &w.id, ShareSessionEpoch: w.epoch, Topics: []kmsg.ShareFetchRequestTopic{
		{TopicID: w.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: w.partition, AcknowledgementBatches: list}}}}}
	change(rq)
	answer, err := w.c.SeedBrokers()[0].Request(within(w.t), rq)
	if err != nil {
		w.t.Fatal(err)
	}
	resp := answer.(*kmsg.ShareFetchResponse)
	if resp.ErrorCode != 0 {
		return kafka.ErrorCode(resp.ErrorCode).String()
	}
	w.epoch = rq.ShareSessionEpoch + 1
	var words []string
	for _, p := range resp.Topics[0].Partitions {
		for _, code := range []int16{p.AcknowledgeErrorCode, p.ErrorCode} {
			if code != 0 {
				words = append(words, kafka.ErrorCode(code).String())
			}
		}
		for _, r := range p.AcquiredRecords {
			words = append(words, fmt.Sprintf("%d-%dx%d", r.FirstOffset, r.LastOffset, r.DeliveryCount))
		}
	}
	return strings.Join(words, " ")
}

// exactly asks for a number of records, and waits for some if wait is set.
func exactly(records int32, wait bool) func(*kmsg.ShareFetchRequest) {
	return func(rq *kmsg.ShareFetchRequest) {
		rq.MaxRecords, rq.ShareAcquireMode, rq.MinBytes, rq.MaxBytes = records, 1, 1, 1<<20
		if wait {
			rq.MaxWaitMillis = 25_000
		}
	}
}

// gets fetches, and expects these ranges or errors.
func (w *worker) gets(records int32, want string) {
	w.t.Helper()
	if got := w.send(exactly(records, strings.Contains(want, "x"))); got != want {
		w.t.Fatalf("%s got %q, want %q", w.id, got, want)
	}
}

// says acknowledges without a fetch, and expects this error.
func (w *worker) says(want string, list ...kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) {
	w.t.Helper()
	if got := w.send(func(rq *kmsg.ShareFetchRequest) { rq.IsRenewAck = true }, list...); got != want {
		w.t.Fatalf("%s acknowledges %v: %q, want %q", w.id, list, got, want)
	}
}

func setGroupConfigs(t *testing.T, c *kgo.Client, pairs ...string) {
	t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers"}
	for i := 0; i < len(pairs); i += 2 {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pairs[i], Value: &pairs[i+1]})
	}
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}).RequestWith(within(t), c)
	if err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatal(resp, err)
	}
}

func addJobs(t *testing.T, c *kgo.Client, partition int32, n int) {
	t.Helper()
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Topic: "jobs", Partition: partition, Value: []byte("job")})
	}
	if err := c.ProduceSync(within(t), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// queue starts a broker with n jobs in one partition, which the group reads from the start.
func queue(t *testing.T, dir string, n int, configs ...string) (*broker.Broker, *kgo.Client) {
	t.Helper()
	b := start(t, dir, shareSettings())
	c := manual(t, b)
	create(t, c, "jobs", 1)
	setGroupConfigs(t, c, append(configs, "share.auto.offset.reset", "earliest")...)
	addJobs(t, c, 0, n)
	return b, c
}

// startsOf describes the group's positions as "start+lag".
func startsOf(t *testing.T, c *kgo.Client) string {
	t.Helper()
	resp, err := (&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "workers"}}}).RequestWith(within(t), c)
	if err != nil {
		return err.Error()
	}
	var words []string
	if code := resp.Groups[0].ErrorCode; code != 0 {
		return kafka.ErrorCode(code).String()
	}
	for _, topic := range resp.Groups[0].Topics {
		for _, p := range topic.Partitions {
			words = append(words, fmt.Sprintf("%d+%d", p.StartOffset, p.Lag))
		}
	}
	return strings.Join(words, " ")
}

func wantStarts(t *testing.T, c *kgo.Client, want string) {
	t.Helper()
	eventually.Within(t, time.Minute, "the group is at "+want, func() (bool, any) {
		got := startsOf(t, c)
		return got == want, got
	})
}
