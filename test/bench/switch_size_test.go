//go:build bench

package bench

import (
	"context"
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

// TestPauseOfWrites measures how long no cluster accepts writes, with Apache Kafka 50 ms away. Each topic comes with 2 groups and 25 ACLs.
func TestPauseOfWrites(t *testing.T) {
	const goal = 10 * time.Second
	large := envInt(t, "HAWSER_BENCH_TOPICS", 1000)
	var trips []int
	for _, topics := range []int{large / 10, large} {
		t.Run(fmt.Sprint(topics), func(t *testing.T) {
			pause, n := plannedFailover(t, topics)
			trips = append(trips, n)
			if pause > goal {
				t.Errorf("writes were blocked for %v, and the goal is %v", pause, goal)
			}
		})
	}
	if len(trips) == 2 && trips[1] > 2*trips[0] {
		t.Errorf("ten times the size needs %d round trips instead of %d, and the goal is twice as many", trips[1], trips[0])
	}
}

// plannedFailover returns the pause, and the round trips of all connections during the command. Those include fetches and periodic syncs.
func plannedFailover(t *testing.T, topics int) (pause time.Duration, trips int) {
	const authorizer, window = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", 4 << 20
	line, err := distance.New("", 0, window)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(line.Close)
	at := here
	at.line = line
	at.more = authorizer + "\nallow.everyone.if.no.acl.found=true\nlog.index.size.max.bytes=100000\nbroker.session.timeout.ms=120000\n"
	at.dialer = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return here.dialer(ctx, network, line.Target())
	}
	k := startKafkaAt(t, "source", at)
	names := fillForFailover(t, k.client, topics)
	commitForAll(t, k.client, names, 0)

	h := startHawser(t, "", authorizer, "super.users=User:ANONYMOUS", profilesOn)
	url, _, _ := strings.Cut(h.cluster, "/kafka/")
	run := func(command string) string {
		out, _ := exec.CommandContext(t.Context(), hawserBinary(t), append(strings.Fields(command), "--url", url)...).CombinedOutput()
		return string(out)
	}
	created := run("link create prod --protect --source-bootstrap-server " + k.bootstrap)
	eventuallyAsked(t, 10*time.Minute, "the link has all topics and ACLs", func(context.Context) (bool, string) {
		time.Sleep(2 * time.Second) // the lists are work for the broker
		return strings.Count(run("mirror list"), "ACTIVE") >= topics && strings.Count(run("acl list"), "User:app-") == 25*topics, created
	})
	line.Set(50*time.Millisecond, window)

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
	toKafka := client(t, k.bootstrap, kgo.Dialer(at.dialer), kgo.DisableIdempotentWrite())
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
	trips = line.Trips() - before
	if !strings.Contains(out, "FAILED OVER") {
		t.Fatalf("%s\n%s", out, h.tail())
	}
	writers.Wait()
	pause = firstHere.Sub(lastThere)
	fmt.Printf("%s%d topics: writes blocked for %.1f s, command %.1f s, %d round trips, %.1f CPU seconds in the pause, load %.1f\n", out, topics, pause.Seconds(),
		time.Since(begun).Seconds(), trips, cpu, load())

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
	return pause, trips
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
