package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/permits"
	"github.com/hawserio/hawser/test/stubtest"
)

// accessVerbs are about who may use the target.
func accessVerbs(w *world) {
	w.act("target deny", func(args []string) { w.target.Load().grant(acls("DENY", args)) })
	w.act("target undeny", func(args []string) { w.target.Load().Revoke(acls("DENY", args)...) })
	w.act("target refuse-acls", func(args []string) { w.target.Load().RefuseACLs(args[0]) })
	w.act("target account", func(args []string) { w.target.Load().Account(args[0], args[1]) })
	w.act("target unbound", func([]string) { w.target.Load().IgnoreACLs() })
	w.act("target super-users", func(args []string) { w.target.Load().Authorize(args...) })
	for side, of := range map[string]func() *stubtest.Cluster{"kafka": func() *stubtest.Cluster { return w.kafka },
		"target": func() *stubtest.Cluster { return w.target.Load().Cluster }} {
		w.act(side+" unlisted", func([]string) { // open without ACLs, of which it has none
			of().SetBrokerConfig("allow.everyone.if.no.acl.found", "true")
			of().Revoke(of().ACLs()...)
		})
		w.act(side+" use", func(args []string) { // TYPE NAME TOPIC
			accessKafka{of(), w}.Create(permits.Resource{Kind: args[0], Name: args[1]}, args[2])
		})
	}
	w.verbs["target may"] = func(args []string) (string, error) { // USER OPERATION TYPE NAME…
		var answers []bool
		for _, name := range args[3:] {
			answers = append(answers, w.target.Load().Allows(args[0], args[1], args[2], name))
		}
		return fmt.Sprint(answers), nil
	}
}

// accessTwin is the twin of TestTwinsOfAMove in which both clusters have random ACLs. The applications of the others could not work with those.
type accessTwin struct {
	*world
	to     *target
	judge  permits.Judge
	topics []string
}

func runAccessTwin(w *world) {
	m, plot := &accessTwin{world: w, to: w.startTarget()}, permits.PlotOf(w.seed).WithNetworks()
	if plot.SourceOld {
		w.kafka.Before44()
	}
	if plot.TargetOld {
		m.to.Before44()
	}
	w.kafka.Authorize("hawser")
	for k, open := range map[*stubtest.Cluster]bool{w.kafka: plot.SourceOpen, m.to.Cluster: plot.TargetOpen} {
		k.Revoke(k.ACLs()...)
		if open || w.seed%3 == 0 {
			k.SetBrokerConfig("allow.everyone.if.no.acl.found", fmt.Sprint(open))
		}
	}
	changesACLs := func(r stubtest.Request) bool {
		return kmsg.Key(r.Key()) == kmsg.CreateACLs || kmsg.Key(r.Key()) == kmsg.DeleteACLs
	}
	var sent atomic.Uint64
	m.to.Intercept(func(r stubtest.Request) (fate stubtest.Fate) {
		if !changesACLs(r) {
			return fate
		}
		fates := [16]stubtest.Fate{{LoseResponse: true}, {Refuse: kafka.RequestTimedOut}}
		return fates[rand.New(rand.NewPCG(w.seed, sent.Add(1))).IntN(len(fates))]
	})
	m.to.Observe(func(r stubtest.Request, _ kmsg.Response) {
		if changesACLs(r) {
			w.note("the target has %v", m.to.ACLs())
			if err := m.judge.Check(m.to.ACLs(), m.allows); err != nil {
				w.fail("%v", err)
			}
		}
	})
	permits.Run(plot, m, &m.judge)
}

func (m *accessTwin) allows(q permits.Question) bool {
	return m.to.Allows(q.User, q.Operation, q.Kind, q.Name)
}
func (m *accessTwin) Source() permits.Kafka           { return accessKafka{m.kafka, m.world} }
func (m *accessTwin) Target() permits.Kafka           { return accessKafka{m.to.Cluster, m.world} }
func (m *accessTwin) Note(format string, args ...any) { m.note(format, args...) }

// eventually can crash hawser while it waits.
func (m *accessTwin) eventually(test func() error) {
	if m.chance(5) {
		m.do("crash in %d", 1+m.random.IntN(12))
		defer m.do("crash in 0")
	}
	var err error
	for range 30 {
		m.do("pass 3s")
		if err = test(); err == nil {
			return
		}
	}
	screen, _ := m.try("hawser link status prod")
	m.t.Fatalf("%v\n%s", err, screen)
}

func (m *accessTwin) Await(test func(func(permits.Question) bool) error) {
	m.eventually(func() error { return test(m.allows) })
}

func (m *accessTwin) Link(topics []string) {
	m.topics = slices.Clone(topics)
	m.do("move --auto-mirror %s --config acl.sync.ms=1000,promote.quiet.ms=1000 --yes", strings.Join(topics, ","))
	m.eventually(func() error {
		for group, topic := range permits.Reads {
			if slices.Contains(topics, topic) && len(m.to.Committed(group)) == 0 {
				return fmt.Errorf("the target lacks the group %s", group)
			}
		}
		if slices.ContainsFunc(topics, func(name string) bool { return !m.to.Topic(name).Exists }) {
			return fmt.Errorf("the target has only the topics %v", m.to.Topics())
		}
		return nil
	})
}

func (m *accessTwin) Promote(topic string) {
	m.eventually(func() error {
		if shown, ok := m.try("hawser mirror promote %s --link prod --wait", topic); !ok {
			return fmt.Errorf("promote %s: %s", topic, shown)
		}
		return nil
	})
}

func (m *accessTwin) Unlink() {
	m.eventually(func() error {
		for _, name := range []string{linkName, linkName + "-target"} {
			if _, exists := m.image().LinkIDs[name]; !exists {
				continue
			}
			if shown, ok := m.try("hawser link delete %s --with-live-mirrors", name); !ok {
				return fmt.Errorf("delete %s: %s", name, shown)
			}
		}
		return nil
	})
	for _, name := range m.topics {
		m.do("hawser topic delete %s --force", name)
	}
}

type accessKafka struct {
	*stubtest.Cluster
	w *world
}

func (k accessKafka) Create(r permits.Resource, topic string) {
	record := stamped(market.Record{Key: "k", Value: r.Name})
	switch tp := (kafka.TopicPartition{Topic: r.Name}); r.Kind {
	case permits.Topic:
		k.w.must(k.CreateTopic(r.Name, 1, nil))
		_, err := k.Write(stubtest.Admin, tp, record, record, record)
		k.w.must(err)
		if r.Name == permits.Trimmed {
			k.w.do("kafka trim %s 1", r.Name)
		}
	case permits.Group:
		k.w.must(k.Commit(stubtest.Admin, r.Name, kafka.TopicPartition{Topic: topic}, 2))
	case permits.ID:
		p := k.Producer(stubtest.Admin, r.Name)
		_, err := p.Write(kafka.TopicPartition{Topic: k.Topics()[0]}, record)
		k.w.must(err)
		k.w.must(p.End(true))
	}
}
