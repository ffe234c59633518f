// Package links runs the shipped loop of link/switchover/protect, with the real records and their rules, against models of Kafka and of the work
// on single topics. Packages sim and sim/failback run that work itself. Everything happens in one goroutine, with a clock of its own.
package links

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

var linkID = kafka.TopicID{'L'}

// conditions is what is unusual about the link or a topic. Scenario files use the same words.
type conditions map[string]bool

var (
	linkConditions = []string{"down", "silent", "no-controller", "no-authorizer", "read-only-login", "wrong-password", "no-principal", "disk-full",
		"paused", "slow-groups", "rebuilt", "new-password", "registry-down", "old-broker", "finding", "unprotected", "admin", "address"}
	topicConditions = []string{"offline", "under-min-isr", "deleted", "super-user", "no-acl", "open-transaction", "slow", "lagging", "idle", "window",
		"differs", "contested", "recovered", "emptied", "shortened"}
)

// topic is one topic with one partition, on both clusters.
type topic struct {
	name string
	id   kafka.TopicID
	is   conditions
	// Offsets: the log end and the high watermark on Kafka, and what hawser has mirrored.
	end, high, mirrored int
	written, caughtUp   time.Time
	fenced, locked      bool // by ACLs on Kafka
}

type world struct {
	now     time.Time
	contact time.Time
	img     *meta.Image
	is      conditions
	topics  []*topic
	leader  *broker
	// meanwhile runs wherever a broker can be paused or crash. It may be nil.
	meanwhile func(*broker)
	rules
}

func newWorld(topics ...string) *world {
	w := &world{now: time.Date(2026, 12, 26, 14, 0, 0, 0, time.UTC), is: conditions{}}
	w.img = &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{}, TopicIDs: map[string]kafka.TopicID{}, Mirrors: map[kafka.TopicID]*meta.Mirror{},
		Pushes: map[kafka.TopicID]*meta.Push{}, Fences: map[kafka.TopicID]*meta.Fence{}, Switchovers: map[kafka.TopicID]*meta.Switchover{},
		Links: map[kafka.TopicID]*meta.Link{linkID: {ID: linkID, Name: "prod", RemoteClusterID: "kafka"}}}
	for _, name := range topics {
		w.addMirror(w.addTopic(name), mirror.Active)
	}
	w.leader = w.start()
	w.pass(time.Second)
	return w
}

func (w *world) addTopic(name string) *topic {
	t := &topic{name: name, id: kafka.TopicID{'T', byte(len(w.topics))}, is: conditions{}}
	w.topics = append(w.topics, t)
	w.put(meta.PutTopic(&meta.Topic{ID: t.id, Name: name, Partitions: 1, CreatedMs: w.now.UnixMilli()}))
	return t
}

func (w *world) addMirror(t *topic, state mirror.State) {
	w.put(meta.PutMirror(&meta.Mirror{Topic: t.id, Link: linkID, SourceTopic: t.name, State: state.String(), StateMs: w.now.UnixMilli()}))
}

func (w *world) topic(name string) *topic {
	return w.topics[slices.IndexFunc(w.topics, func(t *topic) bool { return t.name == name })]
}

// linked lists the topics with a mirror record.
func (w *world) linked() []*topic {
	return slices.DeleteFunc(slices.Clone(w.topics), func(t *topic) bool { return w.img.Mirrors[t.id] == nil })
}

func (w *world) state(t *topic) mirror.State { return stored.NewMirror(w.img.Mirrors[t.id], nil).State }

func (w *world) step() plan.Step { return stored.StepOf(w.img, linkID) }

func (w *world) answers() bool { return !w.is["down"] && !w.is["silent"] }

func (w *world) put(changes ...meta.Change) {
	next, err := w.img.With(changes)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	before := w.img
	w.img = next
	w.checkStored(before)
}

// move applies an event of the real table of topic states.
func (w *world) move(t *topic, e mirror.Event, gap int64) bool {
	rec := *w.img.Mirrors[t.id]
	rec.Gap = gap
	moved := stored.Step(&rec, w.state(t), e, w.now.UnixMilli())
	if moved {
		w.put(meta.PutMirror(&rec))
	}
	return moved
}

// pass lets time pass, with a look at the link in each second.
func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		w.tick()
		if w.leader.ctx.Err() != nil {
			w.leader = w.start()
		}
		w.leader.Look(w.leader.ctx)
		w.checkLimit()
	}
}

// broker is one coordinator of the link, from its start to its crash.
type broker struct {
	*protect.Loop
	w     *world
	ctx   context.Context
	crash context.CancelFunc
}

func (w *world) start() *broker {
	b := &broker{w: w}
	b.ctx, b.crash = context.WithCancel(context.Background())
	b.Loop = &protect.Loop{ID: linkID, World: b, Broker: &local.Broker{Metadata: b, Events: event.Discard, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return w.now }, Require: b.require}}
	return b
}

func (b *broker) require(_ context.Context, f meta.Feature) error {
	if b.w.is["old-broker"] && f.Level > 2 {
		return fmt.Errorf("broker 2 does not support %s", f.Name)
	}
	return nil
}

// pause lets other things happen, and returns an error if the broker has crashed.
func (b *broker) pause() error {
	if b.w.meanwhile != nil && b.ctx.Err() == nil {
		b.w.meanwhile(b)
	}
	return b.ctx.Err()
}

func (b *broker) Image() *meta.Image { return b.w.img }

func (b *broker) Watch(_ context.Context, fn func(old, new *meta.Image)) { fn(nil, b.w.img) }

func (b *broker) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	if err := b.pause(); err != nil {
		return err
	}
	changes, err := decide(b.w.img)
	if err != nil {
		return err
	}
	b.w.put(changes...)
	return b.pause()
}

func (b *broker) Entered(plan.Step) {}

func (c conditions) String() string {
	return fmt.Sprint(slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(name string) bool { return !c[name] }))
}

func refusal(code obstacle.Code, t *topic, what string, remedies ...obstacle.Remedy) obstacle.Obstacle {
	return obstacle.New(code, "Topic '%s' %s.", t.name, what).With(remedies...)
}
