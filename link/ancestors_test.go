package link

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// chained makes c's topic "t" a mirror of b's, which is one of a topic of a third cluster. It answers that topic's ancestors.
func chained(t *testing.T) (b, c *rig, first meta.Ancestor) {
	t.Helper()
	b, c = newRig(t), newRig(t)
	b.source.topic("t", 1)
	b.link("l")
	b.mirror("l", "t")
	own := b.meta.Image().TopicByName("t")
	c.source.topic("t", 1)
	c.source.Create("t", own.ID, 1)
	c.source.change(func(s *rigSource) { s.id, s.other = b.meta.Image().Cluster.ID, b.links })
	c.link("l")
	c.mirror("l", "t")
	return b, c, meta.Ancestor{Cluster: b.source.id, Topic: b.meta.Image().Mirrors[own.ID].SourceTopicID}
}

func (r *rig) change(topic string, change func(*meta.Mirror)) {
	r.t.Helper()
	rec := *r.record(topic)
	change(&rec)
	if err := r.meta.Update(r.t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutMirror(&rec)}, nil }); err != nil {
		r.t.Fatal(err)
	}
}

// A mirror of a mirror stores its first source at creation, or asks for it later. That topic can then be restored from it, over a link
// between their clusters (rule T10).
func TestRestoreFromAMirrorOfAMirror(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, c, first := chained(t)
		if ancestors := c.record("t").Ancestors; !slices.Equal(ancestors, []meta.Ancestor{first}) {
			t.Errorf("c's mirror was made with the ancestors %v, want %v", ancestors, first)
		}
		c.change("t", func(rec *meta.Mirror) { rec.Ancestors = nil }) // one that was made by an older version
		direct, err := c.links.Create(t.Context(), CreateSpec{Name: "direct", RemoteClusterID: first.Cluster, Configs: fast(settings.KeyMode, protocol.Bidirectional)})
		if err != nil {
			t.Fatal(err)
		}
		over, err := kafka.ParseTopicID(direct.ID)
		if err != nil {
			t.Fatal(err)
		}
		ask := func(topic kafka.TopicID) error {
			rq := protocol.HoldRequest{RoleChange: roleplan.RoleChangeID(topic, 1), Topic: topic, Name: "t"}
			_, err := c.links.Answer(t.Context(), "User:x", &protocol.Request{Ask: protocol.Ask{Key: protocol.Hold, Topics: []string{"t"}, Body: rq.Encode()}, Link: over, Caller: first.Cluster})
			return err
		}
		if err := ask(first.Topic); kafka.CodeOf(err) != kafka.InvalidRequest {
			t.Errorf("a mirror that follows is held: %v", err)
		}
		c.obeyed("l", Failover, "t")
		c.state("t", mirror.Stopped)
		if err := ask(kafka.NewTopicID()); kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			t.Errorf("it is held a topic that was created again: %v", err)
		}
		c.source.change(func(s *rigSource) {
			s.asked = func(key protocol.Key) error {
				if key == protocol.Release {
					return kafka.RequestTimedOut
				}
				return nil
			}
		})
		c.change("t", func(rec *meta.Mirror) {
			rec.RoleChange = &meta.RoleChange{ID: roleplan.RoleChangeID(rec.Topic, 1), Restore: true, Release: true}
		})
		if err := ask(first.Topic); kafka.CodeOf(err) != kafka.ReassignmentInProgress {
			t.Errorf("the other cluster has not been told yet that an earlier restore is done: %v", err)
		}
		c.change("t", func(rec *meta.Mirror) { rec.RoleChange = nil })
		for range 2 { // the question may come twice
			if err := ask(first.Topic); err != nil {
				t.Fatal(err)
			}
		}
		rec := c.record("t")
		middle := meta.Ancestor{Cluster: b.meta.Image().Cluster.ID, Topic: b.meta.Image().TopicIDs["t"]}
		if rec.Link != over || rec.SourceTopicID != first.Topic || rec.Hold == nil || rec.State != mirror.Stopped.String() || !slices.Equal(rec.Ancestors, []meta.Ancestor{middle}) {
			t.Errorf("the record is %+v", rec)
		}
		// The ancestors outlive the record, which goes with its link.
		if err := c.links.Delete(t.Context(), "direct", true, false); err != nil {
			t.Fatal(err)
		}
		topic := c.meta.Image().TopicByName("t")
		if ancestors := stored.Ancestors(c.meta.Image(), topic); !slices.Equal(ancestors, []meta.Ancestor{first, middle}) {
			t.Errorf("without its link it has the ancestors %v, want %v and %v", ancestors, first, middle)
		}
	})
}

func TestAncestorsAreLimited(t *testing.T) {
	var list []meta.Ancestor
	for range 3 * meta.AncestorsMax {
		one := meta.Ancestor{Cluster: "c", Topic: kafka.NewTopicID()}
		list = stored.WithAncestors(list, one, one, meta.Ancestor{Cluster: "c"}, meta.Ancestor{Topic: one.Topic})
	}
	if len(list) != meta.AncestorsMax || len(list) > protocol.AncestorsMax {
		t.Errorf("%d are kept", len(list))
	}
}
