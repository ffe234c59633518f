package links

import (
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	gap   = 1000
	quiet = 5 * time.Second
)

// tick is one second of the applications, and of the work on single topics.
func (w *world) tick() {
	w.now = w.now.Add(time.Second)
	if w.answers() {
		w.contact = w.now
	}
	for _, t := range w.linked() {
		w.mirror(t)
		w.keepFence(t)
		w.failBack(t)
	}
}

func (w *world) readable(t *topic) bool { return w.answers() && !t.is["offline"] && !t.is["deleted"] }

func (w *world) mirror(t *topic) {
	state := w.state(t)
	if w.readable(t) && state.Live() && !t.is["idle"] && (!t.fenced && !t.locked || t.is["super-user"]) {
		t.end++
	}
	if !t.is["under-min-isr"] {
		t.high = t.end
	}
	if w.readable(t) && state.Fetches() && !w.is["paused"] && !t.is["lagging"] {
		if t.mirrored < t.high {
			t.written = w.now
		}
		t.mirrored = t.high
		t.caughtUp = w.now
	}
	switch rec := *w.img.Mirrors[t.id]; {
	case state == mirror.Stopping:
		w.move(t, mirror.Opened, rec.Gap)
	case state == mirror.PendingStopped && t.caughtUp.Equal(w.now) && w.now.Sub(t.written) >= quiet:
		w.move(t, mirror.ChecksPassed, 0)
	case t.is["window"] && rec.Window == nil:
		rec.Window = &meta.Window{SinceMs: w.now.UnixMilli()}
		w.put(meta.PutMirror(&rec))
	}
}

func (w *world) fenceOf(t *topic) *meta.Fence { return w.img.Fences[meta.FenceID(linkID, t.name)] }

func (w *world) setFence(t *topic, state plan.FenceState) {
	f := &meta.Fence{Link: linkID, Name: t.name, Topic: t.id, State: string(state)}
	if t.fenced {
		f.ACLs = []meta.ACL{{Resource: t.name}}
	}
	w.put(meta.PutFence(f))
}

// keepFence changes the ACLs in one second, and stores that in the next.
func (w *world) keepFence(t *topic) {
	f := w.fenceOf(t)
	if f == nil || !w.answers() || w.is["no-controller"] || stored.Running(w.img.FailbackOf(t.id)) {
		return
	}
	mirrors := w.state(t).Steady() && w.state(t) != mirror.PendingStopped
	wanted := plan.FenceState(f.State) != plan.FenceLifting && (!mirrors || w.step().Fences())
	switch {
	case wanted && w.is["no-authorizer"]:
	case t.fenced != wanted:
		t.fenced = wanted
	case wanted:
		w.setFence(t, plan.Fenced)
	default:
		w.put(meta.DeleteFence(f))
	}
}

func (w *world) setStage(p meta.Push, stage plan.Stage) {
	if stage != stored.StageOf(&p) {
		p.Stage = string(stage)
		p.StageMs = w.now.UnixMilli()
	}
	w.put(meta.PutPush(&p))
}

func (w *world) failBack(t *topic) {
	if w.img.FailbackOf(t.id) == nil {
		return
	}
	p := *w.img.FailbackOf(t.id)
	switch stage := stored.StageOf(&p); {
	case !w.answers():
	case stage == plan.Canceling:
		t.locked = false
		w.setStage(p, plan.Canceled)
	case stage == plan.Locking:
		t.locked = true
		w.setStage(p, plan.Copying)
	case stage == plan.Copying && p.Finish:
		w.setStage(p, plan.Draining)
	case stage == plan.Draining && !t.is["slow"]:
		w.setStage(p, plan.HandingOver)
	case stage == plan.HandingOver && stored.MayOpen(w.img, &p):
		w.setStage(p, plan.Opening)
	case stage == plan.HandingOver:
		p.Whole = &meta.PushWhole{HandedMs: p.StageMs}
		w.setStage(p, stage)
	case stage == plan.Opening:
		t.locked = false
		t.fenced = false
		if f := w.fenceOf(t); f != nil {
			w.put(meta.DeleteFence(f))
		}
		w.setStage(p, plan.Fetching)
	case stage == plan.Fetching:
		t.caughtUp = w.now
		w.put(meta.PutMirror(stored.FailedBack(w.img.Mirrors[t.id], &p, w.now.UnixMilli())))
		w.setStage(p, plan.Complete)
	}
}

// failOver is 'mirror failover'.
func (w *world) failOver(t *topic, gap int64) {
	if p := w.img.FailbackOf(t.id); stored.Running(p) {
		w.setStage(*p, plan.Canceling)
	} else if w.state(t).Live() {
		w.move(t, mirror.FailoverAsked, gap)
	}
}

// beginFailback is 'mirror failback', or with whole a part of 'link failback'.
func (w *world) beginFailback(t *topic, whole *meta.PushWhole) {
	switch old := w.img.FailbackOf(t.id); {
	case w.state(t) != mirror.Stopped || stored.StageOf(old) == plan.Canceling:
	case !stored.Running(old):
		w.setStage(meta.Push{Link: linkID, Topic: t.id, Failback: true, Method: string(plan.SameOffsets), Whole: whole, Finish: whole == nil}, plan.Locking)
	case !stored.StageOf(old).ReadOnly():
		p := *old
		p.Whole = whole
		p.Finish = p.Finish || whole == nil
		w.setStage(p, stored.StageOf(old))
	}
}

// setGoal tells the failbacks of the link whether to hand over.
func (w *world) setGoal(finish bool) {
	for _, t := range w.linked() {
		if old := w.img.FailbackOf(t.id); stored.Running(old) && old.Whole != nil {
			p := *old
			p.Finish = finish
			stage := stored.StageOf(old)
			if !finish && (stage == plan.Draining || stage == plan.HandingOver) {
				stage = plan.Copying
			}
			w.setStage(p, stage)
		}
	}
}
