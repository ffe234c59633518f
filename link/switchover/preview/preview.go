// Package preview makes the plan of a move: what copying topics from one Kafka to another costs, what the target refuses, and what applications can
// notice there.
//
// A plan changes nothing on either Kafka, and stores nothing, so its links need not exist yet. It asks the same decisions that the move later
// follows. A figure that it could not read is shown as unknown.
//
// For example, the source has the topics orders and stock, and the target has a stock with records of its own. The plan gives the time and the disk
// for orders, and says why stock cannot move.
package preview

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Side is one of the two Kafkas, with the link that connects to it.
type Side struct {
	Link     *meta.Link
	Settings settings.Settings
	Client   source.Client
	// IsSilent says that the Kafka does not answer. Only a takeover can do without it.
	IsSilent bool
}

// Move is what a plan is about.
type Move struct {
	Image    *meta.Image
	From, To Side
	Now      func() time.Time
	// Room returns an error if hawser's storage cannot take that many more bytes.
	Room func(bytes int64) error
	// BufferLimit is the size at which hawser frees records. It is negative if there is none.
	BufferLimit int64
}

// Plan reads both Kafkas.
func (m Move) Plan(ctx context.Context) (none api.MovePlan, _ error) {
	img := m.Image
	move, set, from := m.From.Link, m.From.Settings, m.From.Client
	target, setThere, to := m.To.Link, m.To.Settings, m.To.Client
	asked := push.MoveAsked{Begun: map[string]bool{}, Fills: settings.Fills(target), Now: m.Now,
		Translates: func(topic string) bool { return settings.Translates(move, topic) }}
	asked.Image, asked.MoveID, asked.TargetID = img, move.ID, target.ID
	asked.MoveTerms = push.MoveTerms{Link: move.Name, TargetLink: target.Name, Acknowledged: set.Acknowledged}
	asked.IsPair = stored.IsPair(move)
	asked.Start = mirrorStarts(img, from, move, set.StartSpec)
	if move.Pair != nil {
		m.continueCopies(&asked)
	}
	topics, taken, err := Topics(ctx, img, from, move, set)
	if err != nil {
		return none, fmt.Errorf("list the topics of the source cluster: %w", err)
	}
	asked.Topics = slices.DeleteFunc(topics, m.waitsOnLive)
	for _, p := range stored.PushesOver(img, target.ID) {
		asked.Begun[p.Target.Name] = true
	}
	asked.Principal = logins.Connect(func(logins.Login) (source.Target, error) { return to, nil }).Principal(ctx, target, nil)
	survey, err := push.SurveyMove(ctx, from, to, asked)
	if err != nil {
		return none, err
	}
	maps.Copy(survey.Refused, taken)
	w := moveWords{MoveSurvey: survey, set: set, from: settings.SourceOf(move), to: settings.SourceOf(target)}
	w.isStandby = asked.IsPair
	w.brokers = len(to.BrokerIDs())
	w.buffer = m.buffer(ctx, survey.Topics)
	w.fits = survey.Bytes == nil || w.buffer.takes(survey.Topics) || m.Room(*survey.Bytes) == nil
	if !w.isStandby {
		w.fence = m.fenceWords(ctx)
	}
	p := w.plan()
	m.addAgent(w, &p)
	if w.isStandby {
		m.addStandby(ctx, w, &p)
		m.addRights(ctx, asked.Topics, &p)
	}
	denied, _ := deniedGroups(ctx, from, to, set, asked.Topics) // the plan says that it tries no writes, and the status names such a group later
	p.Refusals = append(p.Refusals, denied...)
	acls := accessPlan{img: img, move: move, target: target, from: from, to: to, set: set, setThere: setThere, principal: asked.Principal, topics: asked.Topics}
	if err := acls.addTo(ctx, w, &p); err != nil {
		return none, err
	}
	return p, nil
}

// Topics returns the topics that a link mirrors or would mirror, sorted. It also returns those whose names are taken here, with the reason.
func Topics(ctx context.Context, img *meta.Image, from source.Client, move *meta.Link, set settings.Settings) (topics []string, taken map[string]string, _ error) {
	listed, err := from.Topics(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	taken = map[string]string{}
	for _, t := range listed {
		m := img.Mirrors[img.TopicIDs[t.Name]]
		isSelected := Selects(set, t)
		isMirrored := m != nil && m.Link == move.ID && stored.NewMirror(m, nil).State.Live()
		switch {
		case kafka.IsInternal(t.Name):
		case isMirrored, isSelected && stored.Taken(img, t.Name) == "":
			topics = append(topics, t.Name)
		case isSelected && m != nil && m.Link != move.ID && stored.OnTarget(img, m) && img.Links[m.Link] != nil:
			other := img.Links[m.Link].Name
			taken[t.Name] = "Hawser still has its copy from link '" + other + "'. To return the topic to the source of that link, use '" +
				shellword.Command("hawser link failback", other) + "'."
		case isSelected && (m == nil || m.Link != move.ID):
			taken[t.Name] = "Hawser itself has a topic with this name, for example the copy from a deleted link. If a Kafka has its records, " +
				"delete it on hawser."
		}
	}
	slices.Sort(topics)
	return topics, taken, nil
}

// Selects reports whether a topic is within the filters of a link. Without auto-mirroring, all topics of applications are.
func Selects(set settings.Settings, t source.Topic) bool {
	selection := topicplan.Selection{Manual: !set.AutoCreate.Enabled, Filters: set.AutoCreate.Filters,
		Taken: func(string, string) (free topicplan.Taken) { return free }, Collides: func(string) string { return "" }}
	coverage := selection.Cover(topicplan.SourceTopic{Name: t.Name, ID: t.ID, Internal: t.Internal}).Coverage
	return coverage == topicplan.Coming || selection.Manual && coverage.Gap()
}

// moveWords turns a survey into a plan.
type moveWords struct {
	push.MoveSurvey
	set      settings.Settings
	from, to api.LinkCluster
	buffer   buffer
	fits     bool   // on the disk
	brokers  int    // of the target
	fence    string // what happens to the source of a move

	isStandby bool
}

// namesShown limits the names in a line that is not meant to be complete.
const namesShown = 20

func some(names []string) string { return brief.List(names, namesShown) }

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
