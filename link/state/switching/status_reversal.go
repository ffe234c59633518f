package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// A switch of a pair is over for its user when the other Kafka stands by. So the status keeps saying that it goes on, until the new links have
// nothing left to do but what they do all the time.

// awaitedReversal says why the old Kafka of a pair that has failed over is no standby yet. Other notes name the fence and the repair.
func (j *judging) awaitedReversal() {
	wait, why := j.link.reversalWaits()
	bothAnswer := j.sourceAnswers() && !j.Target.IsSilent
	switch {
	case wait == reversal.Closed, wait == reversal.Fence && j.Says.has(PairIsFenced):
		j.Warnings.add(why)
	case !bothAnswer, !j.reversesAlone(wait):
	case j.wait.Stuck || j.wait.Kind == Quoted:
		j.Errors.add(Note{Kind: ReversalFails, Text: j.wait.Text})
	default:
		j.waits()
		j.Switching = len(j.Errors) == 0
	}
}

// pairContinues is pairStandsBy, with what is left of a reversal.
func (j *judging) pairContinues() {
	img, link := j.link.Image, j.link.Link
	if link.Reversal == nil {
		j.pairStandsBy()
		return
	}
	reopens := reversal.Opens(img, link, link.RemoteClusterID)
	if reopens {
		j.Errors.say(FenceStays)
	}
	if j.ReversalProblem != "" {
		j.Errors.add(Note{Kind: ReversalFails, Text: j.ReversalProblem})
	}
	isClearing := link.Reversal.Stage == stored.ReversalClearing
	isRecent := isClearing || j.link.since(link.Reversal.SinceMs) < reversal.SettleFor
	usual := *j
	if !isClearing {
		usual.pairStandsBy()
	}
	isStarting := isClearing || len(usual.Errors) > 0 && !slices.ContainsFunc(usual.Errors, isLasting)
	if isRecent && isStarting && j.ReversalProblem == "" {
		j.Errors.say(NoStandbyYet)
		j.Switching = true
		return
	}
	*j = usual
	j.Switching = isRecent && reopens
}

// isLasting is false for the errors of a pair that has only just got its topics.
func isLasting(n Note) bool {
	isOfFirstCheck := (n.Kind == Found || n.Kind == FoundMore) && slices.Contains(outdatedByOutage, n.Code)
	starting := []Kind{FenceStays, NoTopics, NotChecked, NotMirrored, FirstCopyToStandby, TopicsBehindOnStandby, CutsFail}
	return !isOfFirstCheck && !slices.Contains(starting, n.Kind) && !overlapEndsAlone(n)
}

// isReversing reports whether the errors of a pair that stands by will end by themselves in a moment.
func (j *judging) isReversing() bool {
	return j.isPair() && j.phase == standingBy && j.link.Link.Reversal != nil && j.Switching
}

// TowardTyped returns a remedy with the verb that names its destination. Verdicts and notes know only the present source and standby.
func TowardTyped(c api.LinkClusters, r obstacle.Remedy) obstacle.Remedy {
	verbs := map[obstacle.Remedy]obstacle.Remedy{obstacle.FailOver: obstacle.FailBack, obstacle.FailBack: obstacle.FailOver,
		obstacle.AcceptLoss: obstacle.FailBackAtOnce}
	if other, is := verbs[r]; is && c.Reversed {
		return other
	}
	return r
}

// AsTyped gives the fields by which programs switch a pair the names that its user has typed. Only those stay the same through a reversal.
func AsTyped(s *api.LinkStatus) {
	if s.Standby == nil {
		return
	}
	if s.Live == api.LiveHere {
		s.Live = api.LiveTarget
	}
	other := map[string]string{api.LiveSource: api.LiveTarget, api.LiveTarget: api.LiveSource}
	for _, field := range []*string{&s.Live, &s.LiveOn} {
		if other[*field] != "" && s.Clusters.Reversed {
			*field = other[*field]
		}
	}
}
