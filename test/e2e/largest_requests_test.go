//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	encoding "encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// sendAs sends a request in exactly its version, over a connection of its own.
func sendAs(address string, rq kmsg.Request) (kmsg.Response, error) {
	body, err := sendFrame(address, kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1))
	if err != nil {
		return nil, err
	}
	if rq.IsFlexible() && rq.Key() != kmsg.ApiVersions.Int16() {
		body = body[1:]
	}
	resp := rq.ResponseKind()
	return resp, resp.ReadFrom(body)
}

// sendFrame returns the response after its correlation ID.
func sendFrame(address string, frame []byte) ([]byte, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * time.Minute))
	conn.Write(frame)
	var head [8]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, err
	}
	body := make([]byte, encoding.BigEndian.Uint32(head[:])-4)
	_, err = io.ReadFull(conn, body)
	return body, err
}

// fillWith gives each list one entry, and each text and ID the same value. It returns the lists.
func fillWith(v reflect.Value, name string, id [16]byte) (lists []reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *kmsg.Tags, *[]byte:
		return nil
	case *string:
		*p = name
	case *[16]byte:
		*p = id
	case *kmsg.ConfigResourceType:
		*p = kmsg.ConfigResourceTypeTopic
	case interface{ Default() }:
		p.Default()
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return fillWith(v.Elem(), name, id)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		return append(fillWith(v.Index(0), name, id), v)
	case reflect.Struct:
		for i := range v.NumField() {
			lists = append(lists, fillWith(v.Field(i), name, id)...)
		}
	}
	return lists
}

// repeatEntry returns a request in which a list has its entry as often as the limits allow, or nil if the version lacks the list.
func repeatEntry(rq kmsg.Request, list reflect.Value, elements int) []byte {
	one := list.Slice(0, 1)
	defer list.Set(one)
	encode := func(n int) ([]byte, int) {
		list.Set(reflect.MakeSlice(list.Type(), n, n))
		for i := range n {
			list.Index(i).Set(one.Index(0))
		}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1)
		_, body, _ := wire.ParseHeader(frame[4:])
		size, _ := wire.Measure(rq, body, elements)
		return frame, size.Elements
	}
	short, few := encode(1)
	long, more := encode(2)
	if few == more {
		return nil
	}
	frame, _ := encode(min((elements-few)/(more-few), (16<<20-len(long))/(len(long)-len(short))))
	return frame
}

// makeLargeThings creates a topic, and groups whose descriptions are large. It returns the name that each API must ask for, if not "big".
func makeLargeThings(t *testing.T, h *Hawser) (id [16]byte, names map[kmsg.Key]string) {
	client := Client(t, h.Kafka)
	made, err := kadm.NewClient(client).CreateTopic(testContext(t), 200, 1, nil, "big")
	fatal(t, err)
	offsets := kadm.Offsets{}
	for p := range int32(200) {
		offsets.Add(kadm.Offset{Topic: "big", Partition: p, LeaderEpoch: -1, Metadata: strings.Repeat("m", 4096)})
	}
	fatal(t, kadm.NewClient(client).CommitAllOffsets(testContext(t), "big", offsets))
	topics := []string{"big"}
	topology := &kmsg.StreamsGroupHeartbeatRequestTopology{}
	for i := range 100 {
		topics = append(topics, fmt.Sprintf("%0200d", i))
		topology.Subtopologies = append(topology.Subtopologies,
			kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: fmt.Sprint(i), SourceTopics: topics[:1]})
	}
	none := []kmsg.TaskIDs{}
	for _, rq := range []kmsg.Request{
		&kmsg.ConsumerGroupHeartbeatRequest{Group: "consumer", MemberID: "m", RebalanceTimeoutMillis: 1000, SubscribedTopicNames: topics,
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}},
		&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "share", MemberID: "m", SubscribedTopicNames: topics},
		&kmsg.StreamsGroupHeartbeatRequest{Group: "streams", MemberID: "m", RebalanceTimeoutMillis: 1000, Topology: topology,
			ProcessID: new("p"), ActiveTasks: none, StandbyTasks: none, WarmupTasks: none},
	} {
		eventually.Within(t, time.Minute, "a member joins", func() (bool, string) {
			resp, err := sendAs(h.Kafka, rq)
			return err == nil && reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").IsZero(), fmt.Sprintf("%T %+[1]v %v", resp, err)
		})
	}
	return made.ID, map[kmsg.Key]string{kmsg.ConsumerGroupDescribe: "consumer", kmsg.ShareGroupDescribe: "share", kmsg.StreamsGroupDescribe: "streams",
		kmsg.DescribeShareGroupOffsets: "share", kmsg.DeleteTopics: "other", kmsg.DeleteGroups: "other"}
}

// Each list of each API is filled to the limit: with a name that has a large description, and with the longest name. A broker that may allocate
// 1 GiB must answer the first, and outlive both.
func TestLargestRequestsOfRepeatedNames(t *testing.T) {
	t.Parallel()
	args := []string{"--set", "authorizer.class.name=" + config.StandardAuthorizer, "--set", "super.users=User:ANONYMOUS"}
	for _, kind := range []string{"consumer", "share", "streams"} {
		args = append(args, "--set", "group."+kind+".max.session.timeout.ms=3600000", "--set", "group."+kind+".session.timeout.ms=3600000")
	}
	h := newHawserOf(t, []string{"GOGC=100"}, [][]string{args})
	h.wrap = []string{"sh", "-c", `ulimit -d 1048576 && exec "$@"`, "sh"}
	h.Start()
	id, names := makeLargeThings(t, h)
	versions, err := sendAs(h.Kafka, &kmsg.ApiVersionsRequest{})
	fatal(t, err)
	sent := 0
	try := func(key kmsg.Key, version int16, name string) {
		rq := key.Request()
		lists := fillWith(reflect.ValueOf(rq).Elem(), name, id)
		rq.SetVersion(version)
		elements := 100_000
		switch rq := rq.(type) {
		case *kmsg.ProduceRequest:
			rq.Acks = 1
		case *kmsg.DescribeConfigsRequest:
			elements = 20_000
			rq.IncludeDocumentation = true
		}
		for _, list := range lists { // inner lists come first, and are null afterwards, which often means all
			if frame := repeatEntry(rq, list, elements); frame != nil {
				began := time.Now()
				body, err := sendFrame(h.Kafka, frame)
				_, dead := sendAs(h.Kafka, &kmsg.ApiVersionsRequest{})
				what := fmt.Sprintf("%s %d, %v of %.10q", key.Name(), version, list.Type(), name)
				if dead != nil || err != nil && len(name) <= kafka.TopicNameMax || len(body) > 64<<20 {
					t.Fatalf("%s: a response of %d bytes, %v. The next request: %v", what, len(body), err, dead)
				}
				if took := time.Since(began); took > 2*time.Second {
					t.Logf("%s took %v", what, took)
				}
				sent++
			}
			list.SetZero()
		}
	}
	everyVersion := tier.Size("HAWSER_EVERY_VERSION", 0, 1) > 0
	for _, row := range versions.(*kmsg.ApiVersionsResponse).ApiKeys {
		for version := row.MinVersion; version <= row.MaxVersion && kmsg.RequestForKey(row.ApiKey) != nil; version++ {
			if key := kmsg.Key(row.ApiKey); everyVersion || version == row.MaxVersion {
				try(key, version, cmp.Or(names[key], "big"))
				try(key, version, strings.Repeat("n", 32_000))
			}
		}
	}

	// Four million topics, each with a tag.
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.DescribeTopicPartitionsRequest{}, 1)[:15]
	frame = append(encoding.AppendUvarint(frame, 4_000_001), bytes.Repeat([]byte{1, 1, 7, 0}, 4_000_000)...)
	wire.SetSize(frame, 0)
	sendFrame(h.Kafka, frame)
	_, err = sendAs(h.Kafka, &kmsg.ApiVersionsRequest{})
	fatal(t, err)
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.Pid))
	t.Logf("%d requests, %s", sent, regexp.MustCompile(`VmHWM.*`).Find(status))
}
