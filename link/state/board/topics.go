package board

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/rest/api"
)

// problemOnTarget is the code of the error that shows moveplan.TargetCopy.Problem.
const problemOnTarget = "TARGET_PROBLEM"

func (f Facts) withState(t Topic, row api.TopicRow) api.TopicRow {
	row.State, row.WaitsFor = f.state(t, row)
	awaitsProducers := !t.ReturnedAt.IsZero() && t.Mirror.GrewAfter.Before(t.ReturnedAt)
	row.Returned = awaitsProducers && t.Stage == Mirrored
	readers := f.Readers[t.Name]
	var groups []string
	switch {
	case row.State == api.TopicBlocked:
		row.Code = cmp.Or(t.Error, f.Error)
		return row
	case row.State == api.TopicInUse:
		groups = readers.Running
	case row.State == api.TopicCopying && row.CaughtUp:
		groups = readers.Arriving
	case row.State != api.TopicCanMove:
		return row
	}
	row.Groups = firstNames(groups)
	row.GroupCount = len(groups)
	row.AgeMs = max(f.shownAge(t.Mirror.At), f.shownAge(f.ReadersAt))
	return row
}

// state is the one place that says whether a topic can move. It can if none of the earlier cases applies.
func (f Facts) state(t Topic, row api.TopicRow) (state string, waitsFor []string) {
	readers, isChecked := f.Readers[t.Name]
	awaitsBroker := f.Target != nil && f.Target.AwaitsBroker(t.Name)
	switch uses := f.uses(t); {
	case t.Stage == Moved:
		return api.TopicMoved, nil
	case t.Stage == Returning:
		return api.TopicReturning, []string{t.ReturnWaitsFor}
	case t.Stage != OnlyOnSource && t.Stage != Astray && f.targetIsSilent(t):
		return api.TopicUnknown, []string{api.WaitsForTarget}
	case t.Error != "" && !(awaitsBroker && t.Error == problemOnTarget), t.Stage == Astray:
		return api.TopicBlocked, []string{api.WaitsForError}
	case t.Stage == OnlyOnSource:
		return api.TopicNotMirrored, nil
	case f.Target != nil && f.Target.Problem.Code != "" && !awaitsBroker:
		return api.TopicBlocked, []string{api.WaitsForError}
	case t.Stage == Promoting, t.Stage == Opening:
		return api.TopicMoving, []string{api.WaitsForPromotion}
	case !f.SourceAnswers, t.Mirror.Failing:
		return api.TopicUnknown, []string{api.WaitsForSource}
	case !row.CaughtUp && row.RPOMs == nil && !t.WasCopied:
		return api.TopicCopying, []string{api.WaitsForFirstCopy}
	case !row.CaughtUp:
		return api.TopicCopying, []string{api.WaitsForRecords}
	case slices.Equal(uses, []string{api.WaitsForQuiet}):
		return api.TopicUnknown, uses
	case len(uses) > 0:
		return api.TopicInUse, uses
	case awaitsBroker:
		return api.TopicCopying, []string{api.WaitsForTarget}
	case f.Target != nil && row.Lag != nil && *row.Lag > 0: // its producers have stopped, but their last records are still on their way
		return api.TopicCopying, []string{api.WaitsForRecords}
	case !isChecked:
		return api.TopicUnknown, []string{api.WaitsForCheck}
	case f.Error != "":
		return api.TopicBlocked, []string{api.WaitsForError}
	case f.Target != nil && len(readers.Arriving) > 0 && !f.Target.Topics[t.Name].IsOpen: // these groups start as soon as the topic has moved
		return api.TopicCopying, []string{api.WaitsForOffsets}
	case f.Target != nil && f.Target.Topics[t.Name].MayBeUnrelated: // its promotion would show those records to the readers of the source
		return api.TopicBlocked, []string{api.WaitsForDecision}
	case t.OfRegistry:
		return api.TopicCanMove, []string{api.WaitsForRegistry}
	}
	return api.TopicCanMove, nil
}

// uses says who still needs a topic on the source.
func (f Facts) uses(t Topic) (waitsFor []string) {
	if len(f.Readers[t.Name].Running) > 0 {
		waitsFor = append(waitsFor, api.WaitsForGroups)
	}
	isWritten := f.IsWritten(t)
	switch {
	case isWritten && f.hasGrownLately(t):
		return append(waitsFor, api.WaitsForProducers)
	case t.InTransaction:
		return append(waitsFor, api.WaitsForTransaction)
	case isWritten:
		return append(waitsFor, api.WaitsForQuiet)
	}
	return waitsFor
}

// hasGrownLately reports whether a producer has certainly written to a topic a moment before the facts of its row. That is not so if hawser has only
// just begun to watch the topic, as after a restart, or has fetched old records late.
func (f Facts) hasGrownLately(t Topic) bool {
	ageMs := max(Fresh.Milliseconds(), f.shownAge(t.Mirror.At), f.shownAge(f.ReadersAt))
	return (f.Now.Sub(t.Mirror.GrewAfter) - f.Quiet).Milliseconds() <= ageMs
}

// IsWritten reports whether the producers of a topic may still run on the source. During the first copy, old records look like new ones.
func (f Facts) IsWritten(t Topic) bool {
	isObserved := f.SourceAnswers && t.isMirrored() && t.Mirror.RPO != nil
	quiet := f.Quiet
	if _, isChecked := f.Readers[t.Name]; isChecked { // a group may have started since the check, so the producers must have stopped before it
		quiet = max(quiet, t.Mirror.At.Sub(f.ReadersAt)+recordsApart)
	}
	return isObserved && !f.Forwards && (t.Mirror.QuietFor < quiet || t.Mirror.Lag > 0)
}

func (t Topic) isMirrored() bool { return t.Stage == Mirrored || t.Stage == Promoting }

func (t Topic) isOnItsWay() bool { return t.isMirrored() || t.Stage == Opening }

func (f Facts) targetIsSilent(t Topic) bool {
	if f.Target == nil {
		return false
	}
	c := f.Target.Topics[t.Name]
	return f.Target.IsDown() || c.Silent || c.Age > Fresh && c.Problem.Code == ""
}

// figures returns a row with the numbers for the whole way of a topic: to this cluster, and on to the target.
func (f Facts) figures(t Topic) api.TopicRow {
	row, m := api.TopicRow{Topic: t.Name}, t.Mirror
	if !t.isOnItsWay() {
		return row
	}
	if t.Stage == Opening { // it gets nothing more from the source
		row.Lag = new(int64)
	} else if !m.Overdue && f.Now.Sub(m.At) <= Fresh || plant.On("lag-freezes") {
		row.Lag = new(min(m.Lag, lagMost))
	}
	if m.RPO != nil {
		row.RPOMs = new(m.RPO.Milliseconds())
		row.CaughtUp = *m.RPO <= caughtUpMax || m.Lag == 0 && *m.RPO <= RPOMax
	}
	switch {
	case f.Target == nil && m.Left != nil && !row.CaughtUp:
		row.LeftMs = new(m.Left.Milliseconds())
	case f.Target == nil:
	case f.Target.IsDown():
		return api.TopicRow{Topic: t.Name}
	default:
		c := f.Target.Topics[t.Name]
		if c.IsEmpty && c.Lag == nil {
			c.Lag = &m.Fetched
		}
		row = withTarget(row, c, f.Target.AwaitsBroker(t.Name))
		if f.Target.Standing != nil {
			row = withoutOverlap(row, m.RPO, c)
		}
		return f.atOneTime(t, row)
	}
	return row
}

// atOneTime corrects the figures of a row for records that neither half of the way counts, because the halves were measured at different times.
// While a topic has caught up with a prompt source, those are only the records of the last moment, and the row stays as it is.
func (f Facts) atOneTime(t Topic, row api.TopicRow) api.TopicRow {
	m, c := t.Mirror, f.Target.Topics[t.Name]
	if row.Lag == nil {
		return row
	}
	lag, isKnown := f.lagAt(t, m.At)
	targetHasNotSeen := f.Now.Sub(m.Late.FetchedAt) <= c.Age+syncMax
	hidesLateRecords := targetHasNotSeen && lag > 0
	if hidesLateRecords && row.RPOMs != nil {
		row.RPOMs = new(max(*row.RPOMs, f.Now.Sub(m.Late.Since).Milliseconds()))
		row.CaughtUp = row.CaughtUp && *row.RPOMs <= caughtUpMax.Milliseconds()
	}
	timesMatter := hidesLateRecords || !row.CaughtUp || f.isLate(m.At)
	if timesMatter {
		row.Lag = atLeast(*row.Lag, lag, isKnown)
	}
	return row
}

// isLate reports whether the source has last stated an end longer ago than it does when it answers at once.
func (f Facts) isLate(at time.Time) bool { return f.Now.Sub(at) > promptMax }

// lagAt returns the lag of a topic at a time, or a little more. The source must have stated its end since. The two halves of the way are measured
// at different times, so their sum misses records if the source has grown since, or if the mirror topic has grown since the target's figures.
//
// The lag is unknown for a time before the target's first figures.
func (f Facts) lagAt(t Topic, at time.Time) (lag int64, isKnown bool) {
	c := f.Target.Topics[t.Name]
	if len(c.History) == 0 || !t.isMirrored() { // its copy is not running, so there is nothing to correct
		return 0, true
	}
	confirmed, isKnown := c.ConfirmedAgo(f.Now.Sub(at))
	if !isKnown {
		return 0, false
	}
	return min(t.Mirror.Lag, lagMost) + min(max(t.Mirror.Fetched-confirmed, 0), lagMost), true
}

// atLeast returns the higher of two lags, or nil if the second one is unknown.
func atLeast(lag, least int64, isKnown bool) *int64 {
	if !isKnown {
		return nil
	}
	return new(max(lag, least))
}

// withTarget adds the second half of the way to the figures of a mirror topic.
func withTarget(mirrored api.TopicRow, c moveplan.TargetCopy, awaitsBroker bool) api.TopicRow {
	row := api.TopicRow{Topic: mirrored.Topic}
	if c.Age > Fresh {
		return row
	}
	awaitsOtherBroker := awaitsBroker && !c.Silent
	row.CaughtUp = mirrored.CaughtUp && c.KeepsUp && (c.Problem.Code == "" || awaitsOtherBroker)
	if mirrored.Lag != nil && c.Lag != nil {
		row.Lag = new(*mirrored.Lag + min(*c.Lag, lagMost))
	}
	if mirrored.RPOMs == nil { // the estimates count only the records that hawser has, which are not all yet
		return row
	}
	row.RPOMs = wholeRPO(*mirrored.RPOMs, c)
	if row.RPOMs == nil { // a standby also keeps up while it waits for another topic, and those records can be old
		row.CaughtUp = false
	} else {
		addsNothing := *row.RPOMs == *mirrored.RPOMs
		row.CaughtUp = row.CaughtUp && (addsNothing || *row.RPOMs <= caughtUpMax.Milliseconds())
	}
	if c.Left != nil {
		row.LeftMs = new(c.Left.Milliseconds())
	}
	if p := c.Progress; p != nil && p.Copied < p.Bytes && !row.CaughtUp {
		row.Percent = new(int(100 * float64(p.Copied) / float64(p.Bytes)))
	}
	return row
}

// wholeRPO returns how far the target is behind the source in ms, or nil. The sum of both halves of the way is the exact figure while records flow.
// But it is unknown after a restart, and too low if the records that the target lacks have reached this cluster late.
func wholeRPO(mirroredMs int64, c moveplan.TargetCopy) *int64 {
	var sum *int64
	if c.Behind != nil {
		sum = new(mirroredMs + c.Behind.Milliseconds())
	}
	if c.Late == nil {
		return sum
	}
	if sum != nil && (*c.Late-lateSlack).Milliseconds() <= *sum {
		return sum
	}
	return new(max(mirroredMs, c.Late.Milliseconds()))
}
