//go:build bench

package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// lags follows each record of a sample of the partitions, from its acknowledgement by the source to a consumer of the copy. The sample has busy
// and quiet partitions in their shares. Consumers of all partitions would be the largest load on the machine.
type lags struct {
	every    int    // one in so many partitions
	prefix   []byte // of the values that count. Their index in trips follows
	counting atomic.Bool
	delay    time.Duration // is taken off each lag

	mu    sync.Mutex
	trips []trip
	shown int // trips that a report has had
}

// trip has the times of a record. asked and fetched are those of the request and the response that have carried it through the tap.
type trip struct{ sent, acked, asked, fetched, read time.Time }

func newLags(rate int) *lags {
	return &lags{every: max(2, rate/100), prefix: binary.BigEndian.AppendUint64(nil, rand.Uint64())}
}

// sampled takes an early partition of each stretch, because the rate falls steeply within the first one.
func (l *lags) sampled(partition int) bool {
	return partition >= steadyWidth && (partition-steadyWidth)%l.every == max(1, l.every/5)
}

// mark returns the value to produce, and what to call after its acknowledgement.
func (l *lags) mark(partition int, value []byte) ([]byte, func()) {
	if !l.counting.Load() || !l.sampled(partition) {
		return value, func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	value = slices.Concat(binary.BigEndian.AppendUint32(slices.Clone(l.prefix), uint32(len(l.trips))), value[len(l.prefix)+4:])
	l.trips = append(l.trips, trip{sent: time.Now()})
	return value, func() { l.note(value, func(p *trip) { p.acked = time.Now() }) }
}

// note changes the trip of a value, if it has one.
func (l *lags) note(value []byte, change func(*trip)) {
	if index, is := bytes.CutPrefix(value, l.prefix); is && len(index) >= 4 {
		l.mu.Lock()
		defer l.mu.Unlock()
		change(&l.trips[binary.BigEndian.Uint32(index)])
	}
}

// follow consumes the sample with several consumers, because a Kafka visits all partitions of a consumer for each fetch.
func (l *lags) follow(t *testing.T, address string, topics []string, options ...kgo.Opt) (stop func()) {
	const partitionsEach = 50
	var sample []int
	for p := range len(topics) * steadyWidth {
		if l.sampled(p) {
			sample = append(sample, p)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var consumers sync.WaitGroup
	for some := range slices.Chunk(sample, partitionsEach) {
		from := map[string]map[int32]kgo.Offset{}
		for _, p := range some {
			topic := topics[p/steadyWidth]
			if from[topic] == nil {
				from[topic] = map[int32]kgo.Offset{}
			}
			from[topic][int32(p%steadyWidth)] = kgo.NewOffset().AtEnd()
		}
		c := client(t, address, append(options, kgo.ConsumePartitions(from))...)
		consumers.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				fetches, now := c.PollFetches(ctx), time.Now()
				fetches.EachRecord(func(r *kgo.Record) { l.note(r.Value, func(p *trip) { p.read = now }) })
			}
		})
	}
	return func() {
		cancel()
		consumers.Wait()
	}
}

// report adds the quantiles of the lag since the last report. With a tap, it also adds the parts of the mean: the wait for the next fetch, that fetch, the sync of a
// log, and the rest, which is the append, the wait for the sync and the consumer's fetch.
func (l *lags) report(t *testing.T, f *figures, sync time.Duration) {
	var trips []trip
	eventuallyAsked(t, time.Minute, "the consumers have all records", func(context.Context) (bool, string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		trips = slices.Clone(l.trips[l.shown:])
		missing := slices.IndexFunc(trips, func(p trip) bool { return p.read.IsZero() || p.acked.IsZero() })
		return missing < 0 && len(trips) > 0, fmt.Sprint("record ", missing, " of ", len(trips))
	})
	l.shown += len(trips)
	var all, whole []time.Duration
	var pause, fetch, rest, tapped time.Duration
	for _, p := range trips {
		all, whole = append(all, p.read.Sub(p.acked)-l.delay), append(whole, p.read.Sub(p.sent)-l.delay)
		if !p.fetched.IsZero() {
			waited := max(p.asked.Sub(p.acked), 0)
			pause, fetch, rest, tapped = pause+waited, fetch+p.fetched.Sub(p.acked)-waited, rest+p.read.Sub(p.fetched), tapped+1
		}
	}
	slices.Sort(all)
	f.add(usualLag, ms(all[len(all)/2]))
	f.add(addedLag, ms(all[len(all)*99/100]))
	slices.Sort(whole) // a full machine delays acknowledgements too
	f.add("p50 ms since sent", ms(whole[len(whole)/2]))
	f.add("p99 ms since sent", ms(whole[len(whole)*99/100]))
	f.add("records followed", float64(len(all)))
	if tapped > 0 {
		f.add("pause ms", ms(pause/tapped))
		f.add("fetch ms", ms(fetch/tapped))
		f.add("sync ms", ms(sync))
		f.add("delivery ms", ms(rest/tapped-sync))
	}
}

var syncMetric = regexp.MustCompile(`(?m)^hawser_log_sync_seconds_sum (\S+)\nhawser_log_sync_seconds_count (\S+)`)

// meanSync returns a function for the mean time of the syncs since this call, which is 0 without a hawser.
func (h *hawser) meanSync(t *testing.T) func() time.Duration {
	if h == nil {
		return func() time.Duration { return 0 }
	}
	read := func() (seconds, count float64) {
		url, _, _ := strings.Cut(h.cluster, "/kafka/")
		found := syncMetric.FindStringSubmatch(get(t, url+"/metrics"))
		if found == nil {
			t.Fatal("the metrics have no times of syncs")
		}
		seconds, _ = strconv.ParseFloat(found[1], 64)
		count, _ = strconv.ParseFloat(found[2], 64)
		return seconds, count
	}
	seconds, count := read()
	return func() time.Duration {
		secondsNow, countNow := read()
		return time.Duration((secondsNow - seconds) / (countNow - count) * float64(time.Second))
	}
}
