package links

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// slack is how much later than its limit a step may end. A broker can crash several times in a row.
const slack = 15 * time.Second

// rules is what the checks remember.
type rules struct {
	failure string
	trace   []string
	// closedSince is when Kafka first refused writes in the present step.
	closedSince time.Time
	// complete has the topics whose log ends were equal on both clusters at some time in the present step.
	complete map[string]bool
}

func (w *world) note(format string, args ...any) {
	w.trace = append(w.trace, w.now.Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	w.failure = cmp.Or(w.failure, fmt.Sprintf(format, args...))
}

// checkStored checks each change of the step.
func (w *world) checkStored(before *meta.Image) {
	from := cmp.Or(stored.StepOf(before, linkID), plan.StepEnded)
	to := cmp.Or(w.step(), plan.StepEnded)
	if from == to {
		return
	}
	w.note("%s -> %s", from, to)
	if !slices.ContainsFunc(sw.Table(), func(row sw.Row) bool {
		return row.Step == from && slices.Contains(slices.Collect(maps.Values(row.Next)), to)
	}) {
		w.fail("an old decision has taken the link from %s to %s", from, to)
	}
	rec := w.img.Switchovers[linkID]
	for _, t := range w.linked() {
		if p := w.img.FailbackOf(t.id); to == plan.StepOpening && stored.Running(p) && p.Whole != nil && !stored.Handed(p) {
			w.fail("F11: Kafka opens while %s is %s", t.name, p.Stage)
		}
		drained := from == plan.StepFencing && to.Fences() && rec.Planned && rec.Terms != nil
		if drained && w.state(t).Steady() && !stored.LeftOut(w.img, w.img.Mirrors[t.id]) && !rec.Terms.MayLoseAny(t.name) && !w.complete[t.name] {
			w.fail("S1: %s opens without its last records, which the plan has promised", t.name)
		}
	}
	w.closedSince = time.Time{}
	w.complete = map[string]bool{}
}

// noteEnds is called whenever the loop compares a topic.
func (w *world) noteEnds(t *topic) {
	if w.step() == plan.StepFencing && t.mirrored == t.end && w.now.Sub(t.written) >= quiet {
		w.complete[t.name] = true
	}
}

// checkSealed checks a topic that stops without a gap.
func (w *world) checkSealed(t *topic) {
	if !t.fenced {
		w.fail("S3: %s has neither a fence nor a gap", t.name)
	}
}

// checkLimit checks the time in which the link wants both clusters closed.
func (w *world) checkLimit() {
	rec := w.img.Switchovers[linkID]
	var limit time.Duration
	switch w.step() {
	case plan.StepFencing:
		if !slices.ContainsFunc(w.linked(), func(t *topic) bool { return t.fenced && w.state(t).Live() }) {
			return
		}
		limit = time.Minute
		if rec.Terms != nil {
			limit = rec.Terms.Pause()
		}
	case plan.StepPromoting, plan.StepStopping:
		limit = time.Minute
	case plan.StepSwitching:
		limit = sw.ReadOnlyMax
	default:
		return
	}
	w.closedSince = cmp.Or(w.closedSince, w.now)
	if closed := w.now.Sub(w.closedSince); closed > limit+slack {
		w.fail("S2: no cluster has accepted writes for %v in step %s", closed, w.step())
	}
}
