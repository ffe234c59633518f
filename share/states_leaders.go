package share

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// savesAtOnce is how many calls with snapshots are under way to one broker. Further snapshots share the next call.
	savesAtOnce = 8
	// rangesPerCall limits the size of such a call, unless its first snapshot is larger. A snapshot counts as 4 ranges more than it has.
	rangesPerCall = 50_000
	// savePause is the time between two attempts to reach the store.
	savePause = 100 * time.Millisecond
)

// open returns a state to its leader. It creates the first state on a topic only for a group with members. Otherwise, the session of a
// former member would bring back what a user has deleted.
func (s *States) open(ctx context.Context, u update) (ranges.Record, error) {
	group := u.Key.Group
	if s.store.exists() {
		found, err := onLeader(ctx, s, s.Home(group), callOpen, u, s.store.open)
		if err != nil {
			return ranges.Record{}, err
		}
		if found.Record != nil {
			return *found.Record, nil
		}
	}
	members, err := onLeader(ctx, s, s.env.Router.OffsetsPartitionOf(group), callMembers, asked{Group: group}, s.membersHere)
	if err == nil && members == 0 || kafka.CodeOf(err) == kafka.GroupIDNotFound {
		err = kafka.Errorf(kafka.GroupIDNotFound, "Share group '%s' has no members.", group)
	}
	if err == nil {
		err = s.env.Prepare(ctx)
	}
	if err != nil {
		return ranges.Record{}, err
	}
	u.Create = true
	found, err := onLeader(ctx, s, s.Home(group), callOpen, u, s.store.open)
	if err == nil && found.Record == nil {
		err = kafka.UnknownServerError
	}
	if err != nil {
		return ranges.Record{}, fmt.Errorf("create the state of share group '%s': %w", group, err)
	}
	return *found.Record, nil
}

// save returns when the snapshot of a leader is durable. If the broker with the store has failed, it waits for the next one until ctx ends.
func (s *States) save(ctx context.Context, u update) error {
	for {
		node, err := s.env.Router.LeaderOf(s.Home(u.Key.Group))
		switch {
		case err != nil:
		case node == s.env.Self:
			err = s.store.change(u.Key.Group, func(g *groupState) error { return s.store.saveOne(ctx, g, u) }).wait(ctx)
		default:
			err = s.saveOn(ctx, node, u)
		}
		if !slices.Contains(passing, kafka.CodeOf(err)) {
			return err
		}
		backoff.Sleep(ctx, savePause)
		if ctx.Err() != nil {
			return err
		}
	}
}

// passing are the errors that end when the store has its next broker.
var passing = []kafka.ErrorCode{kafka.BrokerNotAvailable, kafka.LeaderNotAvailable, kafka.NotLeaderForPartition, kafka.NotCoordinator,
	kafka.CoordinatorLoadInProgress}

// queues has the snapshots that wait for a call, by broker. Each state has at most one.
type queues struct {
	mu      sync.Mutex
	waiting map[int32][]queued
	calls   map[int32]int // under way
}

type queued struct {
	update
	done chan error
}

// saveOn sends a snapshot to another broker, with the others that wait for it.
func (s *States) saveOn(ctx context.Context, node int32, u update) error {
	q, done := &s.queues, make(chan error, 1)
	q.mu.Lock()
	if q.waiting == nil {
		q.waiting, q.calls = map[int32][]queued{}, map[int32]int{}
	}
	q.waiting[node] = append(q.waiting[node], queued{u, done})
	if q.calls[node] < savesAtOnce {
		q.calls[node]++
		go s.sendQueued(node)
	}
	q.mu.Unlock()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendQueued calls a broker until nothing waits for it.
func (s *States) sendQueued(node int32) {
	for some := s.queues.next(node); len(some) > 0; some = s.queues.next(node) {
		list := make([]update, len(some))
		for i := range some {
			list[i] = some[i].update
		}
		var results []result
		err := s.env.Call(s.store.table.Life, node, callSave, list, &results)
		if err == nil && len(results) != len(list) {
			err = fmt.Errorf("broker %d has answered for %d of %d states", node, len(results), len(list))
		}
		for i, one := range some {
			if err == nil && results[i].Code != kafka.None {
				one.done <- &kafka.Error{Code: results[i].Code, Message: results[i].Message}
			} else {
				one.done <- err
			}
		}
	}
}

// next returns the snapshots for one call. If there are none, its caller must end.
func (q *queues) next(node int32) []queued {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, n := q.waiting[node], 0
	for size := 0; n < len(waiting) && size < rangesPerCall; n++ {
		size += 4 + len(waiting[n].Snapshot.Ranges)
	}
	q.waiting[node] = waiting[n:]
	if n == 0 {
		delete(q.waiting, node)
		q.calls[node]--
	}
	return waiting[:n:n]
}
