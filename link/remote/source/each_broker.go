package source

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/link/state/agreement"
)

const (
	// Once a broker has answered, the others have stragglerWait, and stragglerFactor times as long as that one took. A broker that hangs must not
	// delay a revocation or a promotion.
	stragglerWait   = 2 * time.Second
	stragglerFactor = 3
	// readsAtOnce limits the responses that are under way.
	readsAtOnce = 64
)

// pinned is the key of the broker that gets those requests of a context that any broker could answer.
type pinned struct{}

// turnKey is the key of a *turn.
type turnKey struct{}

// turn says which broker gets such requests first, and notes the one that has answered.
type turn struct {
	number   uint32
	answered atomic.Int32
}

// BrokerIDs returns the brokers of the last metadata.
func (c *Cluster) BrokerIDs() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.brokers))
}

// inTurn puts the broker first whose turn it is.
func (c *Cluster) inTurn(ctx context.Context, addresses []string) []string {
	t, is := ctx.Value(turnKey{}).(*turn)
	if !is {
		return addresses
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	ids := slices.Sorted(maps.Keys(c.brokers))
	if len(ids) == 0 {
		return addresses
	}
	first := c.brokers[ids[int(t.number)%len(ids)]]
	return append([]string{first}, slices.DeleteFunc(addresses, func(address string) bool { return address == first })...)
}

func (c *Cluster) noteAnswering(ctx context.Context, address string) {
	t, is := ctx.Value(turnKey{}).(*turn)
	if !is {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, at := range c.brokers {
		if at == address {
			t.answered.Store(id)
		}
	}
}

// Turns lets the brokers take turns at the reads of one sync. Otherwise, its requests could always reach the broker that is behind.
type Turns struct{ reads atomic.Uint32 }

// turnsSkipped is after how many reads a turn is skipped, so that a topic that is in every twelfth read meets all brokers too.
const turnsSkipped = 12

// OfOneBroker calls reads of Client, and says which broker has answered the last one.
func OfOneBroker[T any](ctx context.Context, turns *Turns, read func(context.Context) (T, error)) (agreement.Answer[T], error) {
	n := turns.reads.Add(1)
	t := &turn{number: n + n/turnsSkipped}
	t.answered.Store(agreement.UnknownBroker)
	value, err := read(context.WithValue(ctx, turnKey{}, t))
	return agreement.Answer[T]{Broker: t.answered.Load(), Value: value}, err
}

// OfEachBroker calls reads of Client for each broker, and returns the answers by broker. It fails only if no broker answers.
func OfEachBroker[T any](ctx context.Context, c Client, read func(context.Context) (T, error)) (answers []agreement.Answer[T], failure error) {
	ids := c.BrokerIDs()
	if len(ids) == 0 {
		if _, err := c.Probe(ctx); err != nil {
			return nil, err
		}
		ids = c.BrokerIDs()
	}
	type result struct {
		agreement.Answer[T]
		err error
	}
	results, slots := make(chan result, len(ids)), make(chan struct{}, readsAtOnce)
	for _, id := range ids {
		go func() { // it is not canceled, because that would close a connection that other requests share
			slots <- struct{}{}
			defer func() { <-slots }()
			value, err := read(context.WithValue(ctx, pinned{}, id))
			results <- result{agreement.Answer[T]{Broker: id, Value: value}, err}
		}()
	}
	begun := time.Now()
	var late <-chan time.Time
collect:
	for range ids {
		select {
		case r := <-results:
			if r.err != nil {
				failure = worse(failure, r.err)
				continue
			}
			if answers == nil {
				late = time.After(stragglerWait + stragglerFactor*time.Since(begun))
			}
			answers = append(answers, r.Answer)
		case <-late:
			break collect
		}
	}
	if len(answers) == 0 {
		return nil, cmp.Or(failure, errors.New("the other cluster names no broker"))
	}
	slices.SortFunc(answers, func(a, b agreement.Answer[T]) int { return cmp.Compare(a.Broker, b.Broker) })
	return answers, nil
}
