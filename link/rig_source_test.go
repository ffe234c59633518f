package link

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// rigSource is the Kafka in memory behind all addresses of a rig but inside:9092. It can also stand for another rig.
type rigSource struct {
	*stubtest.Cluster
	t       testing.TB
	network bubble.Network

	mu      sync.Mutex // guards what follows
	id      string
	err     error // of every connection
	lie     func(kmsg.Response)
	configs map[string]map[string]string // by topic; a hawser has some that Kafka refuses
	other   *Links                       // the source's own links, where it is a hawser
	asked   func(protocol.Key) error     // looks at each question to it first
}

func newRigSource(t testing.TB) *rigSource {
	s := &rigSource{t: t, id: "source-cluster-id-0001", configs: map[string]map[string]string{}}
	s.Cluster = stubtest.NewKafka(t, s.network.Listen, 1)
	s.Authorize()
	s.SetBrokerConfig("allow.everyone.if.no.acl.found", "true")
	s.Grant(topicACL("ALLOW", "ALL", "*"))
	s.Create(kafka.ConsumerOffsetsTopic, kafka.NewTopicID(), 2)
	s.Configs(func(topic string) (set map[string]string, _ kafka.ErrorCode) {
		s.change(func(s *rigSource) { set = s.configs[topic] })
		return set, kafka.None
	})
	s.Lie(func(resp kmsg.Response) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if m, is := resp.(*kmsg.MetadataResponse); is {
			m.ClusterID = new(s.id)
		}
		if s.lie != nil {
			s.lie(resp)
		}
	})
	return s
}

// topicACL applies to the user of the link.
func topicACL(permission, operation, topic string) aclplan.ACL {
	return aclplan.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Resource: topic, Principal: "User:ANONYMOUS", Host: "*", Operation: operation, Permission: permission}
}

// change changes the source under its lock. With another ID or an error, its connections end.
func (s *rigSource) change(fn func(*rigSource)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := s.id
	fn(s)
	if s.err != nil || s.id != id {
		s.Broker(1).HangUp()
	}
}

// lie changes the next n responses of a type.
func lie[R kmsg.Response](s *rigSource, n int, change func(R)) {
	s.change(func(s *rigSource) {
		s.lie = func(resp kmsg.Response) {
			if r, is := resp.(R); is && n > 0 {
				n--
				change(r)
			}
		}
	})
}

// before runs a function before each request of a kind.
func (s *rigSource) before(key kmsg.Key, do func()) {
	s.Intercept(func(r stubtest.Request) stubtest.Fate {
		if r.Key() == key.Int16() {
			do()
		}
		return stubtest.Fate{}
	})
}

// rounds waits until the link has sent a request a few times more.
func (r *rig) rounds(key kmsg.Key) {
	r.t.Helper()
	begun := r.source.Requests(key.Int16())
	r.eventually("some more runs", func() bool { return r.source.Requests(key.Int16()) > begun+3 })
}

// watched reports whether the link reads the offsets topic.
func (s *rigSource) watched() bool {
	before := s.Requests(kmsg.Fetch.Int16())
	time.Sleep(time.Second)
	return s.Requests(kmsg.Fetch.Int16()) > before
}

func (s *rigSource) must(err error) {
	if err != nil {
		s.t.Error(err)
	}
}

// topic creates a topic, or changes it.
func (s *rigSource) topic(name string, partitions int32, configs ...string) {
	set := map[string]string{"min.insync.replicas": "2"}
	for pair := range slices.Chunk(configs, 2) {
		set[pair[0]] = pair[1]
	}
	s.change(func(s *rigSource) { s.configs[name] = set })
	if old := s.Topic(name); old.Exists && old.Partitions < partitions {
		s.must(s.Widen(name, partitions))
	} else if old.Partitions != partitions {
		s.Create(name, cmp.Or(old.ID, kafka.NewTopicID()), int(partitions))
	}
}

// end gives a partition this many records.
func (s *rigSource) end(topic string, p int32, end int) {
	part := s.Partition(kafka.TopicPartition{Topic: topic, Partition: p})
	part.Replace()
	for range end {
		part.Produce(1, "")
	}
}

func (s *rigSource) commit(group, topic string, p int32, offset kafka.Offset) {
	s.must(s.Commit(stubtest.Admin, group, kafka.TopicPartition{Topic: topic, Partition: p}, offset))
}

func (s *rigSource) dial(cfg source.Config) (Source, error) {
	cfg.Dial = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		s.change(func(s *rigSource) { err = s.err })
		if err != nil {
			return nil, err
		}
		if address != "inside:9092" {
			address = s.Broker(1).Address()
		}
		return s.network.Dial(ctx, network, address)
	}
	c, err := source.Dial(cfg)
	return rigClient{c, s}, err
}

// rigClient passes the requests between two hawsers to the other rig, which has no listener.
type rigClient struct {
	*source.Cluster
	s *rigSource
}

func (c rigClient) Call(ctx context.Context, rq *protocol.Request) ([]byte, error) {
	c.s.mu.Lock()
	other, err, asked := c.s.other, c.s.err, c.s.asked
	c.s.mu.Unlock()
	if err == nil && asked != nil {
		err = asked(rq.Ask.Key)
	}
	switch {
	case err != nil:
		return nil, err
	case other == nil:
		return nil, protocol.ErrNotHawser
	}
	return other.Answer(ctx, "User:link", rq)
}

// fakePool is fetching that is told what to find.
type fakePool struct {
	rig    *rig
	cfg    fetcher.Config
	events func(fetcher.Event)

	mu       sync.Mutex // guards what follows
	assigned map[kafka.TopicPartition]fetcher.Assignment
	status   map[kafka.TopicPartition]fetcher.Status
	caughtUp func(topic string) (bool, string)
	asked    int
	looks    int // how often a status was asked for
	closed   bool
}

func (p *fakePool) Prefer(kafka.TopicPartition) {}
func (p *fakePool) Times() event.Times          { return event.Times{} }

func (p *fakePool) Assign(list []fetcher.Assignment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rig.note("assign %d", len(list))
	clear(p.assigned)
	for _, a := range list {
		p.assigned[a.Mirror] = a
	}
}

func (p *fakePool) fetches(topic string) int {
	if p == nil {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for tp := range p.assigned {
		if tp.Topic == topic {
			n++
		}
	}
	return n
}

func (p *fakePool) Heard(tp kafka.TopicPartition) time.Time {
	if s := p.Status(tp); s.SourceEnd >= 0 {
		return s.LastContact
	}
	return time.Time{}
}

func (p *fakePool) Reconfigure(cfg fetcher.Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cfg = cfg
}

func (p *fakePool) Status(tp kafka.TopicPartition) fetcher.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, is := p.status[tp]
	p.looks++
	if a, assigned := p.assigned[tp]; !is && assigned && strings.HasSuffix(tp.Topic, " (copy)") {
		return fetcher.Status{SourceEnd: a.Target.Offsets().LogEnd, Compared: true, LastContact: time.Now()} // it has all there is
	}
	if !is {
		return fetcher.Status{SourceEnd: -1, SourceStart: -1, LastFetched: -1, LagRecords: -1, LastContact: time.Now()}
	}
	return s
}

// fault makes a partition faulty since a time.
func (p *fakePool) fault(topic string, n int32, f fetchplan.Fault, since time.Time) {
	tp := kafka.TopicPartition{Topic: topic, Partition: n}
	p.mu.Lock()
	p.status[tp] = fetcher.Status{Fault: f, Err: fmt.Errorf("scripted %s", f), Since: since, LagRecords: -1, LastFetched: -1}
	p.mu.Unlock()
	p.events(fetcher.Event{Mirror: tp, Kind: fetcher.Failed, Fault: f, Err: fmt.Errorf("scripted %s", f)})
}

func (p *fakePool) heal(topic string, n int32) {
	tp := kafka.TopicPartition{Topic: topic, Partition: n}
	p.mu.Lock()
	delete(p.status, tp)
	p.mu.Unlock()
	p.events(fetcher.Event{Mirror: tp, Kind: fetcher.Healed})
}

func (p *fakePool) CaughtUp(_ context.Context, topics []fetcher.Checked) []fetcher.Verdict {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked++
	verdicts := make([]fetcher.Verdict, len(topics))
	for i := 0; i < len(topics) && p.caughtUp != nil; i++ {
		if ok, text := p.caughtUp(topics[i].Topic); !ok {
			verdicts[i].Text = cmp.Or(text, "it is behind")
		}
	}
	return verdicts
}

func (p *fakePool) script(caughtUp func(string) (bool, string)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.caughtUp = caughtUp
}

func (p *fakePool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.assigned)
	p.closed = true
}
