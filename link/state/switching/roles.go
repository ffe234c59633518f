package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// Role is what one cluster of a link does at present.
type Role int

// The roles.
const (
	RoleLive      Role = iota
	RoleStandby        // it could take over
	RoleCopy           // read-only, and no complete standby
	RoleSilent         // it does not answer
	RoleFenced         // it was live, and refuses producers
	RoleLeft           // it was live, and may still accept the writes of a producer that has stayed
	RoleHandsOver      // in a running switch
	RoleTakesOver
	RoleCarries // no application uses it, because the records go on to another cluster
)

// Roles says where writes go, and which way they are copied.
type Roles struct {
	Here, Source Role
	// Target is nil for a link without one.
	Target *Role
	// TopicsHere, TopicsThere and TopicsOnTarget are set if several clusters are live, each for some topics.
	TopicsHere, TopicsThere, TopicsOnTarget int
	// Direction and Interrupted are those of api.LinkView.
	Direction   string
	Interrupted bool
	// WasLive says that a silent source was the only live cluster.
	WasLive bool
	// CopiesBack says that a failback writes to the source. Only ACLs keep producers from that, and not all of them.
	CopiesBack bool
}

// Roles returns the roles of the clusters. Two hawsers that reach each other name the same live one.
func (s Status) Roles() Roles {
	r := s.rolesIfAnswering()
	notes := slices.Concat(s.Says, s.Errors, s.Warnings)
	if notes.hasAny(silences) {
		r.WasLive = r.Source == RoleLive && r.Here != RoleLive && s.LiveOn != api.OnSeveral
		r.Source = RoleSilent
	}
	if r.Target != nil && notes.hasAny([]Kind{TargetFails, TargetIsSilent, StandbyFails, LiveKafkaIsSilent}) {
		r.Target = new(RoleSilent)
	}
	r.Interrupted = r.Direction != "" && (r.Source == RoleSilent || notes.has(LinkPaused) || notes.has(LinkFails) || notes.has(WasUnlocked))
	return r
}

func (s Status) rolesIfAnswering() Roles {
	here, there := s.liveCounts()
	follower := RoleCopy
	if s.HasStandby && !s.NotAStandby || s.State == api.SourceDown && (s.Protects || s.Standby != nil) {
		follower = RoleStandby
	}
	switch {
	case s.Says.has(PairHasEnded):
		return Roles{Here: RoleCarries, Source: RoleLive, Target: new(RoleLive)}
	case s.Places != nil:
		r := s.rolesByPlace()
		for _, role := range []*Role{&r.Source, r.Target} {
			if *role == RoleCopy {
				*role = follower
			}
		}
		return r
	case s.Says.has(IsFailingOver), s.Says.has(IsReversing):
		return Roles{Here: RoleTakesOver, Source: RoleHandsOver, Direction: api.LiveHere}
	case s.Says.has(IsSwitching):
		return Roles{Here: RoleHandsOver, Source: RoleTakesOver, Direction: api.LiveSource}
	case s.Says.has(IsCopying), s.Says.has(IsPrepared):
		return Roles{Here: RoleLive, Source: follower, Direction: api.LiveSource, CopiesBack: true}
	case s.Says.has(IsLiveOfTwo) && there == 0, s.NotAStandby && s.IsMirroredThere:
		return Roles{Here: RoleLive, Source: follower, Direction: api.LiveSource}
	case s.Says.has(IsOpening), s.Says.has(IsRestoring):
		return Roles{Here: RoleCopy, Source: RoleLive, Direction: api.LiveHere}
	case s.Says.has(IsReleased):
		return Roles{Here: RoleCopy, Source: RoleLive}
	case s.Says.has(IsOvertaken):
		return Roles{Here: RoleLeft, Source: RoleLive}
	case here > 0 && there > 0:
		both := Roles{Here: RoleLive, Source: RoleLive, TopicsHere: here, TopicsThere: there}
		if s.TopicsOnSource+s.leftOut() > 0 {
			both.Direction = api.LiveHere
		}
		return both
	case here == 0 && there == 0 && s.Says.has(IsLiveOfTwo), here == 0 && s.Says.has(IsDeserted): // nothing is mirrored yet
		return Roles{Here: RoleLive, Source: RoleLive}
	case here > 0 && s.Says.has(IsFenced):
		return Roles{Here: RoleLive, Source: RoleFenced}
	case here > 0, s.Live == api.LiveHere && there == 0:
		return Roles{Here: RoleLive, Source: RoleLeft}
	}
	return Roles{Here: follower, Source: RoleLive, Direction: api.LiveHere}
}

// liveCounts counts the topics for which each cluster is live. Only both hawsers together know that after a failover.
func (s Status) liveCounts() (here, there int) {
	switch t, m := s.LiveTopics, s.Migration; {
	case t != nil:
		return len(t.Here) + len(t.Both) + len(t.Unknown), len(t.There) + len(t.Both) + len(t.Unknown)
	case m != nil:
		return m.TopicsMoved, m.Topics - m.TopicsMoved
	}
	return s.TopicsHere, s.TopicsOnSource + s.leftOut()
}

// leftOut counts the topics that a failover has left on the source. TopicsOnSource lacks them.
func (s Status) leftOut() (n int) {
	for _, note := range s.Warnings {
		if note.Kind == StillMirrored {
			n += len(note.Names)
		}
	}
	return n
}

// PausedProblem is the problem of a topic that somebody has paused.
const PausedProblem = "It is paused."

// OnlyPaused lists the paused topics, if the link has no other error.
func (s Status) OnlyPaused() []string {
	if len(s.Errors) == 1 && len(s.Errors[0].Paused) == len(s.Errors[0].Each) {
		return s.Errors[0].Paused
	}
	return nil
}

// HasTwoWriters reports whether some topics accept writes on both hawsers, while the state is about the topics that are still mirrored.
func (s Status) HasTwoWriters() bool {
	return s.Warnings.hasAny([]Kind{Overtaken, Overtakes, BothForced, TakeoverUnknown})
}

// IsStillLooking reports whether a note says that a link has no topics, although it has not looked at its source yet.
func (s Status) IsStillLooking(n Note) bool { return n.Kind == NoTopics && s.Errors.has(NotChecked) }

// Mood says whether somebody must look at the link.
func (s Status) Mood() string {
	waiting := func(n Note) bool { return n.Kind == NotChecked || s.IsStillLooking(n) }
	lasting := func(n Note) bool { return n.Kind != NotChecked && n.Kind != CheckingAgain }
	switch {
	// The headline of a standby is a promise, which a warning does not take back, and which a paused topic breaks.
	case s.NotAStandby && (s.Healthy && slices.ContainsFunc(s.Warnings, lasting) || len(s.OnlyPaused()) > 0):
		return api.MoodWarn
	case s.Healthy && s.HasTwoWriters():
		return api.MoodWarn
	case s.Healthy:
		return api.MoodGood
	case s.Switching && (len(s.Errors) == 0 || s.Says.has(PairReverses)), len(s.Errors) > 0 && !slices.ContainsFunc(s.Errors, not(waiting)):
		return api.MoodBusy
	}
	return api.MoodBad
}

// Offers lists what fits the state beside the next step. Each command still checks for itself whether it can run.
func (s Status) Offers() (offers []obstacle.Remedy) {
	switch {
	case s.NotAStandby, s.Says.has(IsOpening):
		return nil
	case s.State == api.FailingOver: // a planned failover can become an emergency
		return []obstacle.Remedy{TowardTyped(s.Clusters, obstacle.AcceptLoss), obstacle.Cancel}
	case s.State == api.Returning, s.State == api.Prepared:
		return []obstacle.Remedy{obstacle.Cancel}
	}
	if s.TopicsOnSource > 0 && !s.Errors.hasAny([]Kind{StandbyFails, StandbyMayBeLive}) {
		offers = append(offers, TowardTyped(s.Clusters, obstacle.FailOver))
	}
	isPair := s.Standby != nil
	if s.TopicsHere > 0 && s.Roles().Source != RoleSilent && s.LiveTopics == nil && !isPair || s.Says.has(IsOvertaken) {
		offers = append(offers, obstacle.FailBack)
	}
	return offers
}

// flow adds up what the mirror topics get.
func (j *judging) flow() *api.Flow {
	flow := &api.Flow{Lag: new(int64)}
	var rate int64
	for _, t := range those(j.topics, Topic.mirrors) {
		seen := j.Seen[t.Name]
		rate += seen.BytesPerSecond
		if seen.Problem != "" {
			flow.TopicsFailing++
		}
		if seen.Mirror.Overdue {
			flow.Lag = nil
		} else if flow.Lag != nil {
			*flow.Lag = min(*flow.Lag+min(seen.Mirror.Lag, backlogMost), backlogMost)
		}
	}
	if rate > 0 && j.sourceAnswers() {
		flow.BytesPerSecond = &rate
	}
	flow.Target = j.flowToTarget()
	return flow
}
