package board

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/rest/api"
)

// A check finds the groups topic by topic, but a group starts on all of its topics at once. So its row has the worst of what those topics say.

// In these lists, a later value replaces an earlier one.
var (
	placeOrder  = []string{api.RunsNowhere, api.RunsNotOnSource, api.RunsNotOnTarget, api.RunsUnknown, api.RunsOnTarget, api.RunsOnSource, api.RunsOnBoth}
	offsetOrder = []string{api.OffsetsOwn, api.OffsetsSame, api.OffsetsUnknown, api.OffsetsDifferent, api.OffsetsArriving, api.OffsetsFollow}
)

func later(order []string, a, b string) string {
	return order[max(slices.Index(order, a), slices.Index(order, b))]
}

// joinPlaces says where a group runs that was found in two places.
func joinPlaces(a, b string) string {
	found := []string{a, b}
	if slices.Contains(found, api.RunsOnSource) && slices.Contains(found, api.RunsOnTarget) {
		return api.RunsOnBoth
	}
	return later(placeOrder, a, b)
}

func (f Facts) groupRows() (rows []api.GroupRow) {
	byName := map[string]api.GroupRow{}
	for _, t := range f.Topics {
		places, offsets := f.groupsOf(t)
		for name, place := range places {
			row := byName[name]
			row.RunsOn = joinPlaces(row.RunsOn, place)
			row.Offsets = later(offsetOrder, row.Offsets, offsets[name])
			if row.TopicCount < namesMax {
				row.Topics = append(row.Topics, t.Name)
			}
			row.TopicCount++
			byName[name] = row
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		row := byName[name]
		row.Group = name
		if f.SourceAnswers {
			row.AgeMs = f.shownAge(f.ReadersAt)
		}
		rows = append(rows, row)
	}
	return rows
}

// groupsOf says where the groups of a topic run, and how their offsets are at its destination.
func (f Facts) groupsOf(t Topic) (places, offsets byGroup) {
	places = f.placesOf(f.Readers[t.Name])
	if f.SourceAnswers {
		return places, f.offsetsOf(t, f.Readers[t.Name])
	}
	if f.Target != nil && f.Target.Members != nil {
		places.set(api.RunsUnknown, f.Target.Members.Readers[t.Name])
	}
	offsets = byGroup{}
	for name := range places {
		places[name] = f.placeWithoutSource(name)
		offsets[name] = api.OffsetsUnknown
		if f.Target != nil && (t.Stage == Moved || t.Stage == Returning) {
			offsets[name] = api.OffsetsOwn
		}
	}
	return places, offsets
}

// placeWithoutSource returns what the target alone says about the members of a group.
func (f Facts) placeWithoutSource(group string) string {
	if f.Target == nil || f.Target.Members == nil || f.Now.Sub(f.Target.Members.At) > Fresh {
		return api.RunsUnknown
	}
	switch there := f.Target.Members.Groups[group]; {
	case there.Hidden:
		return api.RunsUnknown
	case there.Active:
		return api.RunsOnTarget
	}
	return api.RunsNotOnTarget
}

// byGroup has a value for each group of one topic.
type byGroup map[string]string

func (b byGroup) set(value string, groups ...[]string) {
	for _, name := range slices.Concat(groups...) {
		b[name] = value
	}
}

func (f Facts) placesOf(r promoteplan.Readers) byGroup {
	places := byGroup{}
	places.set(api.RunsNotOnSource, r.Idle, r.Continued)
	if f.Target == nil || r.Target.KnowsMembers {
		places.set(api.RunsNowhere, r.Idle)
	}
	places.set(api.RunsNotOnSource, r.Target.Hidden)
	places.set(api.RunsOnTarget, r.Target.Running)
	places.set(api.RunsOnSource, r.Running)
	places.set(api.RunsOnBoth, r.Target.OnBoth)
	return places
}

func (f Facts) offsetsOf(t Topic, r promoteplan.Readers) byGroup {
	offsets, there := byGroup{}, r.Target
	offsets.set(api.OffsetsOwn, r.Idle, r.Continued, there.Running)
	if t.Stage != Moved && t.Stage != Returning { // otherwise, its offsets came with it, perhaps after the check
		offsets.set(api.OffsetsUnknown, r.Idle)
		offsets.set(api.OffsetsSame, r.Arrived)
		offsets.set(api.OffsetsDifferent, offsetplan.GroupsOf(slices.Concat(there.Own, there.Outlived, there.Stale)), there.Lost, there.Dated)
		if there.Compared || !f.targetIsSilent(t) { // otherwise, the check has listed them because it could not compare them
			offsets.set(api.OffsetsArriving, r.Arriving)
		}
	}
	offsets.set(api.OffsetsDifferent, offsetplan.GroupsOf(there.Late))
	offsets.set(api.OffsetsFollow, r.Running)
	return offsets
}
