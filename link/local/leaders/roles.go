package leaders

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// stage identifies the stored state of a mirror topic that a call was made for.
type stage struct {
	State      string
	StateMs    int64
	RoleChange string `json:",omitempty"`
	HeldMs     int64  `json:",omitempty"`
}

func stageOf(rec *meta.Mirror) stage {
	if rec == nil {
		return stage{}
	}
	s := stage{State: rec.State, StateMs: rec.StateMs, HeldMs: rec.HeldMs}
	if rec.RoleChange != nil {
		s.RoleChange = rec.RoleChange.ID
	}
	return s
}

// Unchanged reports whether a record is still in the state that a step has read. The name of the state is not enough: while this broker is
// paused, others can take the topic through several role changes to a state of the same name.
func Unchanged(rec, read *meta.Mirror) bool { return stageOf(rec) == stageOf(read) }

// stages has the stage of each topic of a call.
type stages map[kafka.TopicID]stage

// enter rejects a call that arrives after its topics have changed their state. Its caller has given up or has failed, and the call could make
// a mirror partition writable, or lower offsets that were committed since. Calls for a later state wait until leave is called. They bring this
// broker's metadata up to date, so no earlier call can pass the check after them.
func (s stages) enter(b *local.Broker) (leave func(), err error) {
	if b.Cluster == nil {
		return func() {}, nil // the caller is waiting
	}
	leave = b.Cluster.Lock(slices.Collect(maps.Keys(s)))
	img := b.Metadata.Image()
	for topic, want := range s {
		if now := stageOf(img.Mirrors[topic]); now != want && !plant.On("late-call-obeyed") {
			leave()
			return nil, kafka.Errorf(kafka.FencedStateEpoch, "The mirror topic has changed its state to %s meanwhile.", now.State)
		}
	}
	return leave, nil
}

// step is a method of partition.Owner that changes the roles of partitions.
type step string

const (
	stop     step = "stop"
	freeze   step = "freeze"
	refreeze step = "refreeze"
	unfreeze step = "unfreeze"
	follow   step = "follow"
)

type roleChange struct {
	Step    step
	Topics  []kafka.TopicID // several only in a stop
	Stages  stages
	Link    string              `json:",omitempty"` // stop
	Offline []kafka.PartitionID `json:",omitempty"` // stop
	From    string              `json:",omitempty"` // refreeze
	Source  string              `json:",omitempty"` // follow
	Cuts    []kafka.Offset      `json:",omitempty"` // follow
}

var roleQuery = Query[*local.Broker, roleChange, None]{"partitions.change-roles",
	func(ctx context.Context, b *local.Broker, led []Led, in roleChange) ([]None, error) {
		leave, err := in.Stages.enter(b)
		if err != nil {
			return nil, err
		}
		defer leave()
		for _, l := range led {
			if slices.Contains(in.Offline, l.ID) && l.Err() == nil {
				return nil, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %d was offline when group offsets were lowered.", l.ID.Partition)
			}
		}
		return make([]None, len(led)), in.apply(ctx, b.Partitions)
	}}

func (c roleChange) apply(ctx context.Context, parts local.Partitions) error {
	if c.Step == stop {
		return parts.StopMirrors(ctx, c.Topics, c.Link)
	}
	if len(c.Topics) == 1 {
		topic := c.Topics[0]
		switch id := c.Stages[topic].RoleChange; c.Step {
		case freeze:
			_, err := parts.Freeze(ctx, topic, id)
			return err
		case refreeze:
			return parts.Refreeze(ctx, topic, c.From, id)
		case unfreeze:
			return parts.Unfreeze(ctx, topic, id)
		case follow:
			return parts.FrozenBecomeMirror(ctx, topic, id, c.Source, c.Cuts)
		}
	}
	return kafka.Errorf(kafka.InvalidRequest, "The step %q is not valid for %d topics.", c.Step, len(c.Topics))
}

// roleTime limits the wait for other brokers. They finish what they have begun.
const roleTime = time.Minute

// run succeeds only if the leader of every partition has made the change. After an error, repeat it.
func (c roleChange) run(ctx context.Context, b *local.Broker, mirrors ...stored.Mirror) error {
	c.Stages = make(stages, len(mirrors))
	for _, m := range mirrors {
		c.Topics, c.Stages[m.Topic.ID] = append(c.Topics, m.Topic.ID), stageOf(m.Rec)
	}
	if b.Cluster != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, roleTime)
		defer cancel()
	}
	_, err := roleQuery.Ask(ctx, b, Of(mirrors...), c)
	return err
}

// Stop makes the partitions of mirror topics writable; see partition.Owner.StopMirrors. offline has those whose group offsets were not lowered,
// because they were offline. It fails if one of them is back (rule G1).
func Stop(ctx context.Context, b *local.Broker, link kafka.TopicID, offline []kafka.PartitionID, mirrors ...stored.Mirror) error {
	return roleChange{Step: stop, Link: link.String(), Offline: offline}.run(ctx, b, mirrors...)
}

// Freeze makes the partitions of a topic read-only for its reversal or restore.
func Freeze(ctx context.Context, b *local.Broker, m stored.Mirror) error {
	return roleChange{Step: freeze}.run(ctx, b, m)
}

// Refreeze moves read-only partitions from the reversal that a restore has ended to this restore.
func Refreeze(ctx context.Context, b *local.Broker, m stored.Mirror) error {
	return roleChange{Step: refreeze, From: m.Rec.RoleChange.From}.run(ctx, b, m)
}

// Unfreeze makes read-only partitions writable again.
func Unfreeze(ctx context.Context, b *local.Broker, m stored.Mirror) error {
	return roleChange{Step: unfreeze}.run(ctx, b, m)
}

// Follow truncates read-only partitions and makes them mirrors of a source cluster; see partition.Owner.FrozenBecomeMirror.
func Follow(ctx context.Context, b *local.Broker, m stored.Mirror, source string, cuts []kafka.Offset) error {
	return roleChange{Step: follow, Source: source, Cuts: cuts}.run(ctx, b, m)
}

var openCall = Call[*local.Broker, kafka.TopicID, None]{"partitions.open",
	func(ctx context.Context, b *local.Broker, topic kafka.TopicID) (None, error) {
		return None{}, b.OpenTopic(ctx, topic)
	}}

type beginning struct {
	Stages stages
	Starts []kafka.Offset
}

var beginQuery = Query[*local.Broker, beginning, None]{"partitions.begin",
	func(ctx context.Context, b *local.Broker, led []Led, in beginning) ([]None, error) {
		leave, err := in.Stages.enter(b)
		if err != nil {
			return nil, err
		}
		defer leave()
		var g errgroup.Group
		if b.InOrder {
			g.SetLimit(1)
		}
		for _, l := range led {
			p := l.ID.Partition
			if at := l.Offsets(); int(p) >= len(in.Starts) || in.Starts[p] < 0 || at.Role != meta.RoleFrozen || at.Generation > 0 {
				continue
			}
			g.Go(func() error {
				if err := l.BecomeMirror(ctx, in.Starts[p]); err != nil {
					return fmt.Errorf("make partition %d a mirror: %w", p, err)
				}
				return nil
			})
		}
		return make([]None, len(led)), g.Wait()
	}}

// Begin opens the new partitions of a topic as mirrors that start at these offsets. It skips partitions that have begun before, and those
// whose start is NoOffset.
func Begin(ctx context.Context, b *local.Broker, topic kafka.TopicID, starts []kafka.Offset) error {
	in := beginning{stages{topic: stageOf(b.Metadata.Image().Mirrors[topic])}, starts}
	return whileMoving(ctx, b, func() error {
		if _, err := openCall.All(ctx, b, topic); err != nil {
			return fmt.Errorf("open the partitions: %w", err)
		}
		_, err := beginQuery.Ask(ctx, b, []Range{{Topic: topic, End: int32(len(starts))}}, in)
		return err
	})
}

var skipQuery = Query[*local.Broker, beginning, None]{"partitions.skip",
	func(ctx context.Context, b *local.Broker, led []Led, in beginning) ([]None, error) {
		leave, err := in.Stages.enter(b)
		if err != nil {
			return nil, err
		}
		defer leave()
		for _, l := range led {
			at, start := l.Offsets(), in.Starts[l.ID.Partition]
			if l.Err() != nil || at.Role != meta.RoleMirror || at.LogEnd >= start {
				continue
			}
			if _, err := l.JumpTo(ctx, at.Generation, start, false); err != nil {
				return nil, fmt.Errorf("skip the offsets of partition %d: %w", l.ID.Partition, err)
			}
		}
		return make([]None, len(led)), nil
	}}

// SkipTo empties the mirror partitions that end before these offsets, and lets them start there. Nothing may fetch them any more.
func SkipTo(ctx context.Context, b *local.Broker, m stored.Mirror, starts []kafka.Offset) error {
	ranges := []Range{{Topic: m.Topic.ID, End: min(int32(len(starts)), m.Topic.Partitions)}}
	_, err := skipQuery.Await(ctx, b, ranges, beginning{stages{m.Topic.ID: stageOf(m.Rec)}, starts})
	return err
}
