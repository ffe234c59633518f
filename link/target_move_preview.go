package link

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/preview"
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
		return api.MovePlan{}, failure.OfRequest("Cluster link '%s' has no target. Set %s.", name, config.TargetLink)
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
		return nil, set, failure.OfRequest("%v.", err)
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
	doing := "plan the move"
	if stored.IsPair(move) {
		doing = "plan the standby"
	}
	from, set, err := ls.dial(move)
	if err != nil {
		return none, failure.OfSource(doing, err)
	}
	defer from.Close()
	if err := checkNotOpposite(ctx, img, preview.Side{Link: move, Settings: set, Client: from}); err != nil {
		return none, err
	}
	to, setThere, err := ls.dial(target)
	if err != nil {
		return none, failure.OfSource(doing, err)
	}
	defer to.Close()
	p, err := preview.Move{Image: img, Now: ls.env.Now, Room: ls.broker.Partitions.Room, BufferLimit: ls.broker.Partitions.BufferUse().Limit,
		From: preview.Side{Link: move, Settings: set, Client: from}, To: preview.Side{Link: target, Settings: setThere, Client: to}}.Plan(ctx)
	if err != nil {
		return none, failure.OfSource(doing, err)
	}
	return p, nil
}

const (
	// declaredMax limits meta.Link.Declared, and declaredTime the wait for both clusters.
	declaredMax  = 2000
	declaredTime = 10 * time.Second
)

// declaredTopics lists the topics that the plan of a new move shows as ones that the target has already. A topic that is missing in this list only
// gets its lock later, when the source has a record of it (rule F34). So an error does not keep the move from beginning.
func (ls *Links) declaredTopics(ctx context.Context, img *meta.Image, move *meta.Link) []string {
	target := img.Links[img.LinkIDs[stored.TargetName(move)]]
	if target == nil || stored.IsPair(move) { // a standby locks every topic at once
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, declaredTime)
	defer cancel()
	names, err := ls.topicsOfBoth(ctx, img, move, target)
	if err != nil {
		ls.env.Logger.Warn("topics that the target has already are locked only when the source has records", "link", move.Name, "error", err)
		return nil
	}
	return names[:min(len(names), declaredMax)]
}

// topicsOfBoth returns the topics of a move that the target has too, sorted.
func (ls *Links) topicsOfBoth(ctx context.Context, img *meta.Image, move, target *meta.Link) (names []string, _ error) {
	to, _, err := ls.dial(target)
	if err != nil {
		return nil, err
	}
	defer to.Close()
	there, err := to.Topics(ctx, nil)
	if err != nil || len(there) == 0 {
		return nil, err
	}
	from, set, err := ls.dial(move)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	moving, _, err := preview.Topics(ctx, img, from, move, set)
	if err != nil {
		return nil, err
	}
	for _, t := range there {
		if _, moves := slices.BinarySearch(moving, t.Name); moves {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
