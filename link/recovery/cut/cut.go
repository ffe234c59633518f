// Package cut decides where to truncate mirror partitions, so that each transaction of the source is committed in all of them or in none
// (rule K3). Package rewind reads the logs for it. It has no clock and no I/O.
package cut

import (
	"maps"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// Run is the records of one producer in one partition up to its next marker.
type Run struct {
	Producer kafka.ProducerID `json:"p"`
	Epoch    int16            `json:"e,omitempty"` // of the marker
	// First and Next limit its records; Next is exclusive. Both are the marker's offset if it has none.
	First    kafka.Offset `json:"f"`
	Next     kafka.Offset `json:"n"`
	Records  int64        `json:"r,omitempty"` // how many of those offsets are its own; 0 if unknown
	Marker   kafka.Offset `json:"m"`           // NoOffset while it is open
	MarkerMs int64        `json:"t,omitempty"`
	Commit   bool         `json:"c,omitempty"`
	Consumed []Consumed   `json:"o,omitempty"` // in a partition of the offsets topic
}

// Consumed is an offset that a run commits.
type Consumed struct {
	Partition kafka.TopicPartition
	Offset    kafka.Offset
}

// Gap is a range of offsets that the source has deleted before they were mirrored. To is exclusive.
type Gap struct{ From, To kafka.Offset }

// Log is the last part of a partition. Partitions have the names that they have on the source.
type Log struct {
	End  kafka.Offset // exclusive
	Runs []Run        // those of each producer are in order
	// Whole says that the runs are all that the partition ever had. Lost says that the source has deleted some before they were mirrored.
	Whole, Lost bool
	// Gaps has the offsets of those, in rising order.
	Gaps []Gap `json:",omitempty"`
	// AtSeam says that the runs begin where a standby ended. It has the earlier transactions, however recent they are.
	AtSeam bool `json:"-"`
	// Freed is empty unless the runs begin at the buffer start, and later than was asked for.
	Freed Freed `json:",omitzero"`
	// AheadMs is the time up to which the partition was mirrored, if that went on for more than HealthyMs after the slowest one. Otherwise it is 0.
	AheadMs int64 `json:"-"`
	// Pushed is the offset below which a standby has the records, and cannot take them back.
	Pushed kafka.Offset `json:"-"`
}

// State is a record of the source's transaction log.
type State struct {
	ID       string           `json:"i"`
	Producer kafka.ProducerID `json:"p"`
	Epoch    int16            `json:"e,omitempty"`
	AtMs     int64            `json:"t"`
	Offset   kafka.Offset     `json:"a,omitempty"` // in its partition of the transaction log
	Prepares bool             `json:"s,omitempty"` // it is a PrepareCommit. The next other record of the ID follows its markers
	// OwnEpoch says that no other transaction of the producer has this epoch (KIP-890).
	OwnEpoch   bool                   `json:"v,omitempty"`
	Partitions []kafka.TopicPartition `json:"l,omitempty"` // of a PrepareCommit
	AfterGap   bool                   `json:"g,omitempty"` // compaction has removed the records before it
	// Overtaken says that all logs have caught up with the source since this record was mirrored.
	Overtaken bool `json:"o,omitempty"`
}

// Facts is what a cut is decided by. Times are in Unix ms, by the clocks of the source.
type Facts struct {
	Logs   map[kafka.TopicPartition]Log
	States []State // those of each transactional ID are in order
	// SettledMs is a time up to which all logs and states are complete. They begin well before it.
	SettledMs int64
	SkewMs    int64 // between two brokers of the source, at most
	// SpareHealthy leaves transactions torn if their removal would take many later records from partitions that are ahead.
	SpareHealthy bool
}

// Part is the cut of one partition.
type Part struct {
	To kafka.Offset // exclusive end of what stays
	// Open is the first record of the runs that have no marker below To, or To. Commits are the producers whose such run must be committed.
	Open    kafka.Offset
	Commits []kafka.ProducerID
	// Torn has the first offsets of the runs that stay, although their transactions are not whole.
	Torn map[kafka.Offset]bool
	// DroppedMs is when the first dropped transaction was prepared, and WaitsFor the partition whose missing records keep it from staying. Both
	// are empty if none is dropped.
	DroppedMs int64
	WaitsFor  kafka.TopicPartition
}

// Cut is a decision.
type Cut struct {
	Parts map[kafka.TopicPartition]Part
	// Dropped counts the transactions that the source has committed, and that are removed. DroppedIDs has their transactional IDs, sorted.
	Dropped    int
	DroppedIDs []string
	// Unproven has the transactional IDs whose transactions may still be torn, sorted.
	Unproven []string
	// Torn has the transactions that stay for SpareHealthy or Log.Pushed, by ID. Spared counts the offsets that their removal would have taken.
	Torn   []Torn
	Spared int64
}

// Committed reports whether the records of a run are visible after the cut.
func (p Part) Committed(r Run) bool {
	return r.Commit && r.Next <= p.To && (r.Marker < p.To || r.First < p.To && slices.Contains(p.Commits, r.Producer))
}

// transaction is one that the source has decided to commit.
type transaction struct {
	id                   string
	producer             kafka.ProducerID
	epoch                int16
	ownEpoch             bool
	preparedMs, closedMs int64 // its markers were written in between
	// partitions are those with a log. The transaction is unknown if its PrepareCommit is not among the states.
	partitions []kafka.TopicPartition
	unknown    bool
	runs       map[kafka.TopicPartition]*Run
	// purged has the partitions in which its marker is in a gap, with the end of that gap.
	purged     map[kafka.TopicPartition]kafka.Offset
	settled    bool // the logs have all its markers, but some may be before their runs
	overtaken  bool // no further marker of it can arrive, although it may be too recent to be settled
	dropped    bool
	torn       bool                 // it cannot be whole, whatever is removed for others
	excused    bool                 // it stays although it is torn
	freed      bool                 // a partition has freed its records
	mayBeFreed bool                 // the same, but without proof
	kept       bool                 // it stays in any case, because a standby has it
	cause      kafka.TopicPartition // of a dropped one, as in Part.WaitsFor
}

// deciding is a decision that is being made.
type deciding struct {
	Facts
	producers map[kafka.ProducerID]*producer
	byID      map[string][]*transaction // in the order of their commits
	unproven  map[string]bool
	// to is the cut so far. undone is the first record of a dropped transaction, and open that of one without a marker.
	to, undone, open map[kafka.TopicPartition]kafka.Offset
	undoneMs         map[kafka.TopicPartition]int64                // when the first dropped transaction was prepared
	causes           map[kafka.TopicPartition]kafka.TopicPartition // of that transaction
	// consumed has the highest offsets that the transactions which stay so far have committed, for the logs with gaps.
	consumed map[kafka.TopicPartition]kafka.Offset
}

// Decide returns the highest cut that tears no transaction, except for those in Cut.Torn.
func Decide(f Facts) Cut {
	d := &deciding{Facts: f, producers: map[kafka.ProducerID]*producer{}, byID: map[string][]*transaction{}, unproven: map[string]bool{},
		to: map[kafka.TopicPartition]kafka.Offset{}, undone: map[kafka.TopicPartition]kafka.Offset{}, open: map[kafka.TopicPartition]kafka.Offset{}}
	d.readStates()
	for tp, log := range f.Logs {
		d.open[tp] = log.End
		for _, r := range log.Runs {
			if r.Marker == kafka.NoOffset {
				d.open[tp] = min(d.open[tp], r.First)
			}
		}
		d.match(tp, log)
	}
	d.order()
	d.passMissing()
	d.keepPushed()
	c := Cut{Parts: make(map[kafka.TopicPartition]Part, len(f.Logs))}
	unproven := maps.Clone(d.unproven)
	d.reset()
	for t := range d.transactions {
		t.torn = !d.canStay(t)
	}
	c.Dropped = d.dropAll()
	if f.SpareHealthy && d.excuse() {
		removed := d.removed()
		d.unproven = unproven
		d.reset()
		c.Dropped = d.dropAll()
		c.Spared = removed - d.removed()
		c.Torn = d.keptTorn()
	}
	if d.excuseKept() {
		c.Torn = d.keptTorn()
	}
	for tp, log := range f.Logs {
		c.Parts[tp] = d.part(tp, log)
	}
	c.DroppedIDs = d.droppedIDs()
	c.Unproven = slices.Sorted(maps.Keys(d.unproven))
	return c
}

func (d *deciding) transactions(yield func(*transaction) bool) {
	for _, list := range d.byID {
		for _, t := range list {
			if !yield(t) {
				return
			}
		}
	}
}

// reset begins with a cut that removes nothing.
func (d *deciding) reset() {
	d.undoneMs = make(map[kafka.TopicPartition]int64, len(d.Logs))
	d.causes = map[kafka.TopicPartition]kafka.TopicPartition{}
	for tp, log := range d.Logs {
		d.to[tp] = log.End
		d.undone[tp] = log.End
		d.undoneMs[tp] = math.MaxInt64
	}
	for t := range d.transactions {
		t.dropped = false
	}
	d.findConsumed()
}

func (d *deciding) dropAll() (dropped int) {
	for n := d.dropSome(); n > 0; n = d.dropSome() {
		dropped += n
		d.findConsumed()
		if plant.On("cut-in-one-round") {
			break
		}
	}
	return dropped
}

// dropSome drops the transactions that cannot stay with the cut so far, and lowers it to their markers.
func (d *deciding) dropSome() (dropped int) {
	for _, list := range d.byID {
		after := false // later transactions build on a dropped one
		for i, t := range list {
			if !t.dropped && !t.kept && (after || !d.canStay(t)) {
				if after {
					t.cause = list[i-1].cause
				} else {
					t.cause = d.causeOf(t)
				}
				d.drop(t)
				dropped++
			}
			after = t.dropped
			if plant.On("cut-keeps-later-transaction") {
				after = false
			}
		}
	}
	return dropped
}

func (d *deciding) canStay(t *transaction) bool {
	unknown, lacksMarker := t.unknown, d.firstAwaited(t) >= 0
	if plant.On("cut-keeps-unknown-transaction") {
		unknown = false
	}
	if plant.On("cut-ignores-missing-marker") {
		lacksMarker = false
	}
	if !t.settled && !t.excused && (unknown || lacksMarker) {
		return false
	}
	for tp, r := range t.runs {
		removed := r.Next > d.to[tp] && r.First < r.Next
		if plant.On("cut-ignores-removed-records") {
			removed = false
		}
		if removed {
			return false
		}
		if plant.On("cut-ignores-input") {
			continue
		}
		if !t.excused && slices.ContainsFunc(r.Consumed, func(c Consumed) bool { return d.lacksInput(t, c) }) {
			return false
		}
	}
	return true
}

// lacksInput reports whether a transaction has read records that the cut so far does not keep.
func (d *deciding) lacksInput(t *transaction, c Consumed) bool {
	to, has := d.to[c.Partition]
	if !has {
		return false
	}
	to = min(to, d.undone[c.Partition])
	if !t.settled {
		return c.Offset > min(to, d.open[c.Partition])
	}
	// The logs have all that a settled transaction has read. An offset in records that came later is one of a deleted topic with the same name.
	cameLater := c.Offset > d.Logs[c.Partition].End || d.undoneMs[c.Partition] > max(t.preparedMs, t.closedMs)+d.SkewMs
	return c.Offset > to && !cameLater
}

func (d *deciding) drop(t *transaction) {
	t.dropped = true
	if t.settled && (t.unknown || len(t.runs) < len(t.partitions)) { // it has records that were not read
		d.unproven[t.id] = true
	}
	if t.mayBeFreed {
		d.unproven[t.id] = true
	}
	for tp, r := range t.runs {
		if r.First < r.Next {
			if r.First < d.undone[tp] {
				d.causes[tp] = t.cause
			}
			d.to[tp], d.undone[tp] = min(d.to[tp], r.Marker), min(d.undone[tp], r.First)
			d.undoneMs[tp] = min(d.undoneMs[tp], t.preparedMs)
		}
	}
}

func (d *deciding) part(tp kafka.TopicPartition, log Log) Part {
	p := Part{To: d.to[tp], Open: d.to[tp], WaitsFor: d.causes[tp]}
	if ms := d.undoneMs[tp]; ms != math.MaxInt64 {
		p.DroppedMs = ms
	}
	for i := range log.Runs {
		r := &log.Runs[i]
		if who := d.producers[r.Producer]; who != nil && who.of[r] != nil && who.of[r].excused {
			if p.Torn == nil {
				p.Torn = map[kafka.Offset]bool{}
			}
			p.Torn[r.First] = true
		}
		if r.First >= p.To || r.Marker != kafka.NoOffset && r.Marker < p.To {
			continue
		}
		p.Open = min(p.Open, r.First)
		if plant.On("cut-aborts-kept-transaction") {
			continue
		}
		if who := d.producers[r.Producer]; r.Commit && who != nil && who.of[r] != nil && !who.of[r].dropped {
			p.Commits = append(p.Commits, r.Producer)
		}
	}
	return p
}
