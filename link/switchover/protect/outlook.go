package protect

import (
	"context"
	"time"

	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
)

// The failback is first predicted when an outage has lasted for outlookFirst, because earlier rates say little. A prediction reads records, so it
// is repeated only when the outage has grown by a tenth.
const outlookFirst = time.Minute

type outlook struct {
	pushplan.Outlook
	failoverMs int64
	live       time.Duration
}

func (r *Runner) predict(ctx context.Context) {
	if stored.StepOf(r.image(), r.ID) != pushplan.StepHere {
		return
	}
	s, err := r.loop.read(nil)
	if err != nil || s.Record.FailoverMs == 0 || s.Settings.TwoWay {
		return
	}
	next := outlook{failoverMs: s.Record.FailoverMs, live: s.Now.Sub(time.UnixMilli(s.Record.FailoverMs))}
	if last := r.outlook; next.live < outlookFirst || last.failoverMs == next.failoverMs && next.live < last.live+last.live/10 {
		return
	}
	var roundTrip time.Duration
	if report, _ := r.Checker.Last(); report.WayBack != nil {
		roundTrip = time.Duration(report.WayBack.RoundTripMs * float64(time.Millisecond))
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if next.Outlook, err = r.Pushes.Outlook(ctx, s.AwayTopics(), next.live, roundTrip); err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.outlook = next
	}
}

func (r *Runner) outlookOf(s switching.State) (none pushplan.Outlook) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.outlook.failoverMs != s.Record.FailoverMs {
		return none
	}
	return r.outlook.Outlook
}
