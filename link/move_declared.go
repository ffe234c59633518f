package link

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
)

const (
	// declaredMax limits meta.Link.Declared, and declaredTime the wait for both clusters.
	declaredMax  = 2000
	declaredTime = 10 * time.Second
)

// declaredTopics lists the topics that the plan of a new move shows as ones that the target has already. A topic that is missing in this list only
// gets its lock later, when the source has a record of it (rule F34). So an error does not keep the move from beginning.
func (ls *Links) declaredTopics(ctx context.Context, img *meta.Image, move *meta.Link) []string {
	target := img.Links[img.LinkIDs[stored.TargetName(move)]]
	if target == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, declaredTime)
	defer cancel()
	names, err := ls.topicsOfBoth(ctx, img, move, target)
	if err == nil && len(names) > 0 && ls.env.Require != nil {
		err = ls.env.Require(ctx, meta.DeclaredTopics)
	}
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
	var asked push.MoveAsked
	if _, err := chooseMoved(ctx, img, from, move, set, &asked); err != nil {
		return nil, err
	}
	for _, t := range there {
		if _, moves := slices.BinarySearch(asked.Topics, t.Name); moves {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}
