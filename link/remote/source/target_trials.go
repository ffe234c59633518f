package source

import (
	"context"
	"maps"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// Kafka charges each partition of a trial creation to the quota controller_mutation_rate, as if it had created it. A move tries several sets of
// configs for each topic, so with all partitions, its trials would use up the quota that the real creation needs.

// trialPatience limits how long a trial waits for that quota. A plan has several trials, and a user waits for it.
const trialPatience = 5 * time.Second

// TopicTrial is Target.TryTopics, or another trial creation.
type TopicTrial func(context.Context, map[string]configplan.NewTopic) (map[string]error, error)

// ForConfigs returns what the cluster refuses of the configs of new topics. It tries each topic with one partition. A policy can demand more, so a
// topic that a policy refuses is tried again as it is.
func (try TopicTrial) ForConfigs(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error) {
	small := map[string]configplan.NewTopic{}
	for name, t := range topics {
		t.Partitions = 1
		small[name] = t
	}
	failed, err := try.patiently(ctx, small)
	if err != nil {
		return nil, err
	}
	doubted := map[string]configplan.NewTopic{}
	for name, why := range failed {
		if kafka.CodeOf(why) == kafka.PolicyViolation && topics[name].Partitions != 1 {
			doubted[name] = topics[name]
			delete(failed, name)
		}
	}
	confirmed, err := try.patiently(ctx, doubted)
	maps.Copy(failed, confirmed)
	return failed, err
}

// patiently repeats the trials that the quota refuses, for trialPatience.
func (try TopicTrial) patiently(ctx context.Context, topics map[string]configplan.NewTopic) (map[string]error, error) {
	failed := map[string]error{}
	for until := time.Now().Add(trialPatience); len(topics) > 0; {
		refused, err := try(ctx, topics)
		if err != nil {
			return nil, err
		}
		throttled := map[string]configplan.NewTopic{}
		for name, t := range topics {
			delete(failed, name)
			if kafka.CodeOf(refused[name]) == kafka.ThrottlingQuotaExceeded {
				throttled[name] = t
			}
		}
		maps.Copy(failed, refused)
		topics = throttled
		if len(topics) > 0 && (time.Now().After(until) || !backoff.Sleep(ctx, throttledPause)) {
			break
		}
	}
	return failed, nil
}
