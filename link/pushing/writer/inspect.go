package writer

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// The comparison after each write says nothing about older records. So the copy of a move is inspected whenever it has caught up (rule F25).

// Inspection is what the last one has found.
type Inspection struct {
	// Due says that its result is missing or outdated.
	Due bool `json:",omitempty"`
	// StateMs is that of the mirror record before the target was asked. So a promotion can wait for a newer result.
	StateMs int64 `json:",omitempty"`
	// Lacking counts the old records that the target lacks, and the source must keep. They are below the target's offset Below.
	Lacking int64        `json:",omitempty"`
	Below   kafka.Offset `json:",omitempty"`
	// DeletedKeys describes values whose tombstones the target has missed.
	DeletedKeys string `json:",omitempty"`
}

// inspected is what an inspection depends on, beside the target and the time.
type inspected struct {
	stateMs   int64
	home      kafka.TopicID
	start     kafka.Offset
	retention moveplan.Retention
}

// inspector is the state of inspections between rounds.
type inspector struct {
	last       inspected
	deleted    deletedKeys
	history    history
	milestones []Position // falling
	shared     Position   // the last result of sharedStart
}

func (r *round) retention() moveplan.Retention {
	if topic := r.leader.Broker.Metadata.Image().Topics[r.rec.Topic]; topic != nil {
		return moveplan.RetentionOf(topic.Configs)
	}
	return moveplan.RetentionOf(nil)
}

// toInspect returns the zero value for a push that gets no inspection now.
func (r *round) toInspect() (now inspected) {
	m := r.leader.Broker.Metadata.Image().Mirrors[r.rec.Topic]
	isOnItsWay := stored.OfMove(r.rec) && !r.rec.Merged().WasComplete // the history of a topic that has opened belongs to the target
	if m == nil || !isOnItsWay || stored.FillStep(r.rec).Open() {
		return now
	}
	return inspected{m.StateMs, r.log.Entry().Home, r.log.Offsets().LogStart, r.retention()}
}

// inspect reports whether it has a result. before is from the beginning of the round.
func (r *round) inspect(before inspected) (done bool, err error) {
	switch {
	case before == inspected{}:
		return r.inspectAtTheEnd()
	case r.byAppend: // other partitions wait for this round, so it leaves the work to the coordinator's next one
		hasChanged := before != r.inspector.last || r.bounds.Start > r.Inspection.Below
		r.Inspection.Due = r.Inspection.Due || hasChanged || r.Inspection.differs()
		return false, nil
	}
	r.Inspection.Due = true
	if done, err := r.purgeTranslated(); !done {
		return false, err
	}
	lacking, done, err := r.findLacking()
	if !done {
		return false, err
	}
	stale, done, err := r.checkDeletedKeys()
	if done {
		r.inspector.last = before
		r.Inspection = Inspection{StateMs: before.stateMs, Lacking: lacking.records, Below: r.bounds.Start, DeletedKeys: stale.String()}
	}
	return done, err
}

// inspectAtTheEnd is for a push by hand, which no status watches.
func (r *round) inspectAtTheEnd() (done bool, _ error) {
	if stored.StageOf(r.rec) != pushplan.Draining || r.Pushed.Local < r.log.Offsets().LogEnd {
		return true, nil
	}
	stale, done, err := r.checkDeletedKeys()
	if done && stale.n > 0 {
		return false, errcode.Differs("%s", stale)
	}
	return done, err
}

// differs reports whether the inspection has found something. That can end by itself, with time or with new records.
func (i Inspection) differs() bool { return i.Lacking > 0 || i.DeletedKeys != "" }
