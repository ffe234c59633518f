package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/descriptors"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/quota"
	"golang.org/x/sync/semaphore"
)

// Kafka's defaults of the Settings.
const (
	defaultRequestMaxBytes = 100 << 20
	defaultFetchMaxBytes   = 55 << 20
	defaultQueuedMaxBytes  = 512 << 20
	defaultMaxIdle         = 10 * time.Minute
	defaultMaxConnections  = 1<<31 - 1
	defaultFetchSessions   = 1000
	defaultMetadataPage    = 2000
	defaultLoginMaxBytes   = 512 << 10
)

// Server is the Kafka server with its listeners and connections.
type Server struct {
	Deps
	table     table
	counters  *counters
	sessions  *sessionCache
	memory    *requestMemory      // the memory of all large requests
	allTopics *semaphore.Weighted // number of responses about all topics that are built at once
	// stalledMemory is the part of memory that produce requests keep while the store hangs.
	stalledMemory *semaphore.Weighted
	readAhead     atomic.Int64 // bytes of all connections
	listings      listings
	creating      sync.Mutex    // one automatic creation at a time, because many clients request the same topic at once
	noise         noise         // log messages about errors of clients
	stopping      chan struct{} // closed when the server begins to stop; requests that may wait for long then respond immediately
	// writeTimeout is the constant with this name. Tests set a shorter time.
	writeTimeout time.Duration
	ctx          context.Context // ends when the server stops, which ends all waits
	cancel       context.CancelFunc
	wg           sync.WaitGroup
	forwarding   atomic.Uint32 // counts the connections that have forwarded

	mu        sync.Mutex
	listeners []*listener
	conns     map[*conn]struct{}
	perIP     map[string]int // connections by client address
	created   quota.Rate     // rate of new connections
	delayed   int            // rejected connections that are closed after a delay
	draining  bool
}

// listener is a Listener that is open.
type listener struct {
	Listener
	net  net.Listener
	host string
	port int32
	// Server.mu guards these fields.
	connections int
	created     quota.Rate // rate of new connections, if the listener has its own limit
}

// NewServer returns a server without listeners.
func NewServer(d Deps) *Server {
	if d.Now == nil {
		d.Now = time.Now
	}
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	d.Settings = d.Settings.withDefaults()
	if d.CheckTopicConfigs == nil {
		d.CheckTopicConfigs = func(_, _ map[string]string) error { return nil }
	}
	if d.TopicSettings == nil {
		d.TopicSettings = func() *Settings { return &d.Settings }
	}
	s := &Server{Deps: d, table: newTable(&d), conns: map[*conn]struct{}{}, perIP: map[string]int{}}
	s.counters = newCounters(s.table)
	s.sessions = newSessionCache(d.Settings.FetchSessions, d.Now)
	s.memory, s.allTopics = newRequestMemory(d.Settings.QueuedMaxBytes), semaphore.NewWeighted(metadataAtOnce)
	s.stalledMemory = semaphore.NewWeighted(d.Settings.QueuedMaxBytes / stalledShare)
	s.noise.log = d.Logger
	s.stopping, s.writeTimeout = make(chan struct{}), writeTimeout
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

func (set Settings) withDefaults() Settings {
	orElse(&set.RequestMaxBytes, defaultRequestMaxBytes)
	orElse(&set.FetchMaxBytes, defaultFetchMaxBytes)
	orElse(&set.QueuedMaxBytes, defaultQueuedMaxBytes)
	set.QueuedMaxBytes = max(set.QueuedMaxBytes, int64(set.RequestMaxBytes)) // otherwise the largest request could never be read
	orElse(&set.MaxIdle, defaultMaxIdle)
	orElse(&set.MaxConnections, defaultMaxConnections)
	orElse(&set.MaxPerIP, defaultMaxConnections)
	orElse(&set.FetchSessions, defaultFetchSessions)
	orElse(&set.MetadataPage, defaultMetadataPage)
	orElse(&set.LoginMaxBytes, defaultLoginMaxBytes)
	orElse(&set.Windows, quota.Windows{Count: 11, Size: time.Second})
	orElse(&set.NumPartitions, 1)
	orElse(&set.ReplicationFactor, 1)
	return set
}

func orElse[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Listen opens a listener, and Serve accepts connections on it. Names must be unique.
func (s *Server) Listen(cfg Listener) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if l.Name == cfg.Name {
			return fmt.Errorf("listen %s: another listener has the same name", cfg.Name)
		}
	}
	if cfg.Bind == nil {
		cfg.Bind = descriptors.ListenForClients
	}
	bound, err := cfg.Bind(cfg.Address)
	if err != nil {
		return fmt.Errorf("listen %s: %w", cfg.Name, err)
	}
	l := &listener{Listener: cfg, net: bound, host: cfg.AdvertisedHost, port: cfg.AdvertisedPort}
	addr := bound.Addr().(*net.TCPAddr)
	if l.host == "" {
		l.host = addr.IP.String()
		if addr.IP.IsUnspecified() {
			l.host = "localhost"
		}
	}
	l.port = cmp.Or(l.port, int32(addr.Port))
	s.listeners = append(s.listeners, l)
	return nil
}

// Addr returns the bound address of a listener, "" if it does not exist.
func (s *Server) Addr(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if l.Name == name {
			return l.net.Addr().String()
		}
	}
	return ""
}

// OpenListener is an open listener.
type OpenListener struct {
	Name       string
	Protocol   string // Kafka's security.protocol
	Bound      string // host:port that is listened on
	Advertised string // host:port that clients get
}

// OpenListeners returns the open listeners, in the order in which they were opened.
func (s *Server) OpenListeners() []OpenListener {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []OpenListener
	for _, l := range s.listeners {
		protocol := "PLAINTEXT"
		switch {
		case l.TLS != nil && l.SASL != nil:
			protocol = "SASL_SSL"
		case l.TLS != nil:
			protocol = "SSL"
		case l.SASL != nil:
			protocol = "SASL_PLAINTEXT"
		}
		list = append(list, OpenListener{l.Name, protocol, l.net.Addr().String(), net.JoinHostPort(l.host, strconv.Itoa(int(l.port)))})
	}
	return list
}

// Advertised returns the host:port that clients of a listener get, "" if it does not exist.
func (s *Server) Advertised(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if l.Name == name {
			return net.JoinHostPort(l.host, strconv.Itoa(int(l.port)))
		}
	}
	return ""
}

// Serve accepts connections on all listeners until Close or Shutdown, and then returns nil. It returns earlier if a listener fails.
func (s *Server) Serve() error {
	s.mu.Lock()
	listeners := s.listeners
	s.mu.Unlock()
	failed := make(chan error, len(listeners))
	for _, l := range listeners {
		go func() { failed <- s.accept(l) }()
	}
	var first error
	for range listeners {
		if err := <-failed; err != nil && first == nil {
			first = err
			s.Close()
		}
	}
	return first
}

func (s *Server) accept(l *listener) error {
	pause := 5 * time.Millisecond
	for {
		nc, err := l.net.Accept()
		switch {
		case err == nil:
			pause = 5 * time.Millisecond
			s.pace(l)
			s.start(l, nc)
		case errors.Is(err, net.ErrClosed):
			return nil
		case errors.Is(err, descriptors.ErrFew) && s.closeIdlest():
			// The client retries later.
		case isTemporary(err):
			// There are no file descriptors left, or the client closed the connection already. Closed connections free descriptors,
			// so the server must continue.
			s.Logger.Warn("cannot accept a connection. hawser tries again", "listener", l.Name, "err", err)
			if !backoff.Sleep(s.ctx, pause) {
				return nil
			}
			pause = min(2*pause, time.Second)
		default:
			return fmt.Errorf("accept on listener %s: %w", l.Name, err)
		}
	}
}

// idleLeast is how long a connection must be idle before it can be closed for a new one.
const idleLeast = 10 * time.Second

// closeIdlest closes the connection that was idle for longest, so that idle clients do not block new ones. It reports whether there
// was one.
func (s *Server) closeIdlest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	var idlest *conn
	oldest := time.Now().Add(-idleLeast)
	for c := range s.conns {
		if since, idle := c.idleSince(); idle && since.Before(oldest) {
			idlest, oldest = c, since
		}
	}
	if idlest != nil {
		s.noise.line(slog.LevelWarn, "closed the connection that was idle for longest, because the broker has no free file descriptors. Increase the limit of open files",
			"client", idlest.host, "idle_since", oldest.Format(time.RFC3339))
		idlest.close()
	}
	return idlest != nil
}

// isTemporary uses a deprecated method, because package net has no other way to find this out.
func isTemporary(err error) bool {
	var t interface{ Temporary() bool }
	return errors.As(err, &t) && t.Temporary()
}

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Shutdown stops accepting connections, sends the responses to requests that were read, and closes all connections. When ctx ends,
// it closes them immediately.
func (s *Server) Shutdown(ctx context.Context) {
	s.stop((*conn).drain)
	done := make(chan struct{})
	go func() { s.wg.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
	}
	s.Close()
}

// Close closes all listeners and connections immediately, and waits for their goroutines.
func (s *Server) Close() {
	s.cancel()
	s.stop((*conn).close)
	s.wg.Wait()
	s.noise.close()
}

// stop closes the listeners, ends long waits, and ends every connection with end.
func (s *Server) stop(end func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.draining {
		close(s.stopping)
	}
	s.draining = true
	for _, l := range s.listeners {
		_ = l.net.Close() // Serve notices it
	}
	for c := range s.conns {
		end(c)
	}
}

// self returns this broker as clients of a listener see it.
func (s *Server) self(l *listener) (id int32, host string, port int32, rack *string) {
	if s.Rack != "" {
		rack = &s.Rack
	}
	return s.NodeID, l.host, l.port, rack
}

// has reports whether the topic has the partition.
func has(t *meta.Topic, partition int32) bool {
	return t != nil && partition >= 0 && partition < t.Partitions
}
