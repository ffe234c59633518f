// Package source connects to the other cluster of a link, which is its source, or the target of its pushes. It is the only package of links that
// uses a Kafka client library. Each link has one Cluster, and its parts ask it. The package does not depend on the code that
// uses the responses.
package source

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

// Config has the configs for the connection to the source, from the configs of the link.
type Config struct {
	// IsTarget says that the link only pushes to the cluster. Its errors then do not call it the source.
	IsTarget bool
	// SkipsHung makes requests to a broker fail at once while it hangs and other brokers respond (hung.go).
	SkipsHung bool
	// ClusterID is the expected cluster. No request is sent to another one. Empty: any cluster.
	ClusterID       string
	Bootstrap       []string          // host:port; a PROTOCOL:// prefix is removed
	Map             map[string]string // bootstrap.address.map: advertised host:port -> host:port to connect to
	Security        Security
	ClientID        string
	RequestTimeout  time.Duration // of one request
	APITimeout      time.Duration // of a request with all its retries; 0: RequestTimeout
	FetchTimeout    time.Duration // of a fetch, in addition to its wait time at the source; 0: RequestTimeout
	DialTimeout     time.Duration // of the first connection; doubles after each failure
	DialTimeoutMax  time.Duration // 0: DialTimeout
	IdleTimeout     time.Duration // time after which an idle connection is closed; 0: 1 minute, negative: never
	RetryBackoff    time.Duration // before the first retry; doubles up to the next field. 0: default of the client library
	RetryBackoffMax time.Duration
	// CanonicalNames connects to bootstrap servers with the canonical names of their IP addresses. TLS checks these names.
	CanonicalNames bool
	ReceiveBuffer  int   // replica.socket.receive.buffer.bytes; -1: default of the system
	MaxReadBytes   int32 // largest accepted response in bytes, from 50 MiB to 1 GiB
	MetadataAge    time.Duration
	// MetadataGrace is for how much longer the leaders of a topic are used while they are asked for again.
	MetadataGrace time.Duration
	Logger        *slog.Logger
	Dial          func(ctx context.Context, network, address string) (net.Conn, error) // nil: net.Dialer
	Agents        Agents                                                               // for a cluster that is reached directly; nil: none
	Book          AddressBook                                                          // nil: none
}

// Defaults and limits of Config.
const (
	defaultRequestTimeout = 30 * time.Second
	defaultDialTimeout    = 10 * time.Second
	defaultMaxReadBytes   = 128 << 20
	leastMaxReadBytes     = 50 << 20 // minimum that the client library accepts
	mostMaxReadBytes      = 1 << 30  // maximum of the client library
	idleTimeout           = time.Minute
	idleMost              = 15 * time.Minute // default of the client library. A closed connection is opened again when it is needed
	authPause             = 2 * time.Second  // between failed authentications
)

// Cluster is a client of a source cluster. It implements fetcher.Source.
//
// It has one connection to each broker for requests (a peer), and one for each Session. Requests about groups use their own client, which finds
// the coordinators.
type Cluster struct {
	cfg     Config
	bookKey string // the route of cfg
	dialer  dialer
	opts    []kgo.Opt // for all clients

	ctx    context.Context // done after Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	greeted   atomic.Bool // a broker has responded with this Config
	lost      lostResponses
	refused   atomic.Bool // a login or a TLS handshake has failed since the last Probe
	anonymous atomic.Bool // the last metadata had no cluster id
	sizes     sizes       // of Fetch responses
	shares    shareLog
	heard     heard
	throttles throttles
	unused    unusedSessions

	mu      sync.Mutex             // guards the following fields
	router  *router                // created when it is first needed
	peers   map[string]*kgo.Client // by advertised address
	callers map[string]*callers    // for private requests, by advertised address
	pipes   map[string][]*pipe     // unused ones, by advertised address
	id      string                 // cluster id in the last metadata
	last    string                 // address of the last response to a request for any broker
	brokers map[int32]string       // advertised addresses in the last metadata
	topics  map[string]cachedTopic
	listing listing
	kinds   map[string]string // the protocol types of the listed groups
	listed  bool              // all brokers have answered the last listing of groups
	lookup  *lookup           // metadata request that collects topics
	denied  error             // last failed authentication, and the time of the next try
	until   time.Time
	closed  bool
}

var _ fetcher.Source = (*Cluster)(nil)

// Dial returns a Cluster. It connects with the first request, so errors are only about the config.
func Dial(cfg Config) (*Cluster, error) {
	cfg = cfg.withDefaults()
	if len(cfg.Bootstrap) == 0 {
		return nil, &Error{Class: Other, Err: fmt.Errorf("bootstrap.servers is empty"), Hint: "Set at least one broker as host:port."}
	}
	for i, address := range cfg.Bootstrap {
		host, err := hostPort(address)
		if err != nil {
			return nil, &Error{Class: Unresolvable, Address: address, Err: err, Hint: "Set bootstrap.servers to host:port addresses, separated by " +
				"commas."}
		}
		cfg.Bootstrap[i] = host
	}
	c := &Cluster{
		cfg:     cfg,
		bookKey: cfg.route(),
		peers:   make(map[string]*kgo.Client),
		callers: make(map[string]*callers),
		pipes:   make(map[string][]*pipe),
		brokers: make(map[int32]string),
		topics:  make(map[string]cachedTopic),
		shares:  shareLog{turn: make(chan struct{}, 1)},
	}
	var err error
	if c.dialer, err = newDialer(cfg); err != nil {
		return nil, err
	}
	if cfg.SkipsHung {
		c.dialer.hangs = &hangs{cluster: c, plain: c.dialer, brokers: map[string]*vigil{}}
	}
	if c.opts, err = cfg.options(); err != nil {
		return nil, err
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

func (cfg Config) withDefaults() Config {
	cfg.Bootstrap = slices.Clone(cfg.Bootstrap)
	if cfg.RequestTimeout <= 0 {
		cfg.RequestTimeout = defaultRequestTimeout
	}
	if cfg.DialTimeout <= 0 {
		cfg.DialTimeout = defaultDialTimeout
	}
	cfg.DialTimeoutMax = max(cfg.DialTimeoutMax, cfg.DialTimeout)
	for _, field := range []*time.Duration{&cfg.APITimeout, &cfg.FetchTimeout} {
		if *field <= 0 {
			*field = cfg.RequestTimeout
		}
	}
	switch {
	case cfg.IdleTimeout == 0:
		cfg.IdleTimeout = idleTimeout
	case cfg.IdleTimeout < 0:
		cfg.IdleTimeout = idleMost
	}
	cfg.IdleTimeout = min(max(cfg.IdleTimeout, time.Second), idleMost)
	if cfg.MaxReadBytes <= 0 {
		cfg.MaxReadBytes = defaultMaxReadBytes
	}
	cfg.MaxReadBytes = min(max(cfg.MaxReadBytes, leastMaxReadBytes), mostMaxReadBytes)
	if cfg.MetadataAge <= 0 {
		cfg.MetadataAge = 5 * time.Minute
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.ClientID = cmp.Or(cfg.ClientID, "hawser")
	return cfg
}

// hostPort removes a PROTOCOL:// prefix and checks the rest.
func hostPort(address string) (string, error) {
	address = strings.TrimSpace(address)
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = rest
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("read address %q: %w", address, err)
	}
	if host == "" || port == "" {
		return "", fmt.Errorf("address %q needs a host and a port", address)
	}
	return address, nil
}

// options returns the options of all clients. They turn off most automatic work of kgo: refreshes, most retries, and client metrics.
func (cfg Config) options() ([]kgo.Opt, error) {
	opts := []kgo.Opt{
		kgo.ClientID(cfg.ClientID),
		kgo.RequestTimeoutOverhead(min(max(cfg.RequestTimeout, 100*time.Millisecond), 15*time.Minute)),
		kgo.RetryTimeout(cfg.APITimeout),
		kgo.RequestRetries(2),
		kgo.ConnIdleTimeout(cfg.IdleTimeout),
		kgo.BrokerMaxReadBytes(cfg.MaxReadBytes),
		kgo.MetadataMaxAge(time.Hour),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.DisableClientMetrics(),
		kgo.MaxVersions(offeredVersions()),
	}
	if cfg.RetryBackoff > 0 {
		opts = append(opts, kgo.RetryBackoffFn(func(tries int) time.Duration {
			return backoff.Doubled(cfg.RetryBackoff, max(cfg.RetryBackoffMax, cfg.RetryBackoff), tries-1)
		}))
	}
	mechanism, err := cfg.Security.mechanism()
	if err != nil {
		return nil, err
	}
	if mechanism != nil {
		opts = append(opts, kgo.SASL(mechanism))
	}
	return opts, nil
}

// newClient returns a client that knows only these addresses. It is for requests, unless more has another kgo.Dialer.
func (c *Cluster) newClient(addresses []string, more ...kgo.Opt) (*kgo.Client, error) {
	opts := append(slices.Clone(c.opts), kgo.SeedBrokers(addresses...), kgo.Dialer(c.dialFor(answerMost)), kgo.WithHooks(&c.heard))
	client, err := kgo.NewClient(append(opts, more...)...)
	if err != nil {
		return nil, &Error{Class: Other, Err: fmt.Errorf("create a client: %w", err), Hint: "Check the link configs."}
	}
	return client, nil
}

// Close closes all connections, and waits for running requests. The caller must close open Sessions.
func (c *Cluster) Close() {
	c.unused.finish()
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	clients := slices.Collect(maps.Values(c.peers))
	for _, own := range c.callers {
		clients = append(clients, own.all...)
	}
	if c.router != nil {
		clients = append(clients, c.router.client)
	}
	for _, kept := range c.pipes {
		for _, p := range kept {
			p.conn.Close()
		}
	}
	c.peers, c.callers, c.router, c.pipes = nil, nil, nil, nil
	c.mu.Unlock()
	c.cancel()
	for _, client := range clients {
		client.Close()
	}
	c.wg.Wait()
}
