package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// failBack starts east again, and returns the topic to it with the orders that west has accepted.
func (t *tour) failBack(ctx context.Context) error {
	east, err := startCluster(ctx, t.o.Program, "east", t.dir, t.east.kafka)
	if err != nil {
		return err
	}
	t.east = east
	_, before, err := t.endsOf(ctx, east)
	if err != nil {
		return err
	}
	t.say("east runs again, and lacks the orders since the failover")
	from := time.Now()
	// The clusters of the demo have no authorizer, so there are no ACLs for a lock.
	err = t.until(ctx, 15*time.Second, "the failback to be accepted", func(ctx context.Context) (bool, string, error) {
		done, err := t.west.rest.AlterPushes(ctx, linkName, client.Failback, api.PushRequest{TopicNames: []string{topic}, NoLock: true}, client.Do)
		if err != nil || len(done) == 0 {
			return false, fmt.Sprint(err), nil // the link may not have found east yet
		}
		return done[0].ErrorCode == 0, done[0].ErrorMessage, nil
	})
	if err != nil {
		return err
	}
	err = t.until(ctx, 20*time.Second, "the failback to be complete", func(ctx context.Context) (bool, string, error) {
		pushes, err := t.west.rest.Pushes(ctx, linkName)
		return len(pushes) == 1 && pushes[0].State == api.PushComplete, fmt.Sprintf("%+v", pushes), err
	})
	if err != nil {
		return err
	}
	took := time.Since(from)
	_, after, err := t.endsOf(ctx, east)
	if err != nil {
		return err
	}
	t.say("%d orders were copied to east at the same offsets in %.2f s", after.total()-before.total(), took.Seconds())
	return t.mirrorAgain(ctx)
}

// mirrorAgain checks that east accepts writes, and that west has all of its bytes.
func (t *tour) mirrorAgain(ctx context.Context) error {
	producer, err := dial(t.east)
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := produce(ctx, producer, t.produced+1+ordersOnWest, 10); err != nil {
		return fmt.Errorf("east does not accept writes after the failback: %w", err)
	}
	if err := t.level(ctx); err != nil {
		return err
	}
	if _, err := t.compareBytes(ctx); err != nil {
		return err
	}
	t.say("east accepts writes, and west mirrors it again, byte for byte")
	return nil
}
