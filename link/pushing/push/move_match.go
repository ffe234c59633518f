package push

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The comparison before a move continues topics can take hours. Each request does some rounds of it, and stores nothing until it has ended.

const (
	// Comparing is the Code of all outcomes of a command that must be repeated, because its comparison goes on.
	Comparing = http.StatusAccepted
	// matchTime is how long one request compares.
	matchTime = 5 * time.Second
)

// match compares some topics. It returns the progress if that must go on, and otherwise "".
func (e *execution) match(ctx context.Context, list []*foundTopic) (progress string) {
	until := e.broker.Now().Add(matchTime)
	for mirroring := e.unmirrored(ctx, list); len(mirroring) > 0; mirroring = e.unmirrored(ctx, list) {
		if e.broker.Now().After(until) || !backoff.Sleep(ctx, retryAfter) {
			return "Waiting until hawser has the records of the source: " + brief.Quoted(mirroring) + "."
		}
	}
	for e.matchRound(ctx, list) && e.broker.Now().Before(until) {
		if !backoff.Sleep(ctx, restIdle) {
			break
		}
	}
	var compared, all float64
	for _, t := range list {
		for _, m := range t.matches {
			compared, all = compared+float64(max(m.Next-m.Target.Start, 0)), all+float64(m.Target.End-m.Target.Start)
		}
	}
	if slices.ContainsFunc(list, func(t *foundTopic) bool { return len(t.unmatched()) > 0 && t.failure() == nil }) {
		return fmt.Sprintf("Comparing the records with those of the target: %.0f of %.0f offsets.", compared, all)
	}
	for _, t := range list {
		if endsBeforeSeam(t.img.Mirrors[t.topic.ID], t.matches) && !t.rec.Finish {
			_ = e.awaitHistory(ctx, t.candidate, t.there.ID) // the topic is refused in any case, so the next try stores it
		} else {
			e.judgeMatch(t)
		}
	}
	return ""
}

// unmirrored lists the topics that are still in their first copy from the source.
func (e *execution) unmirrored(ctx context.Context, list []*foundTopic) (names []string) {
	var active []stored.Mirror
	for _, t := range list {
		if m := stored.NewMirror(t.img.Mirrors[t.topic.ID], t.topic); m.State == mirror.Active {
			active = append(active, m)
		}
	}
	if len(active) == 0 {
		return nil
	}
	leaders.KeepWhole(ctx, e.broker, active, writer.MatchKept)
	caughtUp := map[kafka.TopicID]bool{}
	for _, m := range slices.Concat(e.link.CaughtUpOnceOver(ctx, active[0].Rec.Link, active), ReachedSeams(ctx, e.broker, active)) {
		caughtUp[m.Topic.ID] = true
	}
	for _, m := range active {
		if !caughtUp[m.Topic.ID] {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}

// unmatched lists the partitions that need another round. None does if one has a refusal.
func (t *foundTopic) unmatched() (list []leaders.Range) {
	for p, m := range t.matches {
		if m.Refusal != "" {
			return nil
		}
		if !m.Done {
			list = append(list, leaders.Range{Topic: t.topic.ID, First: int32(p), End: int32(p) + 1})
		}
	}
	return list
}

// failure returns the error of a partition that has not had one good round in this request.
func (t *foundTopic) failure() error {
	if p := slices.IndexFunc(t.matches, func(m writer.Match) bool { return m.Problem.Code != "" }); p >= 0 {
		return partitionError(int32(p), t.matches[p].Problem)
	}
	return nil
}

func (e *execution) matchRound(ctx context.Context, list []*foundTopic) (more bool) {
	asked := writer.SurveyAsked{Login: logins.Login{Configs: e.login.Configs}, Topics: map[kafka.TopicID]writer.Surveyed{}}
	var ranges []leaders.Range
	for _, t := range list {
		ranges = append(ranges, t.unmatched()...)
		m := t.img.Mirrors[t.topic.ID]
		asked.Topics[t.topic.ID] = writer.Surveyed{Target: meta.PushTarget{Name: t.rec.Target.Name, ID: t.there.ID, Partitions: t.there.Partitions},
			SkipsHistory: t.hasComparedHistory() || m.Seam != nil && m.Seam.TargetID == t.there.ID,
			OnlyOnSource: m.OnlyOnSource, OnlyOnTarget: m.OnlyOnTarget,
			Compacted: configplan.Compacts(t.topic.Configs["cleanup.policy"]) || configplan.Compacts(t.there.Configs["cleanup.policy"])}
	}
	found, missing := writer.MatchQuery.Ask(ctx, e.leader, ranges, asked)
	for _, t := range list {
		for _, one := range t.unmatched() {
			m, known := found[t.topic.ID][one.First]
			if !known {
				m.Problem = mirror.Problem{Code: string(mirror.BrokerUnavailable), Text: fmt.Sprint(missing)}
			}
			if m.Problem.Code == "" || t.matches[one.First].Target.End == 0 {
				t.matches[one.First] = m
			}
		}
		more = more || len(t.unmatched()) > 0
	}
	return more
}

func (e *execution) judgeMatch(t *foundTopic) {
	var unproven []string
	var isProven bool
	for p, m := range t.matches {
		if m.Refusal != "" {
			t.refuse("In partition %d, %s.%s", p, m.Refusal, map[bool]string{false: e.waysOut(t)}[m.Passes])
			return
		}
		isProven = isProven || m.Equal
		if m.Some && !m.Equal {
			unproven = append(unproven, strconv.Itoa(p))
		}
	}
	switch err := t.failure(); {
	case err != nil:
		t.out.refuse(obstacle.New(obstacle.NotCompared, "Cannot compare topic '%s' with the other cluster: %v", t.topic.Name, err))
	case t.seam() != nil && t.seam().TargetID == t.there.ID: // they were compared before
	case len(unproven) > 0 && !isProven && e.cmd.Matched:
		e.skip(t, "none of its records could be compared")
	case len(unproven) > 0:
		t.out.warn("No record of these partitions could be compared, because the source no longer has those of the target: " + brief.Quoted(unproven) + ".")
	}
}

// putOff gives the topics of a command that changes nothing yet its progress.
func putOff(outcomes []Outcome, progress string) []Outcome {
	for i, out := range outcomes {
		why := obstacle.New(obstacle.NotCompared, "%s"+phrase.RepeatRequest, progress)
		outcomes[i] = Outcome{Topic: out.Topic, Code: Comparing, Text: why.Reason, Obstacle: why}
	}
	return outcomes
}
