package push

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
)

// MoveReview is what the target says about a move.
type MoveReview struct {
	RoundTrip time.Duration
	// Unlocked says that the target has no authorizer. Fills says that the holes of compacted topics can get fillers.
	Unlocked, Fills bool
	// Refused has why a topic would stop, and Changed what it would not get, by topic.
	Refused, Changed map[string]string
}

func (s *MoveSurvey) readTarget(ctx context.Context, to source.Target, asked MoveAsked, originals map[string]plan.Target) error {
	there, err := to.Describe(ctx, asked.Topics)
	if err != nil {
		return err
	}
	v, err := reviewTarget(ctx, to, asked.Now)
	if err != nil {
		return err
	}
	s.RoundTrip, s.Unlocked, s.Fills = v.roundTrip, v.noACLs == noAuthorizer, asked.Fills && v.noACLs == ""
	noMarkers, err := to.TryWrites(ctx, true)
	if err != nil {
		return err
	}
	wanted := map[string]plan.NewTopic{}
	for _, t := range s.Topics {
		original := originals[t.Name]
		_, noLock := plan.Lock(v.acls.Of(t.Name), t.Name, asked.Principal)
		noLock = cmp.Or(v.noACLs, noLock)
		switch {
		case asked.Begun[t.Name]:
		case plan.MayChange(t.Name) != nil:
			s.Refused[t.Name] = *kafka.MessageOf(plan.MayChange(t.Name))
		case there[t.Name].Exists:
			s.Refused[t.Name] = "The target has a topic with this name already."
		case noLock != "" && !s.Unlocked:
			s.Refused[t.Name] = "It cannot be locked on the target: " + noLock + "."
		case noMarkers != "" && !t.Translated:
			s.Refused[t.Name] = "The target cannot keep its offsets, because " + noMarkers + "."
		default:
			configs := plan.OriginalOf(original.Set, nil, original.Configs).AtCreation()
			wanted[t.Name] = plan.NewTopic{Partitions: original.Partitions, Replicas: plan.ReplicasFor(original.Replicas), Configs: configs}
		}
	}
	if err := s.tryTopics(ctx, to, wanted); err != nil {
		return err
	}
	previews, err := to.PreviewTopics(ctx, wanted)
	for name, t := range previews {
		from := originals[name]
		o := plan.OriginalOf(from.Set, plan.InheritedConfigs(from.Configs, from.Set), from.Configs)
		if texts := o.Differences(t, t.With(o.Changes(t, nil))); len(texts) > 0 {
			s.Changed[name] = strings.TrimSpace(s.Changed[name] + " " + strings.Join(texts, " "))
		}
	}
	return err
}

func (s *MoveSurvey) tryTopics(ctx context.Context, to source.Target, wanted map[string]plan.NewTopic) error {
	trials, err := newTopicTrials(ctx, to, wanted)
	if err != nil {
		return err
	}
	for _, topic := range s.Topics {
		t, is := wanted[topic.Name]
		if !is || !trials.doubts(topic.Name, t) {
			continue
		}
		switch got, left, err := plan.Fit(t, false, trials.of(topic.Name)); {
		case err != nil:
			s.Refused[topic.Name] = "The target refuses it: " + *kafka.MessageOf(err)
		case len(left) > 0:
			wanted[topic.Name] = got
			s.Changed[topic.Name] = "It gets the target's defaults in place of " + strings.Join(left, ", ") + "."
		}
	}
	return trials.lost
}
