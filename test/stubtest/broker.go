package stubtest

import (
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/quota"
)

// Broker is a broker of a Cluster.
type Broker struct {
	id      int32
	cluster *Cluster
	address string

	listener   net.Listener  // nil while it is down
	stop       chan struct{} // closed when it goes down
	conns      []net.Conn
	accepted   int
	replaced   bool
	maxFetch   int16
	noSessions bool
	hardLimits bool
	throttle   time.Duration
	delay      time.Duration
	pace       int       // bytes per second on each connection, 0 for no limit
	swallow    int       // longer responses are lost; in bytes, 0 for no limit
	readMost   int       // larger reads return nothing; in bytes, 0 for no limit
	behind     *snapshot // what it answers about configs, ACLs and quotas; nil for the present state
	forgotten  int       // how often the sessions were forgotten
	rates      map[rateKey]*quota.Rate
	exempt     bool          // from quotas
	resumed    chan struct{} // nil unless it hangs
}

func (c *Cluster) addBroker() *Broker {
	b := &Broker{id: int32(len(c.brokers) + 1), cluster: c, address: "127.0.0.1:0", maxFetch: 17, rates: map[rateKey]*quota.Rate{}}
	c.brokers = append(c.brokers, b)
	b.start()
	b.address = b.listener.Addr().String()
	return b
}

// ID returns the node ID.
func (b *Broker) ID() int32 { return b.id }

// Address returns the address of the listener.
func (b *Broker) Address() string { return b.address }

func (b *Broker) described() kmsg.MetadataResponseBroker {
	address := b.listener.Addr().(*net.TCPAddr)
	return kmsg.MetadataResponseBroker{NodeID: b.id, Host: address.IP.String(), Port: int32(address.Port)}
}

// Stop stops the broker, but leaves it the leader of its partitions.
func (b *Broker) Stop() { b.cluster.change(b.halt) }

// Down stops the broker, and elects other leaders.
func (b *Broker) Down() {
	b.Stop()
	b.cluster.change(b.cluster.electLeaders)
}

// Up starts the broker again.
func (b *Broker) Up() {
	b.cluster.change(b.start)
	b.cluster.change(b.cluster.electLeaders)
}

// HangUp closes all connections. New ones are accepted.
func (b *Broker) HangUp() { b.cluster.change(b.hangUp) }

// MaxFetch sets the highest supported version of Fetch.
func (b *Broker) MaxFetch(version int16) { b.cluster.change(func() { b.maxFetch = version }) }

// NoSessions makes the broker reject fetch sessions.
func (b *Broker) NoSessions() { b.cluster.change(func() { b.noSessions = true }) }

// HardLimits makes the broker truncate a first batch that is larger than the limits, as Kafka did before KIP-74.
func (b *Broker) HardLimits() { b.cluster.change(func() { b.hardLimits = true }) }

// ForgetSessions removes all fetch sessions, as when the cache is full.
func (b *Broker) ForgetSessions() { b.cluster.change(func() { b.forgotten++ }) }

// Throttle sets the throttle time in Fetch responses.
func (b *Broker) Throttle(d time.Duration) { b.cluster.change(func() { b.throttle = d }) }

// Delay delays each response.
func (b *Broker) Delay(d time.Duration) { b.cluster.change(func() { b.delay = d }) }

// Pace sets the throughput of each connection in bytes per second, to simulate a small window over a distance.
func (b *Broker) Pace(bytes int) { b.cluster.change(func() { b.pace = bytes }) }

// Swallow loses each response that is longer, in bytes, and keeps the connection open, like a network that drops full-size packets. 0 ends it.
func (b *Broker) Swallow(longer int) { b.cluster.change(func() { b.swallow = longer }) }

// DropReads returns no records for a partition that would have more, in bytes, like a tiered storage that is too slow for them.
func (b *Broker) DropReads(longer int) { b.cluster.change(func() { b.readMost = longer }) }

// Accepted returns the number of accepted connections.
func (b *Broker) Accepted() int {
	defer b.cluster.lock()()
	return b.accepted
}

func (b *Broker) start() {
	if b.listener != nil || b.replaced {
		return
	}
	listener, err := b.cluster.listen("tcp", b.address)
	if err != nil {
		b.cluster.t.Fatal(err)
	}
	b.listener = listener
	b.stop = make(chan struct{})
	go b.accept(listener)
}

func (b *Broker) halt() {
	if b.listener != nil {
		_ = b.listener.Close() // the test does not need this error
		b.listener = nil
		close(b.stop)
		b.hangUp()
	}
}

func (b *Broker) hangUp() {
	for _, conn := range b.conns {
		conn.Close()
	}
}

func (b *Broker) accept(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		b.cluster.mu.Lock()
		if b.listener != listener {
			conn.Close()
		} else {
			b.conns = append(b.conns, conn)
			b.accepted++
			go (&connection{Cluster: b.cluster, broker: b, conn: conn, in: conn, stop: b.stop, user: "ANONYMOUS"}).serve()
		}
		b.cluster.mu.Unlock()
	}
}
