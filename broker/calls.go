package broker

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
)

const (
	// callTime is how long a request waits for another broker.
	callTime = 10 * time.Second
	// moveTime is how long a request waits for a partition that moves to another broker. Planned moves take less than a second.
	moveTime = 3 * time.Second
	// movePause is the time between two attempts to find the new leader.
	movePause = 50 * time.Millisecond
)

// The methods that brokers of a cluster call on each other. A name always keeps its meaning.
const (
	callMarks         = "partitions.marks"
	callReadRecords   = "records.read"
	callGroups        = "groups.describe"
	callBrokerConfigs = "broker.configs"
	callAlterBroker   = "broker.alter-configs"
	callAwaitMetadata = "metadata.await"
	callEvents        = "events.list"
	callLinkStep      = "links.step"
)

// openCalls lets other brokers ask this one about the partitions, groups and configs that it has.
func (b *Broker) openCalls(context.Context) error {
	b.allLinks = newAllLinks(b)
	if b.view == nil {
		return nil
	}
	b.calls[callMarks] = peers.On(b.marksHere)
	b.calls[callReadRecords] = peers.On(newRestRecords(b).readHere)
	b.calls[callGroups] = peers.On(b.groupsHere)
	b.calls[callBrokerConfigs] = peers.On((&restConfigs{b}).ownConfigs)
	b.calls[callAlterBroker] = peers.On((&restConfigs{b}).alterOwn)
	b.calls[callAwaitMetadata] = peers.On(b.awaitMetadata)
	b.calls[callEvents] = peers.On(b.eventsHere)
	b.calls[callLinkStep] = b.linkSteps()
	b.allLinks.addTo(b.calls)
	return nil
}

// onBroker has a broker answer: this one with here, another one with the method of the same meaning.
func onBroker[In, Out any](ctx context.Context, b *Broker, node int32, method string, in In, here func(context.Context, In) (Out, error)) (
	out Out, err error) {
	if node == b.cfg.NodeID {
		return here(ctx, in)
	}
	ctx, cancel := withDefaultTimeout(ctx, callTime)
	defer cancel()
	err = b.peers.Call(ctx, node, method, in, &out)
	return out, err
}

// withDefaultTimeout limits a context that has no deadline.
func withDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, limited := ctx.Deadline(); limited {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// onLeader has the leader of a partition answer. While the partition moves, it waits for the new leader.
func onLeader[In, Out any](ctx context.Context, b *Broker, tp kafka.TopicPartition, method string, in In,
	here func(context.Context, In) (Out, error)) (Out, error) {
	var out Out
	err := b.whileMoving(ctx, func() error {
		node, err := b.leaderOf(tp)
		if err == nil {
			out, err = onBroker(ctx, b, node, method, in, here)
		}
		return err
	})
	return out, err
}

// leaderOf returns the broker that leads a partition. Without a cluster, it is this one.
func (b *Broker) leaderOf(tp kafka.TopicPartition) (node int32, err error) {
	node, elsewhere := b.elsewhere(tp)
	switch {
	case !elsewhere:
		return b.cfg.NodeID, nil
	case node < 0:
		return -1, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %d of topic '%s' is moving to another broker. Try again.", tp.Partition, tp.Topic)
	}
	return node, nil
}

// whileMoving calls do again while it fails because a partition has no leader, or another one than do has asked.
func (b *Broker) whileMoving(ctx context.Context, do func() error) error {
	for begun := time.Now(); ; {
		err := do()
		if b.view == nil || !isMoving(err) || time.Since(begun) > moveTime {
			return err
		}
		pause := time.NewTimer(movePause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return err
		}
	}
}

var movingCodes = []kafka.ErrorCode{kafka.NotLeaderForPartition, kafka.LeaderNotAvailable, kafka.NotCoordinator, kafka.CoordinatorLoadInProgress}

func isMoving(err error) bool { return isMovingCode(int16(kafka.CodeOf(err))) }

func isMovingCode(code int16) bool { return slices.Contains(movingCodes, kafka.ErrorCode(code)) }

// onEach has several brokers answer side by side. failed has the error of each that did not answer.
func onEach[In, Out any](ctx context.Context, b *Broker, asked map[int32]In, method string, here func(context.Context, In) (Out, error)) (
	answers map[int32]Out, failed map[int32]error) {
	answers, failed = map[int32]Out{}, map[int32]error{}
	var mu sync.Mutex
	var work sync.WaitGroup
	for node, in := range asked {
		work.Go(func() {
			out, err := onBroker(ctx, b, node, method, in, here)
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

// nodes lists all live brokers. A broker with embedded storage is alone.
func (b *Broker) nodes() []int32 { return append(b.others(), b.cfg.NodeID) }

// why joins the reasons why brokers did not answer.
func why(failed map[int32]error) error {
	var all []error
	for _, err := range failed {
		all = append(all, errors.New(*kafka.MessageOf(err)))
	}
	slices.SortFunc(all, func(a, b error) int { return slices.Compare([]byte(a.Error()), []byte(b.Error())) })
	return errors.Join(all...)
}
