package clients

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// bed is a link with the mirror topic t.
type bed struct {
	*testing.T
	broker      *local.Broker
	link, topic kafka.TopicID
}

var sourceID = kafka.TopicID{9}

func newBed(t *testing.T, configs map[string]string) *bed {
	metadata, err := meta.NewMemory()
	logger := slog.New(slog.DiscardHandler)
	b := &bed{t, &local.Broker{Metadata: metadata, Logger: logger, Events: event.Log(logger), Now: time.Now}, kafka.NewTopicID(), kafka.NewTopicID()}
	b.must(err)
	b.store(meta.PutLink(&meta.Link{ID: b.link, Name: "l", Configs: configs}), meta.PutTopic(&meta.Topic{ID: b.topic, Name: "t", Partitions: 1}))
	b.enter(mirror.Active)
	return b
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) store(changes ...meta.Change) {
	b.must(b.broker.Metadata.Update(b.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }))
}

func (b *bed) enter(state mirror.State) {
	b.store(meta.PutMirror(&meta.Mirror{Topic: b.topic, Link: b.link, SourceTopic: "t", SourceTopicID: sourceID, State: state.String()}))
}

func (b *bed) configure(name, value string) {
	link := *b.broker.Metadata.Image().Links[b.link]
	link.Configs = maps.Clone(link.Configs)
	link.Configs[name] = value
	b.store(meta.PutLink(&link))
}

func TestTheSideFollowsTheTopics(t *testing.T) {
	b := newBed(t, map[string]string{settings.KeyRedirect: "clients", settings.KeyMode: protocol.Bidirectional})
	down := errors.New("the other cluster is down")
	for i, step := range []struct {
		state  mirror.State
		target string
		other  error
		want   apps.Side
	}{
		{mirror.Active, "auto", down, apps.NoSide},
		{mirror.Active, "auto", nil, apps.SideSource},
		{mirror.Stopping, "auto", down, apps.SideSource},
		{mirror.Stopped, "auto", down, apps.SideHere},
		{mirror.Stopped, "source", down, apps.SideSource},
		{mirror.Active, "here", down, apps.SideHere},
		{mirror.Active, "auto", down, apps.SideHere},
		{mirror.Active, "auto", nil, apps.SideSource},
	} {
		b.enter(step.state)
		b.configure(settings.KeyClientTarget, step.target)
		d := Decider{Broker: b.broker, Courses: b.courses(), Link: b.link,
			Call: func(context.Context, protocol.Ask) ([]byte, error) {
				return protocol.MirrorsAnswer{}.Encode(), step.other
			}}
		_, err := d.decide(t.Context())
		img := b.broker.Metadata.Image()
		if got := apps.Side(img.Links[b.link].Clients); got != step.want || b.courses().Of("CLIENTS", "", "", Course{}).Away != (got == apps.SideSource) {
			t.Errorf("step %d: %q, %v", i, got, err)
		}
	}
}

func greet(name string, conn net.Conn) error {
	_, err := io.WriteString(conn, name)
	return errors.Join(err, conn.Close())
}

func TestWhereTheBootstrapAddressLeads(t *testing.T) {
	b := newBed(t, map[string]string{"security.protocol": "SASL_SSL", settings.KeyClientTarget: "source"})
	far, err := net.Listen("tcp", "127.0.0.1:0")
	b.must(err)
	defer far.Close()
	go func() {
		for conn, err := far.Accept(); err == nil; conn, err = far.Accept() {
			_ = greet("source", conn) // the client notices
		}
	}()
	address := ports.Address(t)
	b.configure(settings.KeyBootstrap, far.Addr().String())
	offer := &Bootstrap{Broker: b.broker, Link: b.link, Serve: greet, Listeners: func() []apps.Listener {
		return []apps.Listener{{Name: "PRIVATE", Protocol: "PLAINTEXT"}, {Name: "CLIENTS", Protocol: "SASL_SSL"}}
	}}
	wake := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { offer.Run(t.Context(), wake) })
	t.Cleanup(running.Wait)
	configure := func(name, value string) {
		b.configure(name, value)
		wake <- struct{}{}
		wake <- struct{}{} // the first one was applied
	}
	for _, step := range [][3]string{
		{settings.KeyClientListener, address, "source"},
		{settings.KeyClientTarget, "here", "CLIENTS"},
		{settings.KeyClientLocal, "private", ""},
	} {
		configure(step[0], step[1])
		conn, err := net.Dial("tcp", address)
		b.must(err)
		got, err := io.ReadAll(conn)
		b.must(errors.Join(err, conn.Close()))
		if string(got) != step[2] {
			t.Errorf("with %s=%s, it leads to %q", step[0], step[1], got)
		}
	}
	configure(settings.KeyClientListener, far.Addr().String())
	if problems, listening := offer.Problems(t.Context()); len(problems) != 1 || listening != 0 {
		t.Errorf("on a port in use: %v, %d", problems, listening)
	}
}

type oneTopic struct {
	source.Client
	topic source.Topic
}

func (s oneTopic) Topics(context.Context, []string) ([]source.Topic, error) {
	return []source.Topic{s.topic}, nil
}

func TestWhichMirrorTopicsAdoptTheIDOfTheirSource(t *testing.T) {
	taken := kafka.TopicID{8}
	for name, c := range map[string]struct {
		wanted    string
		id, shown kafka.TopicID
		adopts    bool
	}{
		"on request":                {"all", sourceID, sourceID, true},
		"not by default":            {"new", sourceID, sourceID, false},
		"the source is another one": {"all", kafka.TopicID{7}, sourceID, false},
		"another topic has it":      {"all", sourceID, taken, false},
	} {
		b := newBed(t, map[string]string{settings.KeySourceIDs: c.wanted})
		b.store(meta.PutTopic(&meta.Topic{ID: taken, Name: "other", Partitions: 1}))
		ids := IDs{Broker: b.broker, Link: b.link,
			Source: func() (source.Client, error) {
				return oneTopic{topic: source.Topic{Name: "t", ID: c.id, Shown: c.shown}}, nil
			}}
		b.must(ids.adopt(t.Context(), ids.outdated(b.broker.Metadata.Image())))
		if img := b.broker.Metadata.Image(); (img.Topics[b.topic].Shown() == c.shown) != c.adopts || (WithOwnIDs(img, b.link) == nil) != c.adopts {
			t.Errorf("%s: it shows %v", name, img.Topics[b.topic].Shown())
		}
	}
}

type onePartition struct {
	local.Partitions
	open local.MirrorPartition
}

func (p onePartition) Mirror(kafka.PartitionID) local.MirrorPartition { return p.open }

type emptyLog struct {
	local.MirrorPartition
	err error
}

func (l emptyLog) Err() error                                                  { return l.err }
func (emptyLog) LastWrite(kafka.ProducerID) (none partition.LastWrite, _ bool) { return none, false }

func TestAnUnreadPartitionConfirmsNoTransaction(t *testing.T) {
	b := newBed(t, nil)
	for open, unsure := range map[local.MirrorPartition]bool{emptyLog{}: false, emptyLog{err: io.EOF}: true, nil: true} {
		b.broker.Partitions = onePartition{open: open}
		if trace, err := Trace(t.Context(), b.broker, 1, 0); (trace.Unfinished || err != nil) != unsure {
			t.Errorf("%v: %+v, %v", open, trace, err)
		}
	}
}
