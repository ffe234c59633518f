package back

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// After a failover, the source has its unmirrored records at offsets where the target has others. Its topic cannot be continued, so --recreate
// replaces it by an empty one with the same configs. Nothing is deleted until this cluster has the whole topic of the target, and has saved the
// records that only the source has. The return only deletes the old topic. Its push then creates the new one, as for any move.

func (w work) save(ctx context.Context, t wayback.Topic) error {
	backs := w.backs(t)
	if len(w.links.CaughtUpOnceOver(ctx, w.back.ID, backs)) == 0 {
		return errcode.New(mirror.LagNotZero, "hawser reads the target's topic, before it deletes that of the source")
	}
	if t.Recreate.Quarantine != "" {
		if done, err := w.fetchSaved(ctx, t, backs[0].Topic); !done {
			return err
		}
	}
	return w.advance(ctx, []wayback.Topic{t}, stored.ReturnRecreating, nil)
}

// fetchSaved works for one round, and reports whether all saved records are durable.
func (w work) fetchSaved(ctx context.Context, t wayback.Topic, back *meta.Topic) (done bool, _ error) {
	var starts []kafka.Offset
	for _, one := range t.Recreate.Saved {
		starts = append(starts, one.From)
	}
	into, err := quarantine.Open(ctx, w.broker, t.Recreate.Quarantine, back, starts)
	if err != nil {
		return false, err
	}
	asked := writer.FetchAsked{Login: logins.Login{Name: t.Login}, Target: meta.PushTarget{Name: t.Name, ID: t.SourceID}, Ranges: t.Recreate.Saved}
	found, err := writer.FetchQuery.Await(ctx, w.leader, leaders.Whole(into), asked)
	for _, one := range found[into.ID] {
		if one.Problem.Code != "" {
			return false, errcode.New(mirror.Reason(one.Problem.Code), one.Problem.Text)
		}
	}
	return err == nil && found.Every(into, func(f writer.Fetched) bool { return f.Done }), err
}

// recreate deletes the topic by its ID, so a late request cannot hit the new one.
func (w work) recreate(ctx context.Context, t wayback.Topic) error {
	cluster, there, err := w.describeSource(ctx, t)
	switch {
	case err != nil:
		return err
	case there.Configs == nil && len(there.Denied) > 0: // a hidden topic looks like a deleted one
		return w.cancelWave(ctx, t, "The user of the failback may no longer describe the source's topic.")
	case there.ID != t.SourceID: // the push takes care of a topic that a client has created since the deletion
		return w.advance(ctx, []wayback.Topic{t}, stored.ReturnCopying, func(_ wayback.Topic, ret *meta.TopicReturn) {
			ret.Replacement = kafka.TopicID{}
			ret.Copied = nil // they were in the old topic
		})
	}
	// Saving can take hours, in which the source may have got other rules.
	trials, err := push.TryReplacing(ctx, cluster, map[string]push.Replacement{t.Name: {Old: there, Live: w.img.Topics[t.Back.Topic]}})
	if err != nil {
		return err
	}
	if trial := trials[t.Name]; trial != (push.ReplacementTrial{}) {
		return w.cancelWave(ctx, t, notReplaceable(trial))
	}
	now, err := boundsOf(ctx, cluster, t.Name, there)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(now, t.Recreate.Saved, func(b pushplan.Bounds, saved meta.OffsetRange) bool { return b.End == saved.To }) {
		return w.cancelWave(ctx, t, "The source's topic has changed since the plan, so it was not deleted. Stop its producers, and repeat the command.")
	}
	return leaders.Change(ctx, w.broker, func() error { return cluster.DeleteTopic(ctx, t.Name, t.SourceID) })
}

// resumeRecreation is for a topic that a canceled return has deleted, and has not created again. The new topic still gets the old configs and
// replicas, and not those of a topic that a client has created since. It reports whether that is the case.
func (c *candidate) resumeRecreation(last *meta.TopicReturn, mayDelete bool) bool {
	if last == nil || last.Copy != c.ret.Copy || !isUnreplaced(last) || c.source.ID == last.SourceID {
		return false
	}
	isUsed := slices.ContainsFunc(c.parts, func(p wayback.Partition) bool { return p.Source.End > 0 })
	if c.source.Exists && (isUsed || !mayDelete) {
		return false
	}
	c.ret.Recreate = &meta.Recreation{Replicas: last.Recreate.Replicas, Configs: last.Recreate.Configs, Quarantine: last.Recreate.Quarantine}
	c.ret.SourceID = last.SourceID
	c.ret.Starts = nil
	return true
}

func (c *candidate) isResumed() bool {
	return c.ret.Recreate != nil && c.ret.Stage != stored.ReturnSaving
}

// isUnreplaced reports whether a return has the definition of a topic that it has not created yet.
func isUnreplaced(ret *meta.TopicReturn) bool {
	return ret.Recreate != nil && ret.Recreate.Replicas != 0 && ret.Replacement.IsZero()
}

// noteReplacements stores the IDs of the topics that pushes have created on the source. After a cancellation, the move watches those topics, and
// the record of the push is gone by then.
func (w work) noteReplacements(ctx context.Context) error {
	created := slices.DeleteFunc(slices.Clone(w.all), func(t wayback.Topic) bool {
		createsTopic := t.Recreate != nil || t.SourceID.IsZero()
		return !createsTopic || t.ToSource == nil || t.ToSource.Target.ID.IsZero() || t.ToSource.Target.ID == t.Replacement
	})
	if len(created) == 0 {
		return nil
	}
	return w.store(ctx, logins.Login{}, func(_ *meta.Image, all map[string]*meta.TopicReturn) error {
		for _, t := range created {
			if old := all[t.Name]; stored.ReturnRuns(old) && old.SinceMs == t.SinceMs {
				ret := *old
				ret.Replacement = t.ToSource.Target.ID
				all[t.Name] = &ret
			}
		}
		return nil
	})
}

// dropFillers deletes the incomplete copy of a canceled return. Its push would wait for the owner to do that, because the topic has the owner's definition.
func (w work) dropFillers(ctx context.Context, t wayback.Topic) error {
	cluster, there, err := w.describeSource(ctx, t)
	if err != nil || !there.Exists || there.ID != t.ToSource.Target.ID {
		return err
	}
	return leaders.Change(ctx, w.broker, func() error { return cluster.DeleteTopic(ctx, t.Name, there.ID) })
}

func (w work) describeSource(ctx context.Context, t wayback.Topic) (source.Target, pushplan.Target, error) {
	cluster, err := w.leader.Connect(logins.Login{Name: t.Login})
	if err != nil {
		return nil, pushplan.Target{}, err
	}
	found, err := cluster.Describe(ctx, []string{t.Name})
	return cluster, found[t.Name], err
}
