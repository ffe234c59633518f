package switching

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// Package board decides the state of each topic and group of a migration. This file gives it the facts, with the errors that the status has found,
// and takes the released lists of names from its rows.

// migrationListMax limits each list of names in api.Migration.
const migrationListMax = 200

// wholeWay returns the facts for the figures of a link with any purpose. With a target, they include the topics of which this cluster has no copy.
func (j *judging) wholeWay() board.Facts {
	f := board.Facts{Now: j.At, SourceAnswers: j.sourceAnswers(), ReadersAt: j.ReadersAt, Target: j.Target}
	img, link := j.link.Image, j.link.Link
	losses := board.NewLosses(img, link.ID, j.link.Settings.MayStrand, j.link.Settings.MayBeUncounted)
	for _, t := range j.topics {
		seen := j.Seen[t.Name]
		one := board.Topic{Name: t.Name, Place: t.Place, Stage: j.stageOf(t), Mirror: seen.Mirror, InTransaction: seen.InTransaction,
			OfRegistry: t.Rec.SourceTopic == config.SchemasTopic}
		if p := j.link.pushToTarget(t); p != nil {
			one.WasCopied = p.Merged().Settled
		}
		if ret := link.Returns[t.Name]; j.Target != nil && stored.HasReturned(ret) {
			one.ReturnedAt = time.UnixMilli(ret.SinceMs)
		}
		one.Loss = losses.Of(t.Mirror, seen.counted())
		one.Mirror.Failing = one.Mirror.Failing || seen.Problem != "" || t.State != mirror.Active
		f.Topics = append(f.Topics, one)
	}
	var others []string
	hasLeftSource := j.isPair() && j.link.Step.Open() && !j.link.Step.Fences() // no topic of a pair stays live there
	if j.Target != nil && !hasLeftSource || j.phase == migrating {
		others = without(union(j.toMirror(), j.returning()), names(j.topics, every))
	}
	for _, name := range others {
		f.Topics = append(f.Topics, board.Topic{Name: name, Place: stored.PlaceOf(img, link.ID, name), Stage: board.OnlyOnSource})
	}
	for i, t := range f.Topics {
		if what := j.returnWaitsFor(t.Name); what != "" {
			f.Topics[i].Stage = board.Returning
			f.Topics[i].ReturnWaitsFor = what
		}
	}
	slices.SortFunc(f.Topics, func(a, b board.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return f
}

func (j *judging) stageOf(t Topic) board.Stage {
	return board.StageOf(t.Place, t.State, stored.Destination(j.link.Link))
}

// boardFacts adds what says whether a topic can move. It must run after the errors are collected.
func (j *judging) boardFacts() board.Facts {
	f := j.wholeWay()
	f.Readers, f.Quiet, f.Forwards = j.Readers, j.link.Settings.Quiet, j.link.Settings.Forwards
	errorOf := map[string]string{}
	for _, n := range j.Errors {
		code := cmp.Or(n.Code, n.Kind.Label())
		if code == "SOURCE_NOT_READ" { // the source is too slow for a whole check, so the rows show the age of what is known
			continue
		}
		if !isAboutItsTopics(n) {
			f.Error = cmp.Or(f.Error, code)
			continue
		}
		for _, name := range n.Names {
			errorOf[name] = cmp.Or(errorOf[name], code)
		}
	}
	for _, found := range j.Findings {
		if topic, _, _ := strings.Cut(found.Subject, "/"); found.Code == promoteplan.OffsetsLost {
			errorOf[topic] = cmp.Or(errorOf[topic], found.Code)
		}
	}
	for i, t := range f.Topics {
		f.Topics[i].Error = errorOf[t.Name]
	}
	return f
}

// migration returns the rows with their lists.
func (j *judging) migration(f board.Facts, missing []string) *api.Migration {
	var written []string
	for _, t := range those(f.Topics, f.IsWritten) {
		written = append(written, t.Name)
	}
	return &api.Migration{
		Topics: len(j.rows.Topics), TopicsMoved: len(j.topicsIn(api.TopicMoved)), TopicRows: j.rows.Topics, GroupRows: j.rows.Groups,
		CanMove:         limited(j.topicsIn(api.TopicCanMove)),
		GroupsOnSource:  limited(j.groupsWith(api.OffsetsFollow)),
		OffsetsArrived:  limited(j.groupsWith(api.OffsetsSame)),
		OffsetsArriving: limited(j.groupsWith(api.OffsetsArriving)),
		WrittenOnSource: limited(written),
		NotMirrored:     limited(missing),
		Incomplete:      limited(names(j.topics, j.awaitsTarget)),
	}
}

func limited(list []string) []string {
	return append([]string{}, list[:min(len(list), migrationListMax)]...)
}

func (j *judging) topicsIn(state string) (list []string) {
	for _, row := range j.rows.Topics {
		if row.State == state {
			list = append(list, row.Topic)
		}
	}
	return list
}

func (j *judging) groupsWith(offsets string) (list []string) {
	for _, row := range j.rows.Groups {
		if row.Offsets == offsets {
			list = append(list, row.Group)
		}
	}
	return list
}

// Wave returns the topics whose promotion the status advises, and the topic of a schema registry if that can move. Promoting that one takes the
// registry down for all teams, and a registry is no group that hawser could see. So it joins the wave only when no other topic is left.
// A topic that has just returned looks unused, because its applications are still to be started. To promote it would undo the failback.
func Wave(m *api.Migration) (topics, ofRegistry []string) {
	for _, row := range m.TopicRows {
		if row.Returned {
			continue
		}
		if slices.Contains(row.WaitsFor, api.WaitsForRegistry) {
			ofRegistry = append(ofRegistry, row.Topic)
		} else if row.State == api.TopicCanMove {
			topics = append(topics, row.Topic)
		}
	}
	if m.TopicsMoved+len(ofRegistry) == m.Topics {
		return ofRegistry, ofRegistry
	}
	return topics, ofRegistry
}

// Returned lists the topics that are back on the source, and whose applications do not run there yet.
func Returned(m *api.Migration) (topics []string) {
	for _, row := range m.TopicRows {
		if row.Returned && row.State != api.TopicInUse {
			topics = append(topics, row.Topic)
		}
	}
	return topics
}

// ReadyGroups lists the stopped groups that the status advises to start at the destination.
func ReadyGroups(m *api.Migration) (groups []string) {
	returned := Returned(m)
	for _, row := range m.GroupRows {
		readsReturned := slices.ContainsFunc(row.Topics, func(topic string) bool { return has(returned, topic) })
		if row.Offsets == api.OffsetsSame && !readsReturned {
			groups = append(groups, row.Group)
		}
	}
	return groups
}

// oldFacts puts the age of the oldest row above the advice, because a long table hides most rows.
func (j *judging) oldFacts() {
	var ageMs int64
	for _, row := range j.rows.Topics {
		ageMs = max(ageMs, row.AgeMs)
	}
	for _, row := range j.rows.Groups {
		ageMs = max(ageMs, row.AgeMs)
	}
	if ageMs > 0 {
		j.Details.add(Note{Kind: HasOldFacts, N: ageMs})
	}
}
