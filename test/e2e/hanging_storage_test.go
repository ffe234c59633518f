//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
	// hangAbandonedMax limits the requests with expired records that a producer gives up after the outage. Only load causes more than one.
	hangAbandonedMax = 10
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
	told      error           // nil if the broker has reported the outage
	ended     map[string]bool // the producers that have not written again, by application and role
}

// TestBucket_HangingStorageMultipliesNothing lets the bucket, the disk and etcd hang under producers with and without idempotence, and with
// transactions. At night, that lasts 5 minutes, and has Java producers and a Kafka whose follower hangs.
func TestBucket_HangingStorageMultipliesNothing(t *testing.T) {
	lasts := time.Duration(tier.Size("HAWSER_HANG_SECONDS", 25, 300)) * time.Second
	long := lasts > time.Minute
	if !long { // on a starved machine, librdkafka repeats the backlog of a long outage without end, also with Kafka
		t.Parallel()
	}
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
			c.told = c.tellsOfStall(t.Context())
			c.to = time.Now()
			end()
			c.ended = c.silent(time.Now())
		})
	}
	all.Wait()
	onKafka := &hangCase{}
	if long {
		onKafka = cases[len(cases)-1]
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.judge(t, onKafka) })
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
		t.Run("disk", func(t *testing.T) { tier.CannotRun(t, "this machine does not let us mount a disk: "+err.Error()) })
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

// tellsOfStall asks a broker during the outage. Without etcd, it refuses for another reason.
func (c *hangCase) tellsOfStall(ctx context.Context) error {
	if c.name != "disk" && c.name != "bucket" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for path, want := range map[string]string{"/health/ready": "makes no records durable", "/metrics": `\nhawser_log_stalled_seconds [1-9]`} {
		for !answersWith(ctx, c.hawser.HTTP+path, regexp.MustCompile(want)) {
			if !backoff.Sleep(ctx, time.Second) {
				return fmt.Errorf("%s lacks %q", path, want)
			}
		}
	}
	return nil
}

func answersWith(ctx context.Context, url string, want *regexp.Regexp) bool {
	rq, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		return false
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	return err == nil && want.Match(text)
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

// hangApps have the default timeouts of their libraries, except for the delivery timeout that a name says.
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
			program("librdkafka-15m", "", plain, "enable.idempotence=false", "delivery.timeout.ms=900000"),
			program("librdkafka-idempotent-15m", "", plain, "delivery.timeout.ms=900000"),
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
		awaited := false
		for _, a := range c.apps {
			for _, role := range a.roles {
				// A producer can end just after its backlog was acknowledged.
				if !slices.ContainsFunc(slices.Collect(maps.Values(a.doneBy(role))), since.Add(3*time.Second).Before) {
					silent[a.name+" "+role] = true
					awaited = awaited || role != roleProducer || !brokeOnExpiry(a)
				}
			}
		}
		if !awaited || time.Now().After(deadline) {
			return silent
		}
	}
}

// brokeOnExpiry reports a fatal error within librdkafka's idempotent producer. It comes by chance while records of a repeated batch expire.
func brokeOnExpiry(a *runningApp) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !strings.HasSuffix(a.name, "-15m") &&
		slices.ContainsFunc(a.said, func(line string) bool { return strings.Contains(line, "Unable to reconstruct MessageSet") })
}

// hangResult counts the records of one producer.
type hangResult struct {
	acknowledged, lost int
	duplicates         int
	late               int // records that were appended although hawser should have refused them
	// librdkafka gives a request only the time that its oldest record has left. So after an outage as long as its delivery timeout, it
	// gives up on a request that a healthy broker has appended, reports the oldest records as failed, and sends the others again.
	abandoned int // such requests
	resent    int // the duplicates that they have caused
}

func (c *hangCase) count(t *testing.T, a *runningApp, role string) (r hangResult) {
	acknowledged, each := a.doneBy(role), 1
	if role == roleTransactions {
		each = 2
	}
	type batchID struct {
		partition int32
		appended  int64
	}
	copies, abandoned, last := map[int]int{}, map[batchID]bool{}, map[int]batchID{}
	repeated := map[batchID]bool{}
	expires := role == roleProducer && strings.HasPrefix(a.name, "librdkafka")
	for _, record := range readCommitted(t, c.bootstrap, a.name+topicOfRole[role], 2) {
		n, err := strconv.Atoi(string(record.Value))
		fatal(t, err)
		during := record.Timestamp.Before(c.to.Truncate(time.Millisecond))
		if during && record.Timestamp.After(c.from.Add(hangSettles)) {
			r.late++
		}
		batch := batchID{record.Partition, record.Timestamp.UnixMilli()}
		if _, known := abandoned[batch]; !known {
			abandoned[batch] = expires && !during && acknowledged[n].IsZero()
		}
		copies[n]++
		if copies[n] > each {
			r.duplicates++
			if abandoned[last[n]] {
				r.resent++
				repeated[last[n]] = true
			}
		}
		last[n] = batch
	}
	r.acknowledged, r.abandoned = len(acknowledged), len(repeated)
	for n := range acknowledged {
		r.lost += max(each-copies[n], 0)
	}
	return r
}

func (c *hangCase) judge(t *testing.T, onKafka *hangCase) {
	if c.told != nil {
		t.Errorf("during the outage: %v", c.told)
	}
	for _, a := range c.apps {
		for _, role := range a.roles {
			who, r := a.name+" "+role, c.count(t, a, role)
			t.Logf("%-18s %-38s %+v, ended: %v", c.name, who, r, c.ended[who])
			limit := hangDuplicatesMax
			// The others give up on records, and then begin an epoch.
			if role == roleTransactions || a.name == "franz-idempotent" || a.name == "librdkafka-idempotent-15m" {
				limit = 0
			}
			switch {
			case c.hawser == nil:
			case r.lost > 0, r.duplicates-r.resent > limit, r.abandoned > hangAbandonedMax, r.late > 0 && c.name != withFastAcks:
				t.Errorf("%s has %+v", who, r)
			case role == roleProducer && brokeOnExpiry(a) && slices.ContainsFunc(onKafka.apps, brokeOnExpiry):
			case c.ended[who] && !onKafka.ended[who]:
				a.mu.Lock()
				t.Errorf("%s does not write again: %s\n%s", who, a.failed[role], strings.Join(a.said, "\n"))
				a.mu.Unlock()
			}
		}
	}
}
