package push

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/meta"
)

func newSurveyor() *execution {
	shared := &tracker{broker: &local.Broker{Now: time.Now}}
	return &execution{Runner: &Runner{tracker: shared, assessor: &assessor{tracker: shared, surveys: map[surveyKey]*survey{}}}}
}

// surveyed returns an assessment of a topic with two partitions, as a request begins it.
func (e *execution) surveyed(id byte) *assessment {
	a := &assessment{rec: &meta.Push{}, topic: &meta.Topic{ID: kafka.TopicID{id}, Partitions: 2}}
	a.target.Exists = true
	a.survey = e.assessor.surveyOf(a, writer.Surveyed{})
	a.survey.at = time.Now()
	return a
}

func TestTheNextTryJoinsThePartitionsThatAFailedSurveyHasLeftRunning(t *testing.T) {
	e := newSurveyor()
	failed := e.surveyed(1)
	attempt := failed.survey.question.Attempt
	failed.survey.parts[0] = writer.SurveyResult{Spoiled: true}
	failed.survey.throttle = "consumer_byte_rate"
	e.keepSlowSurveys([]*assessment{failed})

	next := e.surveyed(1).survey
	if next.question.Attempt != attempt || len(next.parts) > 0 {
		t.Errorf("after attempt %d, the next has the number %d, and the results %v", attempt, next.question.Attempt, next.parts)
	}
}

func TestASurveyThatWaitsForAnotherTopicIsNotReadAgain(t *testing.T) {
	e := newSurveyor()
	finished, slow := e.surveyed(1), e.surveyed(2)
	finished.survey.parts = map[int32]writer.SurveyResult{0: {}, 1: {}}
	slow.goesOn = true
	e.keepSlowSurveys([]*assessment{finished, slow})

	again := e.surveyed(1)
	e.assessor.dropOutdated(t.Context(), nil, again) // without a target, any request would panic
	if len(again.survey.parts) != 2 {
		t.Errorf("it has the results %v", again.survey.parts)
	}
}
