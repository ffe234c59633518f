package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Whether the holes of a topic get fillers or markers, and whether a move may write that many markers (rule F30).

// noFillers says why a compacted topic cannot get fillers. It is empty if it can. forLock says that only the lock is missing.
func (v review) noFillers(a *assessment) (why string, forLock bool) {
	_, why = aclplan.ReadLock(v.acls.Of(a.rec.Target.Name), a.rec.Target.Name, a.rec.Principal)
	why = cmp.Or(v.noACLs, why)
	switch {
	case !configplan.Compacts(a.topic.Configs["cleanup.policy"]):
		return "the topic is not compacted", false
	case !v.fills:
		return "the link has push.fillers.enable=false", false
	case !a.isNew():
		return "the topic exists there already", false
	case a.noCleaning != "":
		return a.noCleaning, false
	case v.noClients, why == "" && !a.rec.NoLock:
		return "", false
	}
	return "consumers cannot be kept from reading them, because " + cmp.Or(why, "the topic has no lock"), true
}

const cannotDelete = "hawser could not delete the topic there if the copy ended early"

// chooseFillers decides whether a push gets fillers.
func (v review) chooseFillers(a *assessment, out *Outcome) {
	if !a.plan.Method.KeepsOffsets() || !pushplan.WorthFilling(a.facts.Parts, stored.OfMove(a.rec)) {
		return
	}
	if why, forLock := v.noFillers(a); why != "" {
		if forLock && pushplan.WorthFilling(a.facts.Parts, false) { // a few markers are not slow
			out.warn(withoutFillers(why), obstacle.NoClients)
		}
		return
	}
	var lock []aclplan.ACL
	if !v.noClients {
		lock, _ = aclplan.ReadLock(v.acls.Of(a.rec.Target.Name), a.rec.Target.Name, a.rec.Principal)
	}
	a.rec.Merge.Fill = &meta.PushFill{Step: string(pushplan.FillPlanned)}
	a.plan.UseFillers(a.facts.Parts)
	out.Changes = append(out.Changes, "Write a record without a key for each offset that has none. Then set segment.ms=1, cleanup.policy=compact and "+
		"min.cleanable.dirty.ratio=0 until the cleaner has removed them from all replicas. If the copy ends before that, delete the topic.")
	for _, entry := range slices.DeleteFunc(lock, func(entry aclplan.ACL) bool { return !entry.IsReadLock() }) {
		out.Changes = append(out.Changes, "Until those records are removed, add the ACL "+entry.String()+".")
	}
	if v.noClients {
		out.warn(fillersShow)
	}
}

// fillConfigs returns the configs that the present step of the fillers needs.
func (j *job) fillConfigs(t pushplan.Target) map[string]string {
	if j.fillStep() == pushplan.Cleaning {
		return j.cleaningConfigs(t)
	}
	// Old records can follow the fillers, so segment.ms returns to the value that has held the segments before.
	after := j.lastingConfigs(t)
	values := append([]string{after[pushplan.SegmentMs]}, j.Merged().Temporary[pushplan.SegmentMs]...)
	return pushplan.FillConfigs(j.fillStep(), with(after, pushplan.SegmentMs, pushplan.LongestSegmentMs(values...)))
}

// fillsAhead reports whether a push writes fillers around records that must not begin a segment (rule F30).
func (j *job) fillsAhead() bool {
	return j.fillStep().Open() && slices.ContainsFunc(j.Merge.Fill.Parts, func(p meta.FillPart) bool { return p.Ahead })
}

// cleaningConfigs returns those of the step CLEANING. A topic that will end with the compaction lag of its source needs that already now.
func (j *job) cleaningConfigs(t pushplan.Target) map[string]string {
	const name = "min.compaction.lag.ms"
	configs, lag := pushplan.FillConfigs(pushplan.Cleaning, nil), cmp.Or(j.topic.Configs[name], "0")
	if there := j.lastingConfigs(t)[name]; stored.OfMove(j.Push) && !j.Merged().Declared && cmp.Or(there, lag) != lag {
		configs[name] = lag
	}
	return configs
}

// cannotClean says why the cleaner of the target's topic would not remove the planned fillers. It is empty if it would.
func (j *job) cannotClean(t pushplan.Target, hasCleaner bool, nowMs int64) string {
	configs, cleaning := j.lastingConfigs(t), map[string]string{}
	maps.Copy(cleaning, configs)
	maps.Copy(cleaning, j.cleaningConfigs(t))
	limits := pushplan.FillLimitsOf(cleaning, nowMs, true)
	switch {
	case !hasCleaner:
		return "the other cluster has log.cleaner.enable=false"
	case configs != nil && !configplan.Compacts(configs["cleanup.policy"]): // a plan may not know them
		return "the topic is not compacted there"
	case slices.ContainsFunc(j.Merge.Fill.Parts, func(p meta.FillPart) bool { return !limits.Allow(pushplan.FillPart(p)) }):
		return "the topic has a longer min.compaction.lag.ms there"
	}
	return ""
}

// limitMarkers refuses a new copy of a move whose markers would be out of proportion.
func (e *execution) limitMarkers(v review, c candidate) {
	hasBegun := slices.ContainsFunc(c.facts.Parts, func(s pushplan.Survey) bool { return s.Target.End > 0 })
	if !e.cmd.ofMove || hasBegun || !c.plan.Method.KeepsOffsets() {
		return
	}
	fill := c.rec.Merge.Fill
	if saves := pushplan.ExcessMarkers(c.facts.Parts, false); fill != nil && saves > 0 {
		fill.Saves = saves
	}
	why, forLock := v.noFillers(c.assessment)
	text := e.tooManyMarkers(c.rec, pushplan.ExcessMarkers(c.facts.Parts, fill != nil && why == ""), why)
	if text == "" {
		return
	}
	if forLock && pushplan.ExcessMarkers(c.facts.Parts, true) == 0 {
		text += " If nobody uses the topic there before it has caught up, " + e.command("create", c.topic.Name, "--no-lock") + " copies it with fillers."
	}
	c.out.refuse(obstacle.New(obstacle.TopicRefused, "%s", text))
}

// awaitsMarkers reports whether a move must wait, because it has learned only now that its topic cannot get fillers.
func (r *filler) awaitsMarkers(j *job, noFillers string) bool {
	text := r.tooManyMarkers(j.Push, j.Merge.Fill.Saves, noFillers)
	if noFillers == "" || text == "" {
		return false
	}
	r.show(j, mirror.Problem{Code: string(mirror.InvalidRequest), Text: text + " The list applies after " + r.command("delete", j.topic.Name) + "."})
	j.live.notBefore = r.broker.Now().Add(retryAfter)
	return true
}

// tooManyMarkers describes an excess of markers and its remedies. It is empty if there is none, or if the operator has accepted it.
func (r *tracker) tooManyMarkers(rec *meta.Push, excess int64, noFillers string) string {
	move := r.broker.Metadata.Image().Links[rec.Merged().Move]
	if excess == 0 || move == nil || topicplan.Acknowledges(settings.Acknowledged(move), pushplan.ManyMarkers, rec.Target.Name) {
		return ""
	}
	text := fmt.Sprintf("Its offsets without a record need about %s of transaction markers on each replica, more than ten times its size.", explain.Size(excess))
	if noFillers != "" {
		text += " Fillers cannot replace them: " + noFillers + "."
	}
	return text + fmt.Sprintf(" To accept that, run '%s'. If no application stores its offsets, list the topic in %s.",
		shellword.Command("hawser link check", move.Name, "--acknowledge", api.Acknowledgement(pushplan.ManyMarkers, rec.Target.Name)), config.TranslatedTopics)
}

// noteMarkers stores which topics of a move have got markers, for the check.
func (r *filler) noteMarkers(ctx context.Context, jobs []*job) error {
	due := where(jobs, func(j *job) bool {
		if !stored.OfMove(j.Push) || j.Merged().Marked {
			return false
		}
		for _, p := range j.live.parts {
			if p.Marked {
				return true
			}
		}
		return false
	})
	if len(due) == 0 {
		return nil
	}
	return r.amend(ctx, due, func(_ *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.Marked = true }) })
}
