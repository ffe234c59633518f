package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// A push copies a partition of this cluster to another Kafka, the target, usually at the same offsets. Kafka cannot take a record back, and at any
// time a request can get lost, or someone else can write there. So the writer of a partition trusts only what the target says. It works in rounds
// of about a second, and each round has three steps:
//
//  1. resume asks the target where its log ends, and which sequence number it expects.
//  2. write appends the records that the target lacks.
//  3. compareTo reads those records back, and compares them with this cluster's.
//
// A partition that follows its appends shortens steps 1 and 3 (follow.go and read_back.go).
//
// Suppose that the response for offsets 100 to 109 gets lost. The round ends with an error, and sends nothing again. The next round finds that the
// target ends at offset 110. It compares the ten records first, and only then writes more.

// recheckEvery is how often a partition without new records is checked for foreign writes.
const recheckEvery = 30 * time.Second

// New records wait for the check of their partition, and that takes long if thousands of partitions are checked in the same round. So recheckLead
// spreads the checks: it returns how much sooner the nth partition has its check. Partitions with the same lead share their requests.
func recheckLead(n int) time.Duration {
	const together, leads = 128, 8
	return time.Duration(n/together%leads) * RoundTime
}

// Progress is how far one partition of a push is. Brokers of different versions exchange it, so its fields keep their names.
type Progress struct {
	Known            bool // the target was asked, so Pushed is valid
	Pushed, Compared Position
	Stable, End      kafka.Offset // of this cluster: the last stable offset and the log end
	Start            kafka.Offset `json:",omitempty"` // its log start
	Bytes            int64        `json:",omitempty"` // its size, with an estimate for the freed records
	Marked           bool         `json:",omitempty"` // this writer has sent markers
	CleanedTo        kafka.Offset
	Truncations      int64
	TargetStart      kafka.Offset `json:",omitempty"` // the log start of the target
	// Skipped has the last offsets that this cluster had deleted before they were pushed.
	Skipped meta.OffsetRange `json:",omitzero"`
	Filled  kafka.Offset     `json:",omitempty"` // as in pushplan.FillPart
	Spare   kafka.Offset     `json:",omitempty"` // the next value for its Rolled; 0 for none
	// LaterFill is a later end for the fillers, which the records below FillSearchedTo allow. It is zero if there is none.
	LaterFill      pushplan.FillPart     `json:",omitzero"`
	FillSearchedTo kafka.Offset          `json:",omitempty"`
	Buffer         partition.BufferState `json:",omitzero"` // without its room, which changes with each append
	// Outrun says that so many offsets were deleted before they were pushed that the standby of a pair waits for a new copy.
	Outrun bool `json:",omitempty"`
	// Waits says that the copy cannot pass deleted offsets yet, because the groups of a standby still need its older records.
	Waits bool `json:",omitempty"`
	// Sealed says that all records were pushed and compared, and that the target had no others when it was asked in the stage DRAINING.
	Sealed  bool
	Problem mirror.Problem
	Spoiled bool // the problem is final
	// Followed says that the leader pushes new records as they come, without waiting for a round.
	Followed bool `json:",omitempty"`
	// Current says that a round for new records is under way, and is not late. The target then has all that was here a round ago, although Stable
	// is newer.
	Current    bool       `json:",omitempty"`
	Inspection Inspection `json:",omitzero"`
	// Oversized is the size in bytes of the last batch that has waited for a higher limit on the target.
	Oversized int `json:",omitempty"`
	// RefusedSize says that the problem is a batch which the target has refused as too large.
	RefusedSize bool `json:",omitempty"`
	// AgentError is why the agent has failed, until it succeeds again.
	AgentError string `json:",omitempty"`
	// Underway says that a round which the coordinator has asked for goes on. The target may then have more than Pushed.
	Underway bool          `json:",omitempty"`
	LastTook time.Duration `json:",omitempty"` // the time of the round before that one
	Contact  Contact       `json:",omitzero"`
	// Confirmed is Pushed.Local as it was when Known was last true. WasKnown says that there was such a time.
	Confirmed kafka.Offset `json:",omitempty"`
	WasKnown  bool         `json:",omitempty"`
	// Landed is the end of the batches that the target has confirmed in a round that is under way, or 0. Only the status uses it.
	Landed kafka.Offset `json:",omitempty"`
	// Held says that the records from HeldAt on wait for a cut.
	Held   bool         `json:",omitempty"`
	HeldAt kafka.Offset `json:",omitempty"`
}

// ConfirmedEnd returns the offset of this cluster below which the target has confirmed all records. After a failed write, the target may have more.
// The next round usually finds out at once, but not while the broker is silent or throttles. The last confirmed end counts then. A quota can also hold up
// the first round after a restart for minutes, so the stored end of the comparison counts until that round knows more.
func (p Progress) ConfirmedEnd() (_ kafka.Offset, known bool) {
	if p.Known {
		return max(p.Pushed.Local, p.Landed), true
	}
	isThrottled := p.Contact.Quota != ""
	return max(p.Confirmed, p.Compared.Local, p.Landed), isThrottled || p.WasKnown && p.Contact.Silent
}

// writer pushes one partition. It works in rounds, and each begins by asking the target where it stands. What it remembers only saves work.
type writer struct {
	report report

	mu sync.Mutex // held during a round
	Progress
	inspector
	first     Position     // where the push has begun
	start     kafka.Offset // the log start that the target was last given
	served    time.Time    // when the partition last had its turn
	contacted time.Time    // when the target last told all bounds of its log
	landed    landing      // zero if a marker may end the log
	expected  int32        // the sequence number after the last batch that was written
	// producerKeptUntil is until when the target is sure to know the producer of that batch. It is zero if that is unknown.
	producerKeptUntil time.Time
	listed            listing

	// attempt numbers the markers. While markersInDoubt is set, some of them may still arrive, so the next ones need another number.
	attempt        int64
	markersInDoubt bool

	hold     hold
	agent    agentUse
	lastMs   *int64 // the timestamp for fillers: that of a record before them
	tooLarge int    // how often the target has refused the size of a batch, as it does with a small segment.bytes
	keptUp   bool   // the partition has caught up since it last got fillers below the log start

	took     time.Duration // how long the last round with work has taken
	lastSent sent
	joins    pushplan.JoinChoice
}

func newWriter(part pushplan.PushPart) *writer {
	at := Position{part.Local, part.Target}
	return &writer{
		Progress:       Progress{Pushed: at, Compared: at, Truncations: part.Truncations},
		first:          Position{part.From, part.Base},
		markersInDoubt: true, // an earlier leader of the partition may have sent some
	}
}

// round is a writer at work, with a connection to the leader of the target's partition.
type round struct {
	*writer
	ctx       context.Context
	leader    *Leader
	rec       *meta.Push
	pushID    kafka.TopicID // of rec; zero until it is needed
	partition int32
	log       log
	until     time.Time
	heavier   []atomic.Bool // whether the waves of each heavier load have ended
	// oldAfter is the age of a record from which Kafka may forget its producer at any moment.
	oldAfter time.Duration
	filled   pushplan.FillPart
	// passed is the log start that this cluster had at the last point whose output a standby has.
	passed kafka.Offset
	final  Final
	// unfinished is RoundAsked.Unfinished for its topic.
	unfinished map[int32]kafka.Offset
	// repairs says that the round writes values into the gap, and no copies.
	repairs bool
	// catchesUp says that the mirror topic has not had all records of its source since the start. It may have returned from a copy of its disk.
	catchesUp bool
	byAppend  bool // an append has begun it, and not the coordinator
	trip      *trip
	reportTo  *report                   // of the writer that a read-back has copied
	result    *atomic.Pointer[Progress] // gets the progress at the end, unless it is nil
	refused   error                     // why a wave was not sent
	staging   *leaders.Led              // nil if this broker stages nothing for the partition

	remote  source.Partition
	bounds  pushplan.Bounds
	room    []byte // for the page that is being written
	waited  bool   // the round has waited for memory until its time was over
	reached bool   // it has pushed and compared all that was there at its start
	appender
}

// dense reports whether the target gets the visible records one after the other, and so at other offsets than here.
func (r *round) dense() bool { return stored.MethodOf(r.rec) == pushplan.TranslateOffsets }

func (r *round) producer() kafka.ProducerID {
	if r.repairs {
		return pushplan.RepairProducer
	}
	return pushplan.PushProducer
}

// idle reports whether the round has nothing to do.
func (r *round) idle(lead time.Duration) bool {
	at := r.log.Offsets()
	unsettled := !r.Known || r.Waits || r.Problem.Code != ""
	mustCompare := r.Compared != r.Pushed && !r.comparesLater()
	behind := r.Pushed.Local < r.goal() || mustCompare
	truncated := r.log.Entry().Truncations != r.Truncations
	mayFillLonger := r.mayRaiseFill() && r.FillSearchedTo != at.HighWatermark
	hasWrites := behind || mayFillLonger
	if unsettled || truncated || hasWrites {
		return false
	}
	if r.Inspection.Due || r.toInspect() != r.inspector.last {
		return false
	}
	if stored.StageOf(r.rec) == pushplan.Draining {
		return r.Sealed && r.Pushed.Local >= at.LogEnd
	}
	return r.leader.Broker.Now().Sub(r.contacted) < recheckEvery-lead
}

// run pushes and compares until it has caught up, or its time is over.
func (r *round) run() error {
	r.Sealed = false
	r.Waits = false
	subject := r.toInspect()
	r.Inspection.Due = r.Inspection.Due || subject.stateMs != r.inspector.last.stateMs || subject.home != r.inspector.last.home
	if err := r.resume(); err != nil {
		return err
	}
	if err := r.checkKept(); err != nil {
		return err
	}
	if err := r.stageCompared(); err != nil {
		return err
	}
	skipsComparison := r.byAppend && r.Known && r.comparesLater()
	if !r.Known { // the target has records that this writer has not seen land
		if err := r.checkUncomparable(); err != nil {
			return err
		}
		if err := r.compareTo(r.bounds.End); err != nil || r.Compared.Target < r.bounds.End {
			return err
		}
		r.Known = true
		r.Pushed = r.Compared
		r.report.noteConfirmed(r.Pushed.Local)
	}
	// Records that arrive meanwhile wait for the next round. Otherwise, a steady producer would leave no time to compare.
	before := r.Pushed
	goal := r.goal()
	if err := r.write(goal); err != nil {
		return err
	}
	if r.Pushed.Local < min(goal, r.goal()) || r.Waits {
		return nil // writing comes first
	}
	r.report.noteWritten(r.Progress)
	if !skipsComparison {
		if err := r.compareTo(r.Pushed.Target); err != nil || r.Compared.Target < r.Pushed.Target {
			return err
		}
		r.Compared = r.Pushed
	}
	r.keptUp = true
	r.reached = true
	if err := cmp.Or(r.findSpare(), r.findLaterFill()); err != nil {
		return err
	}
	if done, err := r.inspect(subject); !done {
		return err
	}
	if stored.StageOf(r.rec) != pushplan.Draining || r.Pushed.Local < r.log.Offsets().LogEnd {
		return nil
	}
	if r.Pushed != before { // a foreign record can have come after the last one
		if err := r.resume(); err != nil {
			return err
		}
	}
	r.Sealed = r.Known
	return nil
}

// resume reads the target's end and the next sequence number as one consistent pair.
func (r *round) resume() error {
	if same, err := r.resumeQuickly(); same || err != nil {
		return err
	}
	found, err := r.askProducer(r.remote.Producer)
	if err != nil {
		return err
	}
	r.bounds = found.Bounds
	r.sequence = found.Sequence
	r.knownProducer = found.Known
	if !found.Known && found.End <= r.filled.To {
		r.sequence = sequenceAt(found.End) // so that a cancellation can tell that nobody else has written
	}
	switch {
	case r.bounds.Stable < r.bounds.High:
		return kafka.Errorf(kafka.ConcurrentTransactions, "the target has an open transaction from offset %d on. %s", r.bounds.Stable,
			pushplan.IfHanging(r.rec.Target.Name, r.partition, r.bounds.Stable))
	case !r.bounds.AtRest() || found.HighBefore != r.bounds.End:
		return errMoving
	case r.bounds.End < r.Compared.Target:
		return errcode.Differs("the target ends at offset %d, but had records up to offset %d. It has lost them", r.bounds.End, r.Compared.Target)
	}
	r.TargetStart = r.bounds.Start
	r.start = min(r.start, r.bounds.Start) // a new leader may have missed the last deletion
	r.contacted = r.leader.Broker.Now()
	r.Known = r.Known && r.bounds.End == r.Pushed.Target
	return r.checkTruncations()
}

// errMoving means that the end of the target's log is not where the writer expects it. The next round finds out why.
var errMoving = kafka.Errorf(kafka.OffsetNotAvailable, "the target's log is still changing")

// checkTruncations fails for good if this cluster has removed records from the end of its log that the target already has.
func (r *round) checkTruncations() error {
	entry := r.log.Entry()
	if entry.Replacing != nil {
		return errMoving
	}
	pushed := r.bounds.End
	if r.dense() {
		pushed = max(r.Pushed.Local, r.Compared.Local)
	}
	if stored.FillStep(r.rec).Open() {
		pushed = max(pushed, r.filled.Rolled) // the plan counts on these records
	}
	if to, is := entry.TruncatedTo(r.Truncations); is && to < pushed {
		return errTruncated(to, pushed)
	}
	r.Truncations = entry.Truncations
	return nil
}

// compareTo compares the target's records from the last compared one up to end.
func (r *round) compareTo(end kafka.Offset) error {
	if plant.On("push-not-compared") && !r.dense() {
		r.Compared = Position{end, end}
	}
	if r.Compared.Target >= end {
		return nil
	}
	at := r.log.Offsets()
	v := compare.Visible{Dense: r.dense(), Enough: r.enough}
	switch {
	case !r.dense():
		// What retention has removed here cannot be compared. In a topic that the push has created, the target has fillers there.
		from := min(max(r.Compared.Target, at.LogStart), end)
		v.Ours, v.Theirs = ours(r.ctx, r.log, from, end), theirs(r.remote, r.bounds.Start, from, end)
		if stored.Removes(r.rec) && !stored.FillStep(r.rec).Open() {
			v = r.withStandby(from, end)
		}
		if r.Compared.Target < r.filled.To {
			passFillers(&v, r.filled.To, func(at kafka.Offset) { r.Filled = max(r.Filled, at+1) })
			if err := r.deleteBefore(min(at.LogStart, end)); err != nil { // fillers there would not be counted
				return err
			}
		}
	case r.Compared.Local < at.LogStart:
		return errcode.Differs("retention has removed the records from offset %d on before they were compared with the target's", r.Compared.Local)
	default:
		v.Ours, v.Theirs = ours(r.ctx, r.log, r.Compared.Local, at.LastStable), theirs(r.remote, r.bounds.Start, r.Compared.Target, end)
	}
	found, err := v.Run()
	if err != nil {
		err = fmt.Errorf("compare the pushed records: %w", err)
	}
	after := r.log.Offsets()
	entry := r.log.Entry()
	logChanged := after.Generation != at.Generation || after.LogStart != at.LogStart || entry.Truncations != r.Truncations
	targetIsAhead := found.Ours > at.LastStable || found.Ours == at.LastStable && found.Mismatch == compare.OnlyTheirs
	switch {
	case err != nil && found.Theirs <= r.Compared.Target:
		return err
	case logChanged || r.log.Err() != nil:
		return err // the result does not count, and the next round compares again
	case r.catchesUp && targetIsAhead:
		return errcode.New(mirror.LagNotZero, "the target has more records than the mirror topic, which has not caught up with its source yet")
	case found.Mismatch != 0:
		d := found.Difference("target")
		return errcode.Differs("at offset %d, %s", d.Offset, d.Why)
	case found.Ours > max(after.LastStable, entry.GapEnd()):
		return errcode.Differs("the target has used the offsets up to %d, but this cluster only those up to %d", end, after.LastStable)
	}
	r.Compared = Position{found.Ours, found.Theirs} // also after an error, or each round could fail at the same page
	return err
}

// write appends what the target lacks below goal. After an error, nothing is sent again: the next round asks the target.
func (r *round) write(goal kafka.Offset) error {
	r.Known = false
	began, earlier := r.leader.Broker.Now(), r.landed
	r.landed = landing{}
	err := r.followStart()
	for more := true; err == nil && more && !r.Waits && r.Pushed.Local < goal; more = !r.enough() {
		err = r.writePage()
		if at, isHeld := r.heldAt(); isHeld {
			goal = min(goal, at)
		}
	}
	r.waited = errors.Is(err, source.ErrNoTurn)
	if err != nil && !r.waited {
		return err
	}
	r.room = nil
	if err := r.drain(0); err != nil {
		return err
	}
	r.Known = true
	r.expected = r.sequence
	switch {
	case r.sent.markerRuns > 0:
	case r.sent.bytes > 0:
		r.landed = landing{began, r.remote.Contact().Broker}
	default:
		r.landed = earlier
	}
	return nil
}

// writePage reads about a megabyte of this cluster's log, and sends it in the way that the push needs at that offset.
func (r *round) writePage() error {
	if start := r.log.Offsets().LogStart; r.Pushed.Local < start {
		if r.movesStart() && !r.delaysStart() {
			return r.followStart()
		}
		return r.markGap(start)
	}
	r.room = r.remote.Swap(r.room)
	page, err := readPage(r.log, r.Pushed.Local, &r.room)
	if err != nil {
		return err
	}
	if page.Next == r.Pushed.Local || r.log.Entry().Truncations != r.Truncations {
		return errMoving
	}
	page = r.withoutUndecided(page)
	if page.Next == r.Pushed.Local {
		return nil
	}
	if r.fills() {
		return r.writeFilled(page)
	}
	if stored.FillStep(r.rec).Open() { // each batch can begin a segment now
		page.Next = min(page.Next, r.filled.Rolled)
		page.Batches = slices.DeleteFunc(page.Batches, func(b batch.Batch) bool { return b.BaseOffset() >= page.Next })
	}
	if r.relays(page) {
		return r.relay(page)
	}
	return r.appendPage(page)
}

// plainMax limits the decompressed records of a batch that must be encoded again, in bytes.
const plainMax = 256 << 20
