//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/twmb/franz-go/pkg/kadm"
)

// chaos is a cluster with everything that it depends on, each of which can fail.
type chaos struct {
	*testing.T
	rng     *rand.Rand
	round   []int // the faults that this round still has
	brokers []*Hawser
	etcd    []*process
	bucket  *Proxy
	fast    *Proxy  // before the fast bucket of the first broker
	all     *Hawser // the first broker, with the Kafka addresses of all
}

// startEtcds starts an etcd of several members, and returns its client addresses.
func startEtcds(t *testing.T, n int) (addresses string, members []*process) {
	t.Helper()
	ports, err := freePorts(2 * n)
	if err != nil {
		t.Fatal(err)
	}
	var initial, clients []string
	for i := range n {
		initial = append(initial, fmt.Sprintf("m%d=http://127.0.0.1:%d", i, ports[2*i+1]))
		clients = append(clients, fmt.Sprintf("127.0.0.1:%d", ports[2*i]))
	}
	for i := range n {
		dir := t.TempDir()
		client, peer := "http://"+clients[i], fmt.Sprintf("http://127.0.0.1:%d", ports[2*i+1])
		etcd := servers.Etcd{Name: fmt.Sprint("m", i), Dir: filepath.Join(dir, "data"), Client: client, Peer: peer, Members: initial}
		p, err := startProcess(exec.Command(cachedTool("etcd", "HAWSER_ETCD"), etcd.Args()...), filepath.Join(dir, "log"))
		if err != nil {
			t.Fatalf("start etcd, which scripts/tools installs: %v", err)
		}
		members = append(members, p)
		t.Cleanup(func() { _ = members[i].cmd.Process.Kill() }) // also after restartEtcd, and only after the brokers
	}
	for i := range n {
		waitForHTTP(t, "http://"+clients[i]+"/health", members[i])
	}
	return strings.Join(clients, ","), members
}

// startChaos starts brokers with an etcd of three members and a bucket behind a proxy.
func startChaos(t *testing.T, server *bucketServer, brokers int, seed uint64) *chaos {
	t.Helper()
	addresses, etcd := startEtcds(t, 3)
	c := &chaos{T: t, rng: rand.New(rand.NewPCG(seed, 1)), etcd: etcd, bucket: NewProxy(t, strings.TrimPrefix(server.URL, "http://"))}
	c.fast = NewProxy(t, strings.TrimPrefix(server.URL, "http://"))
	for id := range brokers {
		args := []string{"--node-id", fmt.Sprint(id + 1), "--set", storeKey, "--set", "hawser.metadata.endpoints=" + addresses,
			"--set", "offsets.topic.num.partitions=6", "--set", "transaction.state.log.num.partitions=6",
			"--store", server.behind("http://" + c.bucket.Addr()).store("chaos")}
		if id == 2 { // brokers without fast acknowledgements must read notes too
			args = append(args, "--set", "hawser.store.flush.interval.ms=20")
		} else {
			args = append(args, "--set", fastAcks, "--set", leastBudget, "--set", "hawser.store.flush.interval.ms=100")
		}
		if server.scheme == "azblob" || server.scheme == "gs" { // each request to these emulators takes longer with each object
			args = append(args, "--set", "hawser.store.flush.interval.ms=250")
		}
		if id == 0 {
			args = append(args, "--set", fastBucket+server.behind("http://"+c.fast.Addr()).store("fast"))
		}
		c.brokers = append(c.brokers, newHawser(t, nil, args...))
	}
	var bootstrap []string
	for _, h := range c.brokers {
		h.Start()
		bootstrap = append(bootstrap, h.Kafka)
	}
	c.all = &Hawser{t: t, Kafka: strings.Join(bootstrap, ","), HTTP: c.brokers[0].HTTP, Cluster: c.brokers[0].Cluster}
	return c
}

// freeze stops a process without its knowledge.
func (c *chaos) freeze(pid int, d time.Duration) {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		c.Fatal(err)
	}
	backoff.Sleep(c.Context(), d)
	if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
		c.Fatal(err)
	}
}

func (c *chaos) restartEtcd(member int, after time.Duration) {
	old := c.etcd[member]
	fatal(c.T, old.end(syscall.SIGKILL, time.Minute))
	backoff.Sleep(c.Context(), after)
	p, err := startProcess(exec.Command(old.cmd.Path, old.cmd.Args[1:]...), filepath.Join(c.TempDir(), "log"))
	fatal(c.T, err)
	c.etcd[member] = p
}

// move gives every partition to a random broker, those of groups and transactions too.
func (c *chaos) move() {
	admin, rng := kadm.NewClient(Client(c.T, c.all.Kafka)), rand.New(rand.NewPCG(c.rng.Uint64(), 0))
	defer admin.Close()
	eventually.Within(c.T, time.Minute, "the moves are accepted", func() (bool, error) {
		topics, err := admin.ListTopicsWithInternal(c.Context())
		if err != nil {
			return false, err
		}
		var moves kadm.AlterPartitionAssignmentsReq
		for _, topic := range topics.Sorted() {
			for _, p := range topic.Partitions.Sorted() {
				moves.Assign(p.Topic, p.Partition, []int32{1 + rng.Int32N(int32(len(c.brokers)))})
			}
		}
		moved, err := admin.AlterPartitionAssignments(c.Context(), moves)
		err = errors.Join(err, moved.Error())
		return err == nil, err
	})
}

// seconds is a random time.
func (c *chaos) seconds(least, most int) time.Duration {
	return time.Duration(least)*time.Second + time.Duration(c.rng.Int64N(int64(most-least)*int64(time.Second)))
}

// faultsPerRound is the number of cases in fail. Kills and moves count twice.
const faultsPerRound = 13

// nextFault deals each fault once in a round. A round begins with a kill, so that the shortest run has one.
func (c *chaos) nextFault() int {
	if len(c.round) == 0 {
		c.round = c.rng.Perm(faultsPerRound - 1)
		return 0
	}
	next := c.round[0] + 1
	c.round = c.round[1:]
	return next
}

// fail has something fail for a while.
func (c *chaos) fail() (what string) {
	broker := c.rng.IntN(len(c.brokers))
	h, member := c.brokers[broker], c.rng.IntN(len(c.etcd))
	d := c.seconds(1, 8)
	say := func(format string, args ...any) { what = fmt.Sprintf(format, args...); c.Log(what) }
	fault := c.nextFault()
	switch fault {
	case 0, 1:
		d = c.seconds(1, 16) // sometimes longer than its lease
		say("broker %d is killed, and started after %v", broker+1, d)
		h.Kill()
		backoff.Sleep(c.Context(), d)
		h.Start()
	case 2:
		d = c.seconds(12, 16)
		say("broker %d is paused for %v, longer than its lease", broker+1, d)
		c.freeze(h.Pid, d)
	case 3:
		say("broker %d is paused for %v", broker+1, d)
		c.freeze(h.Pid, d)
	case 4:
		say("broker %d is stopped and started", broker+1)
		h.Stop()
		h.Start()
	case 5:
		say("member %d of etcd is paused for %v", member, d)
		c.freeze(c.etcd[member].cmd.Process.Pid, d)
	case 6:
		say("the bucket is slow for %v", d)
		c.bucket.delay.Store(int64(200 * time.Millisecond))
		backoff.Sleep(c.Context(), d)
		c.bucket.delay.Store(0)
	case 7:
		say("the bucket refuses connections for %v", d)
		c.bucket.Refuse()
		backoff.Sleep(c.Context(), d)
		c.bucket.Allow()
	case 8:
		say("member %d of etcd is killed, and started after %v", member, d)
		c.restartEtcd(member, d)
	case 9:
		say("the fast bucket loses its responses for %v", d)
		c.fast.Swallow()
		backoff.Sleep(c.Context(), d)
		c.fast.Mend()
		c.fast.Cut()
	case 10:
		d = c.seconds(10, 16)
		say("broker 1 is killed, and its fast bucket refuses connections for %v", d)
		c.brokers[0].Kill()
		c.fast.Refuse()
		backoff.Sleep(c.Context(), d)
		c.fast.Allow()
		c.brokers[0].Start()
	default:
		say("partitions move")
		c.move()
	}
	return what
}

// TestChaos_NothingAcknowledgedIsLost has brokers, etcd and the bucket fail one after the other under load, for HAWSER_CHAOS_SECONDS.
// HAWSER_SEED repeats the order of the faults.
func TestChaos_NothingAcknowledgedIsLost(t *testing.T) {
	t.Parallel()
	survivesChaos(t, startS3(t), tier.Size("HAWSER_CHAOS_SECONDS", 30, 900), 1)
}

// survivesChaos runs for at least so many seconds and faults.
func survivesChaos(t *testing.T, bucket *bucketServer, seconds, faults int) {
	seed, length := tier.Seed(t), time.Duration(seconds)*time.Second
	source := SharedKafka(t) // before the load, which would slow its start
	c := startChaos(t, bucket, envInt("HAWSER_CHAOS_BROKERS", chaosBrokers), seed)
	pace := max(4*time.Millisecond, length/200_000) // the checks need the whole history in memory
	load, links := startChaosLoad(t, c.all.Kafka, seed, pace), startChaosLinks(c, source, pace)
	readers := startReaders(t, c.all)
	defer useUpBudget(t, c.all)()
	awaitBucketAcks(t, c.brokers[0])
	for begun := time.Now(); (faults > 0 || time.Since(begun) < length) && !t.Failed(); faults-- {
		what := c.fail()
		awaitMore(t, "all partitions accept records after: "+what, 5, load.counts)
	}
	readers.stop()
	load.check()
	links.check()
}

func TestCluster_AReplacedBrokerStopsWithoutAnError(t *testing.T) {
	t.Parallel()
	c := startChaos(t, startS3(t), 2, 0)
	CreateTopic(t, Client(t, c.all.Kafka), "orders", 2, 1, nil)
	logs := func(h *Hawser, text string) {
		eventually.True(t, "a broker logs: "+text, func() bool {
			log, _ := os.ReadFile(h.logPath())
			return strings.Contains(string(log), text)
		})
	}
	replaced := c.brokers[1]
	fatal(t, syscall.Kill(replaced.Pid, syscall.SIGSTOP))
	logs(c.brokers[0], `"received partitions" from=2`)
	c.bucket.Refuse()
	defer c.bucket.Allow()
	fatal(t, syscall.Kill(replaced.Pid, syscall.SIGCONT))
	logs(replaced, "cannot start again yet")
	replaced.Stop()
}

// chaosBrokers is how many brokers the cluster has.
const chaosBrokers = 3
