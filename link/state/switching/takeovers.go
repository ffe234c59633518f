package switching

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/rest/api"
)

// taken lists the topics with this last takeover, sorted.
func (f *Facts) taken(last plan.Takeover) []string {
	return those(slices.Sorted(maps.Keys(f.Pairs)), func(name string) bool { return f.Pairs[name].Last == last })
}

// contested lists those of them that accept writes on both clusters, unless they have moved for good.
func (f *Facts) contested(s State, last plan.Takeover) []string {
	return those(f.taken(last), func(name string) bool { return f.Pairs[name].Contested && !s.Settings.SplitOff(name) })
}

// LiveTopics returns the live cluster of each topic, or nil if the other cluster has not answered.
func (f *Facts) LiveTopics() *api.LiveTopics {
	if f.Pairs == nil {
		return nil
	}
	return &api.LiveTopics{Here: f.taken(plan.TakenHere), There: f.taken(plan.TakenThere), Both: f.taken(plan.TakenByBoth),
		Unknown: f.taken(plan.TakeoverUnknown)}
}

// judgeTakeovers says which of two hawser clusters is live where both accept writes. Each cluster alone would take itself for the live one.
func (j *judging) judgeTakeovers() {
	j.LinkStatus.LiveTopics = j.Facts.LiveTopics()
	here, there := j.contested(j.link, plan.TakenHere), j.contested(j.link, plan.TakenThere)
	both, unknown := j.contested(j.link, plan.TakenByBoth), j.contested(j.link, plan.TakeoverUnknown)
	if j.Pairs == nil && j.Errors.has(OtherMayBeLive) { // an older version does not say whether it has mirrored them since
		unknown = names(j.topics, Topic.isHere)
	}
	all := slices.Concat(here, there, both, unknown)
	if len(all) == 0 || j.Progress != nil || j.link.released() || j.Errors.has(OtherUnknown) {
		return
	}
	if j.Errors.has(OtherMayBeLive) {
		j.Next = ""
		j.is(j.State, j.Live, IsAloneOfTwo, len(j.link.writable()))
	}
	j.Errors = those(j.Errors, func(n Note) bool {
		return n.Kind != OtherMayBeLive && (n.Kind != OtherLacks || len(without(n.Names, all)) > 0)
	})
	causes := &j.Errors
	switch {
	case j.TopicsOnSource > 0: // the state is about the topics that this cluster still mirrors
		causes = &j.Warnings
	case len(here) == len(all):
		j.Says.about(HasOvertaken, here)
	case len(there) == len(all):
		j.Says = Notes{{Kind: IsOvertaken, Names: there}}
		j.Warnings = those(j.Warnings, func(n Note) bool { return n.Kind != NotFenced && n.Kind != NotFencedYet })
	default:
		j.Says = Notes{{Kind: IsContested, Names: all}}
	}
	causes.about(Overtaken, there)
	causes.about(Overtakes, here)
	causes.about(BothForced, both)
	causes.about(TakeoverUnknown, unknown)
	if len(there) > 0 && len(both)+len(unknown) == 0 && j.TopicsOnSource == 0 {
		j.Next = obstacle.PlanFailback
	}
}

// TakenSingly lists the topics that failovers of single topics have made live here since the last switch of the link. A promotion or a reversal
// is no outage.
func (f *Facts) TakenSingly(s State) []Topic {
	return those(s.Topics, func(t Topic) bool {
		if s.Step.Open() || !t.isHere() || t.Rec.Promoted || t.Rec.LastStop == nil || t.Rec.LastStop.AtMs <= s.Record.StepMs {
			return false
		}
		if pair, known := f.Pairs[t.Name]; known {
			return pair.Contested && pair.Last != plan.TakenThere
		}
		reversal := t.Rec.RoleChange
		return reversal == nil || !reversal.Handed || reversal.Over
	})
}
