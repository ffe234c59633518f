package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/repair/overlap"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// This file connects the two links of a pair with the procedure that ends overlaps, and with the repair after an emergency.

func (r *runner) newOverlaps() *overlap.Runner {
	return &overlap.Runner{Broker: r.ls.broker, Link: overlappingLink{guardedLink{r}}, ID: r.id, Name: r.name}
}

func (r *runner) endOverlaps(ctx context.Context) { r.newOverlaps().Run(ctx) }

// RepeatPurges implements protect.Mirrors.
func (w linkMirrors) RepeatPurges(ctx context.Context, job protect.Job) error {
	failed, err := w.guard.RepeatPurges(ctx, job.Topics, job.Urgent, w.newOverlaps().SavePurged)
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		text := fmt.Sprintf("It cannot do that for %s yet: %v", name, failed[name])
		if ctx.Err() != nil { // the action gets only a few seconds at a time
			text = "That takes longer for large topics"
		}
		job.Refuse(name, text)
	}
	return err
}

// expireKeptOnStandby forgets the records that only the standby has kept after an emergency, once its retention has deleted them.
func (r *runner) expireKeptOnStandby(ctx context.Context) {
	img := r.ls.env.Metadata.Image()
	if !stored.IsPair(img.Links[r.id]) {
		return
	}
	keeping := slices.DeleteFunc(stored.Mirrors(img, r.id), func(m stored.Mirror) bool { return m.Rec.OnlyOnTarget == nil })
	standby, err := linkMirrors{runner: r}.Target()
	if len(keeping) == 0 || err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	starts, _ := logStarts(ctx, standby, keeping) // a partition without an answer keeps its records
	var ids []kafka.TopicID
	for _, m := range keeping {
		ids = append(ids, m.Topic.ID)
	}
	err = r.ls.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		before := rec.OnlyOnTarget
		rec.OnlyOnTarget = stored.Unexpired(before, func(p int32) kafka.Offset { return starts[kafka.TopicPartition{Topic: rec.SourceTopic, Partition: p}] })
		return !slices.Equal(before, rec.OnlyOnTarget)
	})
	if err != nil && ctx.Err() == nil {
		r.ls.env.Logger.Warn("cannot store which kept records have expired", "link", r.name, "error", err)
	}
}

// overlappingLink implements overlap.Link.
type overlappingLink struct{ guardedLink }

func (l overlappingLink) KnownSource() (source.Client, error) { return l.remote.KnownSource() }

func (l overlappingLink) Live() *writer.Leader { return l.pusher }

func (l overlappingLink) Standby() *writer.Leader {
	if target := l.targetRunner(l.ls.env.Metadata.Image()); target != nil {
		return target.pusher
	}
	return nil
}

func (l overlappingLink) CheckInCharge(ctx context.Context) error {
	target := l.targetRunner(l.ls.env.Metadata.Image())
	if target == nil {
		return errTargetStarts
	}
	return target.pushes.CheckInCharge(ctx)
}

// pairTopics implements replay.PairTopics.
type pairTopics struct{ ls *Links }

func (t pairTopics) Unmirrored(ctx context.Context, link kafka.TopicID) (names []string, _ error) {
	src, err := t.ls.replaySource(link)
	r := t.ls.runner(link)
	if err != nil || r == nil {
		return nil, errors.Join(err, errLinkStarts)
	}
	topics, err := r.tasks.ListTopics(ctx, src)
	for _, c := range r.tasks.Selection().CoverAll(topics) {
		if c.Coverage == topicplan.Coming {
			names = append(names, c.Name)
		}
	}
	return names, err
}

func (t pairTopics) Mirror(ctx context.Context, link kafka.TopicID, topic string) error {
	r := t.ls.runner(link)
	if r == nil {
		return errLinkStarts
	}
	if err := (creatingLink{r}).CreateMirror(ctx, topic); err != nil {
		return err
	}
	return r.tasks.SyncLateACLs(ctx) // now, because its DENYs must reach the live Kafka before its records
}

func (t pairTopics) Open(ctx context.Context, link kafka.TopicID, m stored.Mirror) error {
	r := t.ls.runner(link)
	if r == nil {
		return errLinkStarts
	}
	if m.Rec.Shape == nil || !(guardedLink{r}).HasCaughtUp(ctx, m) || !stored.Running(stored.PushToStandby(t.ls.env.Metadata.Image(), m.Rec)) {
		return nil
	}
	if err := r.tasks.SyncLateACLs(ctx); err != nil {
		return err
	}
	outcomes, err := t.ls.Command(ctx, r.name, Command{Verb: Failover, Topics: []string{m.Topic.Name}, NoFence: true, Gap: new(int64)})
	if err == nil && outcomes[0].Code != 0 && !outcomes[0].Already {
		return errors.New(outcomes[0].Text)
	}
	return err
}

func (t pairTopics) Fence(ctx context.Context, link kafka.TopicID, topic string) error {
	r := t.ls.runner(link)
	if r == nil {
		return errLinkStarts
	}
	_, err := r.pushes.Fence(ctx, fence.Command{Topics: []string{topic}, OfFailover: true})
	return err
}

// Target implements protect.Mirrors.
func (w linkMirrors) Target() (source.Client, error) {
	target := w.targetRunner(w.ls.env.Metadata.Image())
	if target == nil {
		return nil, errTargetStarts
	}
	return target.remote.KnownSource()
}

// IdentifyTarget implements protect.Mirrors.
func (w linkMirrors) IdentifyTarget(ctx context.Context) (string, error) {
	target := w.targetRunner(w.ls.env.Metadata.Image())
	if target == nil {
		return "", errTargetStarts
	}
	return target.whole.ClusterAtAddress(ctx)
}
