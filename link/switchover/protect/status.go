package protect

import (
	"cmp"
	"context"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// checkWait is how long a status waits for the check that it has asked for.
	checkWait = 400 * time.Millisecond
	// checkAgain is the age from which a result with errors is checked again when someone looks. They may be corrected.
	checkAgain = 10 * time.Second
)

// Look says how much a status may cost.
type Look int

// The looks.
const (
	Passive Look = iota // it begins no check
	Usual               // it begins one in the background if the last one may be outdated
	Fresh               // it begins one, and waits for it a moment
)

// Status says where the link stands.
func (r *Runner) Status(ctx context.Context, look Look) (api.LinkStatus, error) {
	answers := r.Remote.Health().Problem.Code == ""
	if look == Fresh {
		r.keepOther(otherCluster{})
	}
	if look == Fresh && !answers { // it may be back, and the checks of a lost source are rare
		r.Remote.Check()
	}
	img := r.image()
	moves := settings.PurposeOf(cmp.Or(img.Links[r.ID], &meta.Link{})).Moves
	if rec := cmp.Or(img.Switchovers[r.ID], &meta.Switchover{}); look != Passive && (!pushplan.Step(rec.Step).Open() || moves && rec.Step == string(pushplan.StepHere)) {
		r.refresh(ctx, look, answers, moves, rec.StepMs)
	}
	return r.loop.Status(ctx)
}

// refresh checks the link again if the last result may be outdated. switchedMs is the end of the last switch. The groups of a migration move at any time.
func (r *Runner) refresh(ctx context.Context, look Look, answers, moves bool, switchedMs int64) {
	last, known := r.Checker.Last()
	if look == Fresh || last.Open(readiness.Error) > 0 { // it may have been corrected on this cluster
		last, known = r.Checker.Current()
	}
	outdated := !known || last.Read.UnixMilli() < switchedMs || (moves || last.Open(readiness.Error) > 0) && r.Broker.Now().Sub(last.Read) > checkAgain
	switch {
	case answers && look == Fresh:
		select {
		case <-r.check():
		case <-time.After(checkWait):
		case <-ctx.Done():
		}
	case answers && outdated:
		r.check()
	}
}

// check has RunChecks begin a check, and returns a channel that is closed at its end.
func (r *Runner) check() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.checked == nil {
		r.checked = make(chan struct{})
		wakeup.Send(r.checks)
	}
	return r.checked
}

// RunChecks makes the checks that a status has asked for, and predicts the failback of an outage, until ctx ends.
func (r *Runner) RunChecks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(outlookFirst):
			r.predict(ctx)
			continue
		case <-r.checks:
		}
		r.Checker.Check(ctx)
		r.mu.Lock()
		close(r.checked)
		r.checked = nil
		r.mu.Unlock()
	}
}
