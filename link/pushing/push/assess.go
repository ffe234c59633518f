package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// assessment finds out how a topic can get to the target. It changes nothing.
type assessment struct {
	rec     *meta.Push // stored or not. Its target has the ID of the topic that is expected
	old     *meta.Push // the run that a new one continues, or nil
	topic   *meta.Topic
	asked   pushplan.Method
	prepare bool
	earlier []meta.PushPart
	img     *meta.Image // with the records that the link takes over from the topic's history

	target  pushplan.Target
	facts   pushplan.PushFacts
	plan    pushplan.PushPlan
	carried map[string]string // the configs of a topic that is created from this cluster's
	err     error             // why there is no plan
	survey  *survey
	goesOn  bool // err only says that a quota holds the survey up
	input   bool // as in pushplan.Returning

	// Of a move:
	original moveplan.OriginalConfigs
	replicas int16    // of the original
	usedBy   []string // the groups that the target has on a declared topic
	// hiddenGroups may use it too. Hawser may not describe them.
	hiddenGroups []string
	forecast
}

// assessor finds out what a push would do, and what the target would refuse. It changes nothing there.
type assessor struct {
	*tracker
	surveys map[surveyKey]*survey // guarded by mu
}

// assessStored is assess for the runner, which has other pushes to look after. A later step continues the surveys that a quota holds up.
func (r *assessor) assessStored(ctx context.Context, target source.Target, list []*assessment) error {
	defer r.keepSurveys(list, func(a *assessment) bool { return a.goesOn })
	return r.assess(ctx, target, logins.Login{Name: list[0].rec.Login}, list, writer.RoundTime)
}

// assess gives each assessment a plan or an error. patience is that of writer.SurveyAsked.
func (r *assessor) assess(ctx context.Context, target source.Target, login logins.Login, list []*assessment, patience time.Duration) error {
	names := make([]string, len(list))
	for i, a := range list {
		names[i] = a.rec.Target.Name
	}
	found, err := source.DescribeEach(ctx, target, names)
	if err != nil {
		return err
	}
	var readable []*assessment
	for _, a := range list {
		a.target, a.carried = found[a.rec.Target.Name], configplan.CarriedConfigs(nil, a.topic.Configs, r.link.Settings().Configs.Include)
		if stored.OfMove(a.rec) {
			a.original = r.originalOf(a.topic)
			a.carried = a.original.AtCreation()
		}
		a.overlookStray()
		a.err = a.checkReadable()
		if a.err != nil {
			continue
		}
		a.createsLost()
		a.survey = r.surveyOf(a, a.question(a.img, r.broker.Now().UnixMilli()))
		r.dropOutdated(ctx, target, a)
		readable = append(readable, a)
	}
	missing := r.askLeaders(ctx, readable, login, patience)
	for _, a := range readable {
		a.err = a.readSurvey(missing)
		if a.err == nil {
			a.plan = pushplan.PlanPush(a.facts)
			if why := cmp.Or(r.refuseMirror(ctx, a), a.refuseFound(), a.refuseChangedOwner()); why != "" {
				a.plan.Obstacle = obstacle.New(obstacle.TopicRefused, "%s", why)
			}
		}
	}
	return nil
}

func (a *assessment) checkReadable() error {
	if len(a.denied(string(source.Read), string(source.DescribeConfigs))) == 0 {
		return a.target.Unread
	}
	return errcode.Final(mirror.Authorization, fmt.Sprintf("The principal needs READ and DESCRIBE_CONFIGS on topic '%s' of the other "+
		"cluster. If it may write there, the lock has shut it out, because hawser has the wrong name for it.", a.rec.Target.Name))
}

// question sets the facts that do not depend on the logs, and returns what the leaders need to find the others.
func (a *assessment) question(img *meta.Image, nowMs int64) writer.Surveyed {
	t, rec := a.target, a.rec
	known := t.Exists && t.ID == rec.Target.ID && (rec.Failback || !t.ID.IsZero())
	// The first check stores the ID of the topic that it has found. That does not give another topic the bytes that were mirrored.
	if m := img.Mirrors[a.topic.ID]; a.asked == pushplan.DiscardWrites && m != nil && m.SourceTopicID != t.ID {
		known = false
	}
	compacted := configplan.Compacts(a.topic.Configs["cleanup.policy"])
	a.facts = pushplan.PushFacts{Topic: rec.Target.Name, Failback: rec.Failback, Asked: a.asked, Prepare: a.prepare, Exists: t.Exists, Known: known}
	compactedThere := configplan.Compacts(t.Configs["cleanup.policy"])
	a.facts.Continued = rec.Merged().Continued
	a.facts.KeepsPolicy = a.facts.Continued || compactedThere && !(rec.Target.Created && known)
	a.facts.LiveWins, a.facts.Widens = rec.Merged().LiveWins, t.Exists && t.Partitions < a.topic.Partitions
	if m := img.Mirrors[a.topic.ID]; rec.Failback && m != nil && compacted {
		const kafkaDefault = 86_400_000
		keptMs, err := strconv.ParseInt(a.topic.Configs["delete.retention.ms"], 10, 64)
		if err != nil {
			keptMs = kafkaDefault
		}
		a.facts.TombstonesExpired = nowMs-m.StateMs > keptMs
	}
	var expiredMs int64
	if m, link := img.Mirrors[a.topic.ID], img.Links[rec.Link]; rec.Failback && m != nil && link != nil {
		a.facts.Windowed, a.facts.AcceptDifference = m.Rewind != nil || settings.Window(link) > 0, rec.AcceptDifference
		a.facts.Follows = keepsSourceState(rec, m)
		a.facts.Rescued = m.Spared != nil && m.Spared.Severe
		a.facts.Whole = stored.PolicyOf(rec).Leads
		a.facts.PurgedTo, a.facts.NoPurge = purgesToRepeat(img, rec), noPurge(rec, t)
		a.facts.StoppedMs = m.StateMs
		a.facts.NowMs = nowMs
		for p := 0; m.Rewind != nil && p < len(m.Rewind.Parts); p++ {
			a.facts.Removed = append(a.facts.Removed, m.Rewind.Parts[p].To < m.Rewind.Parts[p].End)
		}
		for _, entry := range cmp.Or(img.Partitions[a.topic.ID], &meta.Partitions{}).List {
			a.facts.ShownStarts = append(a.facts.ShownStarts, entry.ShownStart)
		}
		expires := strings.Contains(cmp.Or(a.topic.Configs["cleanup.policy"], "delete"), "delete")
		if keptMs, err := strconv.ParseInt(a.topic.Configs["retention.ms"], 10, 64); err == nil && keptMs >= 0 && expires {
			expiredMs = nowMs - keptMs
		}
	}
	if !known {
		a.earlier = nil
	}
	translated := rec.Merged().Appended
	if a.asked == pushplan.TranslateOffsets || !known {
		translated = a.earlier
	}
	for _, part := range translated {
		a.facts.Earlier = append(a.facts.Earlier, pushplan.PushPart(part))
	}
	kept := cmp.Or(img.Mirrors[a.topic.ID], &meta.Mirror{})
	return writer.Surveyed{Target: meta.PushTarget{Name: rec.Target.Name, ID: t.ID, Partitions: t.Partitions}, Failback: rec.Failback, Known: known,
		OfStandby: stored.PolicyOf(rec).Final,
		Translate: a.asked == pushplan.TranslateOffsets, Compacted: compacted || compactedThere, Earlier: a.earlier, StoppedMs: a.facts.StoppedMs,
		StoodBy: (stored.PolicyOf(rec).Standby || rec.Merged().Settled) && a.asked != pushplan.TranslateOffsets,
		Keyed:   compacted || compactedThere || rec.Target.Name == "_schemas", ExpiredMs: expiredMs, Continued: rec.Merged().Continued,
		OnlyOnSource: kept.OnlyOnSource, OnlyOnTarget: kept.OnlyOnTarget}
}

// denied returns those of the operations on the target's topic that the principal may not perform.
func (a *assessment) denied(operations ...string) []string {
	denied := a.target.Denied
	if stored.OfMove(a.rec) {
		denied = slices.Concat(denied, a.target.DeniedIfCreated)
	}
	return slices.DeleteFunc(operations, func(op string) bool { return !slices.Contains(denied, op) })
}

// creates reports whether the push creates the target's topic.
func (a *assessment) creates() bool { return a.plan.Method == pushplan.Recreate || !a.target.Exists }

// isNew also counts a topic that never had a record, if it is declared or on a standby.
func (a *assessment) isNew() bool {
	return a.creates() || (a.rec.Merged().Declared || a.ofPair() && !a.rec.Merged().Continued) && a.isEmpty()
}

func (a *assessment) isEmpty() bool {
	return !slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Target.End > 0 })
}

// contested reports whether the records of this cluster join unmirrored ones whose keys matter.
func (a *assessment) contested() bool {
	return a.plan.Method.Writes() && a.plan.Method != pushplan.Recreate && a.facts.Unmirrored().Keys > 0
}

// chooseSides decides where the values of this cluster count, although only the source has changed.
func (a *assessment) chooseSides() {
	if !a.rec.Failback || a.rec.Target.Deleted {
		return
	}
	rewind, recreates := a.img.Mirrors[a.topic.ID].Rewind, a.plan.Method == pushplan.Recreate
	m := a.rec.Merge
	m.Producers, m.Contested = a.facts.Unmirrored().Producers, a.contested()
	m.OwnConfigs = !a.facts.Known || a.facts.Rescued || rewind != nil && rewind.AsOfMs != 0 ||
		a.facts.Windowed && recreates && slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Recovered })
	m.OwnOffsets = rewind != nil && recreates || m.LiveWins && m.Contested && len(m.Producers) > 0
}

// applyTo puts the plan into the record of the push.
func (a *assessment) applyTo(rec *meta.Push) {
	before := rec.Parts
	rec.Method, rec.Earlier, rec.Parts = string(a.plan.Method), nil, make([]meta.PushPart, len(a.plan.Parts))
	for p, part := range a.plan.Parts {
		rec.Parts[p] = meta.PushPart(part)
		if a.plan.Method == pushplan.MirrorAgain && rec.Merged().Overwritten != "" && p < len(before) {
			rec.Parts[p].Tail = before[p].Tail // a replay finds the overwritten values by it
		}
	}
	rec.ChangeMerge(func(m *meta.PushDetails) {
		m.Contested = a.contested()
		m.LiveWins = m.LiveWins && m.Contested
		if a.facts.Known {
			m.Producers = a.facts.Unmirrored().Producers
		}
		a.applyFill(m)
		m.Passes = a.passes()
		m.TailEnds = a.tailEnds()
		m.Starts = nil
		if rec.Failback && !a.creates() && slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Target.Start > 0 }) {
			for _, s := range a.facts.Parts {
				m.Starts = append(m.Starts, s.Target.Start)
			}
		}
	})
	t := &rec.Target
	t.Created = a.isNew() || !rec.Failback && (a.isEmpty() && !a.facts.KeepsPolicy || t.Created && a.facts.Known)
	t.ID, t.Partitions = a.target.ID, a.target.Partitions
	switch {
	case !a.creates():
	case a.target.Exists && (a.facts.Known || t.Configs == nil):
		// What a client creates in the place of a deleted topic has default values, so those of an interrupted failback stay.
		t.Replicas, t.Configs = a.target.Replicas, maps.Clone(a.target.Set)
	case stored.OfMove(rec) && t.Replicas != 0: // its command has designed the topic, perhaps without any config
	case t.Configs == nil:
		t.Replicas, t.Configs = cmp.Or(t.Replicas, -1), a.carried
	}
}

// createsLost lets the failback of a whole link create a topic that the source lacks. That deletes nothing, so it needs no option.
func (a *assessment) createsLost() {
	if stored.PolicyOf(a.rec).Rebuilds && a.rec.Stage == "" && a.asked != pushplan.Recreate && !a.target.Exists {
		a.asked, a.rec.Whole = pushplan.Recreate, &meta.PushWhole{Creates: true}
	}
	if a.old != nil && stored.MethodOf(a.old) == pushplan.Recreate && len(a.old.Parts) > 0 && a.asked == pushplan.Recreate && !a.target.Exists {
		a.rec.Target.Deleted = true // that run has ended before it could store its deletion
		a.continueAfter(a.old)
	}
}

// refuseFound refuses to delete a topic that has appeared on the source since the command.
func (a *assessment) refuseFound() string {
	if !stored.PolicyOf(a.rec).Creates || !a.target.Exists {
		return ""
	}
	return fmt.Sprintf("Someone has created topic '%s' on the source meanwhile. Repeat the command.", a.rec.Target.Name)
}

// keepsSourceState reports whether the failback of a whole link may return to what the source has without a question. Its failover has only
// removed parts of transactions, and its window only delays deletions. A state that the operator has chosen is different (rule K5).
func keepsSourceState(rec *meta.Push, m *meta.Mirror) bool {
	return stored.PolicyOf(rec).Together && (m.Rewind == nil || m.Rewind.Consistent && m.Rewind.AsOfMs == 0)
}

// refuseMirror says why a topic cannot go to one that is a mirror topic itself, or is failing back to it (rule T6). It is empty if it can.
func (r *assessor) refuseMirror(ctx context.Context, a *assessment) string {
	if a.target.Configs[topicplan.ConfigMirrorLink] == "" {
		return ""
	}
	if topicplan.IsMirror(a.target.Configs) && a.plan.Method.Writes() {
		return fmt.Sprintf("Topic '%s' is a mirror topic on the other cluster, so it accepts no records. If it mirrors this topic, run 'hawser "+
			"mirror reverse-and-start' there. Otherwise, promote it or fail it over first.", a.rec.Target.Name)
	}
	return r.link.Loop(ctx, a.topic.Name, a.rec.Target.Name, a.target.Configs)
}

// reassess assesses stored pushes. Those that are missing in the result have got their error.
func (r *assessor) reassess(ctx context.Context, target source.Target, jobs []*job) (map[*job]*assessment, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	list := make([]*assessment, len(jobs))
	for i, j := range jobs {
		list[i] = &assessment{rec: j.Push, topic: j.topic, asked: j.method(), earlier: j.Earlier, img: r.broker.Metadata.Image()}
		if j.method() == pushplan.MirrorAgain {
			list[i].asked = ""
		}
	}
	if err := r.assessStored(ctx, target, list); err != nil {
		return nil, err
	}
	found := map[*job]*assessment{}
	for i, j := range jobs {
		j.live.isSurveyed = list[i].goesOn
		switch a := list[i]; {
		case a.err != nil:
			r.failed(ctx, j, a.err)
		case a.plan.Obstacle.Blocks():
			r.failed(ctx, j, blocked(a.plan.Obstacle))
		case a.plan.Method != j.method():
			r.failed(ctx, j, errcode.Invalid("Records were written to the topic while the failback began. Run the command again."))
		default:
			if why := r.awaitFreed(ctx, a, false); why.Blocks() {
				r.failed(ctx, j, errcode.New(mirror.LagNotZero, why.Reason))
			} else {
				found[j] = a
			}
		}
	}
	return found, nil
}
