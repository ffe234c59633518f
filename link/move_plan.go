package link

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/explain"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// movePlanMax limits the time for reading both clusters.
	movePlanMax = 50 * time.Second
	// costlyFrom is the time from which a plan names a topic. It names at most costlyShown.
	costlyFrom, costlyShown = time.Minute, 5
)

// PlanMove says what a link would move to its target after some changes of its configs. It changes nothing.
func (ls *Links) PlanMove(ctx context.Context, name string, changes []AlterConfig) (api.MovePlan, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return api.MovePlan{}, err
	}
	next, err := ls.altered(rec, changes)
	if err != nil {
		return api.MovePlan{}, err
	}
	if stored.TargetName(next) == "" {
		return api.MovePlan{}, badRequest("Cluster link '%s' has no target. Set %s.", name, config.TargetLink)
	}
	if err := checkTarget(img, next); err != nil {
		return api.MovePlan{}, err
	}
	return ls.planMove(ctx, img, next, img.Links[img.LinkIDs[stored.TargetName(next)]])
}

// dial connects to the other cluster of a link that need not be stored.
func (ls *Links) dial(link *meta.Link) (Source, settings.Settings, error) {
	set, err := settings.Read(link.Name, settings.All(link))
	if err != nil {
		return nil, set, badRequest("%v.", err)
	}
	if r := ls.runner(link.ID); r != nil && set.Connection == config.Inbound {
		src, err := r.remote.Source()
		return borrowed{src}, set, err
	}
	set.Source.Logger = ls.env.Logger
	src, err := ls.env.Dial(set.Source)
	return src, set, err
}

// borrowed is the connection of a running link, which stays open.
type borrowed struct{ Source }

func (borrowed) Close() {}

func (ls *Links) planMove(ctx context.Context, img *meta.Image, move, target *meta.Link) (none api.MovePlan, _ error) {
	ctx, cancel := context.WithTimeout(ctx, movePlanMax)
	defer cancel()
	from, set, err := ls.dial(move)
	if err != nil {
		return none, unreachable("plan the move", err)
	}
	defer from.Close()
	to, _, err := ls.dial(target)
	if err != nil {
		return none, unreachable("plan the move", err)
	}
	defer to.Close()
	asked := push.MoveAsked{Begun: map[string]bool{}, Fills: settings.Fills(target), Now: ls.env.Now,
		Translates: func(topic string) bool { return settings.Translates(move, topic) }}
	taken, err := chooseMoved(ctx, img, from, move, set, &asked)
	if err != nil {
		return none, unreachable("list the topics of the source cluster", err)
	}
	for _, p := range stored.PushesOver(img, target.ID) {
		asked.Begun[p.Target.Name] = true
	}
	asked.Principal, _ = settings.Principal(target, nil)
	if asked.Principal == "" {
		asked.Principal, _ = to.Principal(ctx) // the plan says that it is unknown
	}
	survey, err := push.SurveyMove(ctx, from, to, asked)
	if err != nil {
		return none, unreachable("plan the move", err)
	}
	maps.Copy(survey.Refused, taken)
	w := moveWords{MoveSurvey: survey, set: set, from: settings.SourceOf(move), to: settings.SourceOf(target)}
	w.fits = survey.Bytes == nil || ls.broker.Partitions.Room(*survey.Bytes) == nil
	return w.plan(), nil
}

// chooseMoved sets the topics that a link mirrors or would mirror. It returns those whose names are taken here, with the reason.
func chooseMoved(ctx context.Context, img *meta.Image, from Source, move *meta.Link, set settings.Settings, asked *push.MoveAsked) (map[string]string, error) {
	listed, err := from.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	selection := plan.Selection{Manual: !set.AutoCreate.Enabled, Filters: set.AutoCreate.Filters,
		Taken: func(string, string) (free plan.Taken) { return free }, Collides: func(string) string { return "" }}
	taken := map[string]string{}
	for _, t := range listed {
		m := img.Mirrors[img.TopicIDs[t.Name]]
		isSelected := selection.Cover(plan.SourceTopic{Name: t.Name, ID: t.ID, Internal: t.Internal}).Coverage.Gap()
		isMirrored := m != nil && m.Link == move.ID && stored.NewMirror(m, nil).State.Live()
		switch inUse := nameFree(img, t.Name); {
		case kafka.IsInternal(t.Name):
		case isMirrored, isSelected && inUse == nil:
			asked.Topics = append(asked.Topics, t.Name)
		case isSelected && (m == nil || m.Link != move.ID):
			taken[t.Name] = "This cluster has a topic with this name already."
		}
	}
	slices.Sort(asked.Topics)
	return taken, nil
}

// moveWords turns a survey into a plan.
type moveWords struct {
	push.MoveSurvey
	set      settings.Settings
	from, to api.LinkCluster
	fits     bool // on the disk
}

func line(verb, format string, args ...any) api.PlanLine {
	return api.PlanLine{Verb: verb, Text: fmt.Sprintf(format, args...)}
}

func about(d time.Duration) string {
	if d < time.Second {
		return "less than a second"
	}
	return "about " + explain.Duration(&d)
}

func (w moveWords) plan() api.MovePlan {
	p := api.MovePlan{Bytes: w.Bytes, Translated: []string{}, Refused: append([]string{}, slices.Sorted(maps.Keys(w.Refused))...)}
	var sum plan.MoveCost
	times := map[string]time.Duration{}
	for _, t := range w.Topics {
		if w.Refused[t.Name] != "" {
			continue
		}
		cost := t.Cost(w.Fills)
		p.Topics, p.Partitions, sum = p.Topics+1, p.Partitions+len(t.Parts), sum.Plus(cost)
		if t.Translated {
			p.Translated = append(p.Translated, t.Name)
		} else if cost.Time(w.RoundTrip) >= costlyFrom {
			times[t.Name] = cost.Time(w.RoundTrip)
		}
	}
	p.OffsetsToFill, p.FillMs = sum.BelowStart+sum.Holes, sum.Time(w.RoundTrip).Milliseconds()
	p.Summary = fmt.Sprintf("Move %s with %s from %s to %s.", explain.Count(p.Topics, "topic"), explain.Count(p.Partitions, "partition"),
		cmp.Or(w.from.Label(), "the source"), cmp.Or(w.to.Label(), "the target"))
	if !w.set.AutoCreate.Enabled {
		p.Summary += " That is all that the source has. Only the topics that you mirror move."
	}
	p.Costs = slices.Concat([]api.PlanLine{w.disk()}, w.offsets(sum, times))
	p.Refusals = slices.Concat([]api.PlanLine{}, byReason("Stops", w.Refused), byReason("Differs", w.Changed))
	if w.Unlocked {
		p.Refusals = append(p.Refusals, line("No lock", "The target has no authorizer. Keep applications away from a topic there until it has moved."))
	}
	p.Steps = w.steps(p.Translated)
	return p
}

func (w moveWords) disk() api.PlanLine {
	switch {
	case w.Bytes == nil:
		return line("Disk", "Hawser stores one copy of the topics. Their size is unknown, because that needs DESCRIBE on the source cluster.")
	case !w.fits:
		return line("Disk", "Hawser stores one copy of the topics: %s. Its disk has less room, so mirror fewer topics at a time.", explain.Size(*w.Bytes))
	}
	return line("Disk", "Hawser stores one copy of the topics: %s.", explain.Size(*w.Bytes))
}

func (w moveWords) offsets(sum plan.MoveCost, times map[string]time.Duration) []api.PlanLine {
	starts := line("Starts", "All logs start at offset 0.")
	if sum.BelowStart > 0 {
		starts = line("Starts", "The target must use up %s below the log starts. That takes %s of its CPU.", explain.Count(int(sum.BelowStart), "offset"),
			about(sum.StartTime))
	}
	holes := line("Holes", "A sample has found no offsets without a record.")
	if sum.Holes > 0 {
		holes = line("Holes", "By a sample, transactions and compaction have left %s without a record. That takes %s.",
			explain.Count(int(sum.Holes), "offset"), about(max(sum.HoleTime, sum.Wait(w.RoundTrip))))
	}
	if w.Unsampled > 0 {
		holes.Text += " The sample leaves out the " + explain.Count(w.Unsampled, "smallest topic") + "."
	}
	if len(times) == 0 {
		return []api.PlanLine{starts, holes}
	}
	names := slices.SortedFunc(maps.Keys(times), func(a, b string) int { return cmp.Or(cmp.Compare(times[b], times[a]), cmp.Compare(a, b)) })
	var costly []string
	for _, name := range names[:min(len(names), costlyShown)] {
		costly = append(costly, name+" ("+about(times[name])+")")
	}
	return []api.PlanLine{starts, holes, line("Slowest", "%s. If no application stores the offsets of such a topic, list it in %s.", some(costly),
		config.TranslatedTopics)}
}

func byReason(verb string, reasons map[string]string) (lines []api.PlanLine) {
	topics := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		topics[reasons[name]] = append(topics[reasons[name]], name)
	}
	for _, why := range slices.Sorted(maps.Keys(topics)) {
		lines = append(lines, line(verb, "%s: %s", explain.List(topics[why]), why))
	}
	return lines
}

func (w moveWords) steps(translated []string) []api.PlanLine {
	var copied []string
	for _, part := range []struct {
		is   bool
		what string
	}{{true, "records"}, {w.set.Offsets.Wanted(), "group offsets"}, {w.set.ACLs.Enabled, "ACLs"}, {w.set.Quotas.Enabled, "client quotas"}} {
		if part.is {
			copied = append(copied, part.what)
		}
	}
	steps := []api.PlanLine{
		line("Create", "each topic with the configs that apply on the source, and a scratch topic for a moment."),
		line("Copy", "%s. What the target has already stays.", some(copied)),
		line("Set", "temporary topic configs that keep timestamps and compression. Retention and compaction wait for the first comparison."),
	}
	if !w.Unlocked {
		steps = append(steps, line("Lock", "each topic against other writers with ACLs, until you promote it."))
	}
	if len(translated) > 0 {
		steps = append(steps, line("Shift", "the offsets of %s, and of their groups. Retention and compaction stay off there until you promote them.",
			explain.List(translated)))
	}
	return steps
}
