package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

func TestAnOwnOffsetKeepsItsBaseUntilItIsSynced(t *testing.T) {
	b := newBroker(t, "t")
	at := tp("t", 0)
	copyOffset := func(offset kafka.Offset) {
		if _, err := b.CommitSynced(t.Context(), "g", synced(at, offset), always); err != nil {
			t.Fatal(err)
		}
	}
	want := func(own ...Own) {
		t.Helper()
		b.restart(t)
		b.Coordinator.env.Marks = func(string) bool { return true }
		if got := b.Uses(nil)["g"].Own; !slices.Equal(got, own) {
			t.Fatalf("the own offsets are %v, and not %v", got, own)
		}
	}
	copyOffset(6) // the same record as in earlier versions
	want()
	b.commit(t, "g", at, 7, nil)
	b.OffsetCommit(t.Context(), Client{}, &kmsg.OffsetCommitRequest{Version: 2, Group: "g", Generation: -1, RetentionTimeMillis: time.Hour.Milliseconds(),
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 9}}}}})
	want(Own{at, 9, 6})
	if err := b.Rebase(t.Context(), "g", []Own{{at, 7, 8}}, always); err != nil {
		t.Fatal(err)
	}
	want(Own{at, 9, 8})
	b.expire(time.Now().Add(2 * time.Hour))
	b.commit(t, "g", at, 10, nil)
	want(Own{at, 10, kafka.NoOffset})
	copyOffset(10)
	want()
}
