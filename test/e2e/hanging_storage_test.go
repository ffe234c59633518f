//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
)

const (
	// hangDuplicatesMax is what a producer writes in 75 s: hawser refuses after 10 s, and a connection whose first write hangs is used until
	// its client gives up, after up to 60 s.
	hangDuplicatesMax = int(75 * time.Second / appPause)
	// hangSettles is when hawser must have stopped appending.
	hangSettles = 20 * time.Second
	// hangRecovers is how long a producer may take to write again.
	hangRecovers = 3 * time.Minute
	// withFastAcks is the case in which etcd takes records for a while.
	withFastAcks = "bucket, fast acks"
)

// hangCase is a cluster with a part that can hang, and its producers.
type hangCase struct {
	name      string
	bootstrap string
	hawser    *Hawser // nil for Kafka
	hang      func() (end func())
	apps      []*runningApp
	from, to  time.Time       // of the outage
	ended     map[string]bool // the producers that have not written again, by application and role
}

// TestBucket_HangingStorageMultipliesNothing lets the bucket, the disk and etcd hang under producers with and without idempotence, and with
// transactions. At night, that lasts 5 minutes, and has Java producers and a Kafka whose follower hangs.
func TestBucket_HangingStorageMultipliesNothing(t *testing.T) {
	t.Parallel()
	lasts := time.Duration(tier.Size("HAWSER_HANG_SECONDS", 25, 300)) * time.Second
	long := lasts > time.Minute
	cases := hangCases(t, lasts, long)
	for _, c := range cases {
		c.start(t, long)
	}
	for _, c := range cases {
		if silent := c.silent(time.Time{}); len(silent) > 0 {
			t.Fatalf("%s: %v write nothing", c.name, silent)
		}
	}
	var all sync.WaitGroup
	for _, c := range cases {
		all.Go(func() {
			end := c.hang()
			c.from = time.Now()
			backoff.Sleep(t.Context(), lasts)
			c.to = time.Now()
			end()
			c.ended = c.silent(time.Now())
		})
	}
	all.Wait()
	var onKafka map[string]bool
	if long {
		onKafka = cases[len(cases)-1].ended
	}
	for _, c := range cases {
		c.judge(t, onKafka)
	}
}

// hangCases has Kafka last.
func hangCases(t *testing.T, lasts time.Duration, long bool) (cases []*hangCase) {
	add := func(name string, h *Hawser, hang func() func()) {
		h.Start()
		cases = append(cases, &hangCase{name: name, bootstrap: h.Kafka, hawser: h, hang: hang})
	}
	broker := func(args ...string) *Hawser { return newHawserOf(t, nil, [][]string{args}) }
	s3 := startS3(t)
	add("bucket", broker(bucketArgs(startEtcd(t), s3)...), pausing(t, s3.process))
	etcd := startEtcd(t)
	add("etcd", broker(bucketArgs(etcd, startS3(t))...), pausing(t, etcd.process))
	if dir, err := freezableVolume(t); err != nil {
		t.Logf("no disk hangs, because this machine does not let us mount one: %v", err)
	} else {
		h := broker()
		fatal(t, os.Symlink(dir, h.data()))
		add("disk", h, freezing(t, dir, lasts))
	}
	if !long {
		return cases
	}
	s3 = startS3(t)
	add(withFastAcks, broker(append(bucketArgs(startEtcd(t), s3), "--set", "hawser.store.fast.acks.enable=true")...), pausing(t, s3.process))
	s3 = startS3(t)
	add("bucket, no etcd", broker(onlyBucketArgs(s3)...), pausing(t, s3.process))
	k := NewKafka(t, KafkaOptions{Brokers: 2, Properties: []string{"min.insync.replicas=2", "log.message.timestamp.type=LogAppendTime",
		"transaction.state.log.min.isr=2",
		"replica.lag.time.max.ms=30000", "broker.session.timeout.ms=9000"}}) // the times are Kafka's defaults
	return append(cases, &hangCase{name: "Kafka's follower", bootstrap: k.Address(1), hang: pausing(t, k.nodes[1].process)})
}

func pausing(t *testing.T, p *process) func() func() {
	signal := func(s syscall.Signal) {
		if err := p.cmd.Process.Signal(s); err != nil {
			t.Error(err)
		}
	}
	return func() func() {
		signal(syscall.SIGSTOP)
		return func() { signal(syscall.SIGCONT) }
	}
}

// freezableVolume mounts a file system of its own. That needs root.
func freezableVolume(t *testing.T) (string, error) {
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	out, err := exec.Command("sh", "-ec", `truncate -s 2G "$0"; mkfs.ext4 -q "$0"; mount -o loop "$0" "$1"`, image, dir).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", "-l", dir).CombinedOutput(); err != nil {
			t.Errorf("unmount: %v: %s", err, out)
		}
	})
	return dir, nil
}

// freezing makes all writes to a mounted volume hang. No signal ends a process that waits for them, so the volume also thaws if the test dies.
func freezing(t *testing.T, dir string, lasts time.Duration) func() func() {
	return func() func() {
		cmd := exec.Command("bash", "-c", `trap '' PIPE; mountpoint -q "$0" && fsfreeze -f "$0" || exit; echo; read -t "$1"; fsfreeze -u "$0"`,
			dir, fmt.Sprint(int(lasts.Seconds())+60))
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		err := cmd.Start()
		if err == nil {
			_, err = bufio.NewReader(out).ReadByte()
		}
		if err != nil {
			t.Errorf("freeze the disk: %v", err)
			return func() {}
		}
		return func() {
			in.Close()
			if err := cmd.Wait(); err != nil {
				t.Errorf("thaw the disk: %v", err)
			}
		}
	}
}

// hangApps have the default timeouts of their libraries, except for the one that the name says.
func hangApps(long bool) []appKind {
	plain, both := []string{roleProducer}, []string{roleProducer, roleTransactions}
	program := func(name, libs string, roles []string, configs ...string) appKind {
		return appKind{name: name, roles: roles, start: func(t *testing.T, a *runningApp, bootstrap string) { programApp(t, a, libs, bootstrap, configs...) }}
	}
	kinds := []appKind{
		program("librdkafka", "", plain, "enable.idempotence=false"),
		{name: "franz", roles: plain, start: franzWithoutIdempotence},
		{name: "franz-idempotent", roles: both, start: franzApp},
	}
	if long {
		kinds = append(kinds, program("librdkafka-idempotent", "", both), program("librdkafka-idempotent-30s", "", plain, "delivery.timeout.ms=30000"),
			program("java", "HAWSER_KAFKA_LIBS", plain, "enable.idempotence=false"), program("java-idempotent", "HAWSER_KAFKA_LIBS", both))
	}
	return kinds
}

func franzWithoutIdempotence(t *testing.T, a *runningApp, bootstrap string) {
	c, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.WithContext(t.Context()), kgo.DisableIdempotentWrite(), kgo.DefaultProduceTopic(a.name+"-out"))
	fatal(t, err)
	t.Cleanup(c.Close)
	a.run(t, roleProducer, func(ctx context.Context, done func(string)) error {
		for n := 0; backoff.Sleep(ctx, appPause); n++ {
			c.Produce(ctx, kgo.StringRecord(fmt.Sprint(n)), func(r *kgo.Record, err error) {
				if err == nil {
					done(string(r.Value))
				}
			})
		}
		return nil
	})
}

var topicOfRole = map[string]string{roleProducer: "-out", roleTransactions: "-txn"}

func (c *hangCase) start(t *testing.T, long bool) {
	client := Client(t, c.bootstrap)
	CreateTopic(t, client, "in", 2, 1, nil) // franzApp has consumers
	for _, kind := range hangApps(long) {
		for _, role := range kind.roles {
			if c.hawser != nil {
				CreateTopic(t, client, kind.name+topicOfRole[role], 2, 1, map[string]string{"message.timestamp.type": "LogAppendTime"})
			} else {
				createLedByFirst(t, client, kind.name+topicOfRole[role])
			}
		}
		c.apps = append(c.apps, startApp(t, kind, c.bootstrap))
	}
}

// createLedByFirst creates a topic of two partitions whose follower is the second broker.
func createLedByFirst(t *testing.T, client *kgo.Client, topic string) {
	rq := kmsg.NewPtrCreateTopicsRequest()
	rq.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{1, 2}}, {Partition: 1, Replicas: []int32{1, 2}}}}}
	rs, err := rq.RequestWith(testContext(t), client)
	fatal(t, err)
	fatal(t, kerr.ErrorForCode(rs.Topics[0].ErrorCode))
	knownToAll(t, client, topic)
}

// silent waits until each producer has written for a while after a time, and returns those that have not.
func (c *hangCase) silent(since time.Time) (silent map[string]bool) {
	for deadline := time.Now().Add(hangRecovers); ; time.Sleep(250 * time.Millisecond) {
		silent = map[string]bool{}
		for _, a := range c.apps {
			for _, role := range a.roles {
				// A producer can end just after its backlog was acknowledged.
				if !slices.ContainsFunc(slices.Collect(maps.Values(a.doneBy(role))), since.Add(3*time.Second).Before) {
					silent[a.name+" "+role] = true
				}
			}
		}
		if len(silent) == 0 || time.Now().After(deadline) {
			return silent
		}
	}
}

// hangResult counts the records of one producer.
type hangResult struct {
	acknowledged, lost int
	duplicates         int
	early              int // duplicates of records that were first appended before the end of the outage
	late               int // records that were appended although hawser should have refused them
}

func (c *hangCase) count(t *testing.T, a *runningApp, role string) (r hangResult) {
	acknowledged, each := a.doneBy(role), 1
	if role == roleTransactions {
		each = 2
	}
	copies, early := map[int]int{}, map[int]bool{}
	for _, record := range readCommitted(t, c.bootstrap, a.name+topicOfRole[role], 2) {
		n, err := strconv.Atoi(string(record.Value))
		fatal(t, err)
		copies[n]++
		if record.Timestamp.Before(c.to.Truncate(time.Millisecond)) {
			early[n] = true
			if record.Timestamp.After(c.from.Add(hangSettles)) {
				r.late++
			}
		}
	}
	r.acknowledged = len(acknowledged)
	for n := range acknowledged {
		r.lost += max(each-copies[n], 0)
	}
	for n, count := range copies {
		r.duplicates += max(count-each, 0)
		if early[n] {
			r.early += max(count-each, 0)
		}
	}
	return r
}

func (c *hangCase) judge(t *testing.T, endedOnKafka map[string]bool) {
	for _, a := range c.apps {
		for _, role := range a.roles {
			who, r := a.name+" "+role, c.count(t, a, role)
			t.Logf("%-18s %-38s %+v, ended: %v", c.name, who, r, c.ended[who])
			limit, doubled := hangDuplicatesMax, r.duplicates
			switch {
			case role == roleTransactions, a.name == "franz-idempotent": // the others give up on records, and then begin an epoch
				limit = 0
			case strings.HasPrefix(a.name, "librdkafka"):
				// It gives a request only the time that its oldest record has left. After an outage as long as its delivery timeout, it can
				// so repeat its whole backlog to a healthy broker, also to Kafka.
				doubled = r.early
			}
			switch {
			case c.hawser == nil:
			case r.lost > 0, doubled > limit, r.late > 0 && c.name != withFastAcks:
				t.Errorf("%s: %s has %+v", c.name, who, r)
			case c.ended[who] && !endedOnKafka[who]:
				a.mu.Lock()
				t.Errorf("%s: %s does not write again: %s\n%s", c.name, who, a.failed[role], strings.Join(a.said, "\n"))
				a.mu.Unlock()
			}
		}
	}
}
