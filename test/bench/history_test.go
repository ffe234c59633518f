//go:build bench

package bench

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/aged"
)

const (
	copyRate, copyCPU = "MB/s", "CPU s per GB"
	historyWidth      = 16 // partitions
)

// oldRecords is a row that is compared with MirrorMaker 2.
type oldRecords struct {
	codec string
	each  int
	// The goals are so many times its rate, with such a share of its CPU time.
	times, share float64
	large        *oldTopic
}

// TestMoveHistory measures the first copy of old logs. Its subtests share the Kafkas and the logs, and each can run alone.
func TestMoveHistory(t *testing.T) {
	s := &oldSource{kafkaBroker: startKafka(t, "source")}
	codecs := map[string]batch.Codec{"zstd": batch.CodecZstd, "gzip": batch.CodecGzip, "lz4": batch.CodecLZ4}
	var rows []oldRecords
	for _, row := range []oldRecords{{codec: "zstd", times: 5, share: 0.1}, {codec: "gzip", times: 5, share: 0.1}, {codec: "lz4", times: 3, share: 0.2}} {
		for _, row.each = range []int{600, 100} {
			row.large = s.events(t, historyWidth, 480, codecs[row.codec], row.each)
			rows = append(rows, row)
		}
	}
	small := s.events(t, historyWidth, 64, batch.CodecZstd, 100)
	narrow, tiny := s.events(t, 1, 32, batch.CodecZstd, 100), s.events(t, historyWidth, 128, batch.CodecZstd, 1)
	less, more := s.events(t, historyWidth, 128, batch.CodecZstd, 600), s.events(t, historyWidth, 1280, batch.CodecZstd, 600)
	commits := s.add(t, 1, aged.Commits(100_000))
	high := s.add(t, 100, aged.Events{Bytes: 20_000, Each: 100, Start: 100_000_000}.Log())
	s.age(t)

	near := sync.OnceValue(func() *kafkaBroker {
		k := startKafka(t, "target")
		s.move(t, thisVersion, rows[1].large, k, nil) // its code is compiled from here on
		return k
	})
	var all table
	for _, row := range rows {
		t.Run(fmt.Sprint(row.codec, "-", row.each), func(t *testing.T) { row.compare(t, s, near(), &all) })
	}
	if len(all.programs) == len(rows) {
		all.conclude(t, all.programs, all.figures)
	}
	t.Run("one-partition", func(t *testing.T) { s.noSlower(t, narrow, near(), nil) })
	t.Run("one-record", func(t *testing.T) { s.noSlower(t, tiny, near(), nil) })
	t.Run("memory", func(t *testing.T) {
		sizes := map[string]*oldTopic{"once": less, "ten times": more}
		m := sideBySide(t, []string{"once", "ten times"}, nil, func(t *testing.T, size string) figures {
			return s.move(t, thisVersion, sizes[size], near(), nil)
		})
		atMost(t, ownMemory+" with ten times the bytes", m.of("ten times", ownMemory)/m.of("once", ownMemory), 1.5)
	})
	t.Run("commits", func(t *testing.T) { s.commitsBeside(t, commits, high, near()) })
	t.Run("50ms", func(t *testing.T) {
		k := startFarKafka(t)
		s.move(t, thisVersion, small, k.kafkaBroker, nil)
		s.noSlower(t, small, k.kafkaBroker, func(copies bool) {
			k.line.Set(map[bool]time.Duration{true: farAway}[copies], lineWindow)
		})
	})
	t.Run("three-replicas", func(t *testing.T) {
		c := startThreeKafkas(t)
		k := &kafkaBroker{bootstrap: c.address, client: client(t, c.address)}
		s.move(t, thisVersion, less, k, nil)
		s.noSlower(t, small, k, nil)
	})
}

// compare adds the row to the table for the manual.
func (row oldRecords) compare(t *testing.T, s *oldSource, target *kafkaBroker, all *table) {
	name := fmt.Sprintf("%s, %d records in a batch", row.codec, row.each)
	m := sideBySide(t, bothVersions, nil, func(t *testing.T, program string) figures {
		return s.move(t, program, row.large, target, nil)
	})
	m.run(t, mirrorMaker, func(t *testing.T, _ string) []figures { return s.mirrorMake(t, row.large, row.codec, target) })
	m.conclude(t, nil, nil)
	for _, figure := range []string{copyRate, copyCPU} {
		for _, program := range []string{thisVersion, mirrorMaker} {
			for _, value := range m.values[[2]string{program, figure}] {
				var f figures
				f.add(program+", "+figure, value)
				all.add(name, f)
			}
		}
	}
	atMost(t, "time, against the other binary", 1/m.ratio(copyRate, oldVersion), 1.1)
	atMost(t, copyCPU+", against the other binary", m.ratio(copyCPU, oldVersion), 1.1)
	atMost(t, "time, against MirrorMaker 2", 1/m.ratio(copyRate, mirrorMaker), 1/row.times)
	atMost(t, copyCPU+", against MirrorMaker 2", m.ratio(copyCPU, mirrorMaker), row.share)
}

func (s *oldSource) noSlower(t *testing.T, topic *oldTopic, target *kafkaBroker, during func(copies bool)) {
	m := sideBySide(t, bothVersions, nil, func(t *testing.T, program string) figures { return s.move(t, program, topic, target, during) })
	atMost(t, "time, against the other binary", 1/m.ratio(copyRate, oldVersion), 1.1)
}

// commitsBeside measures one partition with transactions, first alone, and then while others are on their way to high log starts.
func (s *oldSource) commitsBeside(t *testing.T, commits, high *oldTopic, target *kafkaBroker) {
	const alone, beside = "commits a second alone", "commits a second beside high starts"
	m := sideBySide(t, bothVersions, nil, func(t *testing.T, program string) (f figures) {
		h := s.startMove(t, program, commits, target)
		defer dropCopies(t, h, target, commits, high)
		rate := func() float64 {
			from, began := commits.await(t, target, 0), time.Now()
			backoff.Sleep(t.Context(), window(t, 6*time.Second))
			return float64(commits.await(t, target, 0)-from) / aged.CommitOffsets / time.Since(began).Seconds()
		}
		h.mustSay(t, liftLimit, "")
		commits.await(t, target, int64(shrunk(t, 2000))*aged.CommitOffsets)
		f.add(alone, rate())
		h.mustSay(t, "link update move --auto-mirror "+commits.name+","+high.name, "")
		high.await(t, target, 1)
		f.add(beside, rate())
		return f
	})
	atMost(t, "time of a commit beside high starts, against alone", m.of(thisVersion, alone)/m.of(thisVersion, beside), 10)
}

// TestReturnOfOldRecords measures a failback after an outage of three days.
func TestReturnOfOldRecords(t *testing.T) {
	k, run := startFarKafka(t), 0
	log := aged.Events{Bytes: shrunk(t, 12e6), Codec: batch.CodecZstd, Each: 100}.Log()
	measure := func(t *testing.T, program string, roundTrip time.Duration) (f figures) {
		run++
		topic := fmt.Sprint("old-", run)
		k.line.Set(0, lineWindow)
		h := startBinary(t, binaryOf(t, program), k.bootstrap)
		defer h.remove()
		createTopic(t, k.client, topic, bulkPartitions, nil)
		pushed{topic: topic, records: bulkPartitions}.write(t, k.bootstrap, k.near)
		h.mirror(t, topic)
		h.waitCaughtUp(t, bulkPartitions)
		h.mustSay(t, "mirror failover --wait "+topic, "STOPPED")
		bytes := h.produceLog(t, topic, log)
		k.line.Set(roundTrip, lineWindow)
		f.add(copyRate, float64(bytes)/1e6/h.copyBack(t, k, topic))
		return f
	}
	measure(t, thisVersion, 0) // Kafka's code is compiled from here on
	for _, roundTrip := range []time.Duration{0, farAway} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			m := sideBySide(t, bothVersions, nil, func(t *testing.T, program string) figures { return measure(t, program, roundTrip) })
			atMost(t, "time, against the other binary", 1/m.ratio(copyRate, oldVersion), 1.1)
		})
	}
}

func comparedOffsets(p api.Push) (sum int64) {
	for _, part := range p.Partitions {
		sum += part.ComparedOffset
	}
	return sum
}
