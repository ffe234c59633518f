package source_test

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/source"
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
