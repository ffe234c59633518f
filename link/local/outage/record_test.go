package outage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// slow is metadata that has time for only some transactions.
type slow struct {
	*cluster
	left int
}

func (s *slow) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	if s.left == 0 {
		return context.DeadlineExceeded
	}
	s.left--
	return s.cluster.Update(ctx, decide)
}

func withACLs(t *testing.T, n int) *cluster {
	c := newCluster(t)
	c.keeper.Broker.NewID = kafka.NewTopicID
	c.keeper.Broker.InOrder = true
	for i := range n {
		a := &meta.ACL{Principal: fmt.Sprint("User:", i), Link: linkID}
		c.img.ACLs[a.Key()] = a
	}
	return c
}

func TestALargeRecordIsFinishedAfterTheTopicsHaveOpened(t *testing.T) {
	const acls = 50_000
	for _, inTime := range []int{0, 5, 1000} {
		c := withACLs(t, acls)
		metadata := &slow{c, inTime}
		c.keeper.Broker.Metadata = metadata
		c.stop("a", false)
		c.stop("b", false)
		delete(c.img.ACLs, (&meta.ACL{Principal: "User:7"}).Key())
		for range 10 {
			metadata.left = 5
			_ = c.keeper.Look(t.Context())
		}
		metadata.left = -1
		left := LeftBehind(c.img, linkID, map[string]bool{"a": true, "b": true}, nil)
		if len(left.Revoked) != 1 || len(AccessAtStop(c.img, linkID).ACLs) != acls || stored.AtStop(c.img, c.img.Mirrors[idOf("b")]) == nil {
			t.Fatalf("with %d transactions in time, %+v is left", inTime, left)
		}
		c.waits(true, "all have failed over")
		c.set("a", mirror.Active)
		c.set("b", mirror.Active)
		c.waits(false, "all have returned")
		if len(c.img.AccessPages) > 0 {
			t.Errorf("%d pages are left", len(c.img.AccessPages))
		}
	}
}

func TestAPlannedFailoverStoresItsPagesEarly(t *testing.T) {
	const acls = 5000
	for _, then := range []string{"stop", "grant", "give up"} {
		c := withACLs(t, acls)
		c.change(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(pushplan.StepFencing), Terms: &meta.Terms{DrainMs: 1}}))
		c.waits(false, "it drains")
		early, want := slices.Collect(maps.Keys(c.img.AccessPages)), acls
		switch then {
		case "give up":
			c.change(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(pushplan.StepEnded)}))
			c.waits(false, then)
			if len(early) == 0 || len(c.img.AccessPages) > 0 {
				t.Errorf("%d of %d pages are left", len(c.img.AccessPages), len(early))
			}
			continue
		case "grant":
			c.change() // the next image
			c.img.ACLs = maps.Clone(c.img.ACLs)
			c.img.ACLs[kafka.NewTopicID()] = &meta.ACL{Principal: "User:new"}
			want++
		}
		c.stop("a", true)
		c.waits(false, "one topic still mirrors")
		pages := c.img.Outages[linkID].Pages
		if got := len(AccessAtStop(c.img, linkID).ACLs); got != want || len(c.img.AccessPages) != len(pages) || slices.Contains(early, pages[0]) != (then == "stop") {
			t.Errorf("%s: the record has %d ACLs in %d of %d pages", then, got, len(pages), len(c.img.AccessPages))
		}
	}
}

func TestALateRecordSkipsATopicThatHasReturned(t *testing.T) {
	c := withACLs(t, 5000)
	c.keeper.Broker.Metadata = &slow{c, 1}
	c.stop("a", false)
	c.set("a", mirror.Active)
	c.keeper.Broker.Metadata = c
	c.waits(false, "it has returned")
	if n := len(c.img.AccessPages) + len(c.img.Outages) + len(c.img.Histories); n > 0 {
		t.Errorf("%d records are left", n)
	}
}

func TestTopicsWithTooManyOffsetsAreNamed(t *testing.T) {
	var positions []group.Position
	for topic, groups := range map[string]int{"fits": 200, "crowded": 210} {
		for n := range groups * 100 {
			tp := kafka.TopicPartition{Topic: topic, Partition: int32(n % 100)}
			positions = append(positions, group.Position{Group: fmt.Sprint("group-", n/100), Synced: group.Synced{TopicPartition: tp}})
		}
	}
	if got := Crowded(positions); !slices.Equal(got, []string{"crowded"}) {
		t.Errorf("got %v", got)
	}
}
