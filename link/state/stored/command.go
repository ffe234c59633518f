package stored

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Command is a command to one mirror topic, with the results of its checks. It decides what the command does to the topic's
// record.
type Command struct {
	Event  mirror.Event
	Name   string     // for error texts
	Link   *meta.Link // over which it was given
	TwoWay bool       // the link can copy in both directions
	Paused bool       // after a reversal or restore the new mirror topic begins paused
	Proven bool       // the source of a FAILED mirror topic is still the one that was copied
	Ended  bool       // the other cluster has ended the reversal of a topic that was handed over
	// TwoWriters forces the failover of a topic that was handed over, and Release that of a regular topic that a restore uses.
	TwoWriters, Release bool
	// NoFence says that a promotion leaves the source writable.
	NoFence bool
	// Gap is how many offsets a failover leaves unused. Gaps replaces it by partition, unless it is nil.
	Gap  int64
	Gaps []int64
	// Refusal is the reason why the other cluster, or its state, does not allow the command.
	Refusal error
}

// event is what the command means in a state.
func (c Command) event(state mirror.State) mirror.Event {
	switch {
	case c.Event == mirror.ResumeAsked && state == mirror.Failed && c.Proven:
		return mirror.ResumeProven
	case c.Event == mirror.FailoverAsked && state == mirror.HandedOver && c.Ended:
		return mirror.PeerDead
	case c.Event == mirror.FailoverAsked && (state == mirror.HandedOver && c.TwoWriters || state == mirror.Stopped && c.Release):
		return mirror.FailoverForced
	}
	return c.Event
}

// Releases reports whether the command only frees a regular topic that is in use by a restore: all that a forced failover does to one.
func (c Command) Releases(m Mirror) bool {
	return c.event(m.State) == mirror.FailoverForced && m.State == mirror.Stopped && m.Rec.Hold != nil
}

// Check says why the command is refused. The topic has a record.
func (c Command) Check(img *meta.Image, m Mirror) error {
	changesRole := c.Event == mirror.ReverseAsked || c.Event == mirror.RestoreAsked
	if changesRole && !c.TwoWay {
		return fmt.Errorf("The command %s needs a BIDIRECTIONAL link. Cluster link '%s' has another mode, which cannot be changed. Create a new "+
			"link. To return a topic that was failed over to any Kafka, use 'hawser mirror failback'.", c.Name, c.Link.Name)
	}
	if m.State == mirror.Stopped && m.Rec.Move != nil {
		return errors.New(WhereMoved(img, m.Rec))
	}
	if !m.State.Live() && c.Event != mirror.RestoreAsked && !c.Releases(m) {
		already := fmt.Sprintf("Topic '%s' has already stopped its mirror from '%s'.", m.Topic.Name, c.Link.Name)
		if c.Event == mirror.FailoverAsked && m.Rec.Hold != nil {
			return errors.New(already + " " + Facts(m).Bound())
		}
		return errors.New(already + " It is a regular topic now. To return it to its source and mirror again, use 'hawser mirror failback'.")
	}
	if c.Event == mirror.ResumeAsked && m.State == mirror.PendingStopped && StepOf(img, m.Rec.Link).Fences() {
		return fmt.Errorf("Topic '%s' stops with the failover of its whole link, so its promotion cannot be canceled. See 'hawser link status %s'.",
			m.Topic.Name, c.Link.Name)
	}
	if c.Refusal != nil {
		return c.Refusal
	}
	if _, _, err := mirror.Step(m.State, c.event(m.State)); err != nil {
		return fmt.Errorf("Topic '%s': %w.", m.Topic.Name, err)
	}
	if err := Activities(img, m.Topic).Allow(c.Event.Command()); err != nil {
		return errors.New(*kafka.MessageOf(err))
	}
	return nil
}

// Apply changes the record as the command says, and reports whether there was anything to change. Pause and resume of a reversal are a flag
// beside its state. A restore has Restore instead.
func (c Command) Apply(rec *meta.Mirror, state mirror.State, nowMs int64) bool {
	e := c.event(state)
	if e == mirror.PromoteAsked && state == mirror.PendingStopped && c.NoFence {
		rec.NoFence = true
		return true
	}
	if !Step(rec, state, e, nowMs) {
		return false
	}
	if e == mirror.FailoverForced && state == mirror.Stopped {
		ReleaseHold(rec, nowMs)
		return true
	}
	switch {
	case rec.State != state.String():
		if rec.State == mirror.Active.String() || e == mirror.ReverseAsked {
			ClearError(rec)
		}
	case e == mirror.PauseAsked || e == mirror.ResumeAsked:
		rec.Paused = e == mirror.PauseAsked
	}
	if rec.State != state.String() {
		rec.Gap, rec.Gaps = c.Gap, c.Gaps
	}
	if e == mirror.PromoteAsked {
		rec.NoFence = c.NoFence
	}
	if e == mirror.ReverseAsked {
		rec.RoleChange = NewRoleChange(rec, nowMs)
		rec.RoleChange.Paused = c.Paused
	}
	return true
}

// Restorable returns a mirror record for restoring a topic that has none. An earlier restore that was canceled took its
// record away. So the count of role changes starts at the current time, and no ID is used twice.
func Restorable(topic *meta.Topic, link kafka.TopicID, nowMs int64) Mirror {
	rec := &meta.Mirror{Topic: topic.ID, Link: link, State: mirror.Stopped.String(), RoleChanges: nowMs}
	return Mirror{Rec: rec, Topic: topic, State: mirror.Stopped}
}

// Restore is the record of a topic whose restore from a topic of the other cluster begins. It returns nil if the restore has begun already.
func (c Command) Restore(img *meta.Image, m Mirror, source string, id kafka.TopicID, nowMs int64) *meta.Mirror {
	next, _, err := mirror.Step(m.State, mirror.RestoreAsked)
	if err != nil || next == m.State {
		return nil
	}
	rec := *m.Rec
	rec.Link, rec.SourceTopic, rec.SourceTopicID = c.Link.ID, source, id
	rec.State, rec.StateMs, rec.Paused, rec.Window = next.String(), nowMs, false, nil
	ClearError(&rec)
	rec.Ancestors = WithoutAncestor(Ancestors(img, m.Topic), c.Link.RemoteClusterID, id)
	RememberCompleted(&rec, m.Rec)
	rec.RoleChange = NewRoleChange(&rec, nowMs)
	rec.RoleChange.Restore, rec.RoleChange.Release, rec.RoleChange.Plain = true, true, img.Mirrors[m.Topic.ID] == nil
	if m.State == mirror.PendingMirror { // frozen for a reversal: it stays frozen
		rec.RoleChange.From, rec.RoleChange.Plain = m.Rec.RoleChange.ID, m.Rec.RoleChange.Plain
	}
	rec.RoleChange.Paused = c.Paused
	return &rec
}

// FailedBack returns the record of a topic whose failback is complete.
func FailedBack(img *meta.Image, from *meta.Mirror, p *meta.Push, nowMs int64) *meta.Mirror {
	rec := *from
	if !Step(&rec, NewMirror(from, nil).State, mirror.FailedBack, nowMs) {
		return &rec
	}
	if p.Stop {
		Step(&rec, mirror.Active, mirror.FailoverAsked, nowMs)
	}
	readAgain := func(part meta.PushPart) bool { return part.Kept == kafka.NoOffset || part.Cut < part.Floor }
	// Only a failover that is undone gets its window back. The checkpoints do not know the records that were written here.
	if pushplan.Method(p.Method).Writes() || slices.ContainsFunc(p.Parts, readAgain) {
		rec.Window = nil
	}
	rec.Halted = nil
	rec.Spared = sparedAfter(img, from, p, nowMs)
	rec.SourceTopicID = p.Target.ID
	ClearError(&rec)
	return &rec
}
