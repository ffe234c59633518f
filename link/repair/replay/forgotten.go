package replay

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A restored cluster has forgotten its later repairs, and only the target of a move shows them (rule F26). So each command first searches what is
// new there. Its own batches count as searched, or it would take a record for an equal one that it has written before.
//
// The successor of a lost hawser knows no earlier repair either. It finds the unmirrored records of an emergency as the own records of the standby,
// so it searches the live Kafka in the same way before it delivers those.

const (
	// forgottenMax limits the records of such repairs in one partition. They need about 100 MiB.
	forgottenMax = 1_000_000
	// Their batches share a range if fewer than rangesApart offsets are between them, or if there are rangesMax already.
	rangesApart, rangesMax = 10_000, 64
	// restamped replaces a timestamp that the target has set.
	restamped = -2
)

// earlierDeliveries has the records on the target that a repair wrote before hawser was restored, as far as one run has found them.
type earlierDeliveries struct {
	search meta.Replay // see searchBegin
	// contents and keys count the records that the run has not met in its origin yet, by their hashes.
	contents, keys map[uint64]copies
	found, met     int
	metTo          kafka.Offset // in the origin, exclusive
	// isPartial says that the target has deleted offsets which may have had such records. asked counts the records that the run has looked for.
	isPartial bool
	asked     int
}

type copies struct {
	n      int
	lastMs int64
}

func (c copies) plus(n int, ms int64) copies { return copies{c.n + n, max(c.lastMs, ms)} }

// reach reports whether one of them is at least as new as a record.
func (c copies) reach(r batch.Record) bool { return c.n > 0 && r.Timestamp <= c.lastMs }

// hasDelivered reports whether a batch of the target has records of the source at other offsets. A push can have got further than a restored
// cluster, if that has failed over without its source.
func (j *job) hasDelivered(b batch.Batch) bool {
	if pushplan.Pushed(b) {
		return !b.IsControl() && j.moved != nil && !stored.MethodOf(j.moved).KeepsOffsets()
	}
	hasReplayProducer := b.ProducerID() >= firstProducer && b.ProducerID() < repairProducer
	isReplayed := hasReplayProducer && b.BaseSequence() == 0 && !b.IsTransactional()
	return writtenWith(b, repairEpoch) || isReplayed
}

func identityOf(r batch.Record, ms int64) uint64 {
	r.Timestamp = ms
	sum := contentOf(r)
	for _, h := range r.Headers {
		sum = maphash.Comparable(keySeed, [3]uint64{sum, hashOf(h.Key), hashOf(h.Value)})
	}
	return sum
}

// findForgotten must precede the search for pending batches, after which those are no longer known.
func (p *partitionRun) findForgotten() error {
	if p.job.moved == nil && !p.ofStandby {
		return nil
	}
	if err := p.openLive(); err != nil {
		return err
	}
	search, from, err := p.searchTarget()
	if err != nil {
		return err
	}
	p.earlier = &earlierDeliveries{search: search, contents: map[uint64]copies{}, keys: map[uint64]copies{}}
	if len(search.Forgotten) > 0 {
		from = min(from, search.Forgotten[0].From)
	}
	p.earlier.isPartial = from < p.live.Start || p.live.Start > 0 && p.job.moved != nil && p.job.moved.Merged().Uncounted
	return p.earlier.read(p.job, p.live)
}

func (p *partitionRun) searchTarget() (search meta.Replay, from kafka.Offset, err error) {
	img := p.Broker.Metadata.Image()
	origin, since := p.searchBegin()
	search = stored.ReplayOf(img, p.job.topic.ID, p.partition, origin, kafka.NoOffset)
	before, earlier := img.Replays[search.ID()], p.job.earlier[p.partition]
	from = max(search.Done.Next, since)
	if before == nil && p.job.moved != nil && p.wasRepaired(img) { // below feature level 8, which stores no search
		from = p.live.High
	}
	search.Forgotten = slices.Clone(search.Forgotten)
	search.Done.Next, err = p.live.scan(from, noEnd, func(b batch.Batch) bool {
		isPending := func(r meta.Replay) bool {
			return r.Pending != nil && b.ProducerID() == cmp.Or(r.Pending.Producer, producerOf(r, r.Pending.Done))
		}
		if p.job.hasDelivered(b) && !slices.ContainsFunc(earlier, isPending) {
			search.Forgotten = withBatch(search.Forgotten, b)
		}
		return true
	})
	if p.writes() && (err == nil || errors.Is(err, errTime)) {
		err = cmp.Or(p.store(before, search), err)
	}
	return search, from, err
}

// searchBegin returns the origin under which the search is stored, and the first offset of the live log that a repair can have written. The live
// Kafka of a pair has got such records only after the last one that it shares with the standby.
func (p *partitionRun) searchBegin() (origin kafka.TopicID, since kafka.Offset) {
	if p.job.moved != nil {
		return p.job.moved.Target.ID, p.job.sinceOnTarget(p.partition)
	}
	tail, _ := stored.TailOf(p.job.quarantine.Aside.Tails, p.partition)
	since = tail.From
	if o := p.job.mirror.Overlap; o != nil && int(p.partition) < len(o.From) {
		since = min(since, o.From[p.partition])
	}
	return p.job.quarantine.ID, since
}

func (p *partitionRun) wasRepaired(img *meta.Image) bool {
	stop := stored.StopOf(img, p.job.topic.ID, p.partition)
	return stored.ReplayOf(img, p.job.topic.ID, p.partition, p.job.mirror.SourceTopicID, stop).Done.Records > 0
}

func withBatch(list []meta.OffsetRange, b batch.Batch) []meta.OffsetRange {
	if n := len(list); n == 0 || n < rangesMax && b.BaseOffset()-list[n-1].To >= rangesApart {
		list = append(list, meta.OffsetRange{From: b.BaseOffset()})
	}
	list[len(list)-1].To = b.NextOffset()
	return list
}

func (f *earlierDeliveries) read(j *job, live *reader) error {
	for _, r := range f.search.Forgotten {
		var failed error
		_, err := live.patient().scan(r.From, r.To, func(b batch.Batch) bool {
			if j.hasDelivered(b) {
				failed = f.add(b)
			}
			return failed == nil
		})
		if err = cmp.Or(err, failed); err != nil {
			return err
		}
	}
	return nil
}

func (f *earlierDeliveries) add(b batch.Batch) error {
	records, err := recordsOf(b)
	f.found += len(records)
	if f.found > forgottenMax {
		return fmt.Errorf("the target has over %d records of repairs that hawser has forgotten in a restore, which are too many to compare. "+
			"Copy later records yourself, and acknowledge %s for the topic", forgottenMax, promoteplan.RecordsStranded)
	}
	for _, r := range records {
		id := identityOf(r, r.Timestamp)
		if b.IsLogAppendTime() {
			id, r.Timestamp = identityOf(r, restamped), b.MaxTimestamp()
		}
		f.count(id, r, 1)
	}
	return err
}

func (f *earlierDeliveries) count(id uint64, r batch.Record, n int) {
	f.contents[id] = f.contents[id].plus(n, r.Timestamp)
	if r.Key != nil {
		f.keys[hashOf(r.Key)] = f.keys[hashOf(r.Key)].plus(n, r.Timestamp)
	}
}

// take reports whether the target has a record of the origin. Each copy stands for one. In this method and the next ones, f can be nil.
func (f *earlierDeliveries) take(r batch.Record) bool {
	if f == nil {
		return false
	}
	f.asked++
	if f.met == f.found {
		return false
	}
	for _, id := range []uint64{identityOf(r, r.Timestamp), identityOf(r, restamped)} {
		if f.contents[id].reach(r) {
			f.count(id, r, -1)
			f.met, f.metTo = f.met+1, r.Offset+1
			return true
		}
	}
	return false
}

// hasNewer reports whether the target has a later record of the origin with the same key (rule H1).
func (f *earlierDeliveries) hasNewer(r batch.Record) bool {
	return f != nil && r.Key != nil && f.keys[hashOf(r.Key)].reach(r)
}

// pass notes a batch that this run has written.
func (f *earlierDeliveries) pass(base kafka.Offset, b batch.Batch) {
	if f != nil {
		f.search.Done.Next = max(f.search.Done.Next, base+kafka.Offset(b.Count()))
	}
}

// beside returns what is stored together with the progress of the run.
func (f *earlierDeliveries) beside(done meta.ReplayMark) []meta.Change {
	if f == nil {
		return nil
	}
	search := f.search
	if f.met == f.found && done.Next >= f.metTo {
		search.Forgotten = nil
	}
	return []meta.Change{meta.PutReplay(search)}
}

func (p *partitionRun) tellForgotten() {
	f := p.earlier
	if f == nil {
		return
	}
	has := "the target has %s already, which hawser has forgotten in a restore."
	mayRepeat := "the target has deleted its records below offset %d. If hawser was restored from a backup, it cannot tell which of those it had " +
		"delivered, and delivers them again."
	if p.job.moved == nil {
		has = "the live Kafka has %s already, from an earlier repair."
		mayRepeat = "the live Kafka has deleted its records below offset %d. If an earlier hawser has delivered some of those, they are delivered again."
	}
	if f.met > 0 {
		p.warn(has, explain.Count(f.met, "record"))
	}
	if f.isPartial && f.asked > f.met {
		p.warn(mayRepeat, p.live.Start)
	}
}
