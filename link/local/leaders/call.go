// Package leaders runs the steps of a link on the brokers that have the partitions, groups and transactions concerned. One broker coordinates a
// link, and its procedures call this package instead of local partitions. With embedded storage, every call is a plain function call.
package leaders

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Site is an object that exists on every broker, and that answers calls there.
type Site interface {
	// Site returns the broker, and the ID of the link that the object belongs to. The ID is zero if it serves all links.
	Site() (*local.Broker, kafka.TopicID)
}

// Call is a function that brokers run for each other. In and Out are sent as JSON.
type Call[S Site, In, Out any] struct {
	Name string // it always keeps its meaning, because brokers of several versions can run together
	Here func(ctx context.Context, site S, in In) (Out, error)
}

// On runs the call on one broker.
func (c Call[S, In, Out]) On(ctx context.Context, site S, node int32, in In) (out Out, err error) {
	b, link := site.Site()
	if b.Cluster == nil {
		return c.Here(ctx, site, in)
	}
	if node != b.Cluster.Self() {
		if err = b.Cluster.Call(ctx, node, c.Name, link, in, &out); kafka.CodeOf(err) == kafka.BrokerNotAvailable {
			err = unavailable{err}
		}
		return out, err
	}
	out, err = c.Here(ctx, site, in)
	return out, cmp.Or(CheckAlive(b.Cluster), err)
}

// CheckAlive returns an error if the results of this broker must not count. After a pause, it still has partitions open that others have
// taken over. Their offsets and roles are outdated, or they look offline.
func CheckAlive(c local.Cluster) error {
	if c.Alive() {
		return nil
	}
	return unavailable{kafka.Errorf(kafka.BrokerNotAvailable, "Broker %d has lost its registration in etcd.", c.Self())}
}

// unavailable is an error of a broker of this cluster. The source has the same Kafka error codes, and must not get the blame.
type unavailable struct{ error }

func (e unavailable) Unwrap() error { return e.error }

// ReasonCode implements errcode.Reasoned.
func (unavailable) ReasonCode() string { return string(mirror.BrokerUnavailable) }

// All runs the call on all live brokers at the same time. It returns the results of those that succeeded, and the errors of the others.
func (c Call[S, In, Out]) All(ctx context.Context, site S, in In) ([]Out, error) {
	if b, _ := site.Site(); b.Cluster != nil {
		return c.each(ctx, site, append(b.Cluster.Others(), b.Cluster.Self()), in)
	}
	out, err := c.Here(ctx, site, in)
	if err != nil {
		return nil, err
	}
	return []Out{out}, nil
}

// Others is All without this broker.
func (c Call[S, In, Out]) Others(ctx context.Context, site S, in In) ([]Out, error) {
	b, _ := site.Site()
	return c.each(ctx, site, b.Others(), in)
}

func (c Call[S, In, Out]) each(ctx context.Context, site S, nodes []int32, in In) (list []Out, _ error) {
	outs, errs := make([]Out, len(nodes)), make([]error, len(nodes))
	b, _ := site.Site()
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { outs[i], errs[i] = c.On(ctx, site, node, in) })
		if b.InOrder {
			calls.Wait()
		}
	}
	calls.Wait()
	for i, out := range outs {
		if errs[i] == nil {
			list = append(list, out)
		}
	}
	return list, errors.Join(errs...)
}

var informCall = Call[*local.Broker, None, None]{"metadata.inform",
	func(context.Context, *local.Broker, None) (None, error) { return None{}, nil }}

// informTime limits the wait for a broker that has failed, but is still registered.
const informTime = 500 * time.Millisecond

// Inform returns when the other brokers have the metadata that this one has. Each call does that, so this one does nothing else.
func Inform(ctx context.Context, b *local.Broker) error {
	if b.Cluster == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, informTime)
	defer cancel()
	_, err := informCall.Others(ctx, b, None{})
	return err
}

// Method is a Call or a Query, on the broker that is called.
type Method[S Site] interface {
	name() string
	answer(ctx context.Context, site S, in json.RawMessage) (any, error)
}

func (c Call[S, In, Out]) name() string { return c.Name }

func (c Call[S, In, Out]) answer(ctx context.Context, site S, raw json.RawMessage) (any, error) {
	var in In
	if err := json.Unmarshal(raw, &in); err != nil {
		return nil, kafka.Errorf(kafka.InvalidRequest, "The call %s cannot be read: %v.", c.Name, err)
	}
	return c.Here(ctx, site, in)
}

// Table has the calls that a broker answers, by name.
type Table map[string]func(ctx context.Context, link kafka.TopicID, in json.RawMessage) (any, error)

// Serve adds methods to a table. find returns the object that answers them for a link.
func Serve[S Site](t Table, find func(link kafka.TopicID) (S, error), methods ...Method[S]) {
	for _, m := range methods {
		t[m.name()] = func(ctx context.Context, link kafka.TopicID, in json.RawMessage) (any, error) {
			site, err := find(link)
			if err != nil {
				return nil, err
			}
			return m.answer(ctx, site, in)
		}
	}
}

// Methods lists the calls of this package.
func Methods() []Method[*local.Broker] {
	return []Method[*local.Broker]{statesQuery, epochsQuery, historyQuery, tailQuery, copyTailQuery, openCall, beginQuery, roleQuery, dropCopyCall,
		informCall, clampCall, clampManyCall, committedCall, committedByCall, undecidedCall, commitCall, transactionsCall, abortCall,
		positionsCall, setPositionsCall, rewindQuery, sharesCall, syncSharesCall, clampSharesCall, setSharesCall, topologiesCall,
		passedGapQuery, peakRateQuery, dismissCall, inUseCall, usesCall, shareUsesCall, rebaseSharesCall, skipQuery, seedQuery,
		keepWholeQuery, freedFromQuery}
}

const (
	// moveTime is how long a step waits for a partition that moves. Planned moves take less than a second.
	moveTime  = 3 * time.Second
	movePause = 50 * time.Millisecond
)

// Moving reports whether an error means that a partition or a coordinator is moving to another broker, or that its broker has failed.
func Moving(err error) bool {
	switch kafka.CodeOf(err) {
	case kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.BrokerNotAvailable, kafka.NotCoordinator, kafka.CoordinatorLoadInProgress:
		return true
	}
	return false
}

// whileMoving repeats do for a short time while it fails because of a move.
func whileMoving(ctx context.Context, b *local.Broker, do func() error) error {
	if b.Cluster == nil {
		return do()
	}
	for begun := time.Now(); ; {
		err := do()
		if !Moving(err) || time.Since(begun) > moveTime {
			return err
		}
		if awaitMove(ctx, b) != nil {
			return err
		}
	}
}

func awaitMove(ctx context.Context, b *local.Broker) error {
	if b.AwaitMove != nil {
		return b.AwaitMove()
	}
	if !backoff.Sleep(ctx, movePause) {
		return ctx.Err()
	}
	return nil
}
