package readiness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// An idempotent producer has at most inFlight batches of a partition without a response. Those of Java can have defaultBatch bytes.
	inFlight     = 5
	defaultBatch = 16 << 10
	// largestBatch is a batch.size that fits Kafka's default limits.
	largestBatch = 1_000_000
	// An acknowledgement above etcd's budget takes about so long: the wait for the next upload, a PUT of 5 or 40 ms, and a write to etcd.
	fastBucketAck = 15 * time.Millisecond
	bucketAck     = 60 * time.Millisecond
	// busiestFor is how long the busiest traffic counts, so that a check at night knows the day.
	busiestFor = 24 * time.Hour
)

// Traffic has the partitions of each mirror topic, at one time.
type Traffic map[string][]fetcher.Traffic

// rateOf adds up the bytes per second of partitions. small is the part in batches that fast acknowledgements take.
func rateOf(partitions []fetcher.Traffic) (all, small int64) {
	for _, p := range partitions {
		all += p.BytesPerSecond
		if p.BatchBytes <= layout.NoteMax {
			small += p.BytesPerSecond
		}
	}
	return all, small
}

// busiest remembers the traffic of the check that has seen the most.
type busiest struct {
	traffic Traffic
	rate    int64
	at      time.Time
}

// with returns the busiest traffic of the topics that are still mirrored.
func (b *busiest) with(here Here) Traffic {
	now, still := busiest{traffic: Traffic{}, at: here.Now}, Traffic{}
	for _, m := range here.Mirrors {
		rate, _ := rateOf(m.Traffic)
		now.traffic[m.Topic], now.rate = m.Traffic, now.rate+rate
		still[m.Topic] = b.traffic[m.Topic]
		if len(still[m.Topic]) == 0 {
			still[m.Topic] = m.Traffic
		}
	}
	if now.rate < b.rate && now.at.Sub(b.at) < busiestFor {
		return still
	}
	*b = now
	return now.traffic
}

// producers finds the producers of the source that a bucket would slow down.
func (f *findings) producers(here Here, there There) {
	if here.OneDisk {
		return
	}
	exceeded := !here.SlowAcks && f.ceiling(here, there.Traffic)
	for topic, partitions := range there.Traffic {
		var worst fetcher.Traffic
		for _, p := range partitions {
			waits := here.waitsForFlush(p.BatchBytes) || exceeded
			if waits && float64(p.BytesPerSecond) > here.bucketRate(p.BatchBytes) && p.BytesPerSecond > worst.BytesPerSecond {
				worst = p
			}
		}
		if worst.BytesPerSecond == 0 {
			continue
		}
		fix := "give its producers " + here.largeBatches()
		if float64(worst.BytesPerSecond) > here.bucketRate(largestBatch) {
			fix += ", and add partitions or lower hawser.store.flush.interval.ms"
		} else if !here.waitsForFlush(worst.BatchBytes) && !here.FastBucket {
			fix += ", or set hawser.store.fast.acks.url"
		}
		f.add(Warning, "PRODUCERS_SLOWED", topic, fix, "A partition gets %.2f MB/s in batches of %d bytes. On this cluster, a single producer would wait for "+
			"the bucket, and reach about %.2f MB/s.", float64(worst.BytesPerSecond)/1e6, worst.BatchBytes, here.bucketRate(worst.BatchBytes)/1e6)
	}
}

// ceiling reports whether etcd cannot take all small batches, and adds a finding if no fast bucket takes the others.
func (f *findings) ceiling(here Here, traffic Traffic) (exceeded bool) {
	var sum, most int64
	var top string
	for _, topic := range slices.Sorted(maps.Keys(traffic)) {
		_, small := rateOf(traffic[topic])
		sum += small
		if small > most {
			top, most = topic, small
		}
	}
	if here.FastAcksMax == nil || sum <= here.FastAcksMax() {
		return false
	}
	if !here.FastBucket {
		f.add(Warning, "FAST_ACKS_EXCEEDED", "", "set hawser.store.fast.acks.url, or give the busiest producers "+here.largeBatches()+
			": see docs/cluster.md", "Producers write %.1f MB/s in small batches, %.1f MB/s of them to '%s'. etcd acknowledges up to %.1f MB/s. "+
			"The other records would wait about %d ms for the bucket, and need many more requests to it.",
			float64(sum)/1e6, float64(most)/1e6, top, float64(here.FastAcksMax())/1e6, bucketAck.Milliseconds())
	}
	return true
}

func (b Broker) waitsForFlush(batchBytes int64) bool {
	return b.SlowAcks || batchBytes > layout.NoteMax
}

// bucketRate is the bytes per second of one producer and partition that etcd does not acknowledge. A producer that waits fills its batches.
func (b Broker) bucketRate(batchBytes int64) float64 {
	wait := bucketAck
	if b.waitsForFlush(batchBytes) {
		wait = b.FlushInterval
	} else if b.FastBucket {
		wait = fastBucketAck
	}
	return float64(inFlight*max(batchBytes, defaultBatch)) / wait.Seconds()
}

func (b Broker) largeBatches() string {
	return fmt.Sprintf("batch.size=%d and linger.ms=%d", largestBatch, b.FlushInterval.Milliseconds()/4)
}
