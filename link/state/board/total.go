package board

import (
	"slices"

	"github.com/hawserio/hawser/rest/api"
)

// total adds up the rows for the metrics of a move. One unknown figure makes the total unknown. The exception is the lag of a topic whose copy has
// stopped for the operator, which can last for days, and counts as failing instead.
func (f Facts) total(rows []api.TopicRow) *api.TargetFlow {
	if f.Target == nil {
		return nil
	}
	flow := &api.TargetFlow{Lag: new(int64), RPOMs: new(int64), Missing: totalMissing(rows)}
	if f.mirrorsNothingYet() {
		return &api.TargetFlow{}
	}
	if !slices.ContainsFunc(f.Topics, Topic.isOnItsWay) && slices.ContainsFunc(f.Topics, Topic.IsUnsettled) { // 0 would say that nothing is missing
		return &api.TargetFlow{Missing: flow.Missing}
	}
	var counted, stopped int
	for i, t := range f.Topics {
		row, c := rows[i], f.Target.Topics[t.Name]
		if !t.isOnItsWay() {
			continue
		}
		if f.Target.Problem.Code != "" || c.Problem.Code != "" {
			flow.TopicsFailing++
		}
		flow.RPOMs = combine(flow.RPOMs, row.RPOMs, func(a, b int64) int64 { return max(a, b) })
		// The other topics of a move can go on without one whose copy has stopped. A standby needs all of them.
		if c.Stopped && row.Lag == nil && f.Target.Standing == nil {
			stopped++
			continue
		}
		counted++
		flow.Lag = combine(flow.Lag, row.Lag, func(a, b int64) int64 { return min(a+b, lagMost) })
	}
	if counted == 0 && stopped > 0 {
		flow.Lag = nil
	}
	if flow.Lag != nil {
		least, isKnown := f.lagOfOneTime(rows)
		flow.Lag = atLeast(*flow.Lag, least, isKnown)
	}
	return flow
}

// lagOfOneTime is for a source whose brokers answer late, or a target that is behind. Each row is then true for another moment, and their sum may
// never have been. So it adds up the lags at the oldest of those moments. Otherwise, it returns 0.
func (f Facts) lagOfOneTime(rows []api.TopicRow) (sum int64, isKnown bool) {
	var counted []Topic
	oldest, allCaughtUp := f.Now, true
	for i, t := range f.Topics {
		if rows[i].Lag == nil || !t.isMirrored() {
			continue
		}
		counted = append(counted, t)
		allCaughtUp = allCaughtUp && rows[i].CaughtUp
		if t.Mirror.At.Before(oldest) {
			oldest = t.Mirror.At
		}
	}
	if allCaughtUp && !f.isLate(oldest) {
		return 0, true
	}
	for _, t := range counted {
		lag, isKnown := f.lagAt(t, oldest)
		if !isKnown {
			return 0, false
		}
		sum = min(sum+lag, lagMost)
	}
	return sum, true
}

// mirrorsNothingYet is true for a new link, whose target lacks everything. It is false for a link that has let go of all its topics.
func (f Facts) mirrorsNothingYet() bool {
	hasMirrors := slices.ContainsFunc(f.Topics, func(t Topic) bool { return t.Stage != OnlyOnSource })
	return !hasMirrors && (len(f.Topics) > 0 || f.ReadersAt.IsZero())
}

func combine(a, b *int64, by func(a, b int64) int64) *int64 {
	if a == nil || b == nil {
		return nil
	}
	return new(by(*a, *b))
}

// firstCopies returns a number that changes while first copies advance. A topic has no RPO before it has caught up once, and the alert for a move
// accepts that as long as the number changes. It is 0 if another topic is behind, so that a long first copy does not hide that.
func (f Facts) firstCopies(rows []api.TopicRow) (sum int64) {
	for i, t := range f.Topics {
		row, c := rows[i], f.Target.Topics[t.Name]
		switch {
		case !t.isOnItsWay(), row.RPOMs != nil && *row.RPOMs <= RPOMax.Milliseconds():
		case row.RPOMs != nil, t.WasCopied, row.State != api.TopicCopying:
			return 0
		case t.Mirror.RPO == nil:
			sum = min(sum+min(t.Mirror.Fetched, lagMost), lagMost)
		default: // new records keep reaching the mirror topic while the target gets nothing
			sum = min(sum+min(c.Done, lagMost), lagMost)
		}
	}
	return sum
}
