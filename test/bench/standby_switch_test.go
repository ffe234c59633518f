//go:build bench

package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
)

// The figures of a drill.
const (
	protectedSeconds = "seconds until protected"
	drillSeconds     = "seconds of the drill"
	drillTraffic     = "MB of traffic"
)

// TestStandbyDrill measures planned switches there and back. Its rows share the Kafkas, whose topics grow.
func TestStandbyDrill(t *testing.T) {
	const few, many = "1000 partitions", "10000 partitions"
	s := startSites(t, 1000)
	m := oneByOne(t, []string{few, many}, []string{pauseSeconds, protectedSeconds, drillSeconds, memory}, func(t *testing.T, row string) []figures {
		if row == many {
			s.widen(t, 10_000)
		}
		return s.drills(t)
	})
	atMost(t, pauseSeconds, m.of(few, pauseSeconds), 10)
	atMost(t, protectedSeconds, m.of(few, protectedSeconds), 60)
	for _, cost := range []string{drillSeconds, memory} {
		atMost(t, cost+" at 10,000 partitions, against 1,000", m.of(many, cost)/m.of(few, cost), 10)
	}
}

// TestStandbyHistory shows that a drill does not read the old records.
func TestStandbyHistory(t *testing.T) {
	const small, large = "1 GB", "10 GB"
	s, has := startSites(t, 1000), 0
	m := oneByOne(t, []string{small, large}, []string{drillTraffic, memory, drillSeconds}, func(t *testing.T, row string) []figures {
		want := shrunk(t, map[string]int{small: 1e9, large: 10e9}[row])
		s.addHistory(t, want-has)
		has = want
		return s.drills(t)
	})
	atMost(t, "more "+drillTraffic, m.of(large, drillTraffic)-m.of(small, drillTraffic), 100)
	atMost(t, memory+" with 10 GB, against 1 GB", m.of(large, memory)/m.of(small, memory), 1.25)
}

// addHistory spreads batches of 64 KiB over the partitions of A.
func (s *sites) addHistory(t *testing.T, bytes int) {
	value := make([]byte, 64<<10)
	rand.Read(value)
	c := s.producer(t, kgo.MaxBufferedRecords(500), kgo.ProducerBatchMaxBytes(100<<10))
	defer c.Close()
	produceAll(t, c, int64(bytes/len(value)), func(n int64) *kgo.Record {
		p := steadyWidth + int(n)%(len(s.ends)-steadyWidth)
		return &kgo.Record{Topic: s.topics[p/steadyWidth], Partition: int32(p % steadyWidth), Value: value}
	})
}

// drills begins when hawser has compared all records, because that is traffic too. It restarts hawser, which would otherwise still have the memory
// of that copy.
func (s *sites) drills(t *testing.T) (runs []figures) {
	s.awaitStandby(t)
	s.hawser.awaitPushes(t, "prod-target", len(s.topics), api.Push.CaughtUp)
	syncDisk(t)
	s.restartHawser(t)
	for range runsEach(t) {
		var f figures
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.hawser.pid()), []byte("5"), 0); err != nil { // that resets the peak
			t.Fatal(err)
		}
		bytes := loopbackBytes(t)
		there, back := s.plannedSwitch(t, "failover", s.a, s.b), s.plannedSwitch(t, "failback", s.b, s.a)
		f.add(pauseSeconds, max(there.pause, back.pause).Seconds())
		f.add(protectedSeconds, max(there.unprotected, back.unprotected).Seconds())
		f.add(drillSeconds, (there.whole + back.whole).Seconds())
		f.add(drillTraffic, (loopbackBytes(t)-bytes)/1e6)
		f.add(memory, peakMB(t, s.hawser.pid()))
		fmt.Println(f.line())
		runs = append(runs, f)
	}
	return runs
}

// switchTimes are the pause of the producers, the time from its end until the link is protected, and the time from the command until then.
type switchTimes struct{ pause, unprotected, whole time.Duration }

func (s *sites) plannedSwitch(t *testing.T, verb string, from, to *kafkaBroker) switchTimes {
	var fenced, opened time.Time
	var application sync.WaitGroup
	ctx, cancel := context.WithTimeout(t.Context(), copyWithin)
	defer application.Wait()
	defer cancel()
	application.Go(func() {
		fenced = s.produceUntilFenced(ctx, t, from, lightRate, 1)
		opened = s.awaitOpen(ctx, t, to)
	})
	backoff.Sleep(ctx, 2*time.Second)
	began := time.Now()
	s.hawser.mustSay(t, "link "+verb+" prod --yes --max-pause 10m", to.bootstrap+" is live")
	s.awaitProtected(t, to)
	protected := time.Now()
	application.Wait()
	return switchTimes{pause: opened.Sub(fenced), unprotected: protected.Sub(opened), whole: protected.Sub(began)}
}

func loopbackBytes(t *testing.T) float64 {
	text, err := os.ReadFile("/proc/net/dev")
	_, counters, _ := strings.Cut(string(text), " lo:")
	received, unreadable := strconv.ParseFloat(strings.Fields(counters + " ?")[0], 64)
	if unreadable != nil {
		t.Fatal(err, unreadable)
	}
	return received
}

// TestStandbyEmergency kills a busy Kafka, and measures how long its standby needs for the default gap. Each run has new Kafkas.
func TestStandbyEmergency(t *testing.T) {
	const batches, recordsEach, openSeconds, gapOffsets = 500, 34, "seconds until writes", "offsets used up meanwhile"
	m := sideBySide(t, []string{thisVersion}, []string{openSeconds, gapOffsets}, func(t *testing.T, _ string) (f figures) {
		s := startSites(t, 1000)
		ctx, cancel := context.WithTimeout(t.Context(), copyWithin)
		var application sync.WaitGroup
		defer application.Wait()
		defer cancel()
		producing, stop := context.WithCancel(ctx)
		application.Go(func() { s.produceUntilFenced(producing, t, s.a, shrunk(t, batches), recordsEach) })
		backoff.Sleep(ctx, window(t, 40*time.Second))
		stop()
		s.a.kill()
		s.awaitStatus(t, "SOURCE DOWN")
		had, began := s.endsOfB(t), time.Now()
		var opened time.Time
		application.Go(func() { opened = s.awaitOpen(ctx, t, s.b) })
		s.hawser.mustSay(t, "link failover prod --yes", "FAILED OVER")
		application.Wait()
		f.add(openSeconds, opened.Sub(began).Seconds())
		f.add(gapOffsets, float64(s.endsOfB(t)-had))
		return f
	})
	atMost(t, openSeconds, m.of(thisVersion, openSeconds), 20)
}

func (s *sites) endsOfB(t *testing.T) (sum int64) {
	list, err := kadm.NewClient(s.b.client).ListEndOffsets(t.Context(), s.topics...)
	if err != nil || list.Error() != nil {
		t.Fatal(err, list.Error())
	}
	list.Each(func(o kadm.ListedOffset) { sum += o.Offset })
	return sum
}
