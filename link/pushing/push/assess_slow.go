package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

// A read quota can make a survey take minutes. The leaders then go on with it by themselves, and the assessor keeps the results that it has got so
// far. The next assessment of the topic continues with them, if it has the same question. So the outcome is that of one long survey.
//
// A command and the runner never share a survey, nor do two stages. The runner's must begin after the target is locked, or the topic is read-only.

const (
	// askAgain is the patience for a survey that has been throttled before.
	askAgain = time.Millisecond
	// planPatience is that of the plan for a whole link. Its client waits 60 s, and does not repeat the request by itself.
	planPatience = 50 * time.Second
)

// survey is that of one topic. Only one assessment has it at a time.
type survey struct {
	key      surveyKey
	stage    surveyedStage
	question writer.Surveyed
	parts    map[int32]writer.SurveyResult // that have ended
	throttle string                        // the quota that holds the others up
	wasSlow  bool
	at       time.Time // when the leaders were last asked
	// hasServed says that all surveys of its command had ended, so that a plan was made from it.
	hasServed bool
}

type surveyKey struct {
	topic     kafka.TopicID
	byCommand bool
}

// surveyedStage is zero for a push that is not stored yet.
type surveyedStage struct {
	writer.Step
	sinceMs int64
}

// surveyOf takes the kept survey with this question, or returns a new one.
func (r *assessor) surveyOf(a *assessment, question writer.Surveyed) *survey {
	s := &survey{key: surveyKey{a.topic.ID, a.rec.Stage == ""}, question: question, parts: map[int32]writer.SurveyResult{}}
	if !s.key.byCommand {
		s.stage = surveyedStage{writer.StepOf(a.rec), a.rec.StageMs}
	}
	s.question.Attempt = rand.Uint64()
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := r.surveys[s.key]
	delete(r.surveys, s.key)
	if kept == nil {
		return s
	}
	question.Attempt = kept.question.Attempt
	question.Replaces = kept.question.Replaces
	question.ExpiredMs = kept.question.ExpiredMs // it moves with the clock
	if kept.stage == s.stage && reflect.DeepEqual(question, kept.question) && r.isFresh(kept) {
		return kept
	}
	s.question.Replaces = kept.question.Attempt
	return s
}

// dropOutdated has those partitions read again whose end on the target has moved since the last plan, which could not show their new records.
// A survey that only waits for those of other topics stays as it is, because two growing topics would otherwise be read in turn for ever.
func (r *assessor) dropOutdated(ctx context.Context, target source.Target, a *assessment) {
	isFinished := len(a.survey.parts) == int(a.topic.Partitions)
	if !isFinished || !a.survey.hasServed || !a.target.Exists {
		return
	}
	bounds, err := r.allBounds(ctx, target, a.rec.Target.Name, a.target.ID, 0, int(min(a.topic.Partitions, a.target.Partitions)))
	maps.DeleteFunc(a.survey.parts, func(p int32, one writer.SurveyResult) bool {
		return err != nil || int(p) < len(bounds) && bounds[p].End != one.Survey.Target.End
	})
}

func (r *assessor) isFresh(s *survey) bool { return r.broker.Now().Sub(s.at) < writer.SurveyKept }

// keepSurveys lets later assessments use the surveys of those that pass a test. Any other loses its results, but is remembered while a quota holds
// some of its partitions up. The next try then joins those, instead of reading them a second time beside them.
func (r *assessor) keepSurveys(list []*assessment, test func(*assessment) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.surveys, func(_ surveyKey, s *survey) bool { return !r.isFresh(s) })
	for _, a := range list {
		if a.survey == nil {
			continue
		}
		if !test(a) {
			if a.survey.throttle == "" {
				continue
			}
			clear(a.survey.parts)
		}
		r.surveys[a.survey.key] = a.survey
		a.survey = nil
	}
}

// askLeaders continues the surveys of some assessments. The error says why a partition has neither a result nor a throttle.
func (r *assessor) askLeaders(ctx context.Context, list []*assessment, login logins.Login, patience time.Duration) (missing error) {
	asked := writer.SurveyAsked{Login: login, Topics: map[kafka.TopicID]writer.Surveyed{}, Patience: askAgain}
	var ranges []leaders.Range
	for _, a := range list {
		asked.Topics[a.topic.ID] = a.survey.question
		ranges = append(ranges, a.unsurveyed()...)
		if !a.survey.wasSlow || a.survey.key.byCommand { // a client repeats its request at once, so that has to wait here
			asked.Patience = patience
		}
	}
	found, missing := writer.SurveyQuery.Await(ctx, r.leader, ranges, asked)
	for _, a := range list {
		s := a.survey
		s.throttle = ""
		for p, one := range found[a.topic.ID] {
			s.at = r.broker.Now()
			s.throttle = max(s.throttle, one.Throttle) // the same one each time
			if one.Throttle == "" {
				s.parts[p] = one
			}
		}
		s.wasSlow = s.wasSlow || s.throttle != ""
	}
	return missing
}

func (a *assessment) unsurveyed() (list []leaders.Range) {
	if len(a.survey.parts) == 0 {
		return leaders.Whole(a.topic)
	}
	for p := range a.topic.Partitions {
		if _, has := a.survey.parts[p]; !has {
			list = append(list, leaders.Range{Topic: a.topic.ID, First: p, End: p + 1})
		}
	}
	return list
}

// readSurvey puts the results of the survey into the facts, or says why it cannot.
func (a *assessment) readSurvey(missing error) error {
	var lacking error
	for p := range a.topic.Partitions {
		switch one, known := a.survey.parts[p]; {
		case !known:
			lacking = cmp.Or(lacking, missing)
		case one.Spoiled:
			return errcode.Final(mirror.Reason(one.Problem.Code), fmt.Sprintf("In partition %d, %s.", p, one.Problem.Text))
		case one.Problem.Code != "":
			return partitionError(p, one.Problem)
		}
	}
	if a.survey.throttle != "" {
		a.goesOn = true
		return a.errThrottled()
	}
	if len(a.survey.parts) < int(a.topic.Partitions) {
		return lacking
	}
	for p := range a.topic.Partitions {
		a.facts.Parts = append(a.facts.Parts, a.survey.parts[p].Survey)
	}
	return nil
}

func (a *assessment) errThrottled() error {
	text := fmt.Sprintf("the quota %s of the other cluster slows the comparison down. To go faster, raise it for hawser's user", a.survey.throttle)
	if a.survey.key.byCommand && a.rec.Whole != nil {
		text += fmt.Sprintf(". The comparison goes on, so repeat the command within %.0f minutes", writer.SurveyKept.Minutes())
	}
	return errcode.New(mirror.Timeout, text)
}

// surveyPatience returns how much longer a request waits for a survey that is throttled, or 0 for no limit.
func (e *execution) surveyPatience(began time.Time) time.Duration {
	switch {
	case e.cmd.Whole == nil:
		return matchTime
	case e.cmd.ValidateOnly:
		return max(planPatience-e.broker.Now().Sub(began), askAgain)
	}
	return 0 // the loop of the link gives this command, and no client waits for it
}

// keepSlowSurveys keeps the surveys that the next request needs. It returns the progress if the client must repeat this one, and otherwise "".
func (e *execution) keepSlowSurveys(list []*assessment) (progress string) {
	var unfinished *assessment
	var wasSlow bool
	for _, a := range list {
		wasSlow = wasSlow || a.survey != nil && a.survey.wasSlow
		if a.goesOn {
			unfinished = a
		}
	}
	for _, a := range list {
		if a.survey == nil {
			continue
		}
		a.survey.hasServed = unfinished == nil
		if unfinished != nil { // otherwise, the results of two slow topics could expire in turn
			a.survey.at = e.broker.Now()
		}
	}
	isRepeated := unfinished != nil && e.cmd.Whole == nil && !e.cmd.ofMove
	if isRepeated {
		progress = fmt.Sprintf("Comparing topic '%s': %v.", unfinished.topic.Name, unfinished.err)
	}
	// The command for a whole link has two dry runs before it begins, and would never get past them if each began a new survey. The results are
	// checked again before anything is changed. A topic with an obstacle is surveyed anew, because the operator may have removed that.
	keepsResults := e.cmd.Whole != nil && wasSlow && e.cmd.ValidateOnly
	e.assessor.keepSurveys(list, func(a *assessment) bool {
		isWorthKeeping := keepsResults && a.err == nil && !a.plan.Obstacle.Blocks()
		return a.goesOn || isRepeated || isWorthKeeping
	})
	return progress
}
