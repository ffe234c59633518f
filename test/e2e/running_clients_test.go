//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

// fleetGap is failover.offset.gap. Without it, a consumer that checks no leader epochs skips the records that replace lost ones.
const fleetGap = 100_000

// fleet is applications that keep running while their topics move, and the records that they read.
type fleet struct {
	t        *testing.T
	kinds    []appKind
	apps     []*runningApp
	fed      int // the next number for the topic in
	stopFeed func()
	// stuck has the roles that did not continue after a move, by application.
	stuck map[string][]string
	// mayHang has the roles that get less time, because the table says that they need a restart.
	mayHang map[string][]string
}

// noColumn is for applications that are not in the table.
const noColumn = -1

// newFleet creates the topics. Each group starts at the beginning.
func newFleet(t *testing.T, kinds []appKind, column int, bootstrap string) *fleet {
	admin := Client(t, bootstrap)
	CreateTopic(t, admin, "in", 2, 1, nil)
	for _, kind := range kinds {
		CreateTopic(t, admin, kind.name+"-out", 2, 1, nil)
		CreateTopic(t, admin, kind.name+"-txn", 2, 1, nil)
		if kind.shares() {
			setShareStarts(t, admin, kind.name, "in", 0, 0)
			continue
		}
		offsets := kadm.Offsets{}
		offsets.AddOffset("in", 0, 0, -1)
		offsets.AddOffset("in", 1, 0, -1)
		eventually.Within(t, time.Minute, "the group has offsets", func() (bool, error) {
			err := kadm.NewClient(admin).CommitAllOffsets(testContext(t), kind.name, offsets)
			return err == nil, err
		})
	}
	admin.Close()
	f := &fleet{t: t, kinds: kinds, stuck: map[string][]string{}, mayHang: map[string][]string{}, stopFeed: func() {}}
	if os.Getenv("HAWSER_UPDATE") == "" && column != noColumn {
		for _, kind := range kinds {
			f.mayHang[kind.name] = documented(t, kind, column)
		}
	}
	return f
}

func (k appKind) shares() bool { return slices.Contains(k.roles, roleShare) }

// kafkaFor starts a Kafka that has the groups of these applications.
func kafkaFor(t *testing.T, kinds []appKind) *Kafka {
	if slices.ContainsFunc(kinds, appKind.shares) {
		return NewKafka(t, newestOptions())
	}
	return NewKafka(t, KafkaOptions{Brokers: 1})
}

// mirror mirrors all topics that are not mirrored yet, and returns the names of all.
func (f *fleet) mirror(from string, h *Hawser) []string {
	source, mirror := Client(f.t, from, kgo.ClientID("hawser-cli")), Client(f.t, h.Kafka, kgo.ClientID("hawser-cli"))
	defer source.Close()
	defer mirror.Close()
	topics, err := kadm.NewClient(source).ListTopics(testContext(f.t))
	fatal(f.t, err)
	for _, name := range topics.Names() {
		if status, _ := h.Call("GET", h.path("/links/dr/mirrors/%s", name), nil); status == 404 {
			h.CreateMirror("dr", name)
		}
	}
	for _, name := range topics.Names() {
		eventually.Within(f.t, time.Minute, name+" has caught up once", func() (bool, any) {
			rpo, known := h.Metric("hawser_mirror_rpo_seconds", `topic="`+name+`"`)
			return known, rpo
		})
	}
	for _, kind := range f.kinds {
		eventually.Within(f.t, time.Minute, "the offsets of "+kind.name+" are synced", func() (bool, any) {
			if kind.shares() {
				return len(shareStarts(f.t, mirror, kind.name, "in")) == 2, nil
			}
			return committed(f.t, mirror, kind.name, "in") >= 0, nil
		})
	}
	return topics.Names()
}

// start starts the applications, and waits until all roles work.
func (f *fleet) start(bootstrap, feed string) {
	f.feed(feed)
	for _, kind := range f.kinds {
		f.apps = append(f.apps, startApp(f.t, kind, bootstrap))
	}
	// Four JVMs start at once, which takes minutes on a busy machine.
	f.await(time.Now(), 0, 5*time.Minute)
	if len(f.stuck) > 0 {
		f.t.Fatalf("these do not start: %v", f.stuck)
	}
}

// feed writes numbers to the topic in. The first ones are there before it returns, so that a consumer that jumps to the end misses them.
func (f *fleet) feed(bootstrap string) (first int) {
	f.stopFeed()
	client := producerFor(f.t, bootstrap, kgo.RecordDeliveryTimeout(time.Minute), kgo.AllowIdempotentProduceCancellation())
	next := func() *kgo.Record {
		f.fed++
		return &kgo.Record{Topic: "in", Partition: int32(f.fed % 2), Key: fmt.Append(nil, f.fed%2), Value: fmt.Append(nil, f.fed)}
	}
	first = f.fed + 1
	produce(f.t, client, next(), next(), next(), next())
	ctx, cancel := context.WithCancel(f.t.Context())
	var feeding sync.WaitGroup
	feeding.Go(func() {
		for ; ctx.Err() == nil; backoff.Sleep(ctx, appPause) {
			client.ProduceSync(ctx, next()) // the checks read what has arrived
		}
	})
	f.stopFeed = sync.OnceFunc(func() { cancel(); feeding.Wait(); client.Close() })
	f.t.Cleanup(f.stopFeed)
	return first
}

// progress returns when a role first got on after a move, once it has done so several times. Consumers must have read a number from first on.
func (a *runningApp) progress(role string, moved time.Time, first int) (at time.Time, failure string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var times []time.Time
	var partitions [2]bool
	for n, at := range a.done[role] {
		if at.After(moved) && (n >= first || role == roleProducer || role == roleTransactions) {
			times, partitions[n%2] = append(times, at), true
		}
	}
	if len(times) < 10 || !partitions[0] || !partitions[1] {
		return time.Time{}, a.failed[role]
	}
	return slices.MinFunc(times, time.Time.Compare), a.failed[role]
}

// await waits until each role has continued or failed, and notes those that have not continued.
func (f *fleet) await(moved time.Time, first int, patience time.Duration) {
	begun := time.Now()
	var took []string
	defer func() {
		f.t.Logf("these continue after %s: %s", moved.Format("15:04:05.000"), strings.Join(took, ", "))
	}()
	for _, a := range f.apps {
		for _, role := range a.roles {
			if slices.Contains(f.stuck[a.name], role) {
				continue
			}
			deadline := begun.Add(patience)
			if !slices.Contains(f.mayHang[a.name], role) {
				deadline = deadline.Add(patience) // the clients' own timeouts add up to about one patience
			}
			at, failure := a.progress(role, moved, first)
			for ; at.IsZero() && failure == "" && time.Now().Before(deadline); at, failure = a.progress(role, moved, first) {
				backoff.Sleep(f.t.Context(), 100*time.Millisecond)
			}
			if failure == "" && !at.IsZero() {
				took = append(took, fmt.Sprint(a.name, " ", role, " ", at.Sub(moved).Round(time.Millisecond)))
				continue
			}
			f.stuck[a.name] = append(f.stuck[a.name], role)
			a.mu.Lock()
			f.t.Logf("%s, %s: %s. It said:\n%s", a.name, role, cmp.Or(failure, "hangs"), strings.Join(a.said, "\n"))
			a.mu.Unlock()
		}
	}
}

// numbers returns the committed numbers of a topic in their order, and the first one after the gap of a failover, by partition.
func (f *fleet) numbers(bootstrap, topic string) (list [2][]int, after [2]int) {
	for p := range list {
		after[p] = math.MaxInt
		for _, r := range visible(f.t, bootstrap, topic, int32(p)) {
			n, err := strconv.Atoi(string(r.Value))
			fatal(f.t, err)
			list[p] = append(list[p], n)
			if r.Offset >= fleetGap {
				after[p] = min(after[p], n)
			}
		}
	}
	return list, after
}

// check compares what the applications have done with the topics on a cluster. lost returns from when on acknowledged records of a topic
// may be missing. Consumers that have skipped records count as stuck.
func (f *fleet) check(bootstrap string, lost func(topic string) time.Time) {
	f.stopFeed()
	in, _ := f.numbers(bootstrap, "in")
	for _, a := range f.apps {
		for _, role := range a.roles {
			done := a.doneBy(role)
			switch {
			case role == roleProducer:
				f.checkWritten(bootstrap, a.name+"-out", done, lost, func(n, p int) bool { return n%2 == p })
			case role == roleTransactions:
				f.checkWritten(bootstrap, a.name+"-txn", done, lost, func(int, int) bool { return true })
			case role == roleShare && len(f.stuck[a.name]) == 0: // it gets records in any order
				eventually.Within(f.t, 2*time.Minute, a.name+" has got each record", func() (bool, any) {
					a.mu.Lock()
					defer a.mu.Unlock()
					unread := slices.DeleteFunc(slices.Concat(in[:]...), func(n int) bool { return !a.done[role][n].IsZero() })
					return len(unread) == 0, unread
				})
			case skips(in, done):
				f.t.Logf("%s, %s: has skipped records", a.name, role)
				f.stuck[a.name] = append(slices.DeleteFunc(f.stuck[a.name], func(one string) bool { return one == role }), role+" skips")
			case role == roleGroup && !slices.Contains(f.stuck[a.name], role) && !slices.Contains(f.mayHang[a.name], role):
				// A member that has kept its old coordinator reads until its session ends. One that the manual tells to restart can read until
				// its next heartbeat fails, and never commit.
				admin := Client(f.t, bootstrap)
				_, end := Ends(f.t, admin, "in", 0)
				waitCommitted(f.t, admin, a.name, "in", end)
			case role == roleStreams && lost == nil && len(f.stuck[a.name]) == 0:
				eventually.Within(f.t, time.Minute, "Kafka Streams has copied each record once", func() (bool, any) {
					out, _ := f.numbers(bootstrap, a.name+"-out")
					got, want := slices.Sorted(slices.Values(slices.Concat(out[:]...))), slices.Sorted(slices.Values(slices.Concat(in[:]...)))
					lacking := slices.DeleteFunc(slices.Clone(want), func(n int) bool { return slices.Contains(got, n) })
					return slices.Equal(got, want), fmt.Sprintf("%d copies of %d records, without %v", len(got), len(want), lacking)
				})
			}
		}
	}
}

// skips reports whether a record is unread although a later one of its partition was read.
func skips(in [2][]int, read map[int]time.Time) bool {
	return slices.ContainsFunc(in[:], func(numbers []int) bool {
		unread := slices.IndexFunc(numbers, func(n int) bool { return read[n].IsZero() })
		return unread >= 0 && slices.ContainsFunc(numbers[unread:], func(n int) bool { return !read[n].IsZero() })
	})
}

func (f *fleet) checkWritten(bootstrap, topic string, acked map[int]time.Time, lost func(string) time.Time, belongs func(n, p int) bool) {
	var from time.Time
	if lost != nil {
		from = lost(topic)
	}
	// Kafka writes the markers of a transaction after its response.
	eventually.Within(f.t, time.Minute, "each acknowledged record is in "+topic+" once, in order", func() (bool, string) {
		all, after := f.numbers(bootstrap, topic)
		for p, numbers := range all {
			if !slices.IsSorted(numbers) || len(slices.Compact(slices.Clone(numbers))) != len(numbers) {
				f.t.Fatalf("partition %d of %s has %v", p, topic, numbers)
			}
			for n, at := range acked {
				// The markers of the last transaction before the RPO can come later, so the failover aborts it and says so.
				late := strings.HasSuffix(topic, "-txn") && (acked[n+1].IsZero() || acked[n+1].After(from))
				excused := lost != nil && (at.After(from) || late) && n < after[p]
				if _, is := slices.BinarySearch(numbers, n); belongs(n, p) && !is && !excused {
					return false, fmt.Sprintf("partition %d lacks %d, which was acknowledged at %v", p, n, at)
				}
			}
		}
		return true, ""
	})
}

var syncedGroups = map[string]string{"consumer.offset.sync.enable": "true", "consumer.offset.group.filters": everyGroup}

func withConfigs(base map[string]string, pairs ...string) map[string]string {
	all := maps.Clone(base)
	for pair := range slices.Chunk(pairs, 2) {
		all[pair[0]] = pair[1]
	}
	return all
}

// sendsClients waits until a link sends clients to a side.
func (h *Hawser) sendsClients(link, side string) {
	h.t.Helper()
	h.linkIs(link, map[string]string{"client_target": side})
}

// throughFailover loses a stock Kafka under running applications. Both clusters have a broker with the ID 1.
func throughFailover(t *testing.T, kinds []appKind, column int, signal syscall.Signal, patience time.Duration) map[string][]string {
	k, h, address := kafkaFor(t, kinds), StartHawser(t), ports.Address(t)
	f := newFleet(t, kinds, column, k.Bootstrap())
	h.CreateLink("dr", k.Bootstrap(), withConfigs(syncedGroups, "client.bootstrap.listener", address, "failover.offset.gap", fmt.Sprint(fleetGap)))
	h.sendsClients("dr", "SOURCE")
	f.start(address, k.Bootstrap())
	topics := f.mirror(k.Bootstrap(), h)
	h.alter("dr", map[string]string{"cluster.link.paused": "true"}) // so consumers and producers get ahead of the mirror topics
	h.WaitStatus("dr", "in", "LINK_PAUSED", time.Minute)
	f.await(time.Now(), 0, patience)
	f.stopFeed()
	fatal(t, k.nodes[0].process.cmd.Process.Signal(signal))
	commanded := time.Now()
	h.Command("dr", "failover", topics...)
	h.sendsClients("dr", "HERE")
	f.await(commanded, f.feed(h.Kafka), patience)
	f.check(h.Kafka, func(topic string) time.Time {
		var rpo float64
		for _, partition := range []string{`partition="0"`, `partition="1"`} {
			one, known := h.Metric("hawser_mirror_stop_rpo_seconds", `topic="`+topic+`"`, partition)
			rpo = max(rpo, one)
			if !known {
				t.Errorf("the failover of %s reports no RPO", topic)
			}
		}
		return commanded.Add(-time.Duration(rpo * float64(time.Second)))
	})
	return f.stuck
}

// throughReversals moves running applications between two hawser clusters. They know only the address of the first one. The way back waits until
// the sessions of the members that have left have ended.
func throughReversals(t *testing.T, kinds []appKind, reversals int, patience time.Duration) map[string][]string {
	a, b := StartHawser(t), StartHawser(t)
	f := newFleet(t, kinds, columnReversal, a.Kafka)
	configs := withConfigs(syncedGroups, "link.mode", "BIDIRECTIONAL", "client.redirect.listeners", "PLAINTEXT", "reverse.transaction.grace.ms", "600000")
	a.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", b.Kafka))
	b.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", a.Kafka))
	f.start(a.Kafka, a.Kafka)
	topics := f.mirror(a.Kafka, b)
	from, to := b, a
	for range reversals {
		from, to = to, from
		from.sendsClients("dr", "HERE")
		to.sendsClients("dr", "SOURCE")
		to.Command("dr", "reverse-and-start-mirror", topics...)
		eventually.Within(t, 2*time.Minute, "the old source sends its clients away", func() (bool, any) {
			return from.Must("GET", from.path("/links/dr"), nil)["client_target"] == "SOURCE", to.Mirror("dr", "in").Raw
		})
		moved := time.Now()
		f.await(moved, f.feed(to.Kafka), patience)
	}
	f.check(to.Kafka, nil)
	return f.stuck
}

// throughFailback returns topics to a stock Kafka under running applications.
func throughFailback(t *testing.T, kinds []appKind, patience time.Duration) map[string][]string {
	k, h, address := kafkaFor(t, kinds), StartHawser(t), ports.Address(t)
	f := newFleet(t, kinds, columnFailback, k.Bootstrap())
	for _, kind := range kinds {
		if slices.Contains(kind.roles, roleStreams) {
			CreateTopic(t, Client(t, k.Bootstrap()), kind.name+"-KSTREAM-REDUCE-STATE-STORE-0000000001-changelog", 2, 1, map[string]string{"cleanup.policy": "compact"})
		}
	}
	h.CreateLink("dr", k.Bootstrap(), withConfigs(syncedGroups, "client.bootstrap.listener", address, "client.redirect.listeners", "PLAINTEXT"))
	topics := f.mirror(k.Bootstrap(), h)
	h.Command("dr", "failover", topics...)
	h.sendsClients("dr", "HERE")
	f.start(address, h.Kafka)
	h.says(0, "mirror failback --no-lock --dry-run "+strings.Join(topics, " "), "Running clients")
	f.stopFeed()
	h.says(0, "mirror failback --no-lock --wait "+strings.Join(topics, " "))
	h.sendsClients("dr", "SOURCE")
	moved := time.Now()
	f.await(moved, f.feed(k.Bootstrap()), patience)
	f.check(k.Bootstrap(), nil)
	return f.stuck
}

var appPatience = time.Duration(tier.Size("HAWSER_CLIENT_SECONDS", 180, 180)) * time.Second

func TestRunningClients_Failover(t *testing.T) {
	t.Parallel()
	kinds := documentedToContinue(t, quickApps(t), columnKilled)
	expectDocumented(t, quickApps(t), columnKilled, throughFailover(t, kinds, columnKilled, syscall.SIGKILL, appPatience))
}

// Both brokers have the ID 1. Only a failed write would make the producer read the metadata, and it has none.
func TestRunningClients_TheSourceDiesBeforeACommit(t *testing.T) {
	t.Parallel()
	source, h, address := StartHawser(t), StartHawser(t), ports.Address(t)
	CreateTopic(t, Client(t, source.Kafka), "t", 1, 1, nil)
	h.CreateLink("dr", source.Kafka, map[string]string{"client.bootstrap.listener": address})
	h.says(0, "mirror create t --link dr --wait")
	h.sendsClients("dr", "SOURCE")
	producer := producerFor(t, address, kgo.TransactionalID("waiting"), kgo.MetadataMaxAge(time.Hour))
	transact(t, producer, nil, &kgo.Record{Topic: "t", Value: []byte("open")})
	for _, b := range source.brokers() {
		b.Kill()
	}
	h.Command("dr", "failover", "t")
	h.sendsClients("dr", "HERE")
	eventually.Within(t, time.Minute, "the producer has reached its new coordinator", func() (bool, error) {
		err := producer.EndTransaction(testContext(t), kgo.TryAbort)
		if err == nil {
			_, _, err = producer.ProducerID(testContext(t))
		}
		return err == nil, err
	})
	transact(t, producer, new(kgo.TryCommit), &kgo.Record{Topic: "t", Value: []byte("next")})
	if got := values(t, h.Kafka, "t", kgo.ReadCommitted(), 1); !slices.Equal(got, []string{"next"}) {
		t.Errorf("the topic has %q", got)
	}
	// librdkafka waits in the same way, and reads the metadata only if it does not know the coordinator's ID.
	seed := Client(t, h.Kafka, kgo.SoftwareNameAndVersion("librdkafka", "2.11.1")).SeedBrokers()[0]
	for _, unknown := range []bool{true, false} {
		rq := kmsg.NewPtrFindCoordinatorRequest()
		rq.CoordinatorType, rq.CoordinatorKeys = 1, []string{"waiting"}
		rs, err := rq.RequestWith(testContext(t), seed)
		fatal(t, err)
		if at := rs.Coordinators[0]; at.ErrorCode != 0 || (at.NodeID == math.MaxInt32) != unknown {
			t.Errorf("librdkafka gets %+v. Want an unknown ID: %t", at, unknown)
		}
	}
}

func TestRunningClients_Reversal(t *testing.T) {
	t.Parallel()
	expectDocumented(t, quickApps(t), columnReversal, throughReversals(t, documentedToContinue(t, quickApps(t), columnReversal), 1, appPatience))
}

// TestClients_KeepRunning measures the table in docs/switch-clients.md. HAWSER_UPDATE=1 writes the columns that have run.
func TestClients_KeepRunning(t *testing.T) {
	tier.Nightly(t, "it runs six JVMs through each event, and waits for those that hang")
	t.Parallel()
	t.Run("older", func(t *testing.T) { keepRunning(t, append(javaApps(t), quickApps(t)...)) })
	t.Run("newest", func(t *testing.T) { keepRunning(t, newestApps(t)) })
}

func keepRunning(t *testing.T, kinds []appKind) {
	for column, run := range []func(*testing.T) map[string][]string{
		columnKilled: func(t *testing.T) map[string][]string {
			return throughFailover(t, kinds, columnKilled, syscall.SIGKILL, appPatience)
		},
		columnSilent: func(t *testing.T) map[string][]string {
			return throughFailover(t, kinds, columnSilent, syscall.SIGSTOP, appPatience)
		},
		columnReversal: func(t *testing.T) map[string][]string { return throughReversals(t, kinds, 2, appPatience) },
		columnFailback: func(t *testing.T) map[string][]string { return throughFailback(t, kinds, appPatience) },
	} {
		t.Run([]string{"killed", "silent", "reversal", "failback"}[column], func(t *testing.T) {
			if stuck := run(t); os.Getenv("HAWSER_UPDATE") != "" {
				writeColumn(t, kinds, column, stuck)
			} else {
				expectDocumented(t, kinds, column, stuck)
			}
		})
	}
}
