package source

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// coordinatorWait is how long a request is retried for an unavailable coordinator, while the results of the others
// wait.
const coordinatorWait = 3 * time.Second

// router is the client that finds coordinators and the controller. It remembers each one until that broker says that it has moved, or
// leaves the metadata. A broker that cannot be reached may do neither, so only a new router finds its successor.
type router struct {
	client   *kgo.Client
	requests sync.WaitGroup
	gone     int // groups that have left the listing in its time. Cluster.mu guards it
}

// lostResponses counts the requests of routers that were sent, and not answered.
type lostResponses struct{ atomic.Int64 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (l *lostResponses) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if k := kmsg.Key(key); err != nil && k != kmsg.ApiVersions && k != kmsg.SASLHandshake && k != kmsg.SASLAuthenticate && k != kmsg.Metadata {
		l.Add(1)
	}
}

// Unanswered implements Target.
func (c *Cluster) Unanswered() int64 { return c.lost.Load() }

// routed is a request for the router. It reports whether a coordinator or the controller did not respond, and returns its errors.
type routed func(context.Context, *kgo.Client) (lost bool, _ error)

// route runs a request with the router. After a restart of the source, the router has more closed connections than it has retries. So such a
// request runs once more, with a new router.
func (c *Cluster) route(ctx context.Context, request routed) error {
	closed := false
	attempt := func(ctx context.Context, client *kgo.Client) bool {
		lost, err := request(ctx, client)
		closed = !silent(err) && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE))
		return lost || closed
	}
	if err := c.routeOnce(ctx, attempt); err != nil || !closed || ctx.Err() != nil {
		return err
	}
	return c.routeOnce(ctx, attempt)
}

func (c *Cluster) routeOnce(ctx context.Context, request func(context.Context, *kgo.Client) (lost bool)) error {
	r, err := c.useRouter()
	if err != nil {
		return err
	}
	asked, cancel := context.WithTimeout(ctx, 2*c.cfg.RequestTimeout+coordinatorWait)
	defer cancel()
	lost := request(asked, r.client)
	r.requests.Done()
	switch {
	case ctx.Err() != nil:
	case asked.Err() != nil: // other requests wait on the same connection; see drop
		c.retire(r)
		r.client.Close()
	case (lost || c.bloated(r)) && c.retire(r):
		go func() {
			r.requests.Wait() // those to other brokers can still succeed
			r.client.Close()
		}()
	}
	return nil
}

func (c *Cluster) useRouter() (*router, error) {
	if err := c.gate(); err != nil {
		return nil, err
	}
	seeds := c.candidates()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, errClosed
	}
	if c.router == nil {
		client, err := c.newClient(seeds, kgo.RetryTimeout(coordinatorWait), kgo.RequestRetries(1), kgo.WithHooks(&c.lost))
		if err != nil {
			return nil, err
		}
		c.router = &router{client: client}
	}
	c.router.requests.Add(1)
	return c.router, nil
}

// bloated reports whether most coordinators that a router remembers are those of deleted groups. It never forgets one.
func (c *Cluster) bloated(r *router) bool {
	const goneLeast = 4
	c.mu.Lock()
	defer c.mu.Unlock()
	return r.gone > max(len(c.kinds), goneLeast)
}

// retire makes later requests use a new router. It reports whether they still used this one.
func (c *Cluster) retire(r *router) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.router != r {
		return false
	}
	c.router = nil
	return true
}

// askCoordinators sends each coordinator its part of a request about groups.
func (c *Cluster) askCoordinators(ctx context.Context, rq kmsg.Request) (shards []kgo.ResponseShard, _ error) {
	err := c.route(ctx, func(ctx context.Context, client *kgo.Client) (lost bool, failures error) {
		shards = client.RequestSharded(ctx, rq)
		for _, s := range shards {
			// A part has no broker if the search for its coordinator failed. Then there is nothing to forget.
			lost, failures = lost || s.Meta.NodeID >= 0 && unanswered(s.Err), errors.Join(failures, s.Err)
		}
		return lost, failures
	})
	return shards, err
}

// change sends a request to the controller or coordinator that it belongs to.
func change[R kmsg.Response](ctx context.Context, c *Cluster, rq kmsg.Request) (none R, _ error) {
	var resp kmsg.Response
	var failure error
	if err := c.route(ctx, func(ctx context.Context, client *kgo.Client) (bool, error) {
		resp, failure = client.Request(ctx, rq)
		return unanswered(failure), failure
	}); err != nil {
		return none, err
	}
	if err := c.classify(failure, ""); err != nil {
		return none, err
	}
	return resp.(R), nil
}

func unanswered(err error) bool { return err != nil && codeOf(err) == kafka.None }
