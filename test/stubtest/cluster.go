package stubtest

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// Cluster is a Kafka whose brokers share their memory.
type Cluster struct {
	ID string

	t      test
	listen func(network, address string) (net.Listener, error)

	mu sync.Mutex // guards the fields below, and all brokers, topics and partitions
	contents
	changed                chan struct{} // closed and replaced at each change, for long polls
	brokers                []*Broker     // by ID, from 1
	serial                 int32         // of the last topic or fetch session
	producersKeptMs        int64         // see KeepProducers
	clockAhead             time.Duration // see SetClock
	hasDeadDisk            bool          // see FailDisk
	before4                bool
	noController           bool
	aclsFixed, aclsIgnored bool
	password               string
	superUsers             []string          // nil without an authorizer
	settings               map[string]string // the broker configs that are set
	defaults               map[string]string // of topics
	policy, createPolicy   func(topic string, configs map[string]string) error

	fetches   map[kafka.TopicPartition][]time.Time
	requests  map[int16]int // by API key
	mangle    func(kafka.TopicPartition, kafka.Offset, []byte) []byte
	lie       func(kmsg.Response)
	configs   func(topic string) (map[string]string, kafka.ErrorCode)
	intercept func(Request) Fate
	observe   func(Request, kmsg.Response)
}

// contents is what a rebuilt cluster has lost.
type contents struct {
	coordinators
	topics       map[string]*topic
	acls         []aclplan.ACL
	scramUsers   []string
	quotas       aclplan.Quotas
	groupConfigs map[string]map[string]string
	members      map[string]member // by group
	nextProducer kafka.ProducerID
}

// test is what a cluster uses of testing.TB.
type test interface {
	Cleanup(func())
	Fatal(...any)
	Errorf(string, ...any)
}

// NewKafka starts the brokers 1 to n with Kafka's defaults. They stop when the test ends.
func NewKafka(t test, listen func(network, address string) (net.Listener, error), n int) *Cluster {
	c := &Cluster{t: t, listen: listen, changed: make(chan struct{}), requests: map[int16]int{}, defaults: maps.Clone(topicDefaults),
		settings: map[string]string{"default.replication.factor": strconv.Itoa(min(n, 3))}}
	c.Rebuild("stub")
	t.Cleanup(c.Down)
	defer c.lock()()
	for range n {
		c.addBroker()
	}
	return c
}

// NewCluster is NewClusterOn on loopback.
func NewCluster(t test, n int) *Cluster { return NewClusterOn(t, ports.Listen, n) }

// NewClusterOn is NewKafka for short tests with scripted logs. It has no retention, and records each fetch.
func NewClusterOn(t test, listen func(network, address string) (net.Listener, error), n int) *Cluster {
	c := NewKafka(t, listen, n)
	defer c.lock()()
	c.defaults["retention.ms"] = "-1"
	c.fetches = map[kafka.TopicPartition][]time.Time{}
	return c
}

// Rebuild formats all disks. What the config files have stays: addresses, logins, the authorizer and broker configs.
func (c *Cluster) Rebuild(id string) {
	defer c.lock()()
	c.ID = id
	c.contents = contents{topics: map[string]*topic{}, quotas: aclplan.Quotas{}, groupConfigs: map[string]map[string]string{}, members: map[string]member{}}
	c.loadCoordinators()
	for _, b := range c.live() {
		b.halt()
		b.start()
	}
}

func (c *Cluster) lock() (unlock func()) {
	c.mu.Lock()
	return c.mu.Unlock
}

// unlocked releases the lock while f runs.
func (c *Cluster) unlocked(f func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	f()
}

// note wakes long polls. It needs c.mu.
func (c *Cluster) note() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// change runs f under the lock, and wakes long polls.
func (c *Cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	c.note()
}

// Bootstrap returns the addresses of all brokers.
func (c *Cluster) Bootstrap() (list []string) {
	defer c.lock()()
	for _, b := range c.brokers {
		if !b.replaced {
			list = append(list, b.address)
		}
	}
	slices.Sort(list)
	return list
}

// Broker returns a broker by its id.
func (c *Cluster) Broker(id int32) *Broker {
	defer c.lock()()
	return c.brokers[id-1]
}

// Down stops all brokers.
func (c *Cluster) Down() { c.eachBroker((*Broker).halt) }

// Up starts all brokers that are down.
func (c *Cluster) Up() { c.eachBroker((*Broker).start) }

func (c *Cluster) eachBroker(do func(*Broker)) {
	defer c.lock()()
	for _, b := range c.brokers {
		do(b)
	}
	c.electLeaders()
}

// Replace moves the replicas of a broker to a new one with another ID and address, and stops the old one for good.
func (c *Cluster) Replace(id int32) *Broker {
	defer c.lock()()
	c.brokers[id-1].halt()
	c.brokers[id-1].replaced = true
	b := c.addBroker()
	for _, q := range c.parts() {
		if i := slices.Index(q.replicas, id); i >= 0 {
			q.replicas[i] = b.id
		}
	}
	c.electLeaders()
	return b
}

// Controller starts or stops the controllers. Without them, no leader is elected, and requests that change metadata time out.
func (c *Cluster) Controller(runs bool) {
	defer c.lock()()
	c.noController = !runs
	c.electLeaders()
}

func (c *Cluster) electLeaders() {
	for _, q := range c.parts() {
		if next := append(q.inSync(), -1)[0]; !c.noController && !q.offline && !c.runs(q.leader) && next != q.leader {
			q.elect(next)
		}
	}
}

func (c *Cluster) runs(id int32) bool {
	return id > 0 && int(id) <= len(c.brokers) && c.brokers[id-1].listener != nil
}

func (c *Cluster) live() []*Broker {
	return slices.DeleteFunc(slices.Clone(c.brokers), func(b *Broker) bool { return b.listener == nil })
}

// Intercept lets f decide the fate of each request. It can use the cluster. nil ends it.
func (c *Cluster) Intercept(f func(Request) Fate) { c.change(func() { c.intercept = f }) }

// Observe calls f after each request that was carried out. It can use the cluster. nil ends it.
func (c *Cluster) Observe(f func(Request, kmsg.Response)) { c.change(func() { c.observe = f }) }

// Lie makes f change each response. nil ends it.
func (c *Cluster) Lie(f func(kmsg.Response)) { c.change(func() { c.lie = f }) }

// Mangle makes f change the fetched bytes of a partition. nil ends it.
func (c *Cluster) Mangle(f func(kafka.TopicPartition, kafka.Offset, []byte) []byte) {
	c.change(func() { c.mangle = f })
}

// Fetches returns the times of all fetches for the partition, including those of sessions.
func (c *Cluster) Fetches(tp kafka.TopicPartition) []time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.fetches[tp])
}

// Requests returns the number of requests with this API key.
func (c *Cluster) Requests(key int16) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.requests[key]
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func at(topic string, partition int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: partition}
}

// when returns the code if the condition holds. With cmp.Or, it lists checks in Kafka's order.
func when(condition bool, code kafka.ErrorCode) kafka.ErrorCode {
	if condition {
		return code
	}
	return kafka.None
}

func failure(code kafka.ErrorCode) error {
	if code == kafka.None {
		return nil
	}
	return code
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func nowMs() int64 { return time.Now().UnixMilli() }
