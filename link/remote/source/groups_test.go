package source_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// respond answers the requests of a connection until it ends.
func respond(conn net.Conn, answer func(kmsg.Request) kmsg.Response) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body := frame[10+binary.BigEndian.Uint16(frame[8:]):]
		out := append(make([]byte, 4), frame[4:8]...)
		if req.IsFlexible() {
			body = body[1:]
			if req.Key() != kmsg.ApiVersions.Int16() {
				out = append(out, 0)
			}
		}
		if req.ReadFrom(body) != nil {
			return
		}
		resp := answer(req)
		resp.SetVersion(req.GetVersion())
		out = resp.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

// coordinator returns the address of a broker whose group g has committed offset 7 for topic t. Its metadata has the topic only while
// known is set.
func coordinator(t *testing.T, known *atomic.Bool) string {
	t.Helper()
	id := kafka.NewTopicID()
	return accepting(t, func(conn net.Conn) {
		port := int32(conn.LocalAddr().(*net.TCPAddr).Port)
		go respond(conn, func(req kmsg.Request) kmsg.Response {
			switch req.(type) {
			case *kmsg.MetadataRequest:
				topic := kmsg.MetadataResponseTopic{TopicID: id, ErrorCode: int16(kafka.UnknownTopicID)}
				if known.Load() {
					topic.Topic, topic.ErrorCode = kmsg.StringPtr("t"), 0
				}
				return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: port}},
					Topics: []kmsg.MetadataResponseTopic{topic}}
			case *kmsg.FindCoordinatorRequest:
				return &kmsg.FindCoordinatorResponse{
					Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: "g", NodeID: 1, Host: "127.0.0.1", Port: port}}}
			case *kmsg.OffsetFetchRequest:
				return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
					{Topic: "t", TopicID: id, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 7}}}}}}}
			}
			return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 0, MaxVersion: 9}, {ApiKey: 3, MaxVersion: 12},
				{ApiKey: 9, MaxVersion: 10}, {ApiKey: 10, MaxVersion: 4}, {ApiKey: 18, MaxVersion: 4}}}
		})
	})
}

// Version 10 of OffsetFetch has only topic ids. If the request for the names fails, the group must not look like one without offsets. The
// last sync before a promotion would succeed without them.
func TestOffsetsOfAnUnresolvedTopicAreAnError(t *testing.T) {
	var known atomic.Bool
	cluster := dial(t, source.Config{Bootstrap: []string{coordinator(t, &known)}})
	all, err := cluster.GroupOffsets(t.Context(), []string{"g"}, []string{"t"})
	if err != nil || kafka.CodeOf(all["g"].Err) != kafka.UnknownTopicID {
		t.Errorf("without the name: %+v, %v", all, err)
	}
	known.Store(true)
	all, err = cluster.GroupOffsets(t.Context(), []string{"g"}, []string{"t"})
	if g := all["g"]; err != nil || g.Err != nil || len(g.List) != 1 || g.List[0].Offset != 7 {
		t.Errorf("with the name: %+v, %v", all, err)
	}
}

// twoBrokers is a cluster whose group g has committed offset 7 for topic t.
type twoBrokers struct {
	addresses   [2]string
	coordinator atomic.Int32
	away        atomic.Bool // broker 1 closes the connection at each request about groups
}

func newTwoBrokers(t *testing.T, offsetFetchVersion int16) *twoBrokers {
	t.Helper()
	c := &twoBrokers{}
	c.coordinator.Store(1)
	var brokers []kmsg.MetadataResponseBroker
	listening := make(chan struct{})
	defer close(listening)
	for id := range int32(2) {
		c.addresses[id] = accepting(t, func(conn net.Conn) {
			<-listening
			go respond(conn, func(req kmsg.Request) kmsg.Response {
				var code int16
				if id != c.coordinator.Load() {
					code = int16(kafka.NotCoordinator)
				}
				var resp kmsg.Response
				switch req := req.(type) {
				case *kmsg.ApiVersionsRequest:
					return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 0, MaxVersion: 9}, {ApiKey: 3, MaxVersion: 9},
						{ApiKey: 8, MaxVersion: 8}, {ApiKey: 9, MaxVersion: offsetFetchVersion}, {ApiKey: 10, MaxVersion: 3}, {ApiKey: 15, MaxVersion: 5},
						{ApiKey: 18, MaxVersion: 4}}}
				case *kmsg.MetadataRequest:
					return &kmsg.MetadataResponse{Brokers: brokers}
				case *kmsg.FindCoordinatorRequest:
					b := brokers[c.coordinator.Load()]
					return &kmsg.FindCoordinatorResponse{NodeID: b.NodeID, Host: b.Host, Port: b.Port}
				case *kmsg.OffsetFetchRequest:
					var groups []kmsg.OffsetFetchResponseGroup
					for _, g := range req.Groups {
						groups = append(groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: code, Topics: []kmsg.OffsetFetchResponseGroupTopic{
							{Topic: "t", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 7}}}}})
					}
					resp = &kmsg.OffsetFetchResponse{Groups: groups, ErrorCode: code,
						Topics: []kmsg.OffsetFetchResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: 7}}}}}
				case *kmsg.OffsetCommitRequest:
					resp = &kmsg.OffsetCommitResponse{
						Topics: []kmsg.OffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code}}}}}
				default:
					resp = &kmsg.DescribeGroupsResponse{Groups: []kmsg.DescribeGroupsResponseGroup{{Group: "g", State: "Empty", ErrorCode: code}}}
				}
				if id == 1 && c.away.Load() {
					conn.Close()
				}
				return resp
			})
		})
		brokers = append(brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: "127.0.0.1", Port: int32(netip.MustParseAddrPort(c.addresses[id]).Port())})
	}
	return c
}

// Before Kafka 3.0, there is one request for each group. A group that is missing from the result would count as deleted.
func TestOffsetsOfACoordinatorThatIsAwayAreAnError(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{6, 8} {
		brokers := newTwoBrokers(t, version)
		brokers.away.Store(true)
		all, err := dial(t, source.Config{Bootstrap: brokers.addresses[:1]}).GroupOffsets(t.Context(), []string{"g", "h"}, nil)
		if err != nil || all["g"].Err == nil || all["h"].Err == nil {
			t.Errorf("OffsetFetch version %d: %+v, %v", version, all, err)
		}
	}
}

// The old coordinator stays in the metadata, and cannot say that the group has moved.
func TestGroupsAreFollowedAwayFromABrokerThatIsAway(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(context.Context, *source.Cluster) error{
		"offsets": func(ctx context.Context, c *source.Cluster) error {
			all, err := c.GroupOffsets(ctx, []string{"g"}, nil)
			return errors.Join(err, all["g"].Err)
		},
		"describe": func(ctx context.Context, c *source.Cluster) error {
			_, err := c.DescribeGroups(ctx, []string{"g"})
			return err
		},
		"commit": func(ctx context.Context, c *source.Cluster) error {
			return c.Commit(ctx, "g", []offsetplan.Commit{{TopicPartition: kafka.TopicPartition{Topic: "t"}, Offset: 7}}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			brokers := newTwoBrokers(t, 8)
			cluster := dial(t, source.Config{Bootstrap: brokers.addresses[:1]})
			if err := request(t.Context(), cluster); err != nil {
				t.Fatal(err)
			}
			brokers.away.Store(true)
			brokers.coordinator.Store(0)
			first := request(t.Context(), cluster)
			if err := request(t.Context(), cluster); err != nil {
				t.Errorf("the second request after the move: %v; the first: %v", err, first)
			}
		})
	}
}

// Kafka refuses to describe such a group even after its last member has left.
func TestAStreamsGroupWithAHiddenTopicRunsUntilItIsListedAsEmpty(t *testing.T) {
	t.Parallel()
	for state, runs := range map[string]bool{"Stable": true, "": true, "Empty": false} {
		address := accepting(t, func(conn net.Conn) {
			port := int32(conn.LocalAddr().(*net.TCPAddr).Port)
			go respond(conn, func(req kmsg.Request) kmsg.Response {
				switch req.(type) {
				case *kmsg.MetadataRequest:
					return &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: port}}}
				case *kmsg.FindCoordinatorRequest:
					return &kmsg.FindCoordinatorResponse{NodeID: 1, Host: "127.0.0.1", Port: port}
				case *kmsg.ListGroupsRequest:
					return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: "g", ProtocolType: source.StreamsKind, GroupState: state}}}
				case *kmsg.StreamsGroupDescribeRequest:
					return &kmsg.StreamsGroupDescribeResponse{
						Groups: []kmsg.StreamsGroupDescribeResponseGroup{{Group: "g", ErrorCode: int16(kafka.TopicAuthorizationFailed)}}}
				}
				return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 0, MaxVersion: 9}, {ApiKey: 3, MaxVersion: 9},
					{ApiKey: 10, MaxVersion: 3}, {ApiKey: 16, MaxVersion: 5}, {ApiKey: 18, MaxVersion: 4}, {ApiKey: kmsg.StreamsGroupDescribe.Int16()}}}
			})
		})
		all, err := dial(t, source.Config{Bootstrap: []string{address}}).OtherGroups(t.Context())
		if g := all["g"]; err != nil || !g.Streams || !g.Hidden || g.Active != runs || (g.Unknown != "") != runs {
			t.Errorf("in the state %q: %+v, %v", state, all, err)
		}
	}
}
