package push

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The status of a pair needs more than that of a move: whether the cuts work, what holds back each topic, and what the groups of the standby do.
// This file collects that. No step decides anything by it.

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
		for _, one := range last.Starved {
			s.LeftOut = append(s.LeftOut, one.String())
		}
		s.LeftOut = slices.Compact(slices.Sorted(slices.Values(s.LeftOut)))
		for _, one := range slices.Backward(last.Behind) {
			lagging[one.Topic] = one.TopicPartition
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.GroupsInUse, s.Sample = r.pair.inUse, r.pair.sample
	s.MembersStay = r.pair.stayedMs != 0 && r.pair.stayedMs == preparedSince(img, r.id)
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
			wait.LacksGroups = r.awaitsFirstPoint(rec, l)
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
