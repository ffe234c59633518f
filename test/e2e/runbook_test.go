//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

// runbookStep is a block of commands, or a manual step.
type runbookStep struct{ commands, byHand string }

var runbookBold = regexp.MustCompile(`^\d+\. \*\*(.+)\.\*\*$`)

const migrationGuide = "migrate.md"

const offsetsArriveStep = "Wait until the status says that its offsets are copied"

func (h *Hawser) awaitOffsets(group string) {
	h.t.Helper()
	arrived := regexp.MustCompile(`offsets are copied: [^.]*\b` + group + `\b`)
	eventually.Within(h.t, 3*time.Minute, "the offsets of "+group+" have arrived", func() (bool, string) {
		out, _ := h.CLI("link", "status", "prod")
		return arrived.MatchString(out), out
	})
}

// migrationNames turns the example of that guide into variables.
var migrationNames = strings.NewReplacer("broker-1:9092", "$A", "hawser-1:9092", "$B", "'*'", `"$TOPICS"`, "orders", "$TOPIC", "billing", "$GROUP",
	"User:shop", "User:$TEAM", "clicks", "$SHARED")

// readWalk reads the steps of one section of a page in docs.
func readWalk(t *testing.T, page, title string) []runbookStep {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(text), "\n## "+title+"\n")
	if !found {
		t.Fatalf("docs/%s has no section %q", page, title)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var steps []runbookStep
	block := ""
	for line := range strings.Lines(section) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case block != "" && line == "```":
			block = ""
		case line == "```sh" || line == "```console" || line == "```" && page == migrationGuide:
			block = line
			steps = append(steps, runbookStep{})
		case block == "```console" && !strings.HasPrefix(line, "$ "):
		case block != "":
			steps[len(steps)-1].commands += strings.TrimPrefix(line, "$ ") + "\n"
		default:
			if bold := runbookBold.FindStringSubmatch(line); bold != nil {
				steps = append(steps, runbookStep{byHand: bold[1]})
			}
		}
	}
	return steps
}

// runbookVariables returns the addresses of the source A and of hawser B, and more.
func runbookVariables(a string, b *Hawser, more ...string) []string {
	return append([]string{"A=" + a, "B=" + b.Kafka, "HAWSER_REST_URL=" + b.HTTP}, more...)
}

// walkPage runs the commands of a section of a page in docs. For a manual step, it calls the function with that name.
//
// It returns the output of the commands.
func walkPage(t *testing.T, page, title string, variables []string, byHand map[string]func()) string {
	t.Helper()
	s := newShell(t)
	s.addKafkaTool("kafka-consumer-groups.sh", groupsTool)
	s.env = append(s.env, variables...)
	var printed strings.Builder
	for _, step := range readWalk(t, page, title) {
		if step.byHand != "" {
			do := byHand[step.byHand]
			if do == nil {
				t.Fatalf("docs/%s says %q, which this test does not know", page, step.byHand)
			}
			do()
			delete(byHand, step.byHand)
			continue
		}
		if page == migrationGuide {
			step.commands = migrationNames.Replace(step.commands)
		}
		ctx, cancel := context.WithTimeout(testContext(t), 5*time.Minute)
		cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", step.commands)
		cmd.Dir, cmd.Env = s.dir, s.env
		out, err := cmd.CombinedOutput()
		cancel()
		if err != nil {
			t.Fatalf("%v:\n%s\n%s", err, step.commands, out)
		}
		t.Logf("%s%s", step.commands, out)
		printed.Write(out)
	}
	for left := range byHand {
		t.Errorf("docs/%s does not say %q any more", page, left)
	}
	return printed.String()
}

// shop is the load during a procedure: producers of the topic orders, and the group billing.
type shop struct {
	t       *testing.T
	login   []kgo.Opt  // of its clients, if the Kafka needs one
	mu      sync.Mutex // guards what follows
	written map[string]bool
	read    map[string]int
	n       int
	stop    map[string]func() // by producers, consumers
}

func openShop(t *testing.T) *shop {
	return &shop{t: t, written: map[string]bool{}, read: map[string]int{}, stop: map[string]func(){}}
}

// run runs something until it is stopped by its name, or by the end of the test.
func (s *shop) run(name string, work func(context.Context)) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(testContext(s.t))
	done := make(chan struct{})
	go func() { defer close(done); work(ctx) }()
	s.stop[name] = sync.OnceFunc(func() { cancel(); <-done })
	s.t.Cleanup(s.stop[name])
}

func (s *shop) client(bootstrap string, options ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	return Client(s.t, bootstrap, append(options, s.login...)...)
}

// produce writes to orders, and retries refused records as an application must.
func (s *shop) produce(bootstrap string) {
	s.t.Helper()
	// Without the second option a record whose answer got lost with its broker is waited for without end.
	client := s.client(bootstrap, kgo.RecordDeliveryTimeout(3*time.Second), kgo.AllowIdempotentProduceCancellation())
	s.run("producers", func(ctx context.Context) {
		for ctx.Err() == nil {
			s.mu.Lock()
			s.n++
			value := fmt.Sprintf("order-%d", s.n)
			s.mu.Unlock()
			err := client.ProduceSync(context.WithoutCancel(ctx), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr()
			if err == nil {
				s.mu.Lock()
				s.written[value] = true
				s.mu.Unlock()
			}
			backoff.Sleep(ctx, 60*time.Millisecond) // on a busy machine, a failback copies only about 50 batches per second
		}
	})
	s.flows("orders are written", func() int { return len(s.written) })
}

// consume reads orders in the group, commits, and leaves the group.
func (s *shop) consume(bootstrap string) {
	s.t.Helper()
	s.consumeWith(s.client(bootstrap, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())))
}

func (s *shop) consumeWith(client *kgo.Client) {
	s.run("consumers", func(ctx context.Context) {
		defer client.CloseAllowingRebalance()
		for {
			fetches := client.PollFetches(ctx)
			s.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { s.read[string(r.Value)]++ })
			s.mu.Unlock()
			end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
			err := client.CommitUncommittedOffsets(end)
			cancel()
			if err != nil {
				s.t.Logf("commit: %v", err)
			}
			if ctx.Err() != nil {
				return
			}
		}
	})
}

// reads waits until orders are read again.
func (s *shop) reads() {
	s.t.Helper()
	s.flows("orders are read", func() int { return len(s.read) })
}

func (s *shop) flows(what string, count func() int) {
	s.t.Helper()
	locked := func() int { s.mu.Lock(); defer s.mu.Unlock(); return count() }
	before := locked()
	eventually.Within(s.t, time.Minute, what, func() (bool, string) { return locked() > before+5, fmt.Sprint(locked()) })
}

// settle waits until all that was written is read, and expects nothing read more than so many times.
func (s *shop) settle(most int) {
	s.t.Helper()
	eventually.Within(s.t, time.Minute, "every acknowledged order is read", func() (bool, string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		left := 0
		for value := range s.written {
			if s.read[value] == 0 {
				left++
			}
		}
		return left == 0, fmt.Sprintf("%d of %d are not", left, len(s.written))
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for value, times := range s.read {
		if times > most {
			s.t.Errorf("%s was read %d times", value, times)
		}
	}
}

// keepOnly forgets the records that a cluster lacks. They were lost with the other cluster, as the manual says.
func (s *shop) keepOnly(bootstrap string) {
	s.t.Helper()
	var there []string
	for _, r := range visible(s.t, bootstrap, "orders", 0) {
		there = append(there, string(r.Value))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := 0
	for value := range s.written {
		if !slices.Contains(there, value) {
			delete(s.written, value)
			lost++
		}
	}
	s.t.Logf("%d of %d acknowledged orders were not mirrored yet", lost, lost+len(s.written))
}

// do runs one command line of the procedure.
func do(list ...func()) func() {
	return func() {
		for _, one := range list {
			one()
		}
	}
}

// runbookKafka is a stock Kafka with an empty topic orders.
func runbookKafka(t *testing.T) *Kafka {
	t.Helper()
	k := GuardedKafka(t)
	client := Client(t, k.Bootstrap())
	admin := kadm.NewClient(client)
	if rs, err := admin.DeleteTopics(testContext(t), "orders"); err == nil && rs.Error() == nil {
		eventually.Within(t, time.Minute, "the topic of another walk is gone", func() (bool, string) {
			list, err := admin.ListTopics(testContext(t), "orders")
			return err == nil && !list.Has("orders"), fmt.Sprint(err)
		})
	}
	CreateTopic(t, Client(t, k.Bootstrap()), "orders", 1, 1, nil)
	t.Cleanup(func() { // a promotion leaves its fence
		fence := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations().Allow().AllowHosts().Deny().DenyHosts()
		if _, err := admin.DeleteACLs(context.Background(), fence); err != nil {
			t.Error(err)
		}
	})
	return k
}

// TestRunbook_Migrate changes over with clients at work: nothing is lost, nothing read twice.
func TestRunbook_Migrate(t *testing.T) {
	// Not parallel: the guide fixes the names of its topic and its group on the shared Kafka.
	k, h, s := runbookKafka(t), StartHawser(t, "--set", "quota.window.num=3"), openShop(t)
	s.produce(k.Bootstrap())
	s.consume(k.Bootstrap())
	s.reads()
	names := runbookVariables(k.Bootstrap(), h, "TOPICS=orders", "TOPIC=orders", "GROUP=billing")
	walkPage(t, "migrate.md", "Mirror the topics", names, nil)
	walkPage(t, "migrate.md", "Move one consumer group", names, map[string]func(){
		"Stop the group's consumers on Kafka":   func() { s.stop["consumers"]() },
		offsetsArriveStep:                       func() { h.awaitOffsets("billing") },
		"Start the group's consumers on hawser": do(func() { s.consume(h.Kafka) }, s.reads),
	})
	walkPage(t, "migrate.md", "Move a topic", names, map[string]func(){
		"Stop the producers":            func() { s.stop["producers"]() },
		"Start the producers on hawser": func() { s.produce(h.Kafka) },
	})
	s.reads()
	s.stop["producers"]()
	s.settle(1)
}

// TestRunbook_FailOver loses the source under load. Mirrored records stay, and no consumer skips one.
func TestRunbook_FailOver(t *testing.T) {
	t.Parallel()
	a, b, s := StartHawser(t), StartHawser(t), openShop(t)
	CreateTopic(t, Client(t, a.Kafka), "orders", 1, 1, nil)
	s.produce(a.Kafka)
	s.consume(a.Kafka)
	s.reads()
	b.says(0, "link create prod --sync-groups * --source-bootstrap-server "+a.Kafka)
	b.says(0, "mirror create orders --link prod --wait")
	walkPage(t, "failover.md", "Fail over single topics", runbookVariables(a.Kafka, b), map[string]func(){
		"Make sure that Kafka is down": do(s.reads, a.Kill, func() { s.stop["producers"]() }, func() { s.stop["consumers"]() }),
		"Move the consumers to hawser": do(func() { s.keepOnly(b.Kafka) }, func() { s.consume(b.Kafka) }),
		"Move the producers to hawser": func() { s.produce(b.Kafka) },
	})
	s.reads()
	s.stop["producers"]()
	s.settle(2)
}

// TestRunbook_Reverse reverses source and mirror, and reverses them back, with clients that go along.
func TestRunbook_Reverse(t *testing.T) {
	t.Parallel()
	a, b, s := StartHawser(t), StartHawser(t), openShop(t)
	CreateTopic(t, Client(t, a.Kafka), "orders", 1, 1, nil)
	s.produce(a.Kafka)
	s.consume(a.Kafka)
	s.reads()
	walkPage(t, "two-clusters.md", "Link two hawser clusters", runbookVariables(a.Kafka, b), nil)
	walkPage(t, "two-clusters.md", "Reverse", runbookVariables(a.Kafka, b), map[string]func(){
		"Move the producers to B": do(func() { s.stop["producers"]() }, func() { s.produce(b.Kafka) }),
		"Move the consumers to B": do(func() { s.stop["consumers"]() }, func() { s.consume(b.Kafka) }, s.reads),
		"Move the producers to A": do(func() { s.stop["producers"]() }, func() { s.produce(a.Kafka) }),
	})
	s.reads()
	s.stop["producers"]()
	s.settle(3)
	SameAll(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1)
}

// cutOff is a hawser whose link's listener is behind a proxy; clients of the site itself have another.
func cutOff(t *testing.T) (h *Hawser, linkAddress string, proxy *Proxy) {
	t.Helper()
	ports, err := freePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	proxy = NewProxy(t, fmt.Sprintf("127.0.0.1:%d", ports[1]))
	file := filepath.Join(t.TempDir(), "server.properties")
	text := fmt.Sprintf(`listeners=PLAINTEXT://127.0.0.1:%d,LINKS://127.0.0.1:%d
advertised.listeners=PLAINTEXT://127.0.0.1:%d,LINKS://%s
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LINKS:PLAINTEXT
`, ports[0], ports[1], ports[0], proxy.Addr())
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return StartHawser(t, "--config", file), proxy.Addr(), proxy
}

// TestRunbook_Restore cuts a site off, lets both be written to, and makes the first one a mirror and then the source again.
func TestRunbook_Restore(t *testing.T) {
	t.Parallel()
	a, links, proxy := cutOff(t)
	b, s := StartHawser(t), openShop(t)
	CreateTopic(t, Client(t, a.Kafka), "orders", 1, 1, nil)
	s.produce(a.Kafka)
	walkPage(t, "two-clusters.md", "Link two hawser clusters", runbookVariables(links, b), nil)
	printed := walkPage(t, "two-clusters.md", "Restore", runbookVariables(links, b), map[string]func(){
		"A is down": func() {
			s.stop["producers"]()
			WaitCaughtUp(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1, time.Minute)
			proxy.Refuse()
			produce(t, Client(t, a.Kafka), texts("orders", "cut-off", 0, 3)...)
		},
		"Start the producers on B": func() { s.produce(b.Kafka) },
		"A is back":                proxy.Allow,
		"Stop the producers":       func() { s.stop["producers"]() },
		"Start the producers on A": func() { s.produce(a.Kafka) },
	})
	for i := range 3 {
		if want := fmt.Sprintf("cut-off-%d", i); !strings.Contains(printed, want) {
			t.Errorf("the quarantine was not shown to have %s", want)
		}
	}
	s.stop["producers"]()
	WaitCaughtUp(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1, time.Minute)
	SameAll(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1)
	before := len(s.written)
	s.keepOnly(a.Kafka)
	if len(s.written) != before {
		t.Errorf("%d acknowledged orders are gone", before-len(s.written))
	}
}
