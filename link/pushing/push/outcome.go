package push

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// Permission is an operation on a resource of the other cluster.
type Permission = carry.Permission

// Outcome is what a command did, or would do, to one topic.
type Outcome struct {
	Topic    string
	Code     int32             // 0 for success, otherwise an HTTP status
	Text     string            // the reason of Obstacle. Worded adds its remedies
	Obstacle obstacle.Obstacle `json:"-"`
	Method   pushplan.Method
	Changes  []string // of the other cluster
	Missing  []Permission
	// OffsetsToFill is how many offsets must be used up before the first record, and FillTime estimates the time for that.
	OffsetsToFill int64
	FillTime      time.Duration
	Warnings      []string
	// Advice has the remedies of some warnings, by their text.
	Advice map[string][]obstacle.Remedy `json:"-"`
	Found  pushplan.Found               `json:"-"`
}

// JSON returns the outcome as REST shows it.
func (o Outcome) JSON() api.PushOutcome {
	out := api.PushOutcome{TopicName: o.Topic, ErrorCode: o.Code, ErrorMessage: o.Text, Method: string(o.Method), Changes: o.Changes,
		OffsetsToFill: o.OffsetsToFill, FillMs: o.FillTime.Milliseconds(), Warnings: o.Warnings}
	for _, p := range o.Missing {
		out.MissingPermissions = append(out.MissingPermissions, api.MissingPermission{Operation: p.Operation, ResourceType: p.ResourceType,
			ResourceName: p.Resource})
	}
	return out
}

// Worded returns the outcome with the remedies of its obstacle and warnings in their texts.
func (o Outcome) Worded(word func(obstacle.Obstacle) string) Outcome {
	o.Text = word(o.Obstacle)
	o.Warnings = slices.Clone(o.Warnings)
	for i, text := range o.Warnings {
		o.Warnings[i] = word(obstacle.Obstacle{Reason: text, Remedies: o.Advice[text]})
	}
	return o
}

// refuse keeps the first obstacle of a topic.
func (o *Outcome) refuse(why obstacle.Obstacle) {
	if o.Code == 0 {
		why.Topics = []string{o.Topic}
		o.Code = 400
		o.Text = why.Reason
		o.Obstacle = why
	}
}

func (o *Outcome) warn(text string, remedies ...obstacle.Remedy) {
	o.Warnings = append(o.Warnings, text)
	if len(remedies) > 0 {
		o.Advice = with(o.Advice, text, remedies)
	}
}

func obstacleOf(err error) obstacle.Obstacle {
	return obstacle.First(obstacle.Of(err), obstacle.New(obstacle.TopicRefused, "%s", *kafka.MessageOf(err)))
}

func (a *assessment) repaired() bool {
	m := a.img.Mirrors[a.topic.ID]
	for p, s := range a.facts.Parts {
		if s.Unmirrored.Records > 0 && (m == nil || stored.ReplayOf(a.img, m.Topic, int32(p), m.SourceTopicID, s.Stop).Done.Next < s.Unmirrored.End) {
			return false
		}
	}
	return true
}

func (a *assessment) summarize(f *pushplan.Found, include []string) {
	f.Assessed, f.Exists, f.Known, f.Widens = true, a.target.Exists, a.facts.Known, a.facts.Widens
	f.Fillers, f.Unmirrored = stored.FillStep(a.rec).Open(), a.facts.Unmirrored().Records
	if pushplan.PlanPush(a.facts).Obstacle.Blocks() {
		f.Passing = slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Target.Stable < s.Target.High })
		f.NeedsMethod = !f.Passing
	}
	for p, s := range a.facts.Parts {
		f.Written = f.Written || s.Written
		f.RepeatsPurge = f.RepeatsPurge || a.facts.PurgesThere(a.plan.Method, p) > 0
		if !a.facts.Known {
			f.Unmirrored += int64(max(s.Target.End-s.Target.Start, 0))
		}
		if p < len(a.plan.Parts) {
			gap := max(min(s.Own, s.End)-max(s.Stop, a.plan.Parts[p].Local, s.Start), 0)
			f.Offsets += int64(max(s.End-max(a.plan.Parts[p].Local, s.Start)-gap, 0))
		}
	}
	f.Lost, f.Repaired = a.lost(), a.repaired()
	if a.plan.Method != pushplan.Recreate {
		f.Transactional = a.facts.Unmirrored().Transactional
	}
	if a.contested() {
		f.Keys = a.facts.Unmirrored().Keys
	}
	if a.facts.Known {
		carried, _ := carry.Configs(a.img, a.rec, a.topic, a.target.Configs, include)
		f.Configs = len(carried)
	}
}

func (o *Outcome) lacks(operation, resourceType, resource string) {
	o.Missing = append(o.Missing, Permission{Operation: operation, ResourceType: resourceType, Resource: resource})
}
