package link

import (
	"errors"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

// couple makes each of two clusters the other's source.
func couple(a, b *rig) {
	for _, side := range [][2]*rig{{a, b}, {b, a}} {
		own, other := side[0], side[1]
		own.source.change(func(s *rigSource) { s.id, s.other = other.meta.Image().Cluster.ID, other.links })
	}
}

func newPair(t *testing.T) (a, b *rig) {
	t.Helper()
	a = newRig(t)
	b = newRig(t)
	couple(a, b)
	return a, b
}

func (r *rig) create(name string, more ...string) (Info, error) {
	return r.links.Create(r.t.Context(), CreateSpec{Name: name, Configs: fast(more...), Validate: true})
}

func (r *rig) described(name string, what string, ok func(Info) bool) {
	r.t.Helper()
	r.eventually(what, func() bool {
		info, err := r.links.Describe(name)
		return err == nil && ok(info)
	})
}

func TestBidirectionalLinksAgreeOnOneID(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		first, err := a.create("l", settings.KeyMode, protocol.Bidirectional)
		if err != nil {
			t.Fatal(err)
		}
		a.described("l", "a says that the other side is missing", func(i Info) bool {
			return i.State == "ACTIVE" && i.RemoteState == string(mirror.RemoteLinkNotFound) && strings.Contains(i.RemoteText, "Create it there")
		})
		_, err = b.links.Create(t.Context(), CreateSpec{Name: "l", LinkID: kafka.NewTopicID().String(), Configs: fast(settings.KeyMode, protocol.Bidirectional), Validate: true})
		if kindOf(err) != BadRequest || !strings.Contains(err.Error(), first.ID) {
			t.Errorf("another id than that of the first side: %v", err)
		}
		if _, err := b.create("l"); err != nil {
			t.Errorf("a plain link of that name: %v", err)
		}
		a.described("l", "a sees that the sides do not fit", func(i Info) bool {
			return i.State == "FAILED" && i.Err == string(mirror.Misconfiguration) && strings.Contains(i.ErrText, "link.mode=DESTINATION")
		})
		if err := b.links.Delete(t.Context(), "l", false, false); err != nil {
			t.Fatal(err)
		}
		second, err := b.create("l", settings.KeyMode, protocol.Bidirectional)
		if err != nil || second.ID != first.ID {
			t.Fatalf("the second side has the id %s, the first %s, %v", second.ID, first.ID, err)
		}
		for _, r := range []*rig{a, b} {
			r.described("l", "both see both", func(i Info) bool {
				return i.State == "ACTIVE" && i.RemoteState == "ACTIVE" && i.RemoteConnection == protocol.Outbound && i.RemoteText == ""
			})
		}
		// One link, mirrors in both directions.
		a.source.topic("from-b", 1)
		b.source.topic("from-a", 2)
		a.mirror("l", "from-b")
		b.mirror("l", "from-a")
		r := a.links.runner(a.meta.Image().LinkIDs["l"]).remote
		body, err := r.Call(t.Context(), protocol.Ask{Key: protocol.Hello, Body: protocol.HelloRequest{}.Encode()})
		if err != nil {
			t.Fatal(err)
		}
		if answer, err := protocol.DecodeHelloAnswer(body); err != nil || answer.Link == nil || answer.Link.ID.String() != first.ID {
			t.Errorf("answer %+v, %v", answer, err)
		}
		if _, err := r.Call(t.Context(), protocol.Ask{Key: 31299}); errcode.AnswerOf(err) != errcode.Refused || kafka.CodeOf(err) != kafka.UnsupportedVersion {
			t.Errorf("a key that nobody answers: %v", err)
		}
	})
}

// Rule P3: that the other cluster is a copy of this one shows also where it did not answer when it was first asked who it is.
func TestACopyIsFoundThatWasSilentFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r, other := newPair(t)
		other.meta.Image().Cluster.Incarnation = r.meta.Image().Cluster.Incarnation
		silent := true
		r.source.change(func(s *rigSource) {
			s.asked = func(key protocol.Key) error {
				if key == protocol.Hello && silent {
					silent = false
					return &source.Error{Class: source.Timeout, Err: errors.New("scripted silence")}
				}
				return nil
			}
		})
		if _, err := r.links.Create(t.Context(), CreateSpec{Name: "l", Configs: fast()}); err != nil {
			t.Fatal(err)
		}
		r.described("l", "the copy is found", func(i Info) bool {
			return i.State == "FAILED" && i.Err == string(mirror.Misconfiguration) && strings.Contains(i.ErrText, "incarnation")
		})
	})
}

// Both sides made before either knows of the other, as two operators do it at the same moment.
func TestLinksCreatedAtOnceHaveOneID(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		var infos []Info
		for _, side := range [][2]*rig{{a, b}, {b, a}} {
			info, err := side[0].links.Create(t.Context(), CreateSpec{Name: "l", Configs: fast(settings.KeyMode, protocol.Bidirectional), RemoteClusterID: side[1].meta.Image().Cluster.ID})
			if err != nil {
				t.Fatal(err)
			}
			infos = append(infos, info)
		}
		if infos[0].ID != infos[1].ID {
			t.Errorf("the ids %s and %s", infos[0].ID, infos[1].ID)
		}
		a.described("l", "both see both", func(i Info) bool { return i.State == "ACTIVE" && i.RemoteState == "ACTIVE" })
	})
}

func TestBidirectionalNeedsAHawserOnBothSides(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		_, err := r.create("l", settings.KeyMode, protocol.Bidirectional)
		if kindOf(err) != BadRequest || !strings.Contains(err.Error(), "not a hawser cluster") || !strings.Contains(err.Error(), "DESTINATION") {
			t.Errorf("a bidirectional link with an Apache Kafka: %v", err)
		}
		if _, err := r.create("d"); err != nil {
			t.Errorf("a DESTINATION link with it: %v", err)
		}
	})
}

// Rule P3: two copies of one cluster hand out the same producer ids, so they are not linked.
func TestCopiesOfOneClusterAreNotLinked(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.change(func(s *rigSource) { s.other = r.links }) // answers with this cluster's own incarnation
		for _, mode := range []string{protocol.Destination, protocol.Bidirectional} {
			if _, err := r.create("l", settings.KeyMode, mode); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "incarnation") {
				t.Errorf("%s: %v", mode, err)
			}
		}
	})
}

func TestAnswersGoOnlyToTheLinksOwnCluster(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		if _, err := a.create("l", settings.KeyMode, protocol.Bidirectional); err != nil {
			t.Fatal(err)
		}
		id, own := a.meta.Image().LinkIDs["l"], b.meta.Image().Cluster.ID
		hello := protocol.HelloRequest{Link: protocol.LinkInfo{Name: "l"}}.Encode()
		for name, test := range map[string]struct {
			rq   protocol.Request
			code kafka.ErrorCode
		}{
			"another cluster":        {protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: hello}, Link: id, Caller: "somebody"}, kafka.InconsistentClusterID},
			"a link that is not":     {protocol.Request{Ask: protocol.Ask{Key: protocol.Freeze, Topics: []string{"t"}}, Link: kafka.NewTopicID(), Caller: own}, kafka.ResourceNotFound},
			"a message that is none": {protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: []byte{1}}, Link: id, Caller: own}, kafka.InvalidRequest},
			"the link's own":         {protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: hello}, Link: id, Caller: own}, kafka.None},
		} {
			if _, err := a.links.Answer(t.Context(), "User:x", &test.rq); kafka.CodeOf(err) != test.code {
				t.Errorf("%s: %v, want %v", name, err, test.code)
			}
		}
		// By name alone somebody else does not learn of the side.
		body, err := a.links.Answer(t.Context(), "User:x", &protocol.Request{Ask: protocol.Ask{Key: protocol.Hello, Body: hello}, Caller: "somebody"})
		if err != nil {
			t.Fatal(err)
		}
		if m, err := protocol.DecodeHelloAnswer(body); err != nil || m.Link != nil {
			t.Errorf("%+v, %v", m.Link, err)
		}
	})
}

// Rule T6: a mirror whose source comes from that very mirror is refused, over however many clusters; the refusal names the way.
func TestATopicIsNoMirrorOfItself(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		for _, r := range []*rig{a, b} {
			r.source.topic("t", 1)
			r.source.topic("u", 1)
		}
		b.link("l")
		b.mirror("l", "t")
		a.link("back")
		_, err := a.links.CreateMirror(t.Context(), "back", MirrorSpec{SourceTopic: "t"})
		if kindOf(err) != BadRequest || !strings.Contains(err.Error(), "'t' of this cluster would come from 't' of cluster "+b.meta.Image().Cluster.ID) {
			t.Errorf("a ring of two: %v", err)
		}
		if _, err := a.links.CreateMirror(t.Context(), "back", MirrorSpec{SourceTopic: "u"}); err != nil {
			t.Errorf("a topic that is no mirror: %v", err)
		}
		// A stopped mirror is a topic of its own.
		b.obeyed("l", Failover, "t")
		b.state("t", mirror.Stopped)
		if _, err := a.links.CreateMirror(t.Context(), "back", MirrorSpec{SourceTopic: "t"}); err != nil {
			t.Errorf("a chain that is open: %v", err)
		}
	})
}

// The source's own configs show a ring of two where it does not say more (rule T6).
func TestASourceThatOnlyShowsItsConfigs(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1, "hawser.mirror.link", "x", "hawser.mirror.source.cluster", r.meta.Image().Cluster.ID, "hawser.mirror.source.topic", "t")
		r.link("l")
		if _, err := r.links.CreateMirror(t.Context(), "l", MirrorSpec{SourceTopic: "t"}); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "mirror of itself") {
			t.Errorf("%v", err)
		}
	})
}

func TestSourceLinksNeedTheDestinationLink(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		linkConfigs := []string{settings.KeyMode, protocol.Source}
		if _, err := a.create("l", linkConfigs...); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "does not have a link named l") {
			t.Errorf("before the other side: %v", err)
		}
		in := map[string]string{settings.KeyConnection: protocol.Inbound}
		if _, err := b.links.Create(t.Context(), CreateSpec{Name: "l", Configs: in, Validate: true}); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "Give that id") {
			t.Errorf("inbound without an id: %v", err)
		}
		if _, err := b.links.Create(t.Context(), CreateSpec{Name: "l", Configs: in, RemoteClusterID: a.meta.Image().Cluster.ID, Validate: true}); err != nil {
			t.Fatal(err)
		}
		if _, err := a.links.Create(t.Context(), CreateSpec{Name: "l", Configs: fast(linkConfigs...)}); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "cluster_link_id") {
			t.Errorf("neither validated nor an id: %v", err)
		}
		for _, feature := range []string{settings.KeyAutoCreate, settings.KeyOffsetSync, settings.KeyACLSync} {
			set := fast(append(linkConfigs, feature, "true", settings.KeyTopicFilters, "x", settings.KeyGroupFilters, "x", settings.KeyACLFilters, "x")...)
			if _, err := a.links.Create(t.Context(), CreateSpec{Name: "l", Configs: set, Validate: true}); !strings.Contains(err.Error(), feature+" has no effect on a link with the mode SOURCE") {
				t.Errorf("%s: %v", feature, err)
			}
		}
		if _, err := a.create("l", linkConfigs...); kindOf(err) != BadRequest || !strings.Contains(err.Error(), "its own cluster") {
			t.Errorf("a cluster without listeners of its own: %v", err)
		}
	})
}
