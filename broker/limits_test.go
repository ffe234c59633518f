package broker_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// limit is a row of docs/limits.md.
type limit struct {
	name string
	most int // the largest size that is accepted
	try  func(size int) error
	want string // in the error above the limit
}

func checkLimits(t *testing.T, rows []limit) {
	t.Helper()
	for _, row := range rows {
		if err := row.try(row.most); err != nil {
			t.Errorf("%s: %d: %v", row.name, row.most, err)
		}
		if err := row.try(row.most + 1); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %d, one too many: %v, want %q", row.name, row.most+1, err, row.want)
		}
	}
}

// TestLimits tries the limits of docs/limits.md that a client can reach, each at its value and one above. test/tree/limits_test.go has the
// tests of the others.
func TestLimits(t *testing.T) {
	defer boundedMemory(t, 1000)()
	b := start(t, t.TempDir(), map[string]string{"socket.request.max.bytes": "20971520"}) // 20 MiB in place of 100, which is sent here
	c := client(t, b, kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerBatchMaxBytes(80<<20), kgo.MaxBufferedRecords(1))
	plain := client(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(80<<20), kgo.MaxBufferedRecords(1))
	create(t, c, "t", 1)
	zeros := make([]byte, 64<<20+1)
	produce := func(c *kgo.Client, overhead int) func(int) error {
		return func(size int) error {
			return c.ProduceSync(within(t), &kgo.Record{Topic: "t", Value: zeros[:size-overhead]}).FirstErr()
		}
	}
	checkLimits(t, []limit{
		{"characters of a topic name", 249, func(size int) error { return made(t, c, map[string]int{strings.Repeat("x", size): 1}) }, "INVALID_TOPIC_EXCEPTION"},
		{"partitions of a topic", 10_000, func(size int) error { return made(t, c, map[string]int{"n": size}) }, "POLICY_VIOLATION"},
		{"new partitions in a request", 10_000, func(size int) error { return made(t, c, map[string]int{"n": 5000, "m": size - 5000}) }, "POLICY_VIOLATION"},
		{"bytes of a record batch", 1048588, produce(plain, 72), "MESSAGE_TOO_LARGE"},
		{"bytes of a record batch when decompressed", 64 << 20, produce(c, 13), "MESSAGE_TOO_LARGE"},
		{"bytes of a produce request", 20 << 20, padded(t, b.KafkaAddress(), &kmsg.ProduceRequest{Version: 9, Acks: 1}), "EOF"},
		{"bytes of another request", 16 << 20, padded(t, b.KafkaAddress(), &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}}), "EOF"},
		{"groups in a request", 100_000, func(size int) error {
			rq := kmsg.NewPtrDeleteGroupsRequest()
			rq.Version, rq.Groups = 2, strings.Split(strings.Repeat("g,", size-1)+"g", ",")
			return exchange(t, b.KafkaAddress(), rq)
		}, "EOF"},
		{"resources in DescribeConfigs", 20_000, func(size int) error {
			rq := kmsg.NewPtrDescribeConfigsRequest()
			rq.Version = 4
			for range size {
				rq.Resources = append(rq.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "gone"})
			}
			return exchange(t, b.KafkaAddress(), rq)
		}, "EOF"},
	})
	checkLimits(t, restLimits(t, b))
}

// boundedMemory fails the test if the process needs more than most MiB from now until the result is called. The test's own buffers count, too.
func boundedMemory(t *testing.T, most int) func() {
	t.Helper()
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		most *= 5 // for the memory of the race detector
	}
	usual := debug.SetGCPercent(100) // as in a broker; the scripts set another GOGC
	t.Cleanup(func() { debug.SetGCPercent(usual) })
	debug.FreeOSMemory()
	if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil { // forgets the peak
		return func() {}
	}
	return func() {
		raw, _ := os.ReadFile("/proc/self/status")
		var peak int
		if _, after, is := strings.Cut(string(raw), "VmHWM:"); is {
			_, _ = fmt.Sscan(after, &peak)
		}
		peak >>= 10
		if peak > most {
			t.Errorf("the process needed %d MiB, want at most %d", peak, most)
		}
	}
}

// restLimits are the limits of REST and of links.
func restLimits(t *testing.T, b *broker.Broker) []limit {
	spaced := func(path, body string) func(int) error {
		return func(size int) error { return post(t, b, path, body[:1]+strings.Repeat(" ", size-len(body))+body[1:]) }
	}
	link := func(name, filters string) error {
		return post(t, b, "/links?validate_only=true&validate_link=false&link_name="+name,
			`{"configs":[{"name":"bootstrap.servers","value":"127.0.0.1:1"},{"name":"auto.create.mirror.topics.filters","value":"`+
				strings.ReplaceAll(filters, `"`, `\"`)+`"}]}`)
	}
	return []limit{
		{"bytes of a REST body", 1 << 20, spaced("/topics", `{"topic_name":"rest","validate_only":true}`), "longer than 1048576 bytes"},
		{"bytes of a record in REST", 8 << 20, spaced("/topics/t/records", `{"value":{"type":"STRING","data":"x"}}`), "longer than 8388608 bytes"},
		{"characters of a link name", 200, func(size int) error { return link(strings.Repeat("x", size), "") }, "longer than 200 characters"},
		{"filters in a config", 1000, func(size int) error {
			return link("l", `{"topicFilters":[`+strings.Repeat(`{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"},`, size-1)+
				`{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		}, "1000"},
	}
}

func TestLimitsOfStrings(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	create(t, client(t, b), "t", 1)
	c, err := rest.New(b.HTTPAddress(), rest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	checkLimits(t, []limit{
		{"bytes of a group ID", 32767, func(size int) error {
			compact := func(text string) []byte { return append(binary.AppendUvarint(nil, uint64(len(text)+1)), text...) }
			frame := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.OffsetCommitRequest{Version: 8, Group: "GROUP", Generation: -1}, 1)
			frame = bytes.Replace(frame, compact("GROUP"), compact(strings.Repeat("g", size)), 1) // an encoder may refuse such a string
			binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
			return exchangeFrame(t, b.KafkaAddress(), frame)
		}, "EOF"},
		{"bytes of a name in a path", 32767, func(size int) error {
			_, err := c.ResetOffsets(within(t), strings.Repeat("g", size), api.ResetOffsetsRequest{To: api.ToEarliest, Topics: []api.TopicPartitions{{TopicName: "t"}}})
			return err
		}, "consumer_group_id has 32768 bytes"},
		{"bytes of a config value in a body", 32767, func(size int) error {
			policy := "delete," + strings.Repeat(" ", size-len("delete,compact")) + "compact"
			_, err := c.CreateTopic(within(t), api.CreateTopicRequest{TopicName: "n", ValidateOnly: true, Configs: []api.ConfigData{{Name: "cleanup.policy", Value: &policy}}})
			return err
		}, "'configs[0].value' has 32768 bytes"},
	})
}

// TestLimitsOfCoordinators are those of groups, transactions and credentials.
func TestLimitsOfCoordinators(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	c := client(t, b)
	create(t, c, "t", 1)
	coded := func(code int16, err error) error { return errors.Join(err, kerr.ErrorForCode(code)) }
	checkLimits(t, []limit{
		{"bytes of an offset's metadata", 4096, func(size int) error {
			offsets := kadm.Offsets{}
			offsets.Add(kadm.Offset{Topic: "t", LeaderEpoch: -1, Metadata: strings.Repeat("x", size)})
			return kadm.NewClient(c).CommitAllOffsets(within(t), "g", offsets)
		}, "OFFSET_METADATA_TOO_LARGE"},
		{"bytes of a subscription's expression", 4096, func(size int) error {
			rq := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			expression := strings.Repeat("x", size)
			rq.Group, rq.MemberID, rq.RebalanceTimeoutMillis, rq.SubscribedTopicRegex = fmt.Sprint(size), "m", 1000, &expression
			rq.SubscribedTopicNames, rq.Topics = []string{}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			resp, err := rq.RequestWith(within(t), c)
			if err != nil {
				return err
			}
			return coded(resp.ErrorCode, nil)
		}, "INVALID_REGULAR_EXPRESSION"},
		{"ms of a transaction", 900_000, func(size int) error {
			rq := kmsg.NewPtrInitProducerIDRequest()
			rq.TransactionalID, rq.TransactionTimeoutMillis = kmsg.StringPtr("x"), int32(size)
			resp, err := rq.RequestWith(within(t), c)
			if err != nil {
				return err
			}
			return coded(resp.ErrorCode, nil)
		}, "INVALID_TRANSACTION_TIMEOUT"},
		{"SCRAM iterations", 16384, func(size int) error { return setSCRAM(t, c, size) }, "UNACCEPTABLE_CREDENTIAL"},
		{"SCRAM iterations below the least", -4096, func(size int) error { return setSCRAM(t, c, -size) }, "UNACCEPTABLE_CREDENTIAL"},
	})
}

func setSCRAM(t *testing.T, c *kgo.Client, iterations int) error {
	altered, err := kadm.NewClient(c).AlterUserSCRAMs(within(t), nil, []kadm.UpsertSCRAM{{User: "u", Mechanism: kadm.ScramSha256,
		Iterations: int32(iterations), Salt: []byte("salt"), SaltedPassword: make([]byte, 32)}})
	if err == nil {
		err = altered.Error()
	}
	return err
}

// TestLimitBeforeAuthentication: clients that have not logged in get little memory.
func TestLimitBeforeAuthentication(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"listeners": saslListener, "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": plainUsers})
	checkLimits(t, []limit{{"bytes of a request without authentication", 512 << 10, padded(t, b.KafkaAddress(), &kmsg.ApiVersionsRequest{Version: 3,
		ClientSoftwareName: "test", ClientSoftwareVersion: "1"}), "EOF"}})
}

// made returns the result of creating topics with this many partitions.
func made(t *testing.T, c *kgo.Client, topics map[string]int) error {
	rq := kmsg.NewPtrCreateTopicsRequest()
	rq.ValidateOnly = true
	for name, partitions := range topics {
		one := kmsg.NewCreateTopicsRequestTopic()
		one.Topic, one.NumPartitions, one.ReplicationFactor = name, int32(partitions), 1
		rq.Topics = append(rq.Topics, one)
	}
	resp, err := rq.RequestWith(within(t), c)
	if err != nil {
		return err
	}
	var errs []error
	for _, topic := range resp.Topics {
		errs = append(errs, kerr.ErrorForCode(topic.ErrorCode))
	}
	return errors.Join(errs...)
}

// padded sends a request that an unknown field makes as long as is wanted.
func padded(t *testing.T, address string, rq kmsg.Request) func(size int) error {
	return func(size int) error {
		var tags *kmsg.Tags
		switch rq := rq.(type) {
		case *kmsg.ProduceRequest:
			tags = &rq.UnknownTags
		case *kmsg.MetadataRequest:
			tags = &rq.UnknownTags
		case *kmsg.ApiVersionsRequest:
			tags = &rq.UnknownTags
		}
		tags.Set(1000, make([]byte, size-100))
		short := size - (len(kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1)) - 4)
		tags.Set(1000, make([]byte, size-100+short))
		return exchange(t, address, rq)
	}
}

// exchange sends one request over a connection of its own, and waits for the response.
func exchange(t *testing.T, address string, rq kmsg.Request) error {
	t.Helper()
	return exchangeFrame(t, address, kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1))
}

func exchangeFrame(t *testing.T, address string, frame []byte) error {
	t.Helper()
	conn, err := (&net.Dialer{}).DialContext(within(t), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write(frame); err != nil {
		return io.EOF // closed before it was sent
	}
	var length [4]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		return io.EOF
	}
	_, err = io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(length[:])))
	return err
}

// post sends JSON to a path below the cluster, and returns the error of the response.
func post(t *testing.T, b *broker.Broker, path, body string) error {
	t.Helper()
	url := fmt.Sprintf("http://%s/kafka/v3/clusters/%s%s", b.HTTPAddress(), b.ClusterID(), path)
	rs, err := http.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		t.Fatal(err)
	}
	if rs.StatusCode/100 != 2 {
		return fmt.Errorf("status %d: %s", rs.StatusCode, text)
	}
	return nil
}
