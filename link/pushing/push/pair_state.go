package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/standing"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The status of a pair needs more than that of a move: whether the cuts work, what holds back each topic, and what the groups of the standby do.
// This file collects that. No step decides anything by it.

const (
	// The members of the standby's groups are read each membersEvery, and may take membersMax.
	membersEvery = 10 * time.Second
	membersMax   = 5 * time.Second
)

// pairWatch is what besideSteps has seen of a standby. tracker.mu guards it.
type pairWatch struct {
	since, membersAt time.Time // of the first cut that it has seen, and of its last look at the groups
	inUse            []string
}

// watchMembers finds the synced groups that have members on the standby. No lock stops a consumer, and a group that is idle on the live Kafka has
// no commit that the standby could refuse.
func (r *Runner) watchMembers(ctx context.Context) {
	if !stored.IsPair(stored.MoveOver(r.broker.Metadata.Image(), r.id)) {
		return
	}
	last, _ := r.cuts.Last()
	now := r.broker.Now()
	r.mu.Lock()
	isDue := last != nil && now.Sub(r.pair.membersAt) >= membersEvery
	if isDue {
		r.pair.membersAt = now
	}
	if last != nil && r.pair.since.IsZero() {
		r.pair.since = now
	}
	r.mu.Unlock()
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
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pair.inUse = slices.DeleteFunc(groups, func(group string) bool { return !members[group].Active })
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

// standingOf returns nil unless the link leads to the standby of a pair.
func (r *Runner) standingOf(img *meta.Image, infos []Info) *moveplan.Standing {
	if !stored.IsPair(stored.MoveOver(img, r.id)) {
		return nil
	}
	now, standby := r.broker.Now(), r.Standby()
	s := &moveplan.Standing{Unlocked: map[string]string{}, Waits: map[string]moveplan.StandbyWait{}}
	last, err := r.cuts.Last()
	if err != nil {
		s.CutProblem = err.Error()
	}
	lagging := map[string]kafka.TopicPartition{}
	if last != nil {
		s.CutAge = new(max(now.Sub(time.UnixMilli(last.SinceMs)), 0))
		s.LeftOut = slices.Clone(last.Unusable)
		for _, one := range last.LeftOut {
			s.LeftOut = append(s.LeftOut, one.String())
		}
		for _, one := range slices.Backward(last.Behind) {
			lagging[one.Topic] = one.TopicPartition
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.GroupsInUse = r.pair.inUse
	if !standby.At.IsZero() {
		s.GroupsAge = now.Sub(standby.At)
	} else if !r.pair.since.IsZero() {
		s.GroupsAge = now.Sub(r.pair.since)
	}
	for _, info := range infos {
		id := img.TopicIDs[info.Topic]
		wait := moveplan.StandbyWait{Lagging: lagging[info.Topic]}
		if last != nil && last.Topics[id] != nil {
			wait.Other = last.Topics[id].WaitsFor
		}
		if rec := img.Pushes[meta.PushID(r.id, id)]; rec != nil && r.lives[rec.Run] != nil && info.Stage.Writes() {
			l := r.lives[rec.Run]
			if l.notLocked != "" && !stored.AwaitsCommand(rec) {
				s.Unlocked[info.Topic] = l.notLocked
			}
			wait.OpenFor = l.shown.openFor()
			wait.TooManyCommits = info.isTooSlowByItself() && l.shown.hasMarkers()
			wait.AgentHelps = wait.TooManyCommits && len(info.Remedies) > 0
		}
		if wait != (moveplan.StandbyWait{}) {
			s.Waits[info.Topic] = wait
		}
	}
	return s
}

// isTooSlowByItself reports whether a copy falls further behind, although nothing fails and no quota slows it down.
func (i Info) isTooSlowByItself() bool {
	return i.LosesGround && i.Problem.Code == string(mirror.LagNotZero) && i.Throttle == ""
}

func (rd reading) hasMarkers() bool {
	for _, p := range rd.parts {
		if p.Marked {
			return true
		}
	}
	return false
}

// nextOpenSince says since when each partition with an open transaction has had its last stable offset.
func (rd reading) nextOpenSince(parts map[int32]writer.Progress, at time.Time) (since map[int32]time.Time) {
	for n, p := range parts {
		if p.Stable >= p.End {
			continue
		}
		if since == nil {
			since = map[int32]time.Time{}
		}
		since[n] = at
		if earlier, wasOpen := rd.openSince[n]; wasOpen && rd.parts[n].Stable == p.Stable {
			since[n] = earlier
		}
	}
	return since
}

func (rd reading) openFor() (longest time.Duration) {
	for _, since := range rd.openSince {
		longest = max(longest, rd.at.Sub(since))
	}
	return longest
}
