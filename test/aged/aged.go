// Package aged gives a stopped Apache Kafka the logs that years of traffic would leave, in seconds. End-to-end tests and benchmarks use it.
//
// The topic must exist, with one replica and in its first leader epoch. Kafka builds the indexes when it starts. A log is the same each time it
// is read, so a test can compare a copy with it.
//
//	log := aged.Events{Bytes: 10e6, Codec: batch.CodecZstd, Each: 100, Start: 1 << 31}.Log()
//	size, err := log.Store(dataDir, "clicks")
package aged

import (
	"bufio"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

const day = 24 * time.Hour

// Log has the batches of a partition. Each is valid until the next.
type Log iter.Seq[batch.Batch]

// Size is that of all partitions of a topic.
type Size struct {
	Bytes int64
	Ends  int64 // the sum of the end offsets
}

// Store replaces each partition of a topic in a log directory.
func (l Log) Store(dir, topic string) (size Size, _ error) {
	folders, err := filepath.Glob(filepath.Join(dir, topic+"-[0-9]*"))
	if err != nil || len(folders) == 0 {
		return size, errors.Join(fmt.Errorf("%s has no partition of %s", dir, topic), err)
	}
	for _, folder := range folders {
		one, err := l.storeIn(folder)
		if err != nil {
			return size, err
		}
		size = Size{size.Bytes + one.Bytes, size.Ends + one.Ends}
	}
	return size, nil
}

// storeIn writes one segment, which holds up to 2 GiB and 2^31 offsets.
func (l Log) storeIn(folder string) (size Size, _ error) {
	old, err := filepath.Glob(filepath.Join(folder, "[0l]*")) // segments with their indexes, and leader epochs
	for _, name := range old {
		err = errors.Join(err, os.Remove(name))
	}
	if err != nil {
		return size, err
	}
	file, err := os.CreateTemp(folder, "")
	if err != nil {
		return size, err
	}
	out, name := bufio.NewWriterSize(file, 1<<20), ""
	for b := range l {
		if name == "" {
			name = fmt.Sprintf("%020d.log", b.BaseOffset())
		}
		_, _ = out.Write(b) // Flush returns the error
		size = Size{size.Bytes + int64(len(b)), int64(b.NextOffset())}
	}
	return size, errors.Join(out.Flush(), file.Close(), os.Rename(file.Name(), filepath.Join(folder, name)))
}

// Events are page views from three days ago.
type Events struct {
	Bytes int // of a partition, compressed
	Codec batch.Codec
	Each  int // records in a batch
	Start kafka.Offset
}

// Log repeats its batches only after more bytes than a producer would compress together.
func (e Events) Log() Log {
	const variety = 2 << 20
	var some []batch.Batch
	random, ms := rand.New(rand.NewPCG(1, 2)), time.Now().Add(-3*day).UnixMilli()
	for size := 0; size < min(e.Bytes, variety); size += len(some[len(some)-1]) {
		some = append(some, build(plainSpec(0, e.Codec), events(random, 0, e.Each, ms)))
	}
	return func(yield func(batch.Batch) bool) {
		var b batch.Batch
		for i, size := 0, 0; size < e.Bytes; i, size = i+1, size+len(b) {
			b = append(b[:0], some[i%len(some)]...)
			b.SetBaseOffset(e.Start + kafka.Offset(i*e.Each))
			if !yield(b) {
				return
			}
		}
	}
}

// Table returns a compacted changelog of a year, with one value for each key. Its timestamps are those of events: every third one is up to a
// month late, and so are the last three.
func Table(keys int, holes int64) Log {
	const recent = 10 // records that the cleaner has not reached
	var list []batch.Batch
	random, now, at := rand.New(rand.NewPCG(3, 4)), time.Now(), kafka.Offset(0)
	for i := range keys {
		age := time.Minute + 365*day/time.Duration(keys)*time.Duration(keys-i)
		if i%3 == 1 || i >= keys-3 {
			age += time.Duration(random.Int64N(int64(30 * day)))
		}
		records := events(random, at, 1, now.Add(-age).UnixMilli())
		records[0].Key = fmt.Append(nil, "key-", i)
		list = append(list, build(plainSpec(at, batch.CodecNone), records))
		at++
		if i < keys-recent {
			at += kafka.Offset(holes / int64(keys-recent))
		}
	}
	return Log(slices.Values(list))
}

// CommitOffsets is how many offsets each transaction of Commits has, with its marker.
const CommitOffsets = 4

// Commits returns n small transactions of the last six days.
func Commits(n int) Log {
	const each = CommitOffsets - 1
	var list []batch.Batch
	random, now := rand.New(rand.NewPCG(5, 6)), time.Now()
	for i := range n {
		ms := now.Add(-6 * day / time.Duration(n) * time.Duration(n-i)).UnixMilli()
		spec := batch.Spec{BaseOffset: kafka.Offset(i * CommitOffsets), ProducerID: 777_777, BaseSequence: int32(i * each), Transactional: true}
		list = append(list, build(spec, events(random, spec.BaseOffset, each, ms)))
		spec.BaseOffset += each
		list = append(list, batch.BuildMarker(spec, batch.Commit, 0, ms))
	}
	return Log(slices.Values(list))
}

func plainSpec(at kafka.Offset, codec batch.Codec) batch.Spec {
	return batch.Spec{BaseOffset: at, Codec: codec, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}
}

func events(random *rand.Rand, from kafka.Offset, n int, ms int64) []batch.Record {
	records := make([]batch.Record, n)
	for i := range records {
		records[i] = batch.Record{Offset: from + kafka.Offset(i), Timestamp: ms, Key: fmt.Append(nil, "u", random.IntN(1e6)),
			Value: fmt.Appendf(nil, `{"id":"%016x%016x","user":%d,"page":"/shop/item/%d","agent":"Mozilla/5.0 (X11; Linux x86_64)","kind":"view","price":%d}`,
				random.Uint64(), random.Uint64(), random.IntN(1e6), random.IntN(1e4), random.IntN(1e4))}
	}
	return records
}

func build(spec batch.Spec, records []batch.Record) batch.Batch {
	b, err := batch.Build(spec, records)
	if err != nil {
		panic("BUG: a test has asked for an unknown codec: " + err.Error())
	}
	return b
}
