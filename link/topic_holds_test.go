package link

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// plain makes an ordinary topic of one partition.
func (r *rig) plain(name string) kafka.TopicID {
	r.t.Helper()
	id := kafka.NewTopicID()
	err := r.meta.Update(r.t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{
			meta.PutTopic(&meta.Topic{ID: id, Name: name, Partitions: 1}),
			meta.PutPartitions(&meta.Partitions{Topic: id, List: []meta.Partition{{Role: meta.RoleOpen}}}),
		}, nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	if err := r.parts.open(r.t.Context(), id); err != nil {
		r.t.Fatal(err)
	}
	return id
}

// mirrored is a pair with a bidirectional link, whose B mirrors topic t of A.
func mirrored(t *testing.T) (a, b *rig) {
	t.Helper()
	a, b = newPair(t)
	id := a.plain("t")
	b.source.topic("t", 1)
	b.source.Create("t", id, 1)
	for _, r := range []*rig{a, b} {
		if _, err := r.create("l", settings.KeyMode, protocol.Bidirectional); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range []*rig{a, b} {
		r.described("l", "both see both", func(i Info) bool { return i.State == "ACTIVE" && i.RemoteState == "ACTIVE" })
	}
	b.mirror("l", "t")
	return a, b
}

// disaster is a pair whose B was failed over: topic t of A was mirrored by B, and both are written to.
func disaster(t *testing.T) (a, b *rig) {
	t.Helper()
	a, b = mirrored(t)
	b.obeyed("l", Failover, "t")
	b.state("t", mirror.Stopped)
	return a, b
}

// hold has topic t held for the first restore of a's.
func (r *rig) hold(a *rig) {
	r.t.Helper()
	if err := r.holdFor(a, 1); err != nil {
		r.t.Fatal(err)
	}
}

// holdFor asks for the hold of topic t to the nth restore of a's.
func (r *rig) holdFor(a *rig, n int64) error {
	img := a.meta.Image()
	id := img.TopicIDs["t"]
	rq := &protocol.Request{
		Ask:  protocol.Ask{Key: protocol.Hold, Topics: []string{"t"}, Body: protocol.HoldRequest{RoleChange: roleplan.RoleChangeID(id, n), Topic: id, Name: "t"}.Encode()},
		Link: r.meta.Image().LinkIDs["l"], Caller: img.Cluster.ID,
	}
	_, err := r.links.Answer(r.t.Context(), "User:x", rq)
	return err
}

// gone makes the other cluster answer nothing any more.
func (r *rig) gone() {
	time.Sleep(time.Millisecond) // later than the last response
	r.source.change(func(s *rigSource) { s.err = errors.New("scripted silence") })
}

func (r *rig) record(topic string) *meta.Mirror {
	img := r.meta.Image()
	return img.Mirrors[img.TopicIDs[topic]]
}

// told expects all words in a text.
func told(t *testing.T, what, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%s: %q lacks %q", what, text, w)
		}
	}
}

// The restoring cluster fails before it has truncated anything. Its hold stays until an operator releases it, after a warning. If that
// cluster returns, its restore changes nothing until it is started again (rule T1).
func TestForcedFailoverReleasesATopic(t *testing.T) {
	for _, compared := range []bool{false, true} {
		t.Run(fmt.Sprintf("histories compared before: %v", compared), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) { holdReleased(t, compared) })
		})
	}
}

func TestOnlyReleaseReleasesATopic(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		b.hold(a)
		b.gone()
		for _, cmd := range []Command{{TwoWriters: true}, {Release: true}} {
			cmd.Verb, cmd.Topics = Failover, []string{"t"}
			list, err := b.links.Command(t.Context(), "l", cmd)
			if err != nil {
				t.Fatal(err)
			}
			if out := list[0]; (out.Code == 0) != cmd.Release || (out.Released != nil) != cmd.Release || (b.record("t").Hold == nil) != cmd.Release {
				t.Errorf("%+v: %+v, and the hold is %+v", cmd, out, b.record("t").Hold)
			}
		}
	})
}

// forced fails a topic over by force.
func (r *rig) forced(topic string) Outcome {
	r.t.Helper()
	list, err := r.links.Command(r.t.Context(), "l", Command{Verb: Failover, Release: true, Topics: []string{topic}})
	if err != nil {
		r.t.Fatal(err)
	}
	return list[0]
}

func holdReleased(t *testing.T, compared bool) {
	a, b := disaster(t)
	blocked := make(chan struct{})
	past := func() bool { rec := a.record("t"); return rec != nil && rec.State == mirror.PendingRestore.String() }
	a.source.change(func(s *rigSource) {
		s.asked = func(key protocol.Key) error {
			// Either the histories cannot be asked for, or what comes after they were compared.
			if compared && (key != protocol.Hold || !past()) || !compared && key != protocol.Lineage {
				return nil
			}
			select {
			case <-blocked:
				return nil
			default:
				return errors.New("scripted silence")
			}
		}
	})
	// A dry run makes the same checks, but only the real command is stored.
	_, rec, _ := a.links.named("l")
	o := newExecution(a.links, rec, Command{Verb: TruncateAndRestore}, mirror.RestoreAsked)
	o.outcomes["t"] = &Outcome{}
	o.ids = []kafka.TopicID{a.meta.Image().TopicIDs["t"]}
	o.restores[o.ids[0]] = &rolechange.PlannedRestore{Source: "t", SourceID: b.meta.Image().TopicIDs["t"]}
	if err := o.storeAll(t.Context(), a.links.runner(rec.ID)); err != nil {
		t.Fatal(err)
	}
	b.eventually("the hold is given", func() bool { return b.record("t").Hold != nil && past() == compared })
	id, own := b.record("t").Hold.ID, a.meta.Image().Cluster.ID
	b.gone()

	again := b.order("l", Failover, "t")[0]
	if again.Already {
		t.Error("a held topic is taken for one where nothing is to do")
	}
	told(t, "failover of a held topic", again.Text, "already stopped", "in use by the restore "+id, own, "force a failover")
	told(t, "deleting it", b.links.CheckDeletion(t.Context(), b.meta.Image().TopicIDs["t"]).Error(), "in use by the restore", own, "force a failover")
	told(t, "deleting its link", b.links.Delete(t.Context(), "l", false, false).Error(), "restores on the other cluster use", ": t.", "--with-live-mirrors")
	told(t, "restoring it", b.order("l", TruncateAndRestore, "t")[0].Text, "in use by the restore", own, "force a failover")
	dry, err := b.links.Command(t.Context(), "l", Command{Verb: Failover, Release: true, Topics: []string{"t"}, ValidateOnly: true})
	if err != nil || dry[0].Code != 0 || dry[0].Released == nil || dry[0].Released.Says != roleplan.Silent.String() || dry[0].Released.Restore != id || dry[0].Released.Cluster != own {
		t.Fatalf("the dry run: %+v, %v", dry, err)
	}
	told(t, "the dry run", dry[0].Released.Text, "'t' on cluster "+own, "does not respond", "stays read-only until you fail it over")
	if b.record("t").Hold == nil {
		t.Fatal("the dry run took the hold back")
	}
	if out := b.forced("t"); out.Code != 0 {
		t.Fatalf("%+v", out)
	}
	if rec := b.record("t"); rec.Hold != nil || rec.ReleasedHold == nil || rec.State != mirror.Stopped.String() {
		t.Fatalf("the record is %+v", rec)
	}
	told(t, "again", b.forced("t").Text, "already stopped")
	if err := b.links.CheckDeletion(t.Context(), b.meta.Image().TopicIDs["t"]); err != nil {
		t.Errorf("deleting it: %v", err)
	}

	// A is back. It has compared the histories, or does so now: it cuts nothing off.
	b.source.change(func(s *rigSource) { s.err = nil })
	close(blocked)
	a.eventually("A is told", func() bool {
		info, _ := a.links.Mirror("l", "t")
		return len(info.TransitionErrors) == 1 && strings.Contains(info.TransitionErrors[0].Text, "released topic 't' from this restore")
	})
	if b.record("t").Hold != nil {
		t.Error("the late restore got a hold")
	}
	if role := a.part("t", 0).Offsets().Role; role != meta.RoleFrozen {
		t.Errorf("A's partition is %s, want it read-only", role)
	}
	a.obeyed("l", Failover, "t")
	a.eventually("A is an ordinary topic as before", func() bool { return a.record("t") == nil && a.part("t", 0).Offsets().Role == meta.RoleOpen })
	if stop := a.meta.Image().Partitions[a.meta.Image().TopicIDs["t"]].List[0].Stop; stop != nil {
		t.Errorf("T4: a log that was not cut got the stop point %d", stop.Offset)
	}
	// Started again it is another restore, which may be held for.
	out, err := a.links.Command(t.Context(), "l", Command{Verb: TruncateAndRestore, Topics: []string{"t"}, ValidateOnly: true})
	if err != nil || out[0].Code != 0 {
		t.Errorf("started again: %+v, %v", out, err)
	}
}

// Rule T10: the other side's topic is another one than when the restore was ordered. Its hold is none, and is given back.
func TestHoldOfARecreatedTopicIsReleased(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		_, rec, _ := a.links.named("l")
		o := newExecution(a.links, rec, Command{Verb: TruncateAndRestore}, mirror.RestoreAsked)
		o.outcomes["t"] = &Outcome{}
		o.ids = []kafka.TopicID{a.meta.Image().TopicIDs["t"]}
		o.restores[o.ids[0]] = &rolechange.PlannedRestore{Source: "t", SourceID: kafka.NewTopicID()}
		if err := o.storeAll(t.Context(), a.links.runner(rec.ID)); err != nil {
			t.Fatal(err)
		}
		a.eventually("A is an ordinary topic as before", func() bool { return a.record("t") == nil && a.part("t", 0).Offsets().Role == meta.RoleOpen })
		b.eventually("the hold is given back", func() bool { return b.record("t").Hold == nil })
	})
}

// A link whose topics are held is deleted only with force (rule T1).
func TestForcedLinkDeletionReleasesTopics(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		b.hold(a)
		b.gone()
		if err := b.links.Delete(t.Context(), "l", false, true); kindOf(err) != InUse {
			t.Errorf("the dry run of the deletion: %v", err)
		}
		if err := b.links.Delete(t.Context(), "l", true, false); err != nil {
			t.Fatal(err)
		}
		if b.record("t") != nil {
			t.Error("the record is still there")
		}
	})
}

// One whose restore is over, unheard, is found out and stands in nobody's way (rule T1).
func TestAFinishedRestoreBlocksNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		b.hold(a)
		if err := b.links.CheckDeletion(t.Context(), b.meta.Image().TopicIDs["t"]); err != nil {
			t.Errorf("deleting the topic: %v", err)
		}
		b.hold(a)
		if err := b.links.Delete(t.Context(), "l", false, true); err != nil {
			t.Errorf("deleting the link: %v", err)
		}
	})
}

// Nor does it keep the topic from being restored again, and once that has the hold, the one before gets none (rule T1).
func TestALateHoldDoesNotBlockTheNextRestore(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		id := a.meta.Image().TopicIDs["t"]
		for _, n := range []int64{1, 1, 3} {
			if err := b.holdFor(a, n); err != nil || b.record("t").Hold.ID != roleplan.RoleChangeID(id, n) {
				t.Fatalf("the hold to restore %d: %v, %+v", n, err, b.record("t").Hold)
			}
		}
		if err := b.holdFor(a, 2); err == nil || b.record("t").Hold.ID != roleplan.RoleChangeID(id, 3) {
			t.Errorf("the hold to restore 2 after that to restore 3: %v", err)
		}
	})
}

// A reversal that is ordered as soon as a restore shows ACTIVE waits until the hold was given back; it is refused only where it cannot be.
func TestAReversalWaitsForTheEndOfTheRestore(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		img := a.meta.Image()
		id, roleChange := img.TopicIDs["t"], roleplan.RoleChangeID(img.TopicIDs["t"], 1)
		b.hold(a)
		asked, heard := make(chan struct{}, 100), make(chan struct{})
		a.source.change(func(s *rigSource) {
			s.asked = func(key protocol.Key) error {
				if key != protocol.Release {
					return nil
				}
				select {
				case <-heard:
					return nil
				case asked <- struct{}{}:
				default:
				}
				return errors.New("scripted silence")
			}
		})
		restored := &meta.Mirror{
			Topic: id, Link: img.LinkIDs["l"], SourceTopic: "t", SourceTopicID: b.meta.Image().TopicIDs["t"], State: mirror.Active.String(), RoleChanges: 1,
			RoleChange: &meta.RoleChange{ID: roleChange, Restore: true, Release: true},
		}
		if err := a.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutMirror(restored)}, nil }); err != nil {
			t.Fatal(err)
		}
		<-asked
		brief, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		out, err := a.links.Command(brief, "l", Command{Verb: ReverseAndStart, Topics: []string{"t"}, ValidateOnly: true})
		if err != nil || out[0].Code != 400 || !strings.Contains(out[0].Text, "does not know yet") {
			t.Errorf("while the hold cannot be given back: %+v, %v", out, err)
		}
		done := make(chan Outcome)
		go func() {
			out, err := a.links.Command(t.Context(), "l", Command{Verb: ReverseAndStart, Topics: []string{"t"}, ValidateOnly: true})
			if err != nil {
				t.Error(err)
				out = []Outcome{{}}
			}
			done <- out[0]
		}()
		<-asked
		close(heard)
		if out := <-done; out.Code != 0 {
			t.Errorf("once it is given back: %+v", out)
		}
	})
}

// The lineage shows truncations after a completed reversal. Each link has one such record, with a size limit (rule R1).
func TestCompletedReversalsAreRemembered(t *testing.T) {
	topic, img := kafka.NewTopicID(), &meta.Image{Cluster: meta.Cluster{ID: "own"}}
	own, theirs := meta.Lineage{Start: 8, Cluster: "own"}, meta.Lineage{Start: 8, Cluster: "other"}
	img.Partitions = map[kafka.TopicID]*meta.Partitions{topic: {List: []meta.Partition{{Lineage: []meta.Lineage{own}}, {Lineage: []meta.Lineage{theirs}}}}}
	for _, row := range []struct {
		ends []kafka.Offset
		want bool
	}{{[]kafka.Offset{8}, true}, {[]kafka.Offset{7}, false}, {[]kafka.Offset{8, 8}, false}, {[]kafka.Offset{8, 8, 8}, false}} {
		if got := stored.KeepsStops(img, topic, row.ends); got != row.want {
			t.Errorf("ends %v: %t, want %t", row.ends, got, row.want)
		}
	}
	var rec meta.Mirror
	for n := range int64(3 * meta.CompletedMax) {
		link := kafka.NewTopicID()
		for range 2 {
			before := meta.Mirror{Link: link, State: mirror.Stopped.String(), RoleChange: &meta.RoleChange{ID: roleplan.RoleChangeID(topic, n+1), Handed: true}, Completed: rec.Completed}
			stored.RememberCompleted(&rec, &before)
		}
		if stored.Completed(&rec, link, roleplan.RoleChangeID(topic, n+1)) == nil || stored.Completed(&rec, kafka.NewTopicID(), roleplan.RoleChangeID(topic, n+1)) != nil {
			t.Fatal("the last one of a link is what its other cluster may ask about, and nobody else")
		}
	}
	if len(rec.Completed) != meta.CompletedMax {
		t.Errorf("%d are kept", len(rec.Completed))
	}
	kept := rec.Completed
	for _, roleChange := range []*meta.RoleChange{nil, {Handed: true, Over: true}, {Handed: true, Restore: true}, {}} {
		stored.RememberCompleted(&rec, &meta.Mirror{State: mirror.Stopped.String(), RoleChange: roleChange, Completed: kept})
	}
	stored.RememberCompleted(&rec, nil)
	if len(rec.Completed) != len(kept) || rec.Completed[0].ID != kept[0].ID {
		t.Error("what completed nothing was remembered")
	}
}
