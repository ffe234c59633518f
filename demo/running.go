package demo

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

// application is a producer that knows only the bootstrap address of the link, and is never restarted.
type application struct {
	*kgo.Client
	broker atomic.Value // host:port that has acknowledged its last batch
}

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (a *application) OnProduceBatchWritten(b kgo.BrokerMetadata, _ string, _ int32, _ kgo.ProduceBatchMetrics) {
	a.broker.Store(net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
}

func (a *application) writesTo(c *cluster) bool { return a.broker.Load() == c.kafka }

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", fmt.Errorf("find a port for the bootstrap address: %w", err)
	}
	defer func() { _ = l.Close() }() // nobody has connected
	return l.Addr().String(), nil
}

// startApplication connects to the bootstrap address, and writes one order.
func (t *tour) startApplication(ctx context.Context, address string) (err error) {
	app := &application{}
	app.Client, err = kgo.NewClient(kgo.SeedBrokers(address), kgo.MetadataMinAge(50*time.Millisecond), kgo.WithHooks(app),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.AllowIdempotentProduceCancellation())
	if err != nil {
		return err
	}
	t.app = app
	if err := t.applicationWrites(ctx, t.east, 0); err != nil {
		return err
	}
	t.say("an application writes to east. It knows only the link's bootstrap address %s", address)
	return nil
}

// applicationWrites checks that a cluster acknowledges an order of the application.
func (t *tour) applicationWrites(ctx context.Context, to *cluster, n int) error {
	bounded, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := produce(bounded, t.app.Client, n, 1); err != nil {
		return fmt.Errorf("%s does not accept writes of the application: %w", to.name, err)
	}
	return t.until(ctx, 10*time.Second, "the application to write to "+to.name, func(context.Context) (bool, string, error) {
		return t.app.writesTo(to), fmt.Sprint("it writes to ", t.app.broker.Load()), nil
	})
}

// runApplication lets the application write until ctx ends, and says when it has moved.
func (t *tour) runApplication(ctx context.Context) {
	ctx, t.stopFlow = context.WithCancel(ctx)
	t.flow.Go(func() { trickle(ctx, t.app.Client, t.produced) })
	t.flow.Go(func() {
		for !t.app.writesTo(t.west) {
			if !backoff.Sleep(ctx, 100*time.Millisecond) {
				return
			}
		}
		fmt.Fprint(t.out, "\nThe application writes to west now. It was not restarted.\n")
	})
}
