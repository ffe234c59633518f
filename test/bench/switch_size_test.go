//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/distance"
)

const (
	authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	lineWindow = 4 << 20
	farAway    = 50 * time.Millisecond
)

// farKafka is a Kafka with an authorizer, which hawser reaches over a line. Its own client is always near.
type farKafka struct {
	*kafkaBroker
	line *distance.Line
	near kgo.Opt
}

func startFarKafka(t *testing.T) farKafka {
	at := here
	at.more = authorizer + "\nallow.everyone.if.no.acl.found=true\nlog.index.size.max.bytes=100000\nbroker.session.timeout.ms=120000\n"
	return startBehindLine(t, "source", at)
}

// startBehindLine leaves the line without a delay.
func startBehindLine(t *testing.T, name string, at place) farKafka {
	line, err := distance.New("", 0, lineWindow)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(line.Close)
	at.line = line
	at.dialer = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return here.dialer(ctx, network, line.Target())
	}
	return farKafka{startKafkaAt(t, name, at), line, kgo.Dialer(at.dialer)}
}

// unfence removes what a hawser has left on the source.
func (k farKafka) unfence(t *testing.T) {
	admin := kadm.NewClient(k.client)
	_, err := admin.DeleteACLs(t.Context(), kadm.NewACLs().AnyResource().Deny().DenyHosts().Operations().ResourcePatternType(kadm.ACLPatternAny))
	topics, again := admin.ListTopics(t.Context())
	if err := errors.Join(err, again); err != nil {
		t.Fatal(err)
	}
	for _, name := range topics.Names() {
		if strings.Contains(name, "hawser") {
			deleteTopic(t, k.client, name)
		}
	}
}

// command runs a command of the broker's own binary, and returns its output.
func (h *hawser) command(t *testing.T, line string) string {
	url, _, _ := strings.Cut(h.cluster, "/kafka/")
	out, _ := exec.CommandContext(t.Context(), h.cmd.Path, append(strings.Fields(line), "--url", url)...).CombinedOutput()
	return string(out)
}

// TestPauseOfWrites measures how long no cluster accepts writes, with Apache Kafka 50 ms away. Each topic comes with 2 groups and 25 ACLs.
func TestPauseOfWrites(t *testing.T) {
	const quiet = 5 // seconds, the default of promote.quiet.ms
	k := startFarKafka(t)
	names := fillForFailover(t, k.client, envInt(t, "HAWSER_BENCH_TOPICS", 1000))
	m := sideBySide(t, bothVersions, []string{pauseSeconds, commandSeconds}, func(t *testing.T, program string) figures {
		defer k.unfence(t)
		return k.plannedFailover(t, binaryOf(t, program), names)
	})
	atMost(t, pauseSeconds, m.of(thisVersion, pauseSeconds), quiet+1)
}

const pauseSeconds, commandSeconds = "seconds without writes", "seconds of the command"

// plannedFailover also counts the round trips of all connections during the command. Those include fetches and periodic syncs.
func (k farKafka) plannedFailover(t *testing.T, binary string, names []string) (f figures) {
	topics, line := len(names), k.line
	line.Set(0, lineWindow)
	commitForAll(t, k.client, names, 0)
	h := startBinary(t, binary, "", authorizer, "super.users=User:ANONYMOUS", profilesOn)
	defer h.remove()
	run := func(command string) string { return h.command(t, command) }
	created := run("link create prod --protect --source-bootstrap-server " + k.bootstrap)
	eventuallyAsked(t, 10*time.Minute, "the link has all topics and ACLs", func(context.Context) (bool, string) {
		time.Sleep(2 * time.Second) // the lists are work for the broker
		return strings.Count(run("mirror list"), "ACTIVE") >= topics && strings.Count(run("acl list"), "User:app-") == 25*topics, created
	})
	syncDisk(t)
	line.Set(farAway, lineWindow)

	// One writer for the topic that is fenced first, and one for the topic that opens last.
	var lastThere, firstHere time.Time
	var cpu float64
	var writers sync.WaitGroup
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer writers.Wait()
	defer cancel()
	writes := func(c *kgo.Client, topic string) bool {
		time.Sleep(20 * time.Millisecond)
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("probe")}).FirstErr() == nil
	}
	toKafka := client(t, k.bootstrap, k.near, kgo.DisableIdempotentWrite())
	toHawser := client(t, h.kafka, kgo.DisableIdempotentWrite())
	writers.Go(func() {
		for writes(toKafka, names[0]) {
			lastThere = time.Now()
		}
		defer h.profileAfter(t, 0, "pause")()
		fenced := cpuSeconds(t, h.pid())
		for ctx.Err() == nil && !writes(toHawser, names[topics-1]) {
		}
		firstHere = time.Now()
		cpu = cpuSeconds(t, h.pid()) - fenced
	})
	commitForAll(t, k.client, names, 1)
	begun, before := time.Now(), line.Trips()
	out := run("link failover prod --yes")
	took, trips := time.Since(begun), line.Trips()-before
	if !strings.Contains(out, "FAILED OVER") {
		t.Fatalf("%s\n%s", out, h.tail())
	}
	writers.Wait()
	f.add(pauseSeconds, firstHere.Sub(lastThere).Seconds())
	f.add(commandSeconds, took.Seconds())
	f.add("CPU seconds in the pause", cpu)
	f.add("round trips", float64(trips))

	want, _ := landed(ctx, k.client, names[0], 1)
	if got, err := landed(ctx, h.client, names[0], 1); got != want || err != nil {
		t.Errorf("hawser has %d of %d records: %v", got, want, err)
	}
	for n := range 2 * topics {
		offsets, err := kadm.NewClient(h.client).FetchOffsets(ctx, fmt.Sprint("group-", n))
		if got, _ := offsets.Lookup(names[n%topics], 0); got.At != 1 {
			t.Fatalf("group %d is at %d: %v", n, got.At, err)
		}
	}
	return f
}

// fillForFailover creates topics with one record and 25 ACLs each.
func fillForFailover(t *testing.T, c *kgo.Client, topics int) (names []string) {
	admin := kadm.NewClient(c)
	admin.SetTimeoutMillis(120_000)
	var users []string
	for n := range 25 {
		users = append(users, fmt.Sprint("User:app-", n))
	}
	for n := range topics {
		names = append(names, fmt.Sprintf("events-%04d", n))
	}
	allow := func(b *kadm.ACLBuilder) {
		results, err := admin.CreateACLs(t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral))
		if err != nil || results[0].Err != nil {
			t.Fatal(results, err)
		}
	}
	allow(kadm.NewACLs().Allow("User:ANONYMOUS").Topics("*").Operations(kadm.OpAll))
	for some := range slices.Chunk(names, 100) {
		if created, err := admin.CreateTopics(t.Context(), 1, 1, nil, some...); err != nil || created.Error() != nil {
			t.Fatal(err, created.Error())
		}
		allow(kadm.NewACLs().Allow(users...).Topics(some...).Operations(kadm.OpRead))
	}
	eventuallyAsked(t, startWithin, "each topic has a record", func(ctx context.Context) (bool, string) {
		var records []*kgo.Record
		for _, name := range names {
			records = append(records, &kgo.Record{Topic: name, Value: []byte("one")})
		}
		err := c.ProduceSync(ctx, records...).FirstErr()
		return err == nil, fmt.Sprint(err)
	})
	return names
}

// commitForAll commits an offset for two groups on each topic.
func commitForAll(t *testing.T, c *kgo.Client, topics []string, offset int64) {
	var commits errgroup.Group
	commits.SetLimit(16)
	for n := range 2 * len(topics) {
		commits.Go(func() error {
			var offsets kadm.Offsets
			offsets.AddOffset(topics[n%len(topics)], 0, offset, -1)
			return kadm.NewClient(c).CommitAllOffsets(t.Context(), fmt.Sprint("group-", n), offsets)
		})
	}
	if err := commits.Wait(); err != nil {
		t.Fatal(err)
	}
}
