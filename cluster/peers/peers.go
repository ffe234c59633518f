// Package peers sends requests to the other brokers of the cluster: those of Kafka, and calls of methods (Call). Coordinators use it to end
// transactions in partitions that other brokers lead, and every broker uses it to answer for the whole cluster.
//
// It keeps a few connections to each broker, opens them when they are first needed, and opens them again after a failure.
package peers

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/kafka"
)

const (
	defaultTimeout = 10 * time.Second
	// answerMost bounds the size of an answer, in bytes.
	answerMost = 64 << 20
	// idle is when an unused connection is closed.
	idle = 5 * time.Minute
	// questionsMost bounds how many questions to one broker are under way. Others wait.
	questionsMost = 64
)

// ClientID begins the client ID of the requests between brokers.
const ClientID = "hawser-broker"

// Option is an option of the Kafka client, for TLS and authentication.
type Option = kgo.Opt

// Config describes how brokers connect to each other.
type Config struct {
	// Address returns the host:port of a broker, or why this broker cannot connect to it.
	Address   func(node int32) (string, error)
	ClusterID string
	// ClientID returns the client ID for the requests to a broker. nil: the constant ClientID.
	ClientID func(node int32) string
	// Options returns the present settings for TLS and authentication. nil means none.
	Options func() ([]Option, error)
	Timeout time.Duration // of a request, 10 s if zero
	Logger  *slog.Logger
}

// Peers sends requests to the other brokers. Many goroutines may use it.
type Peers struct {
	cfg  Config
	life context.Context
	end  context.CancelFunc
	work sync.WaitGroup

	mu      sync.Mutex
	links   map[line]*kgo.Client
	busy    map[line]struct{}        // lines for questions that are in use
	turns   map[string]chan struct{} // has a place for each question to an address that is under way
	markers map[int32]*batcher[markers, []kafka.ErrorCode]
	adds    map[int32]*batcher[Addition, []kafka.ErrorCode]
}

// line is one connection to a broker. Brokers answer the requests of a connection one after another, so each question under way has its own,
// and so have requests that wait for a disk.
type line struct {
	address  string
	clientID string
	use      use
	number   int // of a question: the lowest that was free
}

type use int8

const (
	forQuestions use = iota
	forMarkers
	forAdditions
)

// New makes Peers. It connects when first used.
func New(cfg Config) *Peers {
	cfg.Timeout = cmp.Or(max(cfg.Timeout, 0), defaultTimeout)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.ClientID == nil {
		cfg.ClientID = func(int32) string { return ClientID }
	}
	if cfg.Options == nil {
		cfg.Options = func() ([]Option, error) { return nil, nil }
	}
	p := &Peers{cfg: cfg, links: map[line]*kgo.Client{}, busy: map[line]struct{}{}, turns: map[string]chan struct{}{}, markers: map[int32]*batcher[markers, []kafka.ErrorCode]{},
		adds: map[int32]*batcher[Addition, []kafka.ErrorCode]{}}
	p.life, p.end = context.WithCancel(context.Background())
	return p
}

// Close ends all requests and connections.
func (p *Peers) Close() {
	p.end()
	p.work.Wait()
	p.mu.Lock()
	links := p.links
	p.links = nil
	p.mu.Unlock()
	for _, client := range links {
		client.Close()
	}
}

// Ask sends a request to a broker and returns its response. A failed request may have had its effect.
func (p *Peers) Ask(ctx context.Context, node int32, rq kmsg.Request) (kmsg.Response, error) {
	return p.ask(ctx, node, forQuestions, rq)
}

func (p *Peers) ask(ctx context.Context, node int32, use use, rq kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	return p.askWithin(ctx, node, use, rq)
}

// askWithin sends a request and waits until ctx ends.
func (p *Peers) askWithin(ctx context.Context, node int32, use use, rq kmsg.Request) (kmsg.Response, error) {
	address, err := p.cfg.Address(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.life, cancel)()
	at := line{address: address, clientID: p.cfg.ClientID(node), use: use}
	if use == forQuestions {
		free, err := p.take(ctx, &at)
		if err != nil {
			return nil, fmt.Errorf("ask broker %d at %s: %w", node, address, err)
		}
		defer free()
	}
	client, err := p.client(at)
	if err != nil {
		return nil, err
	}
	resp, err := send(ctx, client, rq)
	if err != nil {
		p.drop(at, client)
		return nil, fmt.Errorf("ask broker %d at %s: %w", node, address, err)
	}
	return resp, nil
}

// take reserves a connection that no other question uses.
func (p *Peers) take(ctx context.Context, at *line) (free func(), err error) {
	p.mu.Lock()
	turns := p.turns[at.address]
	if turns == nil {
		turns = make(chan struct{}, questionsMost)
		p.turns[at.address] = turns
	}
	p.mu.Unlock()
	select {
	case turns <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if _, taken := p.busy[*at]; !taken {
			break
		}
		at.number++
	}
	mine := *at
	p.busy[mine] = struct{}{}
	return func() {
		p.mu.Lock()
		delete(p.busy, mine)
		p.mu.Unlock()
		<-turns
	}, nil
}

// send uses the one broker that the client knows. It sends again only if the broker had closed an idle connection before the request.
func send(ctx context.Context, client *kgo.Client, rq kmsg.Request) (kmsg.Response, error) {
	seeds := client.SeedBrokers()
	if len(seeds) == 0 {
		return nil, errClosed
	}
	resp, err := seeds[0].Request(ctx, rq)
	if err != nil && ctx.Err() == nil && kgo.IsRetryableBrokerErr(err) {
		resp, err = seeds[0].Request(ctx, rq)
	}
	return resp, err
}

var errClosed = kafka.Errorf(kafka.BrokerNotAvailable, "This broker is stopping. Use another one.")

// offered is what the client library sends by itself, and calls, which it would refuse to send.
func offered() *kversion.Versions {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(CallKey, CallVersion)
	return versions
}

// client returns the connection of a line. Only the options are read without the lock, because they can come from files.
func (p *Peers) client(at line) (*kgo.Client, error) {
	p.mu.Lock()
	client := p.links[at]
	p.mu.Unlock()
	if client != nil {
		return client, nil
	}
	options, err := p.cfg.Options()
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links == nil || p.life.Err() != nil {
		return nil, errClosed
	}
	if client := p.links[at]; client != nil {
		return client, nil
	}
	client, err = kgo.NewClient(append([]kgo.Opt{
		kgo.ClientID(at.clientID), kgo.SeedBrokers(at.address), kgo.RequestTimeoutOverhead(p.cfg.Timeout), kgo.RequestRetries(0),
		kgo.RetryTimeout(p.cfg.Timeout), kgo.ConnIdleTimeout(idle), kgo.BrokerMaxReadBytes(answerMost), kgo.MetadataMaxAge(time.Hour),
		kgo.DisableClientMetrics(), kgo.MaxVersions(offered()),
	}, options...)...)
	if err != nil {
		return nil, fmt.Errorf("connect to the other brokers: %w", err)
	}
	p.links[at] = client
	return client, nil
}

// drop closes a connection that has failed. The next request opens another.
func (p *Peers) drop(at line, client *kgo.Client) {
	p.mu.Lock()
	ours := p.links[at] == client
	if ours {
		delete(p.links, at)
	}
	p.mu.Unlock()
	if ours {
		client.Close()
	}
}
