package link

import (
	"context"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
)

// put stores a mirror record, as another broker of the cluster would.
func (r *rig) put(rec meta.Mirror) {
	r.t.Helper()
	err := r.meta.Update(r.t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutMirror(&rec)}, nil })
	if err != nil {
		r.t.Error(err)
	}
}

// Rule R2: the broker is paused after the other cluster has ended a reversal for a failover. The topic is handed over again meanwhile.
func TestAFailoverDoesNotEndTheNextReversal(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := mirrored(t)
		theirs := *b.record("t")
		theirs.RoleChanges = 1
		b.put(theirs)
		a.links.runner(theirs.Link).duty.leave() // another broker coordinates the link by now
		handOver := func(n int64) {
			a.put(meta.Mirror{Topic: theirs.SourceTopicID, Link: theirs.Link, SourceTopic: "t", SourceTopicID: theirs.Topic,
				State: mirror.HandedOver.String(), RoleChange: &meta.RoleChange{ID: roleplan.RoleChangeID(theirs.Topic, n)}})
		}
		handOver(1)
		a.source.change(func(s *rigSource) {
			s.asked = func(key protocol.Key) error {
				if key == protocol.DescribeReverse {
					handOver(2)
				}
				return nil
			}
		})
		out := a.order("l", Failover, "t")[0]
		if state := a.record("t").State; state != mirror.HandedOver.String() {
			t.Errorf("the topic is %s, although the other cluster may accept writes", state)
		}
		told(t, "the failover", out.Text, "it was handed over")
	})
}

// A paused broker stores a hold after its restore has ended. Nothing releases that one, so the next reversal must ask about it.
func TestALateHoldDoesNotPreventAReversal(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := disaster(t)
		b.hold(a)
		img, rec := a.meta.Image(), b.record("t")
		rq := protocol.FreezeRequest{RoleChange: roleplan.RoleChangeID(rec.SourceTopicID, 2), Topic: rec.Topic, Mirror: rec.SourceTopicID, MirrorName: "t",
			Validate: true}
		ask := protocol.Ask{Key: protocol.Freeze, Topics: []string{"t"}, Body: rq.Encode()}
		if _, err := b.links.Answer(t.Context(), "User:x", &protocol.Request{Ask: ask, Link: rec.Link, Caller: img.Cluster.ID}); err != nil {
			t.Error(err)
		}
	})
}

// overtaken lets something happen between the first decision about a change and its transaction.
type overtaken struct {
	Metadata
	meanwhile func()
}

func (m overtaken) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	return m.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		defer m.meanwhile()
		return decide(img)
	})
}

// The mirror topic would be read-only for ever: without its link, nothing can fail it over.
func TestALinkIsNotDeletedWhileItGetsAMirrorTopic(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		env := r.env()
		env.Metadata = overtaken{r.meta, sync.OnceFunc(func() { r.mirror("l", "t") })}
		err := New(env).Delete(t.Context(), "l", false, false)
		if err == nil || len(r.meta.Image().Links) != 1 {
			t.Fatalf("the link of a mirror topic was deleted: %v", err)
		}
		told(t, "the deletion", err.Error(), "not STOPPED: t")
	})
}
