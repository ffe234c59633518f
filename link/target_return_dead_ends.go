package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// A failback needs both Kafkas of its move. This file has the ways on if one of them is gone, and leads from a second move to the failback.

// withoutStuckReturns returns a link without the canceled returns that wait only for the target, and their topics. It looks at some topics, or at
// all if none is named.
func withoutStuckReturns(img *meta.Image, link *meta.Link, topics []string) (rest *meta.Link, stuck []string) {
	rest = new(*link)
	rest.Returns = maps.Clone(link.Returns)
	for _, t := range wayback.Topics(img, link.ID) {
		isMeant := len(topics) == 0 || slices.Contains(topics, t.Name)
		if isMeant && t.AwaitsOnlyTarget() {
			delete(rest.Returns, t.Name)
			stuck = append(stuck, t.Name)
		}
	}
	return rest, stuck
}

// awaitCancellations gives the canceled returns of some topics, or of all, a moment to undo their changes on the source. The status prints the
// command that lifts the fence right after the one that cancels, which does not wait.
func (ls *Links) awaitCancellations(ctx context.Context, link string, topics []string) {
	for end := ls.env.Now().Add(unlockMax); ls.env.Now().Before(end); {
		img := ls.env.Metadata.Image()
		isUndoing := func(t wayback.Topic) bool {
			isMeant := len(topics) == 0 || slices.Contains(topics, t.Name)
			return isMeant && t.Stage == stored.ReturnCanceling && !t.AwaitsOnlyTarget()
		}
		if !slices.ContainsFunc(wayback.Topics(img, img.LinkIDs[link]), isUndoing) || !backoff.Sleep(ctx, 100*time.Millisecond) {
			return
		}
	}
}

// checkSourceIsSame refuses a failback to another cluster at the address of the source, with the advice of the status.
func (ls *Links) checkSourceIsSame(ctx context.Context, link *meta.Link) error {
	r := ls.runner(link.ID)
	if r == nil || stored.TargetName(link) == "" {
		return nil
	}
	problem := r.remote.Health().Problem
	if !switching.IsOtherCluster(problem) {
		return nil
	}
	status, _ := r.whole.Status(ctx, protect.Passive) // without it, the failback fails with the error of the connection
	for _, cause := range status.Causes {
		if cause.Code == switching.SourceIsReplaced.Label() {
			return &Error{Kind: BadRequest, Code: problem.Code, Text: "Nothing was changed. " + cause.Message}
		}
	}
	return nil
}

// checkNotOpposite refuses the plan of a new move from the target of another move back to its source, if the copies of that move have the names
// of all its topics.
func checkNotOpposite(ctx context.Context, img *meta.Image, from preview.Side) error {
	first := oppositeMove(img, from.Link)
	if first == nil || img.Links[from.Link.ID] != nil {
		return nil
	}
	free, taken, err := preview.Topics(ctx, img, from.Client, from.Link, from.Settings)
	if err != nil {
		return failure.OfSource("list the topics of the source cluster", err)
	}
	copies := slices.DeleteFunc(slices.Sorted(maps.Keys(taken)), func(name string) bool {
		m := img.Mirrors[img.TopicIDs[name]]
		return m == nil || m.Link != first.ID
	})
	if len(free) > 0 || len(copies) == 0 {
		return nil
	}
	return &Error{Kind: BadRequest,
		Text: fmt.Sprintf("The link was not created, because it could copy nothing. Cluster link '%s' moves these topics in the other direction: %s.",
			first.Name, some(copies)),
		Hint: "To return those that have moved, run '" + shellword.Command("hawser link failback", first.Name) + "'."}
}

// oppositeMove returns a move between the same two Kafkas as a new link, in the other direction, or nil.
func oppositeMove(img *meta.Image, move *meta.Link) *meta.Link {
	target := img.LinkByName(stored.TargetName(move))
	if target == nil || target.RemoteClusterID == "" || move.RemoteClusterID == "" {
		return nil
	}
	for _, other := range sortedLinks(img, nil) {
		its := stored.TargetOf(img, other.ID)
		if its != nil && its.RemoteClusterID == move.RemoteClusterID && other.RemoteClusterID == target.RemoteClusterID {
			return other
		}
	}
	return nil
}
