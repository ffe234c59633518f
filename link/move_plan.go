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
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/switchover/explain"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// movePlanMax limits the time for reading both clusters.
const movePlanMax = 50 * time.Second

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
	to, setThere, err := ls.dial(target)
	if err != nil {
		return none, unreachable("plan the move", err)
	}
	defer to.Close()
	asked := push.MoveAsked{Begun: map[string]bool{}, Fills: settings.Fills(target), Now: ls.env.Now,
		Translates: func(topic string) bool { return settings.Translates(move, topic) }}
	asked.Image, asked.MoveID, asked.TargetID = img, move.ID, target.ID
	// Asking would raise the feature level. During an upgrade, a topic that needs it only waits.
	asked.MoveTerms = push.MoveTerms{Link: move.Name, TargetLink: target.Name, Acknowledged: set.Acknowledged, IsUpgraded: func() bool { return true }}
	asked.Start = mirrorStarts(img, from, move, set.StartSpec)
	taken, err := chooseMoved(ctx, img, from, move, set, &asked)
	if err != nil {
		return none, unreachable("list the topics of the source cluster", err)
	}
	for _, p := range stored.PushesOver(img, target.ID) {
		asked.Begun[p.Target.Name] = true
	}
	asked.Principal = logins.Connect(func(logins.Login) (source.Target, error) { return to, nil }).Principal(ctx, target, nil)
	survey, err := push.SurveyMove(ctx, from, to, asked)
	if err != nil {
		return none, unreachable("plan the move", err)
	}
	maps.Copy(survey.Refused, taken)
	w := moveWords{MoveSurvey: survey, set: set, from: settings.SourceOf(move), to: settings.SourceOf(target)}
	w.brokers = len(to.BrokerIDs())
	w.fits = survey.Bytes == nil || ls.broker.Partitions.Room(*survey.Bytes) == nil
	p := w.plan()
	denied, _ := deniedGroups(ctx, from, to, set, asked.Topics) // the plan says that it tries no writes, and the status names such a group later
	p.Refusals = append(p.Refusals, denied...)
	acls := accessPlan{img: img, move: move, target: target, from: from, to: to, set: set, setThere: setThere, principal: asked.Principal, topics: asked.Topics}
	if err := acls.addTo(ctx, &p); err != nil {
		return none, unreachable("plan the move", err)
	}
	for _, open := range ls.env.Broker.WaysIn(loginsOf(move, target)) {
		p.Warnings = append(p.Warnings, open.Text+" To prevent that, "+open.Fix+".")
	}
	return p, nil
}

// chooseMoved sets the topics that a link mirrors or would mirror. It returns those whose names are taken here, with the reason.
func chooseMoved(ctx context.Context, img *meta.Image, from Source, move *meta.Link, set settings.Settings, asked *push.MoveAsked) (map[string]string, error) {
	listed, err := from.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	selection := topicplan.Selection{Manual: !set.AutoCreate.Enabled, Filters: set.AutoCreate.Filters,
		Taken: func(string, string) (free topicplan.Taken) { return free }, Collides: func(string) string { return "" }}
	taken := map[string]string{}
	for _, t := range listed {
		m := img.Mirrors[img.TopicIDs[t.Name]]
		coverage := selection.Cover(topicplan.SourceTopic{Name: t.Name, ID: t.ID, Internal: t.Internal}).Coverage
		isSelected := coverage == topicplan.Coming || selection.Manual && coverage.Gap()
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
	brokers  int  // of the target
}

func line(verb, format string, args ...any) api.PlanLine {
	return api.PlanLine{Verb: verb, Text: fmt.Sprintf(format, args...)}
}

func (w moveWords) plan() api.MovePlan {
	p := api.MovePlan{Bytes: w.Bytes, Translated: []string{}, Refused: append([]string{}, slices.Sorted(maps.Keys(w.Refused))...)}
	w.count(&p)
	way := fmt.Sprintf("from %s to %s", cmp.Or(w.from.Label(), "the source"), cmp.Or(w.to.Label(), "the target"))
	p.Summary = fmt.Sprintf("Move %s with %s %s.", explain.Count(p.Topics, "topic"), explain.Count(p.Partitions, "partition"), way)
	if p.Topics == 0 && w.Continuable > 0 {
		p.Summary = fmt.Sprintf("Move %s %s, if you continue what the target has already. The costs do not include that.",
			explain.Count(w.Continuable, "topic"), way)
	}
	if !w.set.AutoCreate.Enabled {
		p.Summary += " That is all that the source has. Only the topics that you mirror move."
	}
	p.Refusals, p.Steps = w.refusals(), w.steps(p.Translated)
	return p
}
