package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// failBack starts east again, and returns the topic to it with the orders that west has accepted.
func (t *tour) failBack(ctx context.Context) error {
	east, err := startCluster(ctx, t.o.Program, "east", t.dir, t.east.kafka)
	if err != nil {
		return err
	}
	t.east = east
	t.say("east runs again, and lacks the orders since the failover")
	err = t.until(ctx, 30*time.Second, "the link to find east", func(ctx context.Context) (bool, string, error) {
		s, err := t.west.rest.LinkStatus(ctx, linkName, true)
		ready := s.NextAction == api.ActionRepair || s.NextAction == api.ActionPrepare || s.NextAction == api.ActionFailback
		return ready, fmt.Sprint(s.Summary, " ", s.Causes), err
	})
	if err != nil {
		return err
	}
	from := time.Now()
	done, err := t.hawser(ctx, "link", "failback", linkName, "--yes")
	if err != nil {
		return err
	}
	t.show(done)
	t.say("the failback took %.1f s", time.Since(from).Seconds())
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
	t.say("east has all orders at the same offsets and accepts writes; west mirrors it again, byte for byte")
	return nil
}
