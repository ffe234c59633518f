//go:build bench

package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
)

// TestStandbyTransactions measures the time from a commit until a consumer of the standby has its records.
func TestStandbyTransactions(t *testing.T) {
	const rate, producers, commits, cutCPU = 100, 10, "commits a second", "CPU ms of a cut"
	s := startSites(t, 1000, "hawser.log.level=debug") // the log then has a line for each cut
	lags := newLags(5 * rate)                          // it follows a fifth of the partitions
	defer lags.follow(t, s.b.bootstrap, s.topics)()
	var committed atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for n := range producers {
		running.Go(func() {
			s.commitPairs(ctx, t, n, producers*time.Second/time.Duration(shrunk(t, rate)), lags, &committed)
		})
	}
	backoff.Sleep(ctx, window(t, 40*time.Second)) // a cut reads the last 35 s, so it reaches its full size only then
	period := window(t, lightPeriod)
	m := oneByOne(t, []string{thisVersion}, []string{usualLag, addedLag, commits, ownCores, cutCPU}, func(t *testing.T, _ string) (runs []figures) {
		for range runsEach(t) {
			var f figures
			before, cpu := committed.Load(), cpuSeconds(t, s.hawser.pid())
			lags.counting.Store(true)
			backoff.Sleep(ctx, period)
			lags.counting.Store(false)
			f.add(commits, float64(committed.Load()-before)/period.Seconds())
			f.add(ownCores, (cpuSeconds(t, s.hawser.pid())-cpu)/period.Seconds())
			lags.report(t, &f, 0)
			f.add(cutCPU, s.hawser.cpuOfACut(t))
			fmt.Println(f.line())
			runs = append(runs, f)
		}
		return runs
	})
	atMost(t, addedLag, m.of(thisVersion, addedLag), 1000)
}

// commitPairs commits transactions with a record in each of two random partitions, until ctx ends.
func (s *sites) commitPairs(ctx context.Context, t *testing.T, id int, every time.Duration, lags *lags, committed *atomic.Int64) {
	c, random := s.producer(t, kgo.TransactionalID(fmt.Sprint("pairs-", id))), rand.New(rand.NewPCG(1, uint64(id)))
	defer c.Close()
	backoff.Sleep(ctx, time.Duration(random.Int64N(int64(every))))
	paced(ctx, every, func(int) {
		var records []*kgo.Record
		var afterCommit []func()
		for range 2 {
			p := random.IntN(len(s.ends))
			value, acked := lags.mark(p, make([]byte, recordBytes))
			records = append(records, &kgo.Record{Topic: s.topics[p/steadyWidth], Partition: int32(p % steadyWidth), Value: value})
			afterCommit = append(afterCommit, acked)
		}
		err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), records...).FirstErr(), c.EndTransaction(t.Context(), kgo.TryCommit))
		if err != nil {
			t.Error(err)
		}
		committed.Add(1)
		for _, acked := range afterCommit {
			acked()
		}
	})
}

var profiledMs = regexp.MustCompile(`accounting for ([\d.]+)(?:ms)?,`)

// cpuOfACut takes a profile, and divides the time in the packages that make the cuts by the number of those, in ms. The garbage collector is not in it.
func (h *hawser) cpuOfACut(t *testing.T) float64 {
	cuts := func() int {
		log, _ := os.ReadFile(h.log)
		return bytes.Count(log, []byte("made a cut for a standby"))
	}
	url, _, _ := strings.Cut(h.cluster, "/kafka/")
	file, before := filepath.Join(t.TempDir(), "cuts.pprof"), cuts()
	profile := get(t, fmt.Sprintf("%s/debug/pprof/profile?seconds=%.0f", url, window(t, 10*time.Second).Seconds()))
	made := cuts() - before
	if err := os.WriteFile(file, []byte(profile), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "go", "tool", "pprof", "-top", "-unit=ms", "-nodefraction=0", "-nodecount=0",
		`-focus=link/recovery/(standing|rewind|cut)\.`, file).CombinedOutput()
	found := profiledMs.FindSubmatch(out)
	if err != nil || found == nil || made == 0 {
		t.Fatalf("read the profile of %d cuts: %v\n%s", made, err, out)
	}
	used, _ := strconv.ParseFloat(string(found[1]), 64)
	return used / float64(made)
}

// TestStandbyCommits measures how many commits one partition can take. A commit is a record and a marker on the standby, and the marker must wait
// for the record. The plain program shows what Kafka allows for that, and its log is the backlog that hawser then copies.
func TestStandbyCommits(t *testing.T) {
	const program, commitRate, topic = "plain program", "commits a second", "commits"
	s, period := startSites(t, 1000), window(t, 30*time.Second)
	createTopic(t, s.a.client, topic, 1, nil)
	copied := func() float64 {
		offsets, _ := landed(t.Context(), s.b.client, topic, 1) // it is 0 until B has the topic
		return float64(offsets) / 2
	}
	written := alternate(t, s.a, topic, period/3) // both Kafkas compile their code
	eventuallyAsked(t, copyWithin, "the standby has the commits", func(context.Context) (bool, string) { return copied() >= written, fmt.Sprint(copied()) })
	var m table
	for range runsEach(t) {
		var ofProgram, ofHawser figures
		s.hawser.mustSay(t, "link update prod --config cluster.link.paused=true", "Updated")
		more := alternate(t, s.a, topic, period)
		ofProgram.add(commitRate, more/period.Seconds())
		written += more
		paused := copied()
		s.hawser.mustSay(t, "link update prod --config cluster.link.paused=false", "Updated")
		eventuallyAsked(t, copyWithin, "the copy goes on", func(context.Context) (bool, string) { return copied() > paused, "" })
		first, began := copied(), time.Now()
		for time.Since(began) < period && copied() < written {
			backoff.Sleep(t.Context(), 100*time.Millisecond)
		}
		ofHawser.add(commitRate, (copied()-first)/time.Since(began).Seconds())
		fmt.Println(program, ofProgram.line(), "|", thisVersion, ofHawser.line())
		m.add(program, ofProgram)
		m.add(thisVersion, ofHawser)
	}
	m.conclude(t, []string{thisVersion, program}, []string{commitRate})
	atMost(t, "time of a commit, against the plain program", 1/m.ratio(commitRate, program), 1/0.9)
}

// alternate appends a record and a commit marker in turn to a topic with one partition. It returns the number of markers.
func alternate(t *testing.T, k *kafkaBroker, topic string, period time.Duration) (commits float64) {
	c := client(t, k.bootstrap, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	marker := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 1 << 40, Committed: true,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}}}}
	for began := time.Now(); time.Since(began) < period; commits++ {
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, recordBytes)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		resp, err := marker.RequestWith(t.Context(), c.SeedBrokers()[0])
		if err != nil || resp.Markers[0].Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatal(resp, err)
		}
	}
	return commits
}
