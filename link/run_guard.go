package link

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/guard"
	"github.com/hawserio/hawser/link/recovery/waiting"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// FollowSource deletes what a link keeps although its source has lost or deleted it.
func (ls *Links) FollowSource(ctx context.Context, name string, rq api.FollowRequest, validateOnly bool) (api.FollowPlan, error) {
	_, rec, err := ls.named(name)
	if err != nil {
		return api.FollowPlan{}, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return api.FollowPlan{}, failure.NotRunning(name)
	}
	p, err := r.guard.Follow(ctx, rq, validateOnly)
	switch {
	case errors.As(err, new(guard.Refusal)):
		return p, failure.OfRequest("%v", err)
	case err != nil:
		return p, failure.OfBroker("follow the source", err)
	case !validateOnly:
		r.tasks.Poke()
	}
	return p, nil
}

// Damage is what this broker knows about the damage of a link's source.
type Damage struct {
	// Unsaved counts the records that this broker has truncated without a copy since its start.
	Unsaved int64
	// Watches says that this broker coordinates the link, and that the link protects its source or has saved something. Only then there are Findings.
	Watches  bool
	Findings []loss.Finding
	HeldBack int64 // records
	// LostCommits counts those that wait for a repair, if this broker coordinates the link.
	LostCommits int
}

// OwnDamage returns that of each link, by name.
func (ls *Links) OwnDamage() map[string]Damage {
	all := map[string]Damage{}
	for id, rec := range ls.env.Metadata.Image().Links {
		r := ls.runner(id)
		if r == nil || r.isHidden || r.inCharge.Err() != nil {
			continue
		}
		_, here := ls.coordinator(id)
		d := Damage{Unsaved: r.partitions.Unsaved(), Watches: here && (settings.Protecting(rec) || len(r.guard.Findings()) > 0)}
		if here {
			d.LostCommits = len(stored.OwedCommits(ls.env.Metadata.Image(), id))
		}
		if d.Watches {
			d.Findings = r.guard.Findings()
			img := ls.env.Metadata.Image()
			for _, a := range stored.SetAside(img, id) {
				d.HeldBack += a.Held(img)
			}
		}
		all[rec.Name] = d
	}
	return all
}

// keepWaiting looks after the deleted topics that the link's Kafka still has from before a reversal, until ctx ends.
func (r *runner) keepWaiting(ctx context.Context) {
	k := &waiting.Keeper{Broker: r.ls.broker, Link: r.id, Sender: r.pushes.Footprint(), Connect: r.targets.Connect, AwaitUndo: r.pushes.AwaitUndo,
		Principal: func(ctx context.Context) string { return r.pushes.Principal(ctx, nil) },
		Live: func(ctx context.Context, pair kafka.TopicID, names []string) ([]source.Topic, error) {
			live, err := r.ls.clusterOf(pair)
			if err != nil {
				return nil, err
			}
			return live.Topics(ctx, names)
		},
		InCharge: func(ctx context.Context, pair kafka.TopicID) error {
			if owner := r.ls.runner(pair); owner != nil {
				if target := owner.targetRunner(r.ls.env.Metadata.Image()); target != nil {
					return target.pushes.CheckInCharge(ctx)
				}
			}
			return errTargetStarts
		}}
	k.Run(ctx)
}

// guardedLink implements guard.Link.
type guardedLink struct{ *runner }

func (l guardedLink) Settings() settings.Settings { return l.remote.Settings() }

func (l guardedLink) Watched() guard.Source { return l.Live() }

func (l guardedLink) Live() source.Client {
	src, err := l.remote.KnownSource()
	if err == nil && l.remote.Reachable() && !l.Settings().Paused {
		return src
	}
	return nil
}

func (l guardedLink) Standby() source.Client {
	target := l.targetRunner(l.ls.env.Metadata.Image())
	if target == nil || !target.remote.Reachable() {
		return nil
	}
	if standby, err := target.remote.Source(); err == nil {
		return standby
	}
	return nil
}

func (l guardedLink) Status(m stored.Mirror, partition int32) fetcher.Status {
	return l.partitions.Status(m, partition)
}

func (l guardedLink) Waiting(topic kafka.TopicID) (configs map[string]string) {
	if rec := l.ls.env.Metadata.Image().Mirrors[topic]; rec != nil && rec.Spared != nil && !l.tasks.HasReadConfigs(topic) {
		return rec.Spared.Configs // a restart must not begin their time again
	}
	for _, w := range l.tasks.WaitingConfigs(topic) {
		if configs == nil {
			configs = map[string]string{}
		}
		configs[w.Name] = w.Value
	}
	return configs
}

func (l guardedLink) SyncAccess(ctx context.Context) error { return l.tasks.SyncACLs(ctx) }

func (l guardedLink) LackedGroups(ctx context.Context) ([]string, error) {
	return l.tasks.LackedGroups(ctx)
}

func (l guardedLink) DropLacked(ctx context.Context) error { return l.tasks.DropLacked(ctx) }

func (l guardedLink) MirrorAgain(ctx context.Context, name string, was *meta.Mirror) {
	spec := MirrorSpec{SourceTopic: was.SourceTopic, MirrorTopic: name, Configs: was.Overrides, Auto: true, Succeeds: was.SourceTopicID}
	if nowMs := l.ls.env.Now().UnixMilli(); loss.ShortLived(was.AppearedMs, nowMs) {
		spec.AppearedMs = nowMs
	}
	_, err := l.ls.CreateMirror(ctx, l.name, spec)
	if err != nil && l.ls.env.Metadata.Image().TopicByName(name) == nil {
		l.ls.env.Logger.Warn("the successor of a topic is not mirrored yet", "link", l.name, "topic", name, "error", err)
	}
}

func (l guardedLink) HasCaughtUp(ctx context.Context, m stored.Mirror) bool {
	return len(l.partitions.CaughtUpOnce(ctx, []stored.Mirror{m})) > 0
}
