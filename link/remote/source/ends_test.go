package source_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/test/stubtest"
)

// Ends sends one request to each leader, follows a moved leader, and returns an error for each partition without a response.
func TestEndsAsksEachLeaderOnce(t *testing.T) {
	stub := stubtest.NewCluster(t, 2)
	id := kafka.NewTopicID()
	stub.Create("a", id, 3)
	at := func(topic string, p int32) kafka.TopicPartition {
		return kafka.TopicPartition{Topic: topic, Partition: p}
	}
	for p := range int32(3) {
		stub.Partition(at("a", p)).Lead(p%2+1, 1)
		stub.Partition(at("a", p)).Produce(int(p)+2, "v")
	}
	c := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 2 * time.Second, MetadataAge: time.Minute})
	list := []kafka.TopicPartition{at("a", 2), at("gone", 0), at("a", 0), at("a", 7), at("a", 1)}
	check := func(what string) {
		t.Helper()
		got := c.Ends(t.Context(), list)
		for i, want := range []kafka.Offset{4, -1, 2, -1, 3} {
			if e := got[i]; e.TopicPartition != list[i] || e.Offset != want || (e.Err != nil) != (want < 0) || want >= 0 && e.TopicID != id {
				t.Errorf("%s: %s ends at %+v, want %d", what, list[i], e, want)
			}
		}
	}
	check("at first")
	if n := stub.Requests(int16(kmsg.ListOffsets)); n != 2 {
		t.Errorf("%d requests to two leaders", n)
	}
	stub.Partition(at("a", 0)).Lead(2, 2)
	check("after a leader has moved")
	stub.Lie(func(resp kmsg.Response) {
		if r, is := resp.(*kmsg.ListOffsetsResponse); is {
			r.Topics = nil
		}
	})
	for _, e := range c.Ends(t.Context(), list) {
		if e.Err == nil || e.Offset != kafka.NoOffset {
			t.Errorf("a response that says nothing became %+v", e)
		}
	}
}
