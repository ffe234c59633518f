package link

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// This file finds out what a failover to a target costs. 'link failover' gets that as facts for its plan, and 'mirror failover' as warnings.

// PlanOpening implements protect.Mirrors.
func (w linkMirrors) PlanOpening(ctx context.Context, job protect.Job) (err error) {
	img, link, found := job.State.Image, job.State.Link, &job.Facts.Opening
	e := newExecution(w.ls, link, Command{Verb: Failover, OfWholeLink: true, ValidateOnly: true}, mirror.FailoverAsked)
	if err := e.chooseGap(); err != nil {
		return err
	}
	e.removed = job.Facts.Cut.Removed
	held := e.heldByReturns(ctx, img)
	for _, name := range slices.Sorted(maps.Keys(held)) {
		job.Refuse(name, held[name])
	}
	h := hear(w.ls, ReportAsked{Links: []kafka.TopicID{link.ID}})
	var list []stored.Mirror
	for _, name := range job.Topics {
		if m, err := mirrorNamed(img, link, name); err == nil && held[name] == "" {
			list = append(list, m)
			e.outcomes[name] = &Outcome{Lags: w.ls.mirrorInfo(img, link, m, h).Lags}
		}
	}
	found.Groups = e.readingGroups(ctx, list)
	found.Tried = w.triedGroups(ctx, list)
	found.Gaps, err = e.planGaps(ctx, list, job.Facts.Target)
	return err
}

// readingGroups returns the groups that have offsets for some topics. The error of a coordinator must not prevent a failover.
func (e *execution) readingGroups(ctx context.Context, list []stored.Mirror) (found switching.ReadingGroups) {
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	positions, err := leaders.Positions(ctx, e.ls.broker, list)
	for _, p := range positions {
		found.Names = append(found.Names, p.Group)
	}
	slices.Sort(found.Names)
	return switching.ReadingGroups{Names: slices.Compact(found.Names), IsIncomplete: err != nil}
}

// triedGroups names the groups that have been used on the target, and so do not continue where they were on the source. It does not need the
// source, because it compares the target with the commits that offset sync has heard last.
func (r *runner) triedGroups(ctx context.Context, list []stored.Mirror) (remarks []switching.TopicText) {
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	link := r.ls.env.Metadata.Image().Links[r.id]
	if link == nil {
		return nil
	}
	var ids []kafka.TopicID
	for _, m := range list {
		ids = append(ids, m.Topic.ID)
	}
	heard, readers := r.tasks.Heard(ids), map[string]promoteplan.Readers{}
	for _, m := range list {
		readers[m.Topic.Name] = promoteplan.Readers{Positions: heard[m.Topic.ID]}
	}
	_ = r.compareGroups(ctx, list, readers) // the plan has the problems of the target
	last, _ := r.checker.Last()
	address := r.ls.clusters(link).Target.Address
	for _, m := range list {
		found := readers[m.Topic.Name].Target
		if !found.Compared {
			found = last.Readers[m.Topic.Name].Target
		}
		found.Outlived = nil // only the source can say that it no longer has a group
		for _, one := range (promoteplan.MovingTopic{Link: link.Name, Name: m.Topic.Name, Address: address}).Own(found) {
			remarks = append(remarks, switching.TopicText{Topic: m.Topic.Name, Text: one.String()})
		}
	}
	return remarks
}

// planLoss decides the gaps of a failover. If that opens a target, it adds to the outcomes what it means for the applications.
func (e *execution) planLoss(ctx context.Context, img *meta.Image, target *moveplan.TargetState) error {
	if !e.plansGaps() {
		return nil
	}
	var list []stored.Mirror
	for _, id := range e.ids {
		if m := stored.NewMirror(img.Mirrors[id], img.Topics[id]); m.State != mirror.Stopping {
			list = append(list, m)
		}
	}
	e.warnOfStoredGaps(img)
	if len(list) == 0 {
		return nil
	}
	gaps, err := e.planGaps(ctx, list, target)
	if err != nil {
		return err
	}
	for i, m := range list {
		e.gaps[m.Topic.Name] = gaps[i]
		e.outcomes[m.Topic.Name].Gap = gaps[i].Largest()
	}
	if e.failsOverToTarget() {
		for i, m := range list {
			e.showGap(m, gaps[i])
		}
		e.warnOfLoss(ctx, list, gaps)
	}
	return nil
}

func (o *Outcome) warn(text string) {
	o.Warnings = append(o.Warnings, Coded{string(mirror.DiffersFromSource), text})
}

// warnOfStoredGaps is for a repeated failover. It cannot change a gap, because the target may have its markers already.
func (e *execution) warnOfStoredGaps(img *meta.Image) {
	for name, out := range e.outcomes {
		m, err := mirrorNamed(img, e.link, name)
		hasStopped := err == nil && out.Code == 0 && (m.State == mirror.Stopping || m.State == mirror.Stopped)
		if hasStopped && e.cmd.Gap != nil && *e.cmd.Gap != m.Rec.Gap {
			out.warn(fmt.Sprintf("The topic has stopped already, so it keeps its gap of %d offsets.", m.Rec.Gap))
		}
	}
}

func (e *execution) showGap(m stored.Mirror, g gapplan.Gap) {
	out := e.outcomes[m.Topic.Name]
	out.Markers = g.Markers()
	switch {
	case g.Exemption == gapplan.Complete:
	case g.Exemption != "" && !e.declinesGap():
		out.warn("The topic gets no gap, because " + string(g.Exemption) + ".")
	case g.IsShortened:
		out.warn(fmt.Sprintf("The gap is shortened to %d offsets, because more markers would not fit into the target.", g.Largest()))
	case g.Crowds:
		out.warn("The markers of the gap take more than a tenth of the topic's retention.bytes, so the target may delete its oldest records early.")
	}
	if g.IsBelowLag && !e.declinesGap() {
		out.warn("The gap is smaller than the last known lag of the topic.")
	}
	if e.opensDiverged(m) {
		out.warn("The source has lost records of the topic, so it becomes writable with the records that the target has. A repair delivers those " +
			"that only hawser has.")
	}
}

// warnOfLoss adds the warnings that are about all topics together.
func (e *execution) warnOfLoss(ctx context.Context, list []stored.Mirror, gaps gapplan.Gaps) {
	var lags []Lag
	for _, m := range list {
		lags = append(lags, e.outcomes[m.Topic.Name].Lags...)
	}
	var texts []string
	if gaps.Markers() > 0 {
		texts = append(texts, explain.Note(e.link.Name, switching.AboutMarkers(switching.GapCosts, gaps)))
	}
	if mayLose := MaxLag(lags) != 0; mayLose && e.cmd.ValidateOnly {
		if e.declinesGap() {
			texts = append(texts, readersCanSkip+" To prevent that, add --offset-gap with more offsets than a partition can lack.")
		}
		oldest := slices.MinFunc(lags, func(a, b Lag) int { return a.CaughtUp.Compare(b.CaughtUp) }).CaughtUp
		for _, n := range e.readingGroups(ctx, list).PassedInput(oldest) {
			texts = append(texts, explain.Note(e.link.Name, n))
		}
	}
	if e.declinesGap() && !e.cmd.ValidateOnly { // only a dry run asks the source, so a lag of 0 can be old here
		texts = append(texts, "The failover leaves no gap. "+readersCanSkip+" If such a reader has passed the target's end offsets, reset it to them "+
			"before you start any producer.")
	}
	first := e.outcomes[list[0].Topic.Name]
	for _, text := range texts {
		first.LinkWarnings = append(first.LinkWarnings, Coded{string(mirror.DiffersFromSource), text})
	}
	if r := e.ls.runner(e.link.ID); r != nil && e.cmd.ValidateOnly {
		for _, one := range r.triedGroups(ctx, list) {
			out := e.outcomes[one.Topic]
			out.Warnings = append(out.Warnings, Coded{string(mirror.GroupAhead), one.Text})
		}
	}
}

// declinesGap reports whether the operator has asked for a gap of 0.
func (e *execution) declinesGap() bool { return e.gap == 0 && !e.sizesGap() }

const readersCanSkip = "The target gives new records the offsets of those that only the source has. So a reader that stores its own offsets, such as " +
	"Flink or Spark, can skip new records."

// opensDiverged reports whether the failover opens a topic whose source has lost records that the target has.
func (e *execution) opensDiverged(m stored.Mirror) bool {
	return e.failsOverToTarget() && stored.MayOpenDiverged(e.pushOf(m))
}
