package switching

import (
	"time"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Wait says why a step is not done.
type Wait struct {
	Note
	Step  pushplan.Step
	Stuck bool // it needs a command
}

// Memory is what a coordinator keeps between its looks. Losing it only repeats work.
type Memory struct {
	SinceMs  int64 // of the first look
	Wait     Wait
	FencedMs int64 // the drain whose fences this coordinator has stored
	IssuedMs int64 // the failback whose command all topics have got
	RetryMs  int64 // when to repeat something costly that was refused
	// Written has the topics whose quiet time the last look of a drain was waiting for.
	Written []string
}

// retryAfter is the time until then.
const retryAfter = 3 * time.Second

// Move is what the loop does next. With an Action, it calls Step again, and ignores the rest.
type Move struct {
	Action *Action
	Change *Change
	Memory Memory
	Idle   bool // nobody waits for the next look

	Replacement *Replacement
}

type stepping struct {
	asking
	Move
	before Wait          // of the last look
	within time.Duration // limits each action, while no cluster accepts writes
	// written is Memory.Written of the last look.
	written []string
}

// Step decides what a link does next.
func Step(s State, m Memory, f *Facts) Move {
	d := &stepping{asking: asking{State: s, Facts: f}, Move: Move{Memory: m}}
	if m.Wait.Step == s.Step {
		d.before, d.written = m.Wait, m.Written
	}
	d.Memory.Written = nil
	d.Memory.Wait = Wait{Step: s.Step}
	if s.restoreWaits() && s.Step != pushplan.StepStopping {
		d.stuck(Note{Kind: RestoreUnconfirmed, Text: meta.RestoreWaits})
	} else if s.released() && s.Step.Returns() {
		d.giveUpReleased()
	} else if s.released() && s.Step == pushplan.StepFencing {
		d.Change = withdrawal(s)
		d.Change.Undone = &Note{Kind: ReleasedInDrain}
	} else if s.hasLeftStandby() && s.Step == pushplan.StepFencing {
		d.endWithPair()
	} else {
		rowOf(s.Step).work(d)
	}
	if d.action != nil {
		if d.action.Within == 0 {
			d.action.Within = d.within
		}
		return Move{Action: d.action}
	}
	return d.Move
}

// awaits reports whether an action has not succeeded yet, for all of its topics.
func (d *stepping) awaits(a Action) bool {
	switch {
	case d.needs(a):
	case d.failed(a.Verb):
		d.wait(Note{Kind: Quoted, Text: d.Results[a.Verb].Text})
		d.Idle = true
	case len(d.Refused[a.Verb]) > 0:
		d.wait(aboutEach(Quoted, d.Refused[a.Verb]))
	default:
		return false
	}
	return true
}

// awaitsFor is awaits for an action that may have no topics.
func (d *stepping) awaitsFor(v Verb, topics []string) bool {
	return len(topics) > 0 && d.awaits(Action{Verb: v, Topics: topics})
}

func (d *stepping) wait(n Note, remedies ...obstacle.Remedy) {
	n.Remedies = append(n.Remedies, remedies...)
	d.Memory.Wait.Note = n
}

func (d *stepping) stuck(n Note, remedies ...obstacle.Remedy) {
	d.wait(n, remedies...)
	d.Memory.Wait.Stuck = true
	d.Idle = true
}

// rests reports whether it is too early to repeat what was refused. The reason stays.
func (d *stepping) rests() bool {
	if d.nowMs() >= d.Memory.RetryMs || d.before.Kind == None {
		return false
	}
	d.Memory.Wait = d.before
	return true
}

func (d *stepping) retryLater() { d.Memory.RetryMs = d.nowMs() + retryAfter.Milliseconds() }

// store has the record stored as the step has changed it.
func (d *stepping) store(e Event) *Change {
	d.Change = &Change{Event: e, Record: d.Record}
	return d.Change
}

// finish lets the link follow its source again.
func (d *stepping) finish(warnings ...Note) {
	d.Record.Return = nil
	d.Record.Terms = nil
	d.Record.Missing = nil
	d.Record.Undone = ""
	d.Record.Unfenced = ""
	d.Record.Rebuilt = false
	d.Record.LostACLs = false
	d.Record.LostQuotas = false
	d.store(Finished).Warnings = warnings
}
