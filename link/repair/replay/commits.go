package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
)

// Only __consumer_offsets tells which producers belong to exactly-once applications, and which commits have survived a loss (rule H2).

const (
	// commitsRead is how many offsets of each of its partitions a repair reads. They end commitsAfterMs after the last loss.
	commitsRead    = 20_000
	commitsAfterMs = 5_000
	// markersRead is how many offsets at the end of a lost log are searched for COMMIT markers.
	markersRead = 200_000
)

// history is what the source still has of the commits before a loss. It is empty if the link may not read them.
type history struct {
	readable     bool
	untilMs      int64 // it has no gap up to then
	transactions map[kafka.ProducerID][]delivery.OffsetsTransaction
	commits      map[kafka.TopicPartition][]commit // only of the topics of the repair. Those of one group are sorted by time
}

type commit struct {
	offsetplan.Commit
	group         string
	epoch         kafka.LeaderEpoch
	atMs          int64
	transactional bool
	producer      kafka.ProducerID
}

func newHistory() history {
	return history{transactions: map[kafka.ProducerID][]delivery.OffsetsTransaction{}, commits: map[kafka.TopicPartition][]commit{}}
}

// before returns the last commit of each group on a partition, up to a Unix time in ms.
func (h history) before(tp kafka.TopicPartition, ms int64) map[string]commit {
	last := map[string]commit{}
	for _, c := range h.commits[tp] {
		if c.atMs <= ms {
			last[c.group] = c
		}
	}
	return last
}

// trail returns the commits of a group on a partition, with their dates.
func (h history) trail(tp kafka.TopicPartition, group string, untilMs int64) (list []position.Commit) {
	var last position.Commit
	for _, c := range h.commits[tp] {
		if c.group == group && c.atMs <= untilMs {
			last = last.Then(c.Offset, c.epoch, c.atMs, c.atMs)
			list = append(list, last)
		}
	}
	return list
}

// dated returns a commit of the history, or the present one of a group, which can be later than all of those.
func (h history) dated(tp kafka.TopicPartition, c commit) position.Commit {
	trail := h.trail(tp, c.group, cmp.Or(c.atMs, unknownMs))
	if len(trail) == 0 {
		return position.Commit{Offset: c.Offset, Epoch: c.epoch}
	}
	return trail[len(trail)-1].Then(c.Offset, c.epoch, h.untilMs, 0)
}

// offsetsLogs opens the partitions of __consumer_offsets, or of its mirror.
type offsetsLogs struct {
	partitions int32
	open       func(partition int32) (log, error)
}

func (r *repairRun) readHistory(logs offsetsLogs, topics map[string]bool, untilMs int64) (_ history, err error) {
	all := newHistory()
	all.readable, all.untilMs = logs.partitions > 0, untilMs+commitsAfterMs
	var mu sync.Mutex // guards all and err
	leaders.AtOnce(r.Broker, int(logs.partitions), partitionsAtOnce, func(i int) {
		one := commitReader{history: newHistory(), topics: topics, open: map[kafka.ProducerID][]commit{}}
		failed := one.read(logs, int32(i), untilMs+commitsAfterMs)
		mu.Lock()
		defer mu.Unlock()
		if failed != nil && kafka.CodeOf(failed) != kafka.TopicAuthorizationFailed {
			err = fmt.Errorf("read partition %d of %s: %w", i, kafka.ConsumerOffsetsTopic, failed)
		}
		all.readable = all.readable && failed == nil
		all.add(one.history)
	})
	if err != nil {
		return newHistory(), err
	}
	return all, nil
}

// mirroredOffsets stands in for a source that is down.
func (r *repairRun) mirroredOffsets(ctx context.Context) (none offsetsLogs) {
	m, exists := stored.Hidden(r.img, stored.Offsets, r.link.ID)
	if !exists {
		return none
	}
	return offsetsLogs{m.Topic.Partitions, func(partition int32) (log, error) {
		return localLog{ctx, r.Broker, kafka.PartitionID{Topic: m.Topic.ID, Partition: partition}}, nil
	}}
}

// sourceOffsets has no partitions if no login may read them.
func (r *repairRun) sourceOffsets(ctx context.Context) (none offsetsLogs, _ error) {
	if _, err := r.Source(r.link.ID); err != nil || r.down != nil {
		return none, cmp.Or(r.down, err)
	}
	for _, credentials := range []map[string]string{nil, r.Configs} {
		src, err := r.Admin(r.link.ID, credentials)
		if err != nil {
			return none, err
		}
		described, err := src.Describe(ctx, []string{kafka.ConsumerOffsetsTopic})
		if topic := described[kafka.ConsumerOffsetsTopic]; err != nil || !slices.Contains(topic.Denied, "READ") {
			return offsetsLogs{topic.Partitions, func(partition int32) (log, error) {
				part, err := src.Partition(ctx, kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: partition}, topic.ID, false)
				return remoteLog{part}, err
			}}, err
		}
	}
	r.warn("Without READ on %s, hawser cannot tell which records an exactly-once application has processed, so it can hold back more. "+
		"Name credentials with that permission with --admin-config.", kafka.ConsumerOffsetsTopic)
	return none, nil
}

func (h history) add(other history) {
	for id, list := range other.transactions {
		if _, twice := h.transactions[id]; twice { // it commits for two groups, whose logs can lose different ends
			list = nil
		}
		h.transactions[id] = list
	}
	for tp, list := range other.commits {
		h.commits[tp] = append(h.commits[tp], list...)
	}
}

// commitReader reads one partition of __consumer_offsets.
type commitReader struct {
	history
	topics map[string]bool
	open   map[kafka.ProducerID][]commit
}

func (c *commitReader) read(logs offsetsLogs, partition int32, untilMs int64) error {
	part, err := logs.open(partition)
	if err != nil {
		return err
	}
	log, err := open(part, never)
	if err != nil {
		return err
	}
	defer log.Close()
	to, err := log.offsetAfter(untilMs)
	if err != nil {
		return err
	}
	var failed error
	var holeMs int64
	next := max(to-commitsRead, log.Start)
	_, err = log.scan(next, to, func(b batch.Batch) bool {
		if b.BaseOffset() > next || b.Count() == 0 {
			holeMs = b.MaxTimestamp()
		}
		next = b.NextOffset()
		failed = c.take(b)
		return failed == nil
	})
	for _, list := range c.transactions {
		for i := range list {
			list[i].Whole = list[i].BeganMs >= holeMs && next >= to
		}
	}
	return cmp.Or(err, failed)
}

// offsetAfter returns an offset shortly after the last batch up to a time.
func (r *reader) offsetAfter(ms int64) (kafka.Offset, error) {
	from := r.Start
	to := r.High
	for to-from > commitsRead/4 {
		middle := from + (to-from)/2
		later := true
		_, err := r.scan(middle, to, func(b batch.Batch) bool {
			later = b.MaxTimestamp() > ms
			return false
		})
		switch {
		case err != nil:
			return 0, err
		case later:
			to = middle
		default:
			from = middle
		}
	}
	return to, nil
}

func (c *commitReader) take(b batch.Batch) error {
	id := b.ProducerID()
	list, begun := c.open[id]
	if b.IsControl() {
		if marker, _, is := b.Marker(); is && begun {
			c.end(b, marker)
		}
		return nil
	}
	for record, err := range b.Records(plainMax) {
		if err != nil {
			return err
		}
		if l, err := position.Decode(record); err == nil && l.Offset >= 0 && c.topics[l.Topic] {
			list = append(list, commit{Commit: offsetplan.Commit{TopicPartition: l.TopicPartition, Offset: l.Offset}, group: l.Group, epoch: l.Epoch, atMs: l.AtMs,
				transactional: b.IsTransactional(), producer: id})
		}
	}
	if !b.IsTransactional() {
		c.keep(list)
		return nil
	}
	if !begun {
		c.transactions[id] = append(c.transactions[id], delivery.OffsetsTransaction{Epoch: b.ProducerEpoch(), BeganMs: b.MaxTimestamp()})
	}
	c.open[id] = list
	return nil
}

func (c *commitReader) end(b batch.Batch, marker batch.Marker) {
	id := b.ProducerID()
	list := c.transactions[id]
	if marker == batch.Commit {
		last := &list[len(list)-1]
		last.EndedMs = b.MaxTimestamp()
		last.OwnEpoch = b.ProducerEpoch() > last.Epoch
		c.keep(c.open[id])
	} else {
		c.transactions[id] = list[:len(list)-1]
	}
	delete(c.open, id)
}

func (c *commitReader) keep(list []commit) {
	for _, one := range list {
		c.commits[one.TopicPartition] = append(c.commits[one.TopicPartition], one)
	}
}

// markers has the COMMIT markers of a producer in a lost log.
type markers struct {
	offsets []kafka.Offset
	ends    []delivery.Ending
}

// judgeTransaction decides about the records of a batch, whatever their keys.
func (p *pieceRun) judgeTransaction(b batch.Batch) (delivery.Reason, error) {
	kept, hasInput := p.repair.history.transactions[b.ProducerID()]
	switch kind := p.debt.kind; {
	case !b.IsTransactional(), kind == heldBack, kind == purged, kind == deletedTopic && !p.repair.rereads, plant.On("repair-writes-derived-output"):
		return delivery.Lacking, nil
	case !hasInput && p.repair.sinks.wrote(b):
		return delivery.Lacking, nil
	case kind == unmirrored && hasInput && !p.debt.torn && p.writesAgain(b.ProducerID()):
		return delivery.Derived, nil
	case kind != lostEnd || !hasInput || p.debt.torn:
		return delivery.Output, nil
	}
	if err := p.readMarkers(); err != nil {
		return delivery.Output, err
	}
	m := cmp.Or(p.markers[b.ProducerID()], &markers{})
	i, _ := slices.BinarySearch(m.offsets, b.BaseOffset())
	if i == len(m.offsets) {
		return delivery.Output, nil
	}
	switch fate := delivery.FateOf(m.ends, i, b.ProducerEpoch(), kept); {
	case fate == delivery.CommitSurvived:
		return delivery.Lacking, nil
	case fate == delivery.CommitLost && b.BaseOffset() >= p.origin.High-markersRead:
		return delivery.Derived, nil
	}
	return delivery.Output, nil
}

func (p *pieceRun) readMarkers() error {
	if p.markers != nil {
		return nil
	}
	p.markers = map[kafka.ProducerID]*markers{}
	_, err := p.origin.patient().scan(p.origin.High-markersRead, noEnd, func(b batch.Batch) bool {
		if marker, _, is := b.Marker(); is && marker == batch.Commit {
			m := cmp.Or(p.markers[b.ProducerID()], &markers{})
			m.offsets = append(m.offsets, b.BaseOffset())
			m.ends = append(m.ends, delivery.Ending{AtMs: b.MaxTimestamp(), Epoch: b.ProducerEpoch()})
			p.markers[b.ProducerID()] = m
		}
		return true
	})
	return err
}
