package topics

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// uncleanableFor is the pause after a failed compaction of a log.
const uncleanableFor = 10 * time.Minute

// Cleaner deletes and compacts old records as set in the topic configs. One goroutine checks retention every
// log.retention.check.interval.ms, another one compacts the log with the most outdated records.
type Cleaner struct {
	t       *Topics
	stop    context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	// failed is the end of the pause for each partition after an error. It applies only to compaction.
	failed map[kafka.PartitionID]time.Time

	removedBytes, removedSegments atomic.Int64
	runs, failures                atomic.Int64
	readBytes, writtenBytes       atomic.Int64
	removedRecords                atomic.Int64
	lastDuration                  atomic.Int64 // of the last compaction, in ns
	resting                       atomic.Int64
}

// StartCleaner runs retention and compaction until Close.
func (t *Topics) StartCleaner() *Cleaner {
	stop, cancel := context.WithCancel(context.Background())
	c := &Cleaner{t: t, stop: stop, cancel: cancel, failed: map[kafka.PartitionID]time.Time{}}
	c.running.Go(c.retention)
	if t.env.Values.Bool("log.cleaner.enable") {
		c.running.Go(c.compaction)
	}
	return c
}

// Close cancels a running compaction and waits for it.
func (c *Cleaner) Close() {
	c.cancel()
	c.running.Wait()
}

// CleanerStats counts the work of a Cleaner since its start.
type CleanerStats struct {
	RemovedBytes, RemovedSegments int64 // by retention
	Runs, Failures                int64 // of compaction, as are the fields below
	ReadBytes, WrittenBytes       int64
	RemovedRecords                int64
	LastDuration                  time.Duration
	Resting                       int64 // partitions that are left out after an error
}

// Stats returns the current counts.
func (c *Cleaner) Stats() CleanerStats {
	return CleanerStats{
		RemovedBytes: c.removedBytes.Load(), RemovedSegments: c.removedSegments.Load(), Runs: c.runs.Load(), Failures: c.failures.Load(),
		ReadBytes: c.readBytes.Load(), WrittenBytes: c.writtenBytes.Load(), RemovedRecords: c.removedRecords.Load(),
		LastDuration: time.Duration(c.lastDuration.Load()), Resting: c.resting.Load(),
	}
}

func (c *Cleaner) retention() {
	for range backoff.Ticks(c.stop, c.t.env.Values.Millis("log.retention.check.interval.ms")) {
		removed := c.t.env.Partitions.ApplyRetention(time.Now(), c.stop.Done())
		c.removedBytes.Add(removed.Bytes)
		c.removedSegments.Add(int64(removed.Segments))
		node, cluster, static := c.t.env.Configs()
		v := config.Broker.Values(node, cluster, static)
		c.t.env.Partitions.ForgetProducers(partition.ProducerAges{Plain: v.Millis("producer.id.expiration.ms"),
			Transactional: v.Millis("transactional.id.expiration.ms")})
		if err := c.t.purge(c.stop, time.Now()); err != nil && c.stop.Err() == nil {
			c.t.env.Logger.Warn("cannot remove the records of deleted topics yet", "error", err)
		}
	}
}

func (c *Cleaner) compaction() {
	for c.stop.Err() == nil {
		// The settings can be changed at runtime.
		node, cluster, static := c.t.env.Configs()
		v := config.Broker.Values(node, cluster, static)
		if p := c.dirtiest(time.Now()); p != nil && v.Int("log.cleaner.threads") > 0 {
			c.compact(p, v)
			continue
		}
		backoff.Sleep(c.stop, max(v.Millis("log.cleaner.backoff.ms"), 10*time.Millisecond))
	}
}

// dirtiest returns the partition that needs compaction most, or nil. Partitions that max.compaction.lag.ms makes due come first,
// then those with the largest uncompacted part.
func (c *Cleaner) dirtiest(now time.Time) *partition.Partition {
	var best *partition.Partition
	var most retain.Dirt
	for _, topic := range c.t.All() {
		for n := range topic.Partitions {
			id := kafka.PartitionID{Topic: topic.ID, Partition: n}
			if until, ok := c.failed[id]; ok {
				if now.Before(until) {
					continue
				}
				delete(c.failed, id)
			}
			p := c.t.env.Partitions.Get(id)
			if p == nil {
				continue
			}
			d, worth := p.Dirt(now)
			if worth && (best == nil || d.Due && !most.Due || d.Due == most.Due && d.Ratio() > most.Ratio()) {
				best, most = p, d
			}
		}
	}
	c.resting.Store(int64(len(c.failed)))
	return best
}

func (c *Cleaner) compact(p *partition.Partition, v config.Values) {
	begun := time.Now()
	done, err := p.Compact(c.stop, begun, partition.Compaction{
		KeyBytes: v.Int("log.cleaner.dedupe.buffer.size"),
		Pace:     newPace(c.stop, v.Float("log.cleaner.io.max.bytes.per.second")).spend,
	})
	took := time.Since(begun)
	c.runs.Add(1)
	c.readBytes.Add(done.Read)
	c.writtenBytes.Add(done.Written)
	c.removedRecords.Add(done.Removed)
	c.lastDuration.Store(int64(took))
	log := c.t.env.Logger.With("topic", p.Name().Topic, "partition", p.Name().Partition)
	switch {
	case err == nil:
		log.Info("compacted a log", "from", done.From, "to", done.To, "passes", done.Passes, "read_bytes", done.Read,
			"written_bytes", done.Written,
			"removed_records", done.Removed, "duration", took)
		if done.Unreadable > 0 {
			log.Warn("some batches were not compacted because their records cannot be read", "batches", done.Unreadable)
		}
	case errors.Is(err, partition.ErrCleanAborted) || errors.Is(err, context.Canceled):
		log.Info("a compaction was canceled and will start again", "reason", err)
		c.failed[p.ID()] = time.Now().Add(time.Second) // the cause has probably ended by then
	default:
		c.failures.Add(1)
		c.failed[p.ID()] = time.Now().Add(uncleanableFor)
		log.Error("cannot compact a log. It is unchanged, and hawser tries again later", "error", err, "again", uncleanableFor)
	}
}

// pace limits a rate in bytes per second.
type pace struct {
	stop  context.Context
	rate  float64
	begun time.Time
	spent float64
}

func newPace(stop context.Context, rate float64) *pace {
	return &pace{stop: stop, rate: rate, begun: time.Now()}
}

// spend waits until the bytes are within the rate. It waits at most a second at a time, so that compaction can be stopped quickly.
func (p *pace) spend(bytes int) {
	p.spent += float64(bytes)
	if p.rate <= 0 || p.rate > math.MaxInt64 {
		return
	}
	ahead := p.spent/p.rate - time.Since(p.begun).Seconds()
	if ahead < 0.01 {
		return
	}
	backoff.Sleep(p.stop, time.Duration(min(ahead, 1)*float64(time.Second)))
}

// retainPolicy returns the retention rules in a topic's configs.
func retainPolicy(v config.Values) retain.Policy {
	policies := v.List("cleanup.policy")
	return retain.Policy{
		Delete:            slices.Contains(policies, "delete"),
		Compact:           slices.Contains(policies, "compact"),
		RetentionMs:       v.Int("retention.ms"),
		RetentionBytes:    v.Int("retention.bytes"),
		DeleteRetentionMs: v.Int("delete.retention.ms"),
		MinLagMs:          v.Int("min.compaction.lag.ms"),
		MaxLagMs:          v.Int("max.compaction.lag.ms"),
		DirtyRatio:        v.Float("min.cleanable.dirty.ratio"),
	}
}

// segmentAge returns when a new segment starts. In a compacted topic, this must be in time for max.compaction.lag.ms, because the
// newest segment is not compacted.
func segmentAge(v config.Values) time.Duration {
	age := v.Millis("segment.ms")
	if slices.Contains(v.List("cleanup.policy"), "compact") {
		age = min(age, v.Millis("max.compaction.lag.ms"))
	}
	return age
}
