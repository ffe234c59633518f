package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/recovery/standing"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Kafka refuses hawser's commits for a group that has members, so such a group on the standby would keep its old offsets in a switch. A member may
// have stopped long ago, as a static one does without leaving. So a planned switch removes the members before it stops a producer, and is given up
// if they are there again at the next look.

const (
	// The members of the standby's groups are read each membersEvery, and may take membersMax.
	membersEvery = rejoinTime
	membersMax   = 5 * time.Second
)

// pairWatch is what besideSteps has seen of a standby. tracker.mu guards it.
type pairWatch struct {
	since, membersAt time.Time // of the first cut that it has seen, and of its last look at the groups
	inUse            []string
	// These are results of preparedSince: of the last switch that has removed members, and of the last one that has found some afterwards.
	removedMs, stayedMs int64
	firstPointMs        int64 // when the standby first got the offsets of a point from this broker, or 0
	sample              api.Sample
}

// preparedSince returns when a planned switch has begun, in Unix ms, as long as it has stopped no producer. Otherwise, it returns 0.
func preparedSince(img *meta.Image, target kafka.TopicID) int64 {
	pair := stored.PairOver(img, target)
	if pair == nil || stored.StepOf(img, pair.ID) != pushplan.StepFencing {
		return 0
	}
	if s := img.Switchovers[pair.ID]; s.Terms != nil && s.Terms.DrainMs == 0 {
		return s.StepMs
	}
	return 0
}

// watchMembers finds the synced groups that have members on the standby. A group that is idle on the live Kafka has no commit that the standby
// could refuse, so nothing else would show them.
func (r *Runner) watchMembers(ctx context.Context) {
	img := r.broker.Metadata.Image()
	last := r.cuts.LastWithGroups()
	if last == nil || !stored.IsPair(stored.MoveOver(img, r.id)) {
		return
	}
	switchMs := preparedSince(img, r.id)
	isDue, removes := r.beginLookAtMembers(switchMs)
	if !isDue {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, membersMax)
	defer cancel()
	groups := groupsOfCut(last)
	members, err := r.Members(ctx, groups)
	if err != nil { // the status has the problems of the standby, and keeps the last answer
		return
	}
	inUse := slices.DeleteFunc(groups, func(group string) bool { return !members[group].Active })
	if target, err := r.leader.Connect(logins.Login{}); err == nil && removes {
		r.removeMembers(ctx, target, inUse)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pair.inUse = inUse
	if !removes && len(inUse) > 0 && r.pair.removedMs == switchMs {
		r.pair.stayedMs = switchMs
	}
}

// beginLookAtMembers reports whether a look is due, and whether it removes the members that it finds.
func (r *Runner) beginLookAtMembers(switchMs int64) (isDue, removes bool) {
	now := r.broker.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pair.since.IsZero() {
		r.pair.since = now
	}
	removes = switchMs != 0 && r.pair.removedMs != switchMs && len(r.pair.inUse) > 0
	if removes {
		r.pair.removedMs = switchMs
	}
	isDue = removes || now.Sub(r.pair.membersAt) >= membersEvery
	if isDue {
		r.pair.membersAt = now
	}
	return isDue, removes
}

func groupsOfCut(cut *standing.Cut) []string {
	groups := map[string]bool{}
	for _, t := range cut.Topics {
		for _, c := range t.Groups {
			groups[c.Group] = true
		}
		for _, s := range t.Shares {
			groups[s.Group] = true
		}
	}
	return slices.Sorted(maps.Keys(groups))
}
