package link

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// When a source dies, a failover opens its topics with the records that hawser has. The source had more, and the target or hawser
// would give their offsets to new records. A gap prevents that. Package gapplan decides its size, and this file collects the facts for that.

func (e *execution) failsOverToTarget() bool {
	return e.cmd.Verb == Failover && stored.TargetName(e.link) != ""
}

// sizesGap reports whether the command is a failover for which neither the operator nor the link has a gap.
func (e *execution) sizesGap() bool {
	return e.cmd.Verb == Failover && e.cmd.Gap == nil && !settings.HasOffsetGap(e.link)
}

// plansGaps reports whether each topic gets its own gap. Otherwise, the partitions on hawser size theirs by the link's configs when they stop.
func (e *execution) plansGaps() bool { return e.sizesGap() || e.failsOverToTarget() }

// gapRule returns what the operator wants.
func (e *execution) gapRule() gapplan.Rule {
	if e.sizesGap() {
		return gapplan.Rule{}
	}
	return gapplan.Rule{Size: &e.gap, IsTyped: e.cmd.Gap != nil}
}

// mayOmitGap reports whether the failover should ask the source if the copy is complete. That of a whole link with a target is an emergency.
func (e *execution) mayOmitGap() bool {
	return e.sizesGap() && !(e.cmd.OfWholeLink && e.failsOverToTarget())
}

// isComplete reports whether the source has just said that it has no offset beyond those which a topic keeps.
func (e *execution) isComplete(m stored.Mirror) bool {
	lags := e.outcomes[m.Topic.Name].Lags
	mayLack := func(l Lag) bool { return l.Records != 0 }
	isCut := slices.ContainsFunc(e.removed[m.Topic.Name], func(n int64) bool { return n > 0 })
	return e.mayOmitGap() && e.answered[m.Topic.ID] && len(lags) > 0 && !slices.ContainsFunc(lags, mayLack) && !isCut
}

// planGaps returns the gaps of some topics, whose outcomes have their lags. target can be nil.
func (e *execution) planGaps(ctx context.Context, list []stored.Mirror, target *moveplan.TargetState) (gapplan.Gaps, error) {
	rule := e.gapRule()
	var peaks leaders.Parts[float64]
	if rule.Size == nil {
		ctx, cancel := context.WithTimeout(ctx, dryAskMax)
		defer cancel()
		peaks, _ = leaders.PeakRates(ctx, e.ls.broker, leaders.Of(list...)) // a partition without an answer gets its average rate
	}
	lastContact := e.begun
	if r := e.ls.runner(e.link.ID); r != nil {
		lastContact = cmp.Or(r.remote.LastContact(), r.partitions.LastCaughtUp(), e.begun)
	}
	var declared map[string]source.TopicConfigs
	if rule.Size == nil || *rule.Size > 0 {
		declared = e.declaredLimits(ctx, list)
	}
	onStandby := e.ratesOnStandby(ctx, list)
	topics := make([]gapplan.Topic, len(list))
	for i, m := range list {
		topics[i] = gapplan.Topic{Name: m.Topic.Name, Exemption: e.exemptionOf(m, target), RetentionBytes: e.retentionBytes(m, declared)}
		for _, l := range e.outcomes[m.Topic.Name].Lags {
			p := gapplan.Partition{Lag: l.AtLeast, PeakRate: max(peaks[m.Topic.ID][l.Partition], float64(l.Traffic.OffsetsPerSecond))}
			p.PeakRate = max(p.PeakRate, onStandby[m.Topic.Name][l.Partition])
			if l.SourceEnd < 0 {
				p.Lag = gapplan.Unknown
			}
			if removed := e.removed[m.Topic.Name]; int(l.Partition) < len(removed) {
				p.Removed = removed[l.Partition]
			}
			if !l.CaughtUp.IsZero() {
				p.Behind = max(lastContact.Sub(l.CaughtUp), 0)
				p.Unheard = min(lastContact.Sub(l.LastContact), p.Behind)
			}
			topics[i].Partitions = append(topics[i].Partitions, p)
		}
	}
	gaps, err := gapplan.Plan(rule, topics)
	if err != nil {
		return nil, failure.OfRequest("%v", err)
	}
	return gaps, nil
}

func (e *execution) exemptionOf(m stored.Mirror, target *moveplan.TargetState) gapplan.Exemption {
	if e.isComplete(m) {
		return gapplan.Complete
	}
	if !e.failsOverToTarget() { // hawser only reserves the offsets, which no reader notices
		return ""
	}
	translates := settings.Translates(e.link, m.Topic.Name)
	if p := e.pushOf(m); stored.Running(p) {
		translates = !stored.MethodOf(p).KeepsOffsets()
	}
	isNamed := e.cmd.Pattern == "" && !e.cmd.OfWholeLink && !e.sizesGap()
	ofReaders := stored.GapExemption(m.Topic, m.Rec)
	switch {
	case ofReaders == gapplan.Registry:
		return ofReaders
	case translates:
		return gapplan.Translated
	case target != nil && target.Topics[m.Topic.Name].IsOpen: // rule F34
		return gapplan.Unused
	case isNamed:
		return ""
	}
	return ofReaders
}

// declaredLimits asks the target for the size limits of the topics that its owner has created. It lacks those without an answer.
func (e *execution) declaredLimits(ctx context.Context, list []stored.Mirror) map[string]source.TopicConfigs {
	var names []string
	for _, m := range list {
		if p := e.pushOf(m); stored.Running(p) && p.Merged().Declared {
			names = append(names, m.Topic.Name)
		}
	}
	target := e.targetClient()
	if target == nil || len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	found, _ := target.TopicConfigs(ctx, names)
	return found
}

// retentionBytes returns the size limit of a topic on the target, or -1. That is the limit of the source, unless the target's owner has another.
func (e *execution) retentionBytes(m stored.Mirror, declared map[string]source.TopicConfigs) int64 {
	if !e.failsOverToTarget() { // a gap on hawser takes no space
		return -1
	}
	configs := stored.OriginalOf(m.Topic, m.Rec).Values
	if p, own := e.pushOf(m), declared[m.Topic.Name].Values["retention.bytes"]; p != nil && own != "" {
		if before, isLifted := p.Target.Changed["retention.bytes"]; !isLifted {
			configs["retention.bytes"] = own
		} else if before.Set { // the first copy has no limit
			configs["retention.bytes"] = before.Value
		}
	}
	return configplan.SizeLimit(configs)
}

// gapOf returns the gap that a topic stores. byPartition is nil if all of its partitions get the largest one.
func (e *execution) gapOf(m stored.Mirror) (largest int64, byPartition []int64) {
	if !e.plansGaps() {
		return e.gap, nil
	}
	g := e.gaps[m.Topic.Name]
	if g.IsEven() {
		return g.Largest(), nil
	}
	return g.Largest(), g.Sizes
}

// pushOf returns the push of a topic to the target, or nil.
func (e *execution) pushOf(m stored.Mirror) *meta.Push {
	img := e.ls.env.Metadata.Image()
	return img.Pushes[meta.PushID(img.LinkIDs[stored.TargetName(e.link)], m.Topic.ID)]
}
