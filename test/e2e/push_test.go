//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
)

// startAt moves the log start of an empty partition.
func startAt(t *testing.T, client *kgo.Client, topic string, start int64) {
	t.Helper()
	filler, err := batch.Filler(100_000, time.Now().UnixMilli())
	fatal(t, err)
	for at := int64(0); at < start; at += 100_000 {
		if code, _ := produceRaw(t, client, topic, 0, filler); code != 0 {
			t.Fatalf("a filler gets the error %d", code)
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, start, -1)
	_, err = kadm.NewClient(client).DeleteRecords(testContext(t), offsets)
	fatal(t, err)
}

// A compacted topic with many gaps, whose log starts at 10^7, gets to a Kafka with its offsets, groups, configs and ACLs.
func TestPush_ACompactedTopicWithAHighStart(t *testing.T) {
	t.Parallel()
	k, topic := GuardedKafka(t), again("pushed")
	h, _ := startSecured(t)
	h.Must("POST", h.path("/broker-configs:alter"), map[string]any{"data": []map[string]string{{"name": "log.cleaner.backoff.ms", "value": "100"}}})
	own, target := Client(t, h.Kafka), Client(t, k.Bootstrap())
	CreateTopic(t, own, topic, 2, 1, map[string]string{"segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "retention.ms": "-1"})
	startAt(t, own, topic, 10_000_000)
	alterTopic(t, own, topic, "cleanup.policy", "compact")
	writeEveryKind(t, h.Kafka, topic, "old", 2)
	eventually.Within(t, pushPatience, "the topic is compacted", func() (bool, int) {
		produce(t, producerFor(t, h.Kafka), &kgo.Record{Topic: topic, Key: []byte("roll"), Value: []byte("roll")})
		n := len(visible(t, h.Kafka, topic, 0))
		return n < 60, n // of 84
	})
	stopCompaction(t, own, topic, 2) // both sides then keep what is compared
	allowOn(t, own, kadm.NewACLs().Topics(topic), "reader", kadm.OpRead)
	allowOn(t, own, kadm.NewACLs().Topics(topic), "writer", kadm.OpWrite)
	commit(t, own, topic, topic, 10_000_040)

	h.CreateLink("to-new", k.Bootstrap(), map[string]string{"link.mode": "PUSH", "acl.sync.enable": "true", "acl.sync.ms": "100",
		"acl.filters":                 `{"aclFilters":[{"resourceFilter":{"resourceType":"topic","patternType":"literal","name":"` + topic + `"},"accessFilter":{}}]}`,
		"consumer.offset.sync.enable": "true", "consumer.offset.sync.ms": "1000",
		"consumer.offset.group.filters": `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`})
	h.says(1, "mirror create --link to-new "+topic, "hawser push create")
	h.says(0, "push create --link to-new --dry-run "+topic, "Create the topic with 2 partitions", "Use up 10000000 offsets", "hawser.probe.")
	h.says(0, "push create --link to-new --wait "+topic, "has caught up")
	waitCommitted(t, target, topic, topic, 10_000_040)
	eventually.Within(t, pushPatience, "only the reader's ACL is synced", func() (bool, []string) {
		acls := topicACLs(t, target, topic)
		return slices.Contains(acls, "ALLOW User:reader READ") && !slices.Contains(acls, "ALLOW User:writer WRITE"), acls
	})

	writeEveryKind(t, h.Kafka, topic, "new", 2)
	_, end := Ends(t, own, topic, 0)
	commit(t, own, topic, topic, end)
	h.says(0, "push complete --wait "+topic, "is complete")
	if start, _ := Ends(t, target, topic, 0); start != 10_000_000 || committed(t, target, topic, topic) != end {
		t.Errorf("the target starts at %d, and has the group at %d, want %d", start, committed(t, target, topic, topic), end)
	}
	for p := range int32(2) {
		sameText(t, seen(visible(t, h.Kafka, topic, p)), seen(visible(t, k.Bootstrap(), topic, p)))
	}
	sameText(t, kcat(t, h.Kafka, topic), kcat(t, k.Bootstrap(), topic))
	sameText(t, "[ALLOW User:reader READ ALLOW User:writer WRITE]", fmt.Sprint(topicACLs(t, target, topic)))
	sameText(t, "map[cleanup.policy:compact min.cleanable.dirty.ratio:0.01 min.compaction.lag.ms:864000000 retention.ms:-1 segment.ms:100]",
		fmt.Sprint(setConfigs(t, target, topic)))
	h.says(0, "mirror verify --link to-new "+topic, "EQUIVALENT")
	produce(t, target, &kgo.Record{Topic: topic, Key: []byte("later"), Value: []byte("v")})
	h.says(0, "mirror verify --link to-new "+topic, "EQUIVALENT", "the target also has the offsets")
	h.says(0, "push list", "COMPLETE")
	if names := topicNames(t, target); slices.Contains(names, h.scratchTopic("to-new")) {
		t.Errorf("the scratch topic is still there: %v", names)
	}
	h.says(0, "push delete --wait "+topic, "Deleted the push")
	h.says(0, "link delete to-new")
}

// A topic whose timestamps the broker has set is appended to one that has records. Its groups continue at the same record.
func TestPush_TranslatesOffsets(t *testing.T) {
	t.Parallel()
	k, h, topic := SharedKafka(t), StartHawser(t), again("appended")
	own, target := Client(t, h.Kafka), Client(t, k.Bootstrap())
	CreateTopic(t, own, topic, 1, 1, map[string]string{"message.timestamp.type": "LogAppendTime"})
	CreateTopic(t, target, topic, 1, 1, nil)
	produce(t, target, texts(topic, "theirs", 0, 7)...)
	writeEveryKind(t, h.Kafka, topic, "first", 1)
	h.says(0, "link create to-new --sync-groups * --target-bootstrap-server "+k.Bootstrap(), `"link.mode"="PUSH"`)
	h.says(1, "push create --link to-new "+topic, "has used the offsets below 7", "--translate-offsets")
	h.says(0, "push create --link to-new --translate-offsets --wait "+topic, "is not locked")
	h.Kill()
	h.Start()
	writeEveryKind(t, h.Kafka, topic, "second", 1)
	records := visible(t, h.Kafka, topic, 0)
	for _, i := range []int{1, 70, 80, len(records) - 1} {
		commit(t, own, fmt.Sprint(topic, i), topic, records[i-1].Offset+1)
	}
	h.says(0, "push complete --wait "+topic)
	for i, r := range records {
		r.Offset = int64(7 + i)
	}
	sameText(t, seen(records), seen(visible(t, k.Bootstrap(), topic, 0)[7:]))
	for _, i := range []int{1, 70, 80, len(records) - 1} {
		if got := committed(t, target, fmt.Sprint(topic, i), topic); got != int64(7+i) {
			t.Errorf("a group that has read %d records is at offset %d, want %d", i, got, 7+i)
		}
	}
	if p := h.waitPush(topic, "it is shown", hasEnded); p.Method != api.TranslateOffsets || p.Lag != 0 {
		t.Errorf("the push is shown as %+v", p)
	}
}
