package link

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Delete deletes a link. It refuses to do so while the link has mirror topics that are not STOPPED, unless force is set. Then it fails them over first.
// The topics stay, with the identity of their source topics. So a later link can restore from them.
func (ls *Links) Delete(ctx context.Context, name string, force, validateOnly bool) error {
	img, rec, err := ls.named(name)
	if err != nil {
		return err
	}
	if err := checkPairEnds(img, rec, force); err != nil {
		return err
	}
	if live := liveNames(img, rec.ID); len(live) > 0 && !force {
		return inUse(rec, live)
	}
	if err := checkNoReturn(rec); err != nil && !force {
		return err
	}
	if err := checkMoveEnds(img, rec, force); err != nil {
		return err
	}
	if err := ls.checkNothingLeft(ctx, rec, force); err != nil {
		return err
	}
	if held := heldTopics(img, rec.ID); len(held) > 0 && !force {
		if r := ls.runner(rec.ID); r != nil {
			held = heldTopics(r.roles.CheckHolds(ctx, img, held), rec.ID)
		}
		if len(held) > 0 {
			return bound(name, held)
		}
	}
	if err := stored.CheckNoPushes(img, rec); err != nil && !force {
		return &Error{Kind: InUse, Text: err.Error(), Hint: "Complete or cancel them first. If the other cluster is gone for good, use 'hawser link " +
			"delete --with-live-mirrors' or force=true in REST. Their ACLs and configs then stay on that cluster."}
	}
	if err := checkNoFences(img, rec); err != nil && !force {
		if stored.IsPair(rec) {
			return fencesOldKafka(rec)
		}
		return err
	}
	d := deletion{ls: ls, link: rec}
	if force {
		if err := d.checkTargetAnswers(ctx); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	err = ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return closed.Deleting(img, rec, ls.env.Now().UnixMilli()), nil
	})
	if err != nil {
		return failure.OfBroker("delete the link", err)
	}
	d.liftUnmoved(ctx)
	if err := d.openWaiting(ctx, force); err != nil {
		return err
	}
	if err := d.leaveTarget(ctx, force); err != nil {
		return err
	}
	d.dropUndos(ctx, img)
	if err := d.deleteHidden(ctx); err != nil {
		return err
	}
	if force {
		if err := d.stopPushes(ctx); err != nil {
			return err
		}
		if err := d.stopMirrors(ctx); err != nil {
			return err
		}
		d.askSource(ctx)
		if err := d.releaseHolds(ctx); err != nil {
			return err
		}
	}
	if err := ls.awaitRegistries(ctx, rec, undoMax); err != nil {
		if !force {
			return err
		}
		ls.env.Logger.Warn("a link is deleted before it has set the modes of its schema registries", "link", name, "error", err)
	}
	for {
		more, err := d.removeSome(ctx)
		if err != nil {
			return failure.OfBroker("delete the link", err)
		}
		if !more {
			break
		}
	}
	if address := settings.ClientsOf(rec.Configs).Address(); address != "" {
		ls.env.Logger.Warn("the bootstrap address of a deleted link closes. Applications that use it cannot start", "link", name, "address", address)
	}
	if !stored.IsHidden(rec) {
		ls.env.Events.Emit(event.LinkDeleted{Link: name, Forced: force})
	}
	ls.follow(ls.env.Metadata.Image())
	window.Sweep(ctx, ls.broker)
	return d.deleteTarget(ctx)
}

// deletion is the deletion of one link.
type deletion struct {
	ls   *Links
	link *meta.Link
}

// askSource finds out whether the source was there at the failover, for the next link to that cluster. Without an answer, it counts as lost.
func (d deletion) askSource(ctx context.Context) {
	const answerMax = 3 * time.Second
	if r := d.ls.runner(d.link.ID); r != nil {
		ctx, cancel := context.WithTimeout(ctx, answerMax)
		defer cancel()
		_ = r.outages.CheckSource(ctx)
	}
}

// removeSome removes records of stopped mirror topics, as many as fit in one transaction, and after the last of them the link.
func (d deletion) removeSome(ctx context.Context) (more bool, err error) {
	name := d.link.Name
	err = d.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		more = false
		rec := img.Links[d.link.ID]
		if rec == nil {
			return nil, nil
		}
		if live := liveNames(img, rec.ID); len(live) > 0 {
			return nil, inUse(d.link, live)
		}
		if held := heldTopics(img, rec.ID); len(held) > 0 {
			return nil, bound(name, held)
		}
		if err := checkMoveEnds(img, rec, true); err != nil {
			return nil, err
		}
		changes, err := d.retire(img)
		if err != nil || len(changes) > 0 {
			more = true
			return append(changes, meta.KeepLink(rec.ID)), err
		}
		if img.Switchovers[rec.ID] != nil {
			changes = append(changes, meta.DeleteSwitchover(rec.ID))
		}
		return append(changes, local.ForgetCheck(rec.ID), meta.DeleteLink(rec.ID, rec.Name)), nil
	})
	return more, err
}

// retire returns the changes that remove some of the link's mirror, push and fence records.
func (d deletion) retire(img *meta.Image) (changes []meta.Change, _ error) {
	const changesMax = stored.BatchMax - 7 // leaves room for those of one more topic, and for the link
	link, topics := img.Links[d.link.ID], map[kafka.TopicID]bool{}
	for _, p := range img.Pushes {
		if p.Link != link.ID {
			continue
		}
		if stored.Running(p) || stored.FrozenFor(img, p) {
			return nil, &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' is not deleted yet, because its pushes are still ending.", link.Name),
				Hint: "Try again."}
		}
		topics[p.Topic] = true
	}
	for id, m := range img.Mirrors {
		if m.Link == link.ID {
			topics[id] = true
		}
	}
	ids := slices.Collect(maps.Keys(topics))
	for _, id := range ids[:outage.Fitting(ids, changesMax, func(id kafka.TopicID) any { return outage.Records(img, link, id) })] {
		changes = append(changes, outage.Retire(img, link, id)...)
		if topic, m := img.Topics[id], img.Mirrors[id]; topic != nil && m != nil && m.Link == link.ID {
			changes = append(changes, meta.PutTopic(withOrigin(topic, m, link.RemoteClusterID)))
		}
		if len(changes) > changesMax {
			break
		}
	}
	for _, f := range img.Fences { // those of deleted topics are left
		if f.Link == link.ID && len(topics) == 0 && len(changes) < changesMax {
			changes = append(changes, meta.DeleteFence(f))
		}
	}
	return changes, nil
}

// withOrigin returns the topic with what its mirror record says about the source of its log (rule T4). It adds nothing if the source has no topic ids, because
// then another topic of the same name would look like the same.
func withOrigin(topic *meta.Topic, m *meta.Mirror, cluster string) *meta.Topic {
	kept := *topic
	kept.Origin = nil
	if !m.SourceTopicID.IsZero() && cluster != "" {
		kept.Origin = &meta.Origin{Cluster: cluster, Topic: m.SourceTopicID, Name: m.SourceTopic, StoppedMs: m.StateMs,
			ReleasedHold: m.ReleasedHold, Ancestors: m.Ancestors}
	}
	return &kept
}

func liveNames(img *meta.Image, id kafka.TopicID) []string {
	var names []string
	for _, m := range stored.Mirrors(img, id) {
		if m.State.Live() {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}

// namesShown bounds how many names one message lists.
const namesShown = 20

// some joins up to namesShown names for a message.
func some(names []string) string { return brief.List(names, namesShown) }

func inUse(link *meta.Link, live []string) error {
	if stored.IsPair(link) {
		return standsBy(link, live)
	}
	forced := "fail them over"
	if stored.TargetName(link) != "" {
		forced = "give up their move, leave them incomplete on the target,"
	}
	return &Error{
		Kind: InUse,
		Text: fmt.Sprintf("Cluster link '%s' cannot be deleted: it has mirror topics that are not STOPPED: %s.", link.Name, some(live)),
		Hint: "Promote, fail over or delete these mirror topics first. To " + forced + " and delete the link, use 'hawser link delete " +
			"--with-live-mirrors' or force=true in REST.",
	}
}

// undoMax is how long a forced deletion lets pushes undo their changes on the other cluster, which may be gone.
const undoMax = 10 * time.Second

// stopPushes ends the pushes and failbacks of the link.
func (d deletion) stopPushes(ctx context.Context) error {
	ls, link := d.ls, d.link
	img, r := ls.env.Metadata.Image(), ls.runner(link.ID)
	if r == nil || stored.CheckNoPushes(img, link) == nil {
		return nil
	}
	cmd := push.Command{Verb: push.Abandon}
	for _, p := range push.Stored(img, link) {
		cmd.Topics = append(cmd.Topics, p.Topic)
	}
	if _, err := r.pushes.Command(ctx, cmd); err != nil {
		return failure.OfBroker("end the pushes of the link", err)
	}
	watch, cancel := context.WithTimeout(ctx, undoMax)
	defer cancel()
	ls.env.Metadata.Watch(watch, func(_, img *meta.Image) {
		if stored.CheckNoPushes(img, link) == nil {
			cancel()
		}
	})
	return nil
}

// stopMirrors fails over every mirror topic of the link and waits until they are STOPPED.
func (d deletion) stopMirrors(ctx context.Context) error {
	ls, rec := d.ls, d.link
	live := liveNames(ls.env.Metadata.Image(), rec.ID)
	if len(live) == 0 {
		return nil
	}
	img := ls.env.Metadata.Image()
	for _, m := range stored.Mirrors(img, rec.ID) {
		if !m.State.Live() || !stored.HasFreed(img, m.Topic.ID) {
			continue
		}
		if err := leaders.GiveUpFreed(ctx, ls.broker, m.Topic); err != nil { // the Kafkas keep them
			return failure.OfBroker("let topic '"+m.Topic.Name+"' begin with the records in its buffer", err)
		}
	}
	cmd := Command{Verb: Failover, TwoWriters: true, Release: true, NoFence: true, KeepTorn: true, Topics: live}
	if _, err := ls.Command(ctx, rec.Name, cmd); err != nil {
		return err
	}
	watch, cancel := context.WithTimeout(ctx, stopMax)
	defer cancel()
	ls.env.Metadata.Watch(watch, func(_, img *meta.Image) {
		if len(liveNames(img, rec.ID)) == 0 {
			cancel()
		}
	})
	if left := liveNames(ls.env.Metadata.Image(), rec.ID); len(left) > 0 {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' is not deleted yet, because these mirror topics are still being failed "+
			"over: %s.",
			rec.Name, some(left)), Hint: "Delete the link again when they are STOPPED."}
	}
	return nil
}

// stopMax limits the time that a forced deletion waits.
const stopMax = 30 * time.Second

// releaseHolds releases all topics of the link that restores use.
func (d deletion) releaseHolds(ctx context.Context) error {
	ls, link := d.ls, d.link
	img := ls.env.Metadata.Image()
	var ids []kafka.TopicID
	for _, name := range heldTopics(img, link.ID) {
		ids = append(ids, img.TopicIDs[name])
	}
	now := ls.env.Now().UnixMilli()
	err := ls.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		if rec.Hold == nil || rec.Link != link.ID {
			return false
		}
		stored.ReleaseHold(rec, now)
		return true
	})
	if err != nil {
		return failure.OfBroker("release the topics", err)
	}
	return nil
}
