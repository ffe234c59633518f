package routing

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

const (
	// CallTime is how long a request waits for another broker.
	CallTime = 10 * time.Second
	// MoveTime is how long a request waits for a partition that moves to another broker. Planned moves take less than a second.
	MoveTime = 3 * time.Second
	// movePause is the time between two attempts to find the new leader.
	movePause = 50 * time.Millisecond
)

// OnBroker has a broker answer: this one with here, another one with the method of the same meaning.
func OnBroker[In, Out any](ctx context.Context, r *Router, node int32, method string, in In, here func(context.Context, In) (Out, error)) (
	out Out, err error) {
	if node == r.Self {
		return here(ctx, in)
	}
	ctx, cancel := WithDefaultTimeout(ctx, CallTime)
	defer cancel()
	err = r.Peers.Call(ctx, node, method, in, &out)
	return out, err
}

// WithDefaultTimeout limits a context that has no deadline.
func WithDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, limited := ctx.Deadline(); limited {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// OnLeader has the leader of a partition answer. While the partition moves, it waits for the new leader.
func OnLeader[In, Out any](ctx context.Context, r *Router, tp kafka.TopicPartition, method string, in In,
	here func(context.Context, In) (Out, error)) (Out, error) {
	var out Out
	err := r.WhileMoving(ctx, func() error {
		node, err := r.LeaderOf(tp)
		if err == nil {
			out, err = OnBroker(ctx, r, node, method, in, here)
		}
		return err
	})
	return out, err
}

// LeaderOf returns the broker that leads a partition. Without a cluster, it is this one.
func (r *Router) LeaderOf(tp kafka.TopicPartition) (node int32, err error) {
	node, elsewhere := r.Elsewhere(tp)
	switch {
	case !elsewhere:
		return r.Self, nil
	case node < 0:
		return -1, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %d of topic '%s' is moving to another broker. Try again. "+
			"If it takes longer than a minute, see the logs of the running brokers.", tp.Partition, tp.Topic)
	}
	return node, nil
}

// WhileMoving calls do again while it fails because a partition has no leader, or another one than do has asked.
func (r *Router) WhileMoving(ctx context.Context, do func() error) error {
	for begun := time.Now(); ; {
		err := do()
		if r.View == nil || !IsMoving(err) || time.Since(begun) > MoveTime {
			return err
		}
		if !backoff.Sleep(ctx, movePause) {
			return err
		}
	}
}

var movingCodes = []kafka.ErrorCode{kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.NotCoordinator, kafka.CoordinatorLoadInProgress}

// IsMoving reports whether an error ends when a partition or group has its new leader.
func IsMoving(err error) bool { return IsMovingCode(int16(kafka.CodeOf(err))) }

// IsMovingCode is IsMoving for the error code of a response.
func IsMovingCode(code int16) bool { return slices.Contains(movingCodes, kafka.ErrorCode(code)) }

// OnEach has several brokers answer side by side. failed has the error of each that did not answer.
func OnEach[In, Out any](ctx context.Context, r *Router, asked map[int32]In, method string, here func(context.Context, In) (Out, error)) (
	answers map[int32]Out, failed map[int32]error) {
	answers, failed = map[int32]Out{}, map[int32]error{}
	var mu sync.Mutex
	var work sync.WaitGroup
	for node, in := range asked {
		work.Go(func() {
			out, err := OnBroker(ctx, r, node, method, in, here)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[node] = err
				return
			}
			answers[node] = out
		})
	}
	work.Wait()
	return answers, failed
}

// Nodes lists all live brokers. A broker with embedded storage is alone.
func (r *Router) Nodes() []int32 { return append(r.Others(), r.Self) }

// Why joins the reasons why brokers did not answer.
func Why(failed map[int32]error) error {
	var all []error
	for _, err := range failed {
		all = append(all, errors.New(*kafka.MessageOf(err)))
	}
	slices.SortFunc(all, func(a, b error) int { return slices.Compare([]byte(a.Error()), []byte(b.Error())) })
	return errors.Join(all...)
}
