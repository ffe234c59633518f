package outage

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// cluster is metadata in memory, with one link that mirrors the topics a and b.
type cluster struct {
	local.Metadata
	t       *testing.T
	img     *meta.Image
	answers bool
	nowMs   int64
	keeper  *Keeper
}

var linkID = kafka.TopicID{'l'}

func idOf(name string) kafka.TopicID { return kafka.TopicID{'t', name[0]} }

func newCluster(t *testing.T) *cluster {
	empty, err := meta.NewMemory()
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t, img: empty.Image()}
	c.img.Links[linkID] = &meta.Link{ID: linkID, RemoteClusterID: "kafka"}
	c.keeper = &Keeper{Broker: &local.Broker{Metadata: c, Logger: slog.New(slog.DiscardHandler)}, Link: linkID, Resumed: func() {},
		Answers: func(context.Context) bool { return c.answers }}
	for _, name := range []string{"a", "b"} {
		c.create(name)
		c.set(name, mirror.Active)
	}
	return c
}

func (c *cluster) Image() *meta.Image { return c.img }

func (c *cluster) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	changes, err := decide(c.img)
	if err == nil {
		c.img, err = c.img.With(changes)
	}
	return err
}

func (c *cluster) change(changes ...meta.Change) {
	c.t.Helper()
	if err := c.Update(c.t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) create(name string) {
	c.change(meta.PutTopic(&meta.Topic{ID: idOf(name), Name: name, CreatedMs: c.nowMs, Configs: map[string]string{"retention.ms": "7"}}))
}

func (c *cluster) set(name string, state mirror.State) {
	c.change(meta.PutMirror(&meta.Mirror{Topic: idOf(name), Link: linkID, SourceTopic: name, State: state.String(), StateMs: c.nowMs,
		LastStop: &meta.LastStop{AtMs: c.nowMs}}))
}

func (c *cluster) stop(name string, answers bool) {
	c.nowMs, c.answers = c.nowMs+10, answers
	c.set(name, mirror.Stopping)
	c.keeper.Record(c.t.Context(), []stored.Mirror{stored.NewMirror(c.img.Mirrors[idOf(name)], c.img.TopicByName(name))})
	c.set(name, mirror.Stopped)
}

func (c *cluster) waits(want bool, when string) {
	c.t.Helper()
	if err := c.keeper.Look(c.t.Context()); err != nil || SyncWaits(c.img, linkID) != want || FollowsSource(c.img, linkID) == want {
		c.t.Fatalf("%s: %+v, %v", when, c.img.Outages[linkID], err)
	}
}

func TestSyncWaitsFromTheLastFailoverToTheLastFailback(t *testing.T) {
	c := newCluster(t)
	c.stop("a", false)
	c.waits(false, "one topic still mirrors")
	c.stop("b", false)
	if FollowsSource(c.img, linkID) {
		t.Error("the link follows its source before it knows whether that was there")
	}
	c.waits(true, "all have failed over")
	c.answers = true
	c.set("a", mirror.Active)
	c.waits(true, "one has returned")
	if info := Describe(c.img, linkID, stored.Mirrors(c.img, linkID)); *info != (Info{SinceMs: 10, Here: 1, OnSource: 1, SyncWaits: true}) {
		t.Errorf("the outage is %+v", info)
	}
	c.set("b", mirror.Active)
	c.waits(false, "all have returned")
	if len(c.img.Outages)+len(c.img.Histories) > 0 {
		t.Errorf("records are left: %v, %v", c.img.Outages, c.img.Histories)
	}
}

func TestSyncDoesNotWaitForPromotedTopics(t *testing.T) {
	c := newCluster(t)
	c.stop("a", true)
	c.stop("b", true)
	c.waits(false, "the source has answered")
	c.set("b", mirror.Active)
	c.stop("b", false)
	c.waits(true, "the rest has failed over")
	c.set("b", mirror.Active)
	c.waits(false, "the rest has returned")
}

func TestOnlyACommandEndsTheWaitOfALinkWithoutTopics(t *testing.T) {
	c := newCluster(t)
	for _, name := range []string{"a", "b"} {
		c.stop(name, false)
		c.change(meta.DeleteTopic(idOf(name), name), meta.DeleteMirror(idOf(name)))
	}
	c.waits(true, "the topics were deleted")
	if err := Resume(t.Context(), c, linkID); err != nil {
		t.Fatal(err)
	}
	c.waits(false, "after the command")
}

func TestLeftBehindComparesThreeStates(t *testing.T) {
	c, there := newCluster(t), map[aclplan.ACL]bool{}
	acl := func(user string, link kafka.TopicID, onSource bool) kafka.TopicID {
		a := &meta.ACL{Principal: user, Link: link}
		c.img.ACLs[a.Key()], there[stored.PlanACL(a)] = a, onSource
		return a.Key()
	}
	acl("unchanged", linkID, true)
	acl("local", kafka.TopicID{}, false)
	acl("lost", linkID, false)
	revoked := acl("revoked", linkID, true)
	c.create("old")
	c.stop("a", false)
	c.stop("b", false)
	if left := LeftBehind(c.img, linkID, map[string]bool{"a": true}, there); !strings.Contains(left.Warnings()[0], "split: the topics 'b'") {
		t.Errorf("got %+v", left)
	}
	delete(c.img.ACLs, revoked)
	acl("granted", kafka.TopicID{}, false)
	acl("on both", kafka.TopicID{}, true)
	c.img.Scrams[meta.ScramKey{User: "alice"}] = &meta.Scram{}
	c.create("new")
	c.change(meta.DeleteTopic(idOf("b"), "b"), meta.DeleteMirror(idOf("b")))
	text := func(user string) []string { return []string{aclplan.ACL{Principal: user}.String()} }
	want := Left{Created: []string{"new"}, Deleted: []string{"b"}, Granted: text("granted"), Revoked: text("revoked"), Lost: text("lost"),
		Users: []string{"alice"}}
	if got := LeftBehind(c.img, linkID, map[string]bool{"a": true}, there).Warnings(); len(got) != 6 || !slices.Equal(got, want.Warnings()) {
		t.Errorf("got %q", got)
	}
}

func TestANewLinkTakesOverTheOutageOfADeletedOne(t *testing.T) {
	c, id := newCluster(t), idOf("a")
	c.stop("a", false)
	c.change(meta.PutPush(&meta.Push{Link: linkID, Topic: id, Failback: true, Attempt: 7, Login: "gone"}),
		meta.PutFence(&meta.Fence{Link: linkID, Topic: id, Name: "a"}))
	c.change(Retire(c.img, c.img.Links[linkID], id)...)
	next, topic := &meta.Link{ID: kafka.TopicID{'n'}, RemoteClusterID: "kafka"}, c.img.Topics[id]
	c.img.Links, topic.Origin = map[kafka.TopicID]*meta.Link{next.ID: next}, &meta.Origin{Cluster: "kafka", StoppedMs: c.nowMs}
	c.keeper.Link = next.ID
	if err := c.keeper.Look(t.Context()); err != nil || Adopt(c.img, &meta.Link{RemoteClusterID: "other"}, topic, true, "") != nil {
		t.Fatalf("a link to another cluster gets the records: %v", err)
	}
	c.change(Adopt(c.img, next, topic, true, "")...)
	if p := c.img.FailbackOf(id); p.Attempt != 7 || p.Login != "" || c.img.Fences[meta.FenceID(next.ID, "a")] == nil ||
		stored.AtStop(c.img, c.img.Mirrors[id]).Configs["retention.ms"] != "7" {
		t.Errorf("the new link has %+v and the fences %v", p, c.img.Fences)
	}
}

func TestAPromotedTopicHidesNoLeftovers(t *testing.T) {
	c := newCluster(t)
	c.stop("a", true)
	c.stop("b", false)
	c.create("new")
	c.img.Scrams[meta.ScramKey{User: "alice"}], c.img.Outages[linkID].Access = &meta.Scram{}, nil
	want := Left{Stopped: []string{"a"}, Created: []string{"new"}, Unrecorded: true}
	if got := LeftBehind(c.img, linkID, map[string]bool{"b": true}, nil).Warnings(); len(got) != 3 || !slices.Equal(got, want.Warnings()) {
		t.Errorf("got %q", got)
	}
}

func TestAPatternLeavesMigratedTopicsAlone(t *testing.T) {
	c := newCluster(t)
	link := c.img.Links[linkID]
	for _, name := range []string{"a", "b"} {
		c.stop(name, name == "a")
		c.waits(name == "b", "after the stop")
		c.change(Retire(c.img, link, idOf(name))...)
		c.img.Topics[idOf(name)].Origin = &meta.Origin{Cluster: "kafka", StoppedMs: c.nowMs}
	}
	if got := Awaited(c.img, link); !got[idOf("a")] || !got[idOf("b")] {
		t.Errorf("a link without topics selects %v", got)
	}
	c.create("own")
	c.set("own", mirror.Stopped)
	if got := Awaited(c.img, link); got[idOf("a")] || !got[idOf("b")] {
		t.Errorf("a link with a topic selects %v", got)
	}
	if left := LeftBehind(c.img, linkID, map[string]bool{"own": true}, nil); !slices.Contains(left.Stopped, "a") {
		t.Errorf("got %+v", left)
	}
}

func TestFittingLimitsNumberAndSize(t *testing.T) {
	for want, sizes := range [][]int{{}, {2000, 1}, {300, 300, 300}, {1, 1, 1, 1}} {
		if got := Fitting(sizes, 3, func(kib int) any { return strings.Repeat("x", kib<<10) }); got != want {
			t.Errorf("of %v KiB, %d fit", sizes, got)
		}
	}
}

// stopAsLevel2 stops a topic without a record.
func (c *cluster) stopAsLevel2(name string, rpoMs int64) {
	c.nowMs += 10
	c.change(meta.PutMirror(&meta.Mirror{Topic: idOf(name), Link: linkID, SourceTopic: name, State: mirror.Stopped.String(), StateMs: c.nowMs,
		LastStop: &meta.LastStop{AtMs: c.nowMs, RPOMs: []int64{rpoMs}}}))
}

func (c *cluster) failBack(name string) {
	c.nowMs += 10
	c.change(meta.PutPush(&meta.Push{Link: linkID, Topic: idOf(name), Failback: true, SinceMs: c.nowMs}))
	c.set(name, mirror.Active)
}

func TestSyncWaitsAfterAFailoverWithoutARecord(t *testing.T) {
	c := newCluster(t)
	c.stopAsLevel2("a", 60_000)
	c.waits(false, "one topic still mirrors")
	c.stopAsLevel2("a", 0)
	c.stopAsLevel2("b", 300)
	c.waits(false, "both were promoted")
	c.stopAsLevel2("a", 60_000)
	c.stopAsLevel2("b", -1)
	c.waits(true, "both have failed over")
	c.failBack("a")
	c.waits(true, "one has returned")
	if len(c.img.Outages) > 0 {
		t.Error("a record was stored, which an earlier version cannot read")
	}
	if err := Resume(t.Context(), c, linkID); err != nil {
		t.Fatal(err)
	}
	c.waits(false, "the sync was resumed")
	c.failBack("b")
	c.waits(false, "all have returned")
	if len(c.img.Outages) > 0 {
		t.Errorf("records are left: %v", c.img.Outages)
	}
}

func TestALinkInheritsTheWaitOfTheOneThatItReplaces(t *testing.T) {
	for name, one := range map[string]struct {
		answers bool
		next    meta.Link
		waits   bool
	}{
		"lost source":     {false, meta.Link{RemoteClusterID: "kafka", CreatedMs: 100}, true},
		"migration":       {true, meta.Link{RemoteClusterID: "kafka", CreatedMs: 100}, false},
		"another cluster": {false, meta.Link{RemoteClusterID: "other", CreatedMs: 100}, false},
		"an older link":   {false, meta.Link{RemoteClusterID: "kafka", CreatedMs: 1}, false},
		"a push link":     {false, meta.Link{RemoteClusterID: "kafka", CreatedMs: 100, Configs: map[string]string{"link.mode": "PUSH"}}, false},
	} {
		c := newCluster(t)
		c.stop("a", one.answers)
		c.stop("b", one.answers)
		c.waits(!one.answers, name)
		one.next.ID = kafka.TopicID{'n'}
		c.change(meta.DeleteMirror(idOf("a")), meta.DeleteMirror(idOf("b")))
		c.img.Links = map[kafka.TopicID]*meta.Link{one.next.ID: &one.next}
		c.keeper.Link = one.next.ID
		waits := func(want bool, when string) {
			if err := c.keeper.Look(t.Context()); err != nil || SyncWaits(c.img, one.next.ID) != want {
				t.Errorf("%s, %s: %+v, %v", name, when, c.img.Outages, err)
			}
		}
		for _, topic := range []string{"a", "b"} {
			waits(one.waits, "before "+topic+" returns")
			c.change(meta.PutMirror(&meta.Mirror{Topic: idOf(topic), Link: one.next.ID, State: mirror.Active.String()}))
		}
		waits(false, "in the end")
	}
}

func TestATopicFromBeforeTheFailoverIsNamedIfTheSourceWasLostAlready(t *testing.T) {
	c := newCluster(t)
	c.nowMs = 100
	c.create("own")
	c.nowMs = 9000
	c.create("early")
	c.stopAsLevel2("a", 8000)
	c.stopAsLevel2("b", 9000) // it was paused
	if left := LeftBehind(c.img, linkID, map[string]bool{"a": true, "b": true}, nil); !slices.Equal(left.Created, []string{"early"}) {
		t.Errorf("the new topics are %v", left.Created)
	}
}
