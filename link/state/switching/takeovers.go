package switching

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/rest/api"
)

// taken lists the topics with this last takeover, sorted.
func (f *Facts) taken(last roleplan.Takeover) []string {
	return those(slices.Sorted(maps.Keys(f.Pairs)), func(name string) bool { return f.Pairs[name].Last == last })
}

// contested lists those of them that accept writes on both clusters, unless they have moved for good.
func (f *Facts) contested(s State, last roleplan.Takeover) []string {
	return those(f.taken(last), func(name string) bool { return f.Pairs[name].Contested && !s.Settings.SplitOff(name) })
}

// LiveTopics returns the live cluster of each topic, or nil if the other cluster has not answered.
func (f *Facts) LiveTopics() *api.LiveTopics {
	if f.Pairs == nil {
		return nil
	}
	return &api.LiveTopics{Here: f.taken(roleplan.TakenHere), There: f.taken(roleplan.TakenThere), Both: f.taken(roleplan.TakenByBoth),
		Unknown: f.taken(roleplan.TakeoverUnknown)}
}

func (f *Facts) isMirroredThere() bool {
	for _, pair := range f.Pairs {
		if pair.Last != roleplan.TakenHere || pair.Contested {
			return false
		}
	}
	return len(f.Pairs) > 0
}

// contest has the topics that accept writes on both of two hawsers, by the cluster that took them over last. Each cluster alone would take
// itself for the live one.
type contest struct{ here, there, both, unknown []string }

func (c contest) all() []string { return slices.Concat(c.here, c.there, c.both, c.unknown) }

// contest is empty while a switch or a release decides about them, or while the other cluster cannot say.
func (j *judging) contest() (c contest) {
	switch {
	case j.Progress != nil, j.link.released(), j.phase == liveOfTwo && j.otherIsSilent():
	case j.Pairs != nil:
		c = contest{j.contested(j.link, roleplan.TakenHere), j.contested(j.link, roleplan.TakenThere), j.contested(j.link, roleplan.TakenByBoth),
			j.contested(j.link, roleplan.TakeoverUnknown)}
	case j.phase == liveOfTwo && j.isDeserted(): // the other cluster has not said whether it has mirrored them since
		c.unknown = names(j.topics, Topic.isHere)
	}
	return c
}

func (j *judging) otherIsSilent() bool { return j.MirroredThere == nil || !j.sourceAnswers() }

// isDeserted reports whether the other cluster mirrors no topic, although no failover here explains that.
func (j *judging) isDeserted() bool {
	return !j.link.Step.Open() && !slices.ContainsFunc(j.link.writable(), func(name string) bool { return j.MirroredThere[name] })
}

// liveOfTwo is for the live one of two hawser clusters. Only the other one knows its lag and its logins.
func (j *judging) liveOfTwo() {
	inOutage, own, c := j.link.Step.Open(), j.link.writable(), j.contest()
	contested := c.all()
	unmirrored := those(own, func(name string) bool { return !j.MirroredThere[name] })
	summary := j.aboutTopics(IsAloneOfTwo, len(own))
	var unsaid []Kind
	switch {
	case j.otherIsSilent():
		j.Says.add(summary)
		j.Errors.add(Note{Kind: OtherUnknown, Text: j.Problem.Text})
		return
	case len(contested) == 0 && j.isDeserted():
		j.says(IsDeserted, 0)
		j.Errors.say(OtherMayBeLive)
		return
	case len(contested) > 0 && len(c.there) == len(contested):
		summary, unsaid = Note{Kind: IsOvertaken, Names: c.there}, []Kind{IsFenced, NotFenced, NotFencedYet}
	case len(c.here) < len(contested):
		summary, unsaid = Note{Kind: IsContested, Names: contested}, []Kind{IsFenced}
	case len(unmirrored) == 0 && !j.isDeserted():
		j.says(IsLiveOfTwo, len(own))
		j.Warnings.say(OtherNotChecked)
		if inOutage {
			j.Warnings.say(ReturnOnOther)
		}
		return
	}
	j.Says.add(summary)
	if len(without(unmirrored, contested)) > 0 && !j.isDeserted() {
		j.Errors.add(Note{Kind: OtherLacks, Names: unmirrored, Yes: inOutage})
	}
	if len(unmirrored) > 0 && inOutage && !j.link.Record.Planned { // a reversal has made the other topics read-only
		j.oldSource(unsaid...)
	}
}

// takeovers names the contested topics.
func (j *judging) takeovers() {
	c, causes := j.contest(), &j.Errors
	if j.TopicsOnSource > 0 { // the state is about the topics that this cluster still mirrors
		causes = &j.Warnings
	} else if len(c.here) == len(c.all()) {
		j.Says.about(HasOvertaken, c.here)
	}
	causes.about(Overtaken, c.there)
	causes.about(Overtakes, c.here)
	causes.about(BothForced, c.both)
	causes.about(TakeoverUnknown, c.unknown)
}

// TakenSingly lists the topics that failovers of single topics have made live here since the last switch of the link. A promotion or a reversal
// is no outage.
func (f *Facts) TakenSingly(s State) []Topic {
	return those(s.Topics, func(t Topic) bool {
		if s.Step.Open() || !t.isHere() || t.Rec.Promoted || t.Rec.LastStop == nil || t.Rec.LastStop.AtMs <= s.Record.StepMs {
			return false
		}
		if pair, known := f.Pairs[t.Name]; known {
			return pair.Contested && pair.Last != roleplan.TakenThere
		}
		reversal := t.Rec.RoleChange
		return reversal == nil || !reversal.Handed || reversal.Over
	})
}
