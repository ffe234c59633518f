//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// TestBucket_AMirrorSurvivesALostDisk mirrors a stock Kafka into a bucket, kills hawser, deletes its directory and starts it again.
func TestBucket_AMirrorSurvivesALostDisk(t *testing.T) {
	t.Parallel()
	mirrorAndLoseDisk(t, "lost-disk", bucketArgs(startEtcd(t), startS3(t)))
}

func mirrorAndLoseDisk(t *testing.T, topic string, args []string) {
	w := newPair(t, append(args, "--set", "super.users=User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
	const partitions = 3
	CreateTopic(t, w.source, topic, partitions, 1, nil)
	for p := range int32(partitions) {
		write(t, w.source, topic, p, 2000, "before")
	}
	w.h.CreateMirror("east", topic)
	w.level(topic, partitions)
	CreateTopic(t, w.mirror, "plain", 1, 1, map[string]string{"retention.ms": "123456789"})
	write(t, w.mirror, "plain", 0, 100, "own")
	commit(t, w.mirror, "readers", "plain", 42)
	if text, code := w.h.CLI("acl", "create", "--allow", "--principal", "User:ann", "--operations", "READ", "--topic", "plain"); code != 0 {
		t.Fatalf("create an ACL: %s", text)
	}
	acls, _ := w.h.CLI("acl", "list")

	w.h.LoseDisk()

	w.mirror = Client(t, w.h.Kafka)
	if got := committed(t, w.mirror, "readers", "plain"); got != 42 {
		t.Errorf("the group is at %d, want 42", got)
	}
	if after, _ := w.h.CLI("acl", "list"); after != acls || !strings.Contains(after, "ann") {
		t.Errorf("the ACLs are\n%s\nwere\n%s", after, acls)
	}
	if _, end := Ends(t, w.mirror, "plain", 0); end != 100 {
		t.Errorf("the regular topic ends at %d, want 100", end)
	}
	for p := range int32(partitions) {
		write(t, w.source, topic, p, 500, "after")
	}
	w.level(topic, partitions)
	w.h.WaitStatus("east", topic, "ACTIVE", time.Minute)
	SameAll(t, w.source, w.mirror, topic, partitions)
	if text, code := w.h.CLI("mirror", "verify", topic, "--link", "east"); code != 0 {
		t.Errorf("mirror verify: exit %d\n%s", code, text)
	}
}

// TestBucket_TheAuditLogSurvivesALostDisk stops hawser, deletes its directory and starts it again.
func TestBucket_TheAuditLogSurvivesALostDisk(t *testing.T) {
	t.Parallel()
	h := StartHawser(t, bucketArgs(startEtcd(t), startS3(t))...)
	if text, code := h.CLI("topic", "create", "audited"); code != 0 {
		t.Fatalf("create a topic: %s", text)
	}
	h.Stop()
	fatal(t, os.RemoveAll(h.data()))
	h.Start()
	if log, err := os.ReadFile(filepath.Join(h.data(), "audit.log")); err != nil || !strings.Contains(string(log), "audited") {
		t.Errorf("the audit log holds %q, %v", log, err)
	}
}

// TestBucket_KillsWithALostDisk kills hawser at random moments and deletes its directory each time, under an idempotent and a transactional
// producer and a mirror that is copied. No acknowledged record may be lost or doubled, and no transaction seen in part.
func TestBucket_KillsWithALostDisk(t *testing.T) {
	t.Parallel()
	loseDisks(t, tier.Rounds(t, "HAWSER_LOST_DISKS", 4, 60), bucketArgs(startEtcd(t), startS3(t)))
}

func loseDisks(t *testing.T, rounds iter.Seq[int], args []string) {
	from, to := StartHawser(t, onDisk...), StartHawser(t, args...)
	to.CreateLink("east", from.Kafka, nil)
	w := &pair{t: t, h: to, source: Client(t, from.Kafka), mirror: Client(t, to.Kafka)}
	const topic = "lost-disks"
	CreateTopic(t, w.source, topic, 2, 1, nil)
	CreateTopic(t, w.mirror, "beside", 1, 1, nil)
	CreateTopic(t, w.mirror, "pairs", 2, 1, nil)
	w.h.CreateMirror("east", topic)
	side := startSide(t, w.h)
	pairs := startPairs(t, w.h)
	random := tier.Rand(t)
	for round := range rounds {
		for p := range int32(2) {
			write(t, w.source, topic, p, 300, fmt.Sprint("round ", round))
		}
		pairs.goesOn(t)
		backoff.Sleep(testContext(t), time.Duration(100+random.IntN(900))*time.Millisecond)
		w.h.LoseDisk()
	}
	w.mirror = Client(t, w.h.Kafka)
	w.level(topic, 2)
	sent := side.stop()
	SameAll(t, w.source, w.mirror, topic, 2)
	side.check(t, w.mirror, sent)
	committed, unsure := pairs.stop()
	checkPairs(t, readCommitted(t, w.h.Kafka, "pairs", 2), committed, unsure)
	t.Logf("%d acknowledged records, %d committed transactions and %d without an answer", sent, len(committed), len(unsure))
}

// pairs writes transactions, each with one record in each of two partitions.
type pairs struct {
	cancel context.CancelFunc
	done   sync.WaitGroup
	// committed were acknowledged, unsure got no answer.
	committed, unsure []int
	count             atomic.Int64 // of committed ones
}

// goesOn waits until another transaction was committed.
func (p *pairs) goesOn(t *testing.T) {
	t.Helper()
	before := p.count.Load()
	eventually.Within(t, 5*time.Minute, "another transaction is committed", func() (bool, string) { return p.count.Load() > before, fmt.Sprint(before) })
}

// startPairs returns when there is a committed transaction that a fault could lose.
func startPairs(t *testing.T, h *Hawser) *pairs {
	ctx, cancel := context.WithCancel(testContext(t))
	p := &pairs{cancel: cancel}
	p.done.Go(func() {
		for n := 0; ctx.Err() == nil; {
			client, err := kgo.NewClient(kgo.SeedBrokers(splitComma(h.Kafka)...), kgo.TransactionalID("pairs"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.DefaultProduceTopic("pairs"), kgo.TransactionTimeout(10*time.Second), kgo.RecordDeliveryTimeout(20*time.Second),
				kgo.RetryTimeout(time.Minute), kgo.RequestRetries(1000), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))
			if err != nil {
				t.Error(err)
				return
			}
			for ctx.Err() == nil && p.write(client, n) {
				n++
			}
			n++
			client.Close()
		}
	})
	p.goesOn(t)
	return p
}

// write commits transaction n; after anything else than that the client is not used again.
func (p *pairs) write(client *kgo.Client, n int) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if client.BeginTransaction() != nil {
		return false
	}
	value := []byte(strconv.Itoa(n))
	err := client.ProduceSync(ctx, &kgo.Record{Partition: 0, Value: value}, &kgo.Record{Partition: 1, Value: value}).FirstErr()
	if err != nil {
		_ = client.EndTransaction(ctx, kgo.TryAbort) // else the next client's start aborts it
		return false
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		p.unsure = append(p.unsure, n)
		return false
	}
	p.committed = append(p.committed, n)
	p.count.Add(1)
	return true
}

func (p *pairs) stop() (committed, unsure []int) {
	p.cancel()
	p.done.Wait()
	return p.committed, p.unsure
}

func checkPairs(t *testing.T, records []*kgo.Record, committed, unsure []int) {
	t.Helper()
	seen := map[int][2]int{}
	for _, r := range records {
		n, err := strconv.Atoi(string(r.Value))
		if err != nil {
			t.Fatalf("a record holds %q", r.Value)
		}
		counts := seen[n]
		counts[r.Partition]++
		seen[n] = counts
	}
	if len(committed) == 0 {
		t.Error("no transaction was committed")
	}
	for _, n := range committed {
		if seen[n] != [2]int{1, 1} {
			t.Errorf("transaction %d was committed, and is there %v times", n, seen[n])
		}
		delete(seen, n)
	}
	for n, counts := range seen {
		if counts != [2]int{1, 1} || !slices.Contains(unsure, n) {
			t.Errorf("transaction %d was not acknowledged, and is there %v times", n, counts)
		}
	}
}
