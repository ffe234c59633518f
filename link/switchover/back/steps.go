package back

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// work is one look of the runner. Each step can be repeated, and an error only makes its topics wait for the next look.
type work struct {
	*Runner
	img  *meta.Image
	back *meta.Link      // the hidden link that mirrors the target
	all  []wayback.Topic // that are running
	met  map[string]mirror.Problem
}

func (w work) run(ctx context.Context) {
	toSource := w.pushesOfTarget(w.img, w.back.ID)
	for i, t := range w.all {
		w.all[i].Overdue = w.IsOverdue(t.StageMs)
		if t.Back != nil && toSource != nil {
			w.all[i].Refusal = toSource.LastingRefusal(t.Back.Topic)
		}
	}
	if err := w.noteReplacements(ctx); err != nil {
		w.failed(w.all, err)
		return
	}
	w.failed(w.all, w.admitWriter(ctx))
	steps := wayback.Steps(w.all)
	for _, step := range slices.Sorted(maps.Keys(steps)) {
		for _, wave := range byWave(steps[step]) {
			bounded, cancel := context.WithTimeout(ctx, stepMax)
			w.failed(wave, w.take(bounded, step, wave))
			cancel()
		}
		if step == wayback.Cancel { // it has also changed other topics
			return
		}
	}
	if toSource != nil && slices.ContainsFunc(w.all, func(t wayback.Topic) bool { return t.Back != nil && t.ToSource == nil }) {
		toSource.WakeMove()
	}
}

func byWave(topics []wayback.Topic) map[kafka.TopicID][]wayback.Topic {
	waves := map[kafka.TopicID][]wayback.Topic{}
	for _, t := range topics {
		waves[t.Wave] = append(waves[t.Wave], t)
	}
	return waves
}

func (w work) failed(topics []wayback.Topic, err error) {
	if err != nil {
		for _, t := range topics {
			w.met[t.Name] = errcode.Problem(err)
		}
	}
}

// take takes a step for some topics of one wave.
func (w work) take(ctx context.Context, step wayback.Step, wave []wayback.Topic) error {
	switch step {
	case wayback.Cancel:
		return w.cancelWave(ctx, wave[0], w.explainFailure(wave[0]))
	case wayback.MirrorTarget:
		w.mirrorTarget(ctx, wave)
	case wayback.FenceSource:
		return w.fenceSource(ctx, wave)
	case wayback.Save:
		w.each(ctx, wave, w.save)
	case wayback.Recreate:
		w.each(ctx, wave, w.recreate)
	case wayback.LiftSourceFence:
		return w.lift(ctx, w.id, wave)
	case wayback.AwaitQuiet:
		return w.advanceIfEqual(ctx, wave, stored.ReturnLocking)
	case wayback.FenceTarget:
		return w.fenceTarget(ctx, wave)
	case wayback.ReadLast:
		return w.advanceIfEqual(ctx, wave, stored.ReturnOpening)
	case wayback.HandOver:
		return w.handOver(ctx, wave)
	case wayback.Open:
		// The operator trusts the source again. The sync spares the topics that are still on the target (rule G7).
		if err := outage.Resume(ctx, w.broker.Metadata, w.id); err != nil {
			return err
		}
		return w.noteOpened(ctx, wave)
	case wayback.DeleteCopies:
		w.each(ctx, wave, w.deleteCopies)
	case wayback.MirrorSource:
		w.each(ctx, wave, w.mirrorSource)
	case wayback.Rejoin:
		return w.advance(ctx, wave, stored.ReturnRejoining, nil)
	case wayback.LiftTargetFence:
		return w.lift(ctx, w.back.ID, wave)
	case wayback.Complete:
		return w.advance(ctx, wave, stored.ReturnComplete, dropDetails)
	case wayback.Resume:
		return w.advance(ctx, wave, stored.ReturnOpening, func(_ wayback.Topic, ret *meta.TopicReturn) { ret.Error = "" })
	case wayback.DropFillers:
		w.each(ctx, wave, w.dropFillers)
	case wayback.DeleteBack:
		return w.deleteBacks(ctx, wave)
	case wayback.EndCancel:
		return w.advance(ctx, wave, stored.ReturnCanceled, dropDetails)
	}
	return nil
}

// each is for steps in which the error of one topic does not concern the others.
func (w work) each(ctx context.Context, topics []wayback.Topic, do func(context.Context, wayback.Topic) error) {
	for i, t := range topics {
		if ctx.Err() == nil {
			w.failed(topics[i:i+1], do(ctx, t))
		}
	}
}

// advance stores the stage of some topics, with the changes of more, which can be nil. It stores nothing if a command has changed one of them.
func (w work) advance(ctx context.Context, topics []wayback.Topic, stage string, more func(wayback.Topic, *meta.TopicReturn)) error {
	return w.store(ctx, logins.Login{}, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		hasChanged := func(t wayback.Topic) bool {
			return !stored.ReturnIn(all[t.Name], t.Stage) || all[t.Name].Wave != t.Wave
		}
		if slices.ContainsFunc(topics, hasChanged) {
			return nil
		}
		for _, t := range topics {
			all[t.Name] = w.inStage(all[t.Name], stage)
			if more != nil {
				more(t, all[t.Name])
			}
		}
		return nil
	})
}

// inStage returns a copy of a return that is in a stage.
func (r *Runner) inStage(old *meta.TopicReturn, stage string) *meta.TopicReturn {
	ret := *old
	if ret.Stage != stage {
		ret.Stage = stage
		ret.StageMs = r.broker.Now().UnixMilli()
	}
	return &ret
}

// dropDetails keeps the link's record small.
func dropDetails(_ wayback.Topic, ret *meta.TopicReturn) {
	ret.Stops = nil
	ret.Starts = nil
	ret.Kept = nil
	ret.Seam = nil
	ret.Fence = nil
	if old := ret.Recreate; old != nil {
		kept := &meta.Recreation{Quarantine: old.Quarantine}
		if isUnreplaced(ret) { // the next return may have to create the topic
			kept.Replicas, kept.Configs = old.Replicas, old.Configs
		}
		ret.Recreate = kept
	}
}

func (w work) explainFailure(t wayback.Topic) string {
	switch {
	case t.Refusal != "":
		return fromHidden(t, t.Refusal) + " To replace the source's topic, add --recreate."
	case t.Overdue && t.ClosesTarget():
		return t.Failure() + " " + w.Waits(w.img)[t.Name].Text
	case t.ToSource != nil && t.ToSource.Error != "":
		return strings.Replace(t.Failure(), t.ToSource.ErrorText, fromHidden(t, t.ToSource.ErrorText), 1)
	}
	return t.Failure()
}

// cancelWave cancels the return of a topic. Its applications need all of their topics on one Kafka, so the rest of its wave stays on the target too,
// unless a part of the wave has opened already.
func (w work) cancelWave(ctx context.Context, failed wayback.Topic, why string) error {
	wave := byWave(w.all)[failed.Wave]
	if slices.ContainsFunc(wave, wayback.Topic.MayHaveOpened) {
		wave = []wayback.Topic{failed}
	}
	return w.advance(ctx, wave, stored.ReturnCanceling, func(t wayback.Topic, ret *meta.TopicReturn) {
		if t.Name == failed.Name {
			ret.Error = strings.TrimSpace(why)
		} else if t.Stage != stored.ReturnCanceling {
			ret.Error = "Topic '" + failed.Name + "' of the same command could not return."
		}
	})
}

// noteOpened stores where the source has opened. Its push has just compared both logs up to there, so the move can continue the target at that seam.
func (w work) noteOpened(ctx context.Context, wave []wayback.Topic) error {
	return w.advance(ctx, wave, stored.ReturnReleasing, func(t wayback.Topic, ret *meta.TopicReturn) {
		if !settings.Translates(w.img.Links[w.id], t.Name) {
			ret.Seam = t.OpenedAt()
		}
	})
}

func (w work) mirrorSource(ctx context.Context, t wayback.Topic) error {
	if t.Seam != nil && !w.links.SourceAnswers() {
		return w.links.MirrorWithoutSource(ctx, w.back.ID, t.Name, t.Seam)
	}
	return w.links.Mirror(ctx, w.id, t.Name, t.Name, nil)
}

func (w work) backs(wave ...wayback.Topic) (list []stored.Mirror) {
	for _, t := range wave {
		if topic := w.img.Topics[t.Back.Topic]; topic != nil {
			list = append(list, stored.NewMirror(t.Back, topic))
		}
	}
	return list
}

// advanceIfEqual takes a wave to its next stage if its producers have stopped, and this cluster has all records of the target.
func (w work) advanceIfEqual(ctx context.Context, wave []wayback.Topic, stage string) error {
	found, err := w.links.Examine(ctx, w.back.ID, w.backs(wave...), w.oldEnds(wave))
	if err != nil || len(found) != len(wave) {
		return err
	}
	isEqual := true
	for i, t := range wave {
		if obstacles := found[i].Obstacles(); len(obstacles) > 0 {
			isEqual = false
			w.met[t.Name] = mirror.Problem{Code: obstacles[0].Code, Text: fromHidden(t, obstacles[0].Text)}
		}
	}
	if !isEqual {
		delete(w.quietSince, wave[0].Wave)
		return nil
	}
	if stage == stored.ReturnLocking {
		waits, err := w.awaitsMembers(ctx, wave)
		if waits || err != nil {
			return err
		}
	}
	return w.advance(ctx, wave, stage, nil)
}

// handOver commits the offsets on other topics first, because applications may start as soon as their topics open.
func (w work) handOver(ctx context.Context, wave []wayback.Topic) error {
	groups, err := w.groupsOfWave(ctx, wave)
	if err == nil {
		err = w.keepRevocations(ctx, wave, groups)
	}
	if err == nil {
		err = w.commit(ctx, logins.Login{Name: wave[0].Login}, groups)
	}
	if warnings := groups.Warnings(); err == nil && !slices.Equal(warnings, wave[0].Warnings) {
		err = w.advance(ctx, wave[:1], stored.ReturnOpening, func(_ wayback.Topic, ret *meta.TopicReturn) { ret.Warnings = warnings })
	}
	if err != nil {
		return err
	}
	return w.links.Stop(ctx, w.back.Name, w.backs(wave...))
}

func (w work) deleteCopies(ctx context.Context, t wayback.Topic) error {
	if err := w.links.LetGo(ctx, t.Name); err != nil {
		return err
	}
	for _, m := range []*meta.Mirror{t.Moved, t.Back} {
		if m == nil {
			continue
		}
		if err := w.broker.DeleteTopic(ctx, m.Topic); err != nil {
			return err
		}
	}
	return nil
}

// deleteBacks first notes how far the canceled pushes have got, because their records go with their topics.
func (w work) deleteBacks(ctx context.Context, wave []wayback.Topic) error {
	stage := wave[0].Stage // if some are canceled and some abandoned, the next look takes the others
	wave = slices.DeleteFunc(slices.Clone(wave), func(t wayback.Topic) bool { return t.Stage != stage })
	err := w.advance(ctx, wave, stage, func(t wayback.Topic, ret *meta.TopicReturn) {
		if t.ToSource != nil && len(t.ToSource.Parts) > 0 {
			ret.Copied = nil
			for _, part := range t.ToSource.Parts {
				ret.Copied = append(ret.Copied, part.Target)
			}
		}
	})
	if err == nil {
		w.each(ctx, wave, w.deleteBack)
	}
	return err
}

func (w work) deleteBack(ctx context.Context, t wayback.Topic) error {
	err := w.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		forward := stored.MovePush(img, img.Mirrors[t.Copy])
		if forward == nil || t.ToSource == nil {
			return nil, nil
		}
		return []meta.Change{meta.PutPush(carry.SettleCanceled(forward, t.ToSource))}, nil
	})
	if err != nil {
		return err
	}
	return w.broker.DeleteTopic(ctx, t.Back.Topic)
}
