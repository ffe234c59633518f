package leaders

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
)

// clamp asks the coordinators to lower the group offsets of one topic.
type clamp struct {
	Topic  string
	Stages stages
	Ends   []kafka.Offset
}

func clampOf(m stored.Mirror, ends []kafka.Offset) clamp {
	return clamp{m.Topic.Name, stages{m.Topic.ID: stageOf(m.Rec)}, ends}
}

func clampsOf(list []*Clamping) []clamp {
	asked := make([]clamp, len(list))
	for i, c := range list {
		asked[i] = clampOf(c.Mirror, c.Ends)
	}
	return asked
}

// lowerer is the Clamp of consumer groups or share groups.
type lowerer func(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error)

func clampHere(ctx context.Context, b *local.Broker, in clamp, lower lowerer) (lowered int, _ error) {
	leave, err := in.Stages.enter(b)
	if err != nil {
		return 0, err
	}
	defer leave()
	return lower(partition.UseReserve(ctx), in.Topic, in.Ends)
}

var clampCall = onCoordinators("groups.clamp", kafka.ConsumerOffsetsTopic, func(ctx context.Context, b *local.Broker, in clamp) (int, error) {
	return clampHere(ctx, b, in, b.Groups.Clamp)
})

// Clamp lowers the committed offsets of all groups on a topic to these ends, and cuts the states of share groups there; see
// group.Coordinator.Clamp.
func Clamp(ctx context.Context, b *local.Broker, m stored.Mirror, ends []kafka.Offset) (lowered int, err error) {
	c := &Clamping{Mirror: m, Ends: ends}
	c.Lowered, c.Err = sum(clampCall.ask(ctx, b, clampOf(m, ends)))
	clampShares(ctx, b, []*Clamping{c})
	return c.Lowered, c.Err
}

const (
	// clampsAtOnce is how many topics' group offsets a broker lowers at once: they share syncs.
	clampsAtOnce = 64
	// clampsPerCall is how many topics one request to another broker names.
	clampsPerCall = 1024
)

// manyClamper keeps the work of a failover from growing with topics times groups.
type manyClamper interface {
	ClampMany() func(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error)
}

var _ manyClamper = (*group.Coordinator)(nil)

var clampManyCall = onCoordinators("groups.clamp-many", kafka.ConsumerOffsetsTopic,
	func(ctx context.Context, b *local.Broker, list []clamp) ([]int, error) {
		if groups, is := b.Groups.(manyClamper); is {
			return clampEach(ctx, b, list, groups.ClampMany())
		}
		return clampEach(ctx, b, list, b.Groups.Clamp)
	})

func clampEach(ctx context.Context, b *local.Broker, list []clamp, lower lowerer) ([]int, error) {
	lowered := make([]int, len(list))
	return lowered, parallel.All(clampsAtOnce, list, func(i int, one clamp) (err error) {
		lowered[i], err = clampHere(ctx, b, one, lower)
		return err
	})
}

// Clamping is a topic in ClampAll.
type Clamping struct {
	Mirror stored.Mirror
	Ends   []kafka.Offset
	// Lowered and Err are the result.
	Lowered int
	Err     error
}

// ClampAll is Clamp for many topics, with few requests to other brokers. If a request fails, its topics are tried one by one. So a topic does not
// delay the others.
func ClampAll(ctx context.Context, b *local.Broker, list []*Clamping) {
	_, many := b.Groups.(manyClamper)
	for some := range slices.Chunk(list, clampsPerCall) {
		if len(some) > 1 && (b.Cluster != nil || many) && clampTogether(ctx, b, some) {
			clampShares(ctx, b, some)
			continue
		}
		parallel.Do(clampsAtOnce, some, func(_ int, c *Clamping) {
			lowered, err := Clamp(ctx, b, c.Mirror, c.Ends)
			c.Lowered, c.Err = c.Lowered+lowered, err
		})
	}
}

// clampTogether reports whether all coordinators have lowered the offsets of all topics.
func clampTogether(ctx context.Context, b *local.Broker, list []*Clamping) bool {
	shares, err := clampManyCall.ask(ctx, b, clampsOf(list))
	return addLowered(list, shares) && err == nil
}

// addLowered adds the results of coordinators to the topics, and reports whether each has one for all of them.
func addLowered(list []*Clamping, results [][]int) bool {
	for _, lowered := range results {
		if len(lowered) != len(list) {
			return false
		}
		for i, n := range lowered {
			list[i].Lowered += n
		}
	}
	return true
}
