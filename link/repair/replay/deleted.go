package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair brings back deleted topics, and their ACLs.

// await repeats a test until it passes, for 30 s at most. Brokers learn of a change one after the other.
func await(ctx context.Context, test func() error) error {
	const tries, pause = 150, 200 * time.Millisecond
	for try := 1; ; try++ {
		err := test()
		if err == nil || try == tries {
			return err
		}
		if !backoff.Sleep(ctx, pause) {
			return err
		}
	}
}

// bringBack renames the topics whose names are free on this cluster, while it is live. It returns the other debts.
func (r *repairRun) bringBack(ctx context.Context, debts []*debt) ([]*debt, error) {
	back := map[string]*debt{}
	for _, d := range debts {
		if d.aside == nil || d.aside.Whole == nil || d.obsolete || d.OnSource || d.topic != nil || back[d.Topic] != nil {
			continue
		}
		back[d.Topic] = d
		where := "this cluster"
		if stored.IsPair(r.link) {
			where = "the live Kafka"
		}
		r.line("Restore", "topic %s on %s, with %s, its configs, group offsets and ACLs", d.Topic, where, loss.Records(d.aside.Whole.Records))
		r.out.Topics = append(r.out.Topics, d.Topic)
		if history, exists := d.aside.HistoryOf(r.img); exists && len(history.Tails) > 0 {
			r.warn("Topic %s returns without its older records, which stay in %s. To restore those too, repair it when the old Kafka stands by.",
				d.Topic, history.Topic.Name)
		}
		if r.ValidateOnly {
			continue
		}
		if err := aside.BringBack(ctx, r.Broker, *d.aside); err != nil {
			return nil, fmt.Errorf("bring back topic '%s': %w", d.Topic, err)
		}
	}
	err := await(ctx, func() error {
		for name, d := range back {
			if rec := r.Broker.Metadata.Image().Mirrors[d.origin]; rec != nil && rec.State != mirror.Stopped.String() {
				return fmt.Errorf("topic '%s' is back, but accepts no writes yet", name)
			}
		}
		return nil
	})
	return slices.DeleteFunc(debts, func(d *debt) bool { return back[d.Topic] != nil }), err
}

// lackingACLs returns those that a live source lacks. A failover restores those of this cluster.
func (r *repairRun) lackingACLs(ctx context.Context, debts []*debt) (denies, allows []aclplan.ACL, _ error) {
	var wanted []aclplan.ACL
	mass := len(r.cmd.Topics) == 0 && stored.MassDeletion(r.img, r.link.ID) != nil && !stored.StepOf(r.img, r.link.ID).Open()
	if mass {
		wanted = r.withoutMoved(stored.ACLsBefore(r.img, r.link.ID))
	}
	for _, d := range debts {
		if d.kind == deletedTopic && d.OnSource && !mass {
			wanted = append(wanted, r.aclsOf(*d.aside)...)
		}
	}
	wanted = r.withoutUnwanted(wanted, debts)
	if len(wanted) == 0 {
		return nil, nil, nil
	}
	target, err := r.admin()
	if err != nil {
		return nil, nil, err
	}
	present, err := target.ACLs(ctx)
	has := map[aclplan.ACL]bool{}
	maps.Copy(has, aclplan.ACLSet(present, true))
	names := aclplan.ACLFacts{TopicPrefix: settings.PrefixOf(r.link.Configs), GroupPrefix: r.groupPrefix}
	for _, a := range wanted {
		a = names.Unname(a)
		if !has[a] && a.Denies() {
			denies = append(denies, a)
		} else if !has[a] {
			allows = append(allows, a)
		}
		has[a] = true
	}
	return denies, allows, err
}

// withoutMoved leaves out the ALLOWs for topics that have moved here for good. ACL sync has kept those after the source revoked them.
func (r *repairRun) withoutMoved(list []aclplan.ACL) []aclplan.ACL {
	acknowledged := settings.Acknowledged(r.link)
	topics := map[string]bool{}
	for name := range r.asides {
		topics[name] = false
	}
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		topics[m.Topic.Name] = !m.State.Live() && local.Moved(acknowledged, m)
	}
	moved := aclplan.FindMoved(aclplan.MovedFacts{Topics: topics})
	return slices.DeleteFunc(list, func(a aclplan.ACL) bool { return !a.Denies() && moved.Owns(a) })
}

// aclsOf returns the ACLs of one topic that came from the source. After a mass deletion, that may also lack DENYs that this cluster still has.
func (r *repairRun) aclsOf(a stored.Aside) []aclplan.ACL {
	a.ACLs = slices.DeleteFunc(slices.Clone(a.ACLs), func(one meta.ACL) bool { return one.Link != r.link.ID })
	denies := slices.DeleteFunc(stored.ACLsBefore(r.img, r.link.ID), func(one aclplan.ACL) bool { return !one.Denies() || !one.AppliesTo(a.Name) })
	return append(denies, a.OwnACLs(r.img)...)
}

func (r *repairRun) createACLs(ctx context.Context, list []aclplan.ACL) error {
	for _, a := range list {
		r.line("Create", "ACL %s", a)
	}
	return r.sendACLs(ctx, list)
}

func (r *repairRun) sendACLs(ctx context.Context, list []aclplan.ACL) error {
	if len(list) == 0 || r.ValidateOnly {
		return nil
	}
	target, err := r.admin()
	if err == nil {
		err = leaders.Change(ctx, r.Broker, func() error { return target.CreateACLs(ctx, list) })
	}
	if err != nil {
		return fmt.Errorf("create the ACLs: %w", err)
	}
	r.Broker.AuditACLs("repair-acls", r.link.Name, list)
	return await(ctx, func() error {
		if settled, err := target.Settled(ctx, nil, aclplan.ACLSet(list, true)); settled || err != nil {
			return err
		}
		return errors.New("some brokers of the source do not have the new ACLs yet")
	})
}

// endMassDeletion leaves one open that has emptied more topics meanwhile.
func (r *repairRun) endMassDeletion(ctx context.Context) error {
	lost := func(m stored.Mirror) bool { return m.Rec.Spared.Lost() }
	emptied := !r.ValidateOnly && slices.ContainsFunc(stored.Mirrors(r.Broker.Metadata.Image(), r.link.ID), lost)
	if emptied || len(r.cmd.Topics)+len(r.out.Errors) > 0 || stored.MassDeletion(r.img, r.link.ID) == nil || stored.StepOf(r.img, r.link.ID).Open() {
		return nil
	}
	r.line("Settle", "the mass deletion, so that the link follows its source again")
	if r.ValidateOnly {
		return nil
	}
	return aside.EndMassDeletion(ctx, r.Broker, r.link.ID)
}

// restoreTopics prepares the live topics for the records of deleted ones.
func (r *repairRun) restoreTopics(ctx context.Context, debts []*debt) {
	deleted := slices.DeleteFunc(slices.Clone(debts), func(d *debt) bool { return d.kind != deletedTopic || d.Err != nil })
	leaders.AtOnce(r.Broker, len(deleted), partitionsAtOnce, func(i int) { deleted[i].Err = r.restoreTopic(ctx, deleted[i]) })
	if slices.ContainsFunc(deleted, (*debt).restartsOffsets) {
		r.warn("A restored topic begins at offset 0. So a job that stores its own offsets, as Flink and Spark do, can skip records. " +
			"Start it from a timestamp.")
	}
	for _, d := range debts {
		if d.into == nil {
			continue
		}
		d.Err = d.into.Err
		d.mirror = d.into.mirror
		d.topic.Configs = d.into.topic.Configs // those of its quarantine topic would not say that it is a table
		d.admitsOld = d.into.admitsOld
		if d.into.parts == nil { // a dry run, which has no topic to compare the records with
			for _, o := range d.parts {
				d.counts[delivery.Lacking] += o.tail.Records
			}
			d.parts = nil
		}
		for _, o := range d.parts {
			o.base = d.into.parts[o.partition].base
		}
	}
}

// restartsOffsets is false for a topic that hawser brings back on this cluster, and for a refill, whose topic still exists.
func (d *debt) restartsOffsets() bool { return d.Err == nil && d.OnSource && !d.emptied() }

func (r *repairRun) restoreTopic(ctx context.Context, d *debt) error {
	if nowMs := r.Broker.Now().UnixMilli(); d.aside.SinceMs != 0 && !r.ValidateOnly { // it must not expire meanwhile
		if err := aside.Update(ctx, r.Broker, r.link.ID, d.aside.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.SinceMs = nowMs }); err != nil {
			return err
		}
	}
	if !d.OnSource {
		return r.judgeReaders(ctx, d, true, d.topic.Partitions != d.quarantine.Partitions)
	}
	target, err := r.admin()
	if err != nil {
		return err
	}
	there, err := r.createTopic(ctx, target, d)
	if err != nil {
		return err
	}
	if err := r.aimAt(ctx, target, d, there); errors.Is(err, errIntact) {
		d.parts = nil
		return nil
	} else if err != nil {
		return err
	}
	used, err := r.usedByOthers(ctx, d, there.Partitions)
	if err == nil {
		err = r.judgeReaders(ctx, d, used, used && there.Partitions != d.quarantine.Partitions)
	}
	if err == nil && there.Exists {
		err = r.fitTopic(ctx, target, d, there)
	}
	if r.ValidateOnly && there.Partitions < d.quarantine.Partitions { // there is nothing to compare the records with
		if used && there.Exists {
			d.warn("The topic has got records with fewer partitions, so each key can have a newer one. Only the records without keys are written.")
		}
		d.parts = nil
		d.counts[delivery.Lacking] = max(d.aside.Whole.Records, 0) + olderOffsets(d.aside)
	}
	return err
}

// aimAt chooses the records that a source topic lacks. One that is deleted once more needs all again.
func (r *repairRun) aimAt(ctx context.Context, target source.Target, d *debt, there pushplan.Target) error {
	id := there.ID
	d.mirror.SourceTopicID = id
	if d.emptied() && id == d.aside.Whole.Mirror.SourceTopicID {
		return r.setEmptiedAside(ctx, target, d, there)
	}
	if d.aside.Topic.Aside == nil {
		return errors.New("the source has deleted the topic meanwhile. Run the command again")
	}
	d.origin = id
	for _, o := range d.parts {
		o.base = 0
		o.shared = 0
	}
	return nil
}

// usedByOthers waits for the leaders of a source topic, and reports whether producers have written there before the repair was complete.
func (r *repairRun) usedByOthers(ctx context.Context, d *debt, partitions int32) (used bool, _ error) {
	for partition := range partitions {
		own := r.progress(d, &owed{span: span{partition: partition}})
		var base kafka.Offset
		if int(partition) < len(d.parts) {
			base = d.parts[partition].base
		}
		if own.RepairedMs != 0 {
			used = used || len(d.parts[partition].groups) > 0 && own.Done.Dense < base+kafka.Offset(own.Done.Records)
			continue
		}
		if own.Pending != nil {
			own.Done = own.Pending.Done
		}
		p := &partitionRun{run: r.run, ctx: ctx, job: d.job, span: span{partition: partition}}
		if err := await(ctx, p.openLive); err != nil {
			return false, err
		}
		p.live.Close()
		used = used || p.live.High > base+kafka.Offset(own.Done.Records)
	}
	return used, nil
}

// judgeReaders finds the groups that cannot be placed after the records that they had read. moved says that keys have other partitions now.
func (r *repairRun) judgeReaders(ctx context.Context, d *debt, used, moved bool) error {
	d.inUse = used
	for _, o := range d.parts {
		tp := kafka.TopicPartition{Topic: d.aside.Whole.Mirror.SourceTopic, Partition: o.partition}
		o.moved = moved
		r.updateGroups(d, o, tp)
		for _, c := range o.groups {
			group := strings.TrimPrefix(c.Group, r.groupPrefix)
			now, reads := r.groups.commits[tp][group]
			if c.Offset > 0 && (used || r.groups.described[group].Active || reads && now.Offset == 0) {
				o.rereaders = append(o.rereaders, delivery.Group{Name: group, Read: c.Offset})
				r.noteRereader(o, tp, group, c.Offset)
			}
		}
		if err := r.storeLimits(ctx, d, o); err != nil {
			return err
		}
	}
	return nil
}

func (r *repairRun) noteRereader(o *owed, tp kafka.TopicPartition, group string, offset kafka.Offset) {
	known := false
	for _, c := range r.history.commits[tp] {
		known = known || c.group == group
		if c.group == group && c.transactional {
			o.processed = max(o.processed, offset)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rereads = r.rereads || !known
}

// storeLimits keeps what later requests could not find out again.
func (r *repairRun) storeLimits(ctx context.Context, d *debt, o *owed) error {
	if r.ValidateOnly || !o.moved && o.processed == 0 {
		return nil
	}
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		rec := stored.ReplayOf(img, d.topic.ID, o.partition, d.origin, o.from)
		rec.KeysMoved = rec.KeysMoved || o.moved
		rec.Processed = max(rec.Processed, o.processed)
		return []meta.Change{meta.PutReplay(rec)}, nil
	})
}
