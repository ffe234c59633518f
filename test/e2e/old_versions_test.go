//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/textfile"
	"github.com/hawserio/hawser/internal/tier"
)

// oldAnswers uses the versions that Kafka 4 has removed.
func oldAnswers(t *testing.T, address string) (answers []string) {
	// Kafka needs a moment after each change.
	ask := func(rq kmsg.Request, want string) {
		t.Helper()
		var text []byte
		eventually.Within(t, time.Minute, fmt.Sprintf("%T has %s", rq, want), func() (bool, string) {
			resp, err := sendAs(address, rq)
			text, _ = json.Marshal(resp)
			return err == nil && strings.Contains(string(text), want), fmt.Sprint(string(text), err)
		})
		// Kafka 3.9 leaves IsDefault false, also for a default.
		answers = append(answers, regexp.MustCompile(`"(ErrorMessage|IsDefault)":[^,]*`).ReplaceAllString(string(text), ""))
	}
	const fine = `"ErrorCode":0`
	ask(&kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "old", NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("-1")}}}}}, fine)
	client := Client(t, address)
	produce(t, client, &kgo.Record{Topic: "old"}, &kgo.Record{Topic: "old"})
	for _, at := range []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, MaxNumOffsets: 1}, {Timestamp: -1, MaxNumOffsets: 9},
		{Timestamp: -2, MaxNumOffsets: 9}, {Timestamp: 1 << 50, MaxNumOffsets: 1}} {
		ask(&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "old", Partitions: []kmsg.ListOffsetsRequestTopicPartition{at}}}}, fine)
	}
	commit(t, client, "g", "old", 0)
	for version := range int16(2) {
		ask(&kmsg.OffsetCommitRequest{Version: version, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "old",
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1 + int64(version), Timestamp: -1}}}}}, fine)
		ask(&kmsg.OffsetFetchRequest{Version: version, Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "old", Partitions: []int32{0}}}},
			fmt.Sprint(`"Offset":`, 1+version))
	}
	ask(&kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "old",
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{}}}}}, fine)
	for _, name := range []string{"retention.ms", "cleanup.policy"} {
		ask(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
			ResourceName: "old", ConfigNames: []string{name}}}}, name)
	}
	ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "old",
		Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}}}, fine)
	const all = 1
	ask(&kmsg.DescribeACLsRequest{ResourceType: all, Operation: all, PermissionType: all}, "User:a")
	ask(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: all, Operation: all, PermissionType: all}}}, "User:a")
	ask(&kmsg.DeleteTopicsRequest{TopicNames: []string{"old"}, TimeoutMillis: 60_000}, fine)
	return answers
}

func TestOldVersions_AreServed(t *testing.T) {
	t.Parallel()
	args, _ := securedArgs(t)
	h := newHawserOf(t, nil, [][]string{args})
	h.Start()
	oldAnswers(t, h.Kafka)
}

func TestOldVersions_AsKafka39WithZooKeeper(t *testing.T) {
	tier.Nightly(t, "it needs another version of Kafka")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Libs: tool(t, "HAWSER_KAFKA39_LIBS"), ZooKeeper: true, Guarded: []plainUser{{"link", "secret"}}})
	h, secured := startSecured(t)
	ranges := func(address string) []kmsg.ApiVersionsResponseApiKey {
		resp, err := sendAs(address, &kmsg.ApiVersionsRequest{})
		fatal(t, err)
		return resp.(*kmsg.ApiVersionsResponse).ApiKeys
	}
	theirs := ranges(k.Bootstrap())
	for _, own := range ranges(h.Kafka) {
		for _, other := range theirs {
			if own.ApiKey == other.ApiKey && (own.MaxVersion < other.MaxVersion || own.MinVersion > other.MinVersion && own.ApiKey != kmsg.Fetch.Int16()) {
				t.Errorf("hawser has %+v, and Kafka %+v", own, other)
			}
		}
	}
	want := oldAnswers(t, k.Bootstrap())
	for i, got := range oldAnswers(t, h.Kafka) {
		if got != want[i] {
			t.Errorf("hawser: %s\nKafka:  %s", got, want[i])
		}
	}

	scramUser(t, kadm.NewClient(Client(t, k.Bootstrap())), "a@b c", "secret")
	properties, err := textfile.ReadProperties(k.nodes[0].properties, func(string) {})
	fatal(t, err)
	users := k.Tool(t, "kafka.admin.ConfigCommand", "--zookeeper", properties["zookeeper.connect"], "--describe", "--entity-type", "users")
	h.says(0, "user import "+saved(t, t.TempDir(), "users.txt", users), "1 created")
	fatal(t, Client(t, secured, kgo.SASL(scram.Auth{User: "a@b c", Pass: "secret"}.AsSha256Mechanism())).Ping(testContext(t)))
}
