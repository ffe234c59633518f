package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A deleted topic returns as it was. Until it is complete, it is closed, and keeps old timestamps. Each such change is stored before it is made,
// so that a later request undoes it (rule H7).

// designTopic returns the topic as the source had it, and the same with all synced configs set.
func designTopic(link *meta.Link, copied *meta.Topic, was *meta.Shape) (own, synced configplan.NewTopic) {
	synced = configplan.NewTopic{Partitions: copied.Partitions, Replicas: source.SafeReplicas,
		Configs: configplan.CarriedConfigs(nil, copied.Configs, settings.SyncedConfigs(link))}
	if was == nil {
		return synced, synced
	}
	synced.Replicas = cmp.Or(was.Replicas, synced.Replicas)
	own = synced
	own.Configs = maps.Collect(maps.All(was.Set))
	for name := range own.Configs {
		if held, is := synced.Configs[name]; is && configplan.RemovesRecords(name) { // the last value may have been set to empty the topic
			own.Configs[name] = held
		}
	}
	maps.Copy(synced.Configs, own.Configs)
	return own, synced
}

// TryTopic returns how a repair would create a topic again, and the settings that the source refuses. was can be nil.
func TryTopic(ctx context.Context, target source.Target, name string, link *meta.Link, copied *meta.Topic, was *meta.Shape) (configplan.NewTopic, []string, error) {
	own, synced := designTopic(link, copied, was)
	topic, left, err := source.FitTopic(ctx, target, name, own)
	if kafka.CodeOf(err) == kafka.PolicyViolation { // it may demand a config that the topic did not have
		return source.FitTopic(ctx, target, name, synced)
	}
	return topic, left, err
}

func (r *repairRun) createTopic(ctx context.Context, target source.Target, d *debt) (there pushplan.Target, _ error) {
	name := d.mirror.SourceTopic
	describe := func() error {
		found, err := target.Describe(ctx, []string{name})
		there = found[name]
		return err
	}
	if err := describe(); err != nil || there.Exists {
		return there, err
	}
	topic, left, err := TryTopic(ctx, target, name, r.link, d.quarantine, d.aside.Whole.Mirror.Shape)
	if err != nil {
		return there, err
	}
	if d.aside.Whole.Mirror.Shape == nil {
		d.warn("The link has not seen the replication factor and the own configs of the topic. Check them, above all min.insync.replicas.")
	}
	r.line("Create", "topic %s on the source, with %s of %s, its configs and group offsets", name, explain.Count(len(d.parts), "partition"),
		explain.Count(int(topic.Replicas), "replica"))
	if len(left) > 0 {
		d.warn("The source cannot give the topic these settings: %s.", strings.Join(left, ", "))
	}
	if r.ValidateOnly {
		if wanted := pushplan.TimestampConfigs(topic.Configs); len(wanted) > 0 {
			r.line("Set", "%s on %s, until its records are back", loss.Configs(wanted), name)
		}
		return there, nil
	}
	if err := leaders.Change(ctx, r.Broker, func() error { return source.CreateTopic(ctx, target, name, topic) }); err != nil {
		return there, err
	}
	err = await(ctx, func() error {
		if err := describe(); err != nil || there.Exists {
			return err
		}
		return kafka.UnknownTopicError(name)
	})
	return there, err
}

// fitTopic adds the partitions and configs that a topic lacks: if a client has created it again, or if the defaults of the source have changed.
func (r *repairRun) fitTopic(ctx context.Context, target source.Target, d *debt, there pushplan.Target) error {
	name := d.mirror.SourceTopic
	lacking := configplan.CarriedConfigs(there.Configs, d.quarantine.Configs, settings.SyncedConfigs(r.link))
	if was := d.aside.Whole.Mirror.Shape; was != nil && !d.emptied() {
		vital := configplan.Synced(settings.SyncedConfigs(r.link))
		maps.DeleteFunc(lacking, func(key, _ string) bool { return !slices.Contains(vital, key) }) // the others may be overrides of the mirror topic
		own, _ := designTopic(r.link, d.quarantine, was)
		for key, value := range own.Configs {
			unsafe := configplan.NewTopic{Replicas: there.Replicas, Configs: map[string]string{key: value}}.MayRefuseWrites()
			if now, known := there.Configs[key]; known && !unsafe && !configplan.SameValue(now, value) {
				lacking[key] = value
			}
		}
		dropRefused(ctx, target, d, lacking, vital)
	}
	maps.DeleteFunc(lacking, func(key, _ string) bool { return there.Set[key] != "" })
	d.topic.Configs = map[string]string{}
	maps.Copy(d.topic.Configs, there.Configs)
	maps.Copy(d.topic.Configs, lacking)
	widens := there.Partitions < d.quarantine.Partitions
	if widens {
		r.line("Add", "%s to %s on the source", explain.Count(len(d.parts)-int(there.Partitions), "partition"), name)
	}
	if len(lacking) > 0 {
		r.line("Set", "%s on %s", loss.Configs(lacking), name)
	}
	if err := cmp.Or(r.configure(ctx, target, name, valuesOf(lacking)), r.admitOldRecords(ctx, target, d, there, lacking)); err != nil {
		return err
	}
	if !widens || r.ValidateOnly {
		return nil
	}
	if err := target.Widen(ctx, name, d.quarantine.Partitions); err != nil {
		return err
	}
	_, err := r.usedByOthers(ctx, d, d.quarantine.Partitions)
	return err
}

// dropRefused leaves out the configs that the source refuses, and that the records do not need. Setting the others reports any other error.
func dropRefused(ctx context.Context, target source.Target, d *debt, configs map[string]string, vital []string) {
	refuses := func(some map[string]string) bool {
		refused, err := target.TryConfigs(ctx, map[string]map[string]*string{d.mirror.SourceTopic: valuesOf(some)})
		return err == nil && refused[d.mirror.SourceTopic] != nil
	}
	if len(configs) == 0 || !refuses(configs) {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		if one := map[string]string{key: configs[key]}; !slices.Contains(vital, key) && refuses(one) {
			d.warn("The source cannot give the topic this setting: %s.", loss.Configs(one))
			delete(configs, key)
		}
	}
}

func valuesOf(configs map[string]string) map[string]*string {
	values := map[string]*string{}
	for key, value := range configs {
		values[key] = &value
	}
	return values
}

// configure waits until all brokers of the source have the configs.
func (r *repairRun) configure(ctx context.Context, target source.Target, name string, values map[string]*string) error {
	return r.sendConfigs(ctx, target, footprint.Configs{Topic: name}, values)
}

// sendConfigs is configure for values that can be the temporary ones of owner. If those arrive after their undoing, the link undoes them again.
func (r *repairRun) sendConfigs(ctx context.Context, target source.Target, owner footprint.Configs, values map[string]*string) error {
	return r.sendConfigsOver(ctx, r.link.ID, logins.Login{Configs: r.Configs}, target, owner, values)
}

// sendConfigsOver is sendConfigs for the other cluster of any link.
func (r *repairRun) sendConfigsOver(ctx context.Context, link kafka.TopicID, login logins.Login, target source.Target, owner footprint.Configs,
	values map[string]*string) error {
	if len(values) == 0 || r.ValidateOnly {
		return nil
	}
	keeper, err := r.Footprint(link)
	if err != nil {
		return err
	}
	configs := map[string]map[string]*string{owner.Topic: values}
	refused, err := keeper.SendConfigs(ctx, target, login, []footprint.Configs{owner}, configs)
	if err := cmp.Or(err, refused[owner.Topic]); err != nil {
		return err
	}
	return await(ctx, func() error {
		if settled, err := target.Settled(ctx, configs, nil); settled || err != nil {
			return err
		}
		return errors.New("some brokers of the source do not have the configs yet")
	})
}

// sendLocks waits until all brokers of the source show a change of temporary ACLs.
func (r *repairRun) sendLocks(ctx context.Context, c footprint.Change) error {
	if len(c.Confirm) == 0 || r.ValidateOnly {
		return nil
	}
	target, err := r.admin()
	keeper, missing := r.Footprint(r.link.ID)
	if err := cmp.Or(err, missing); err != nil {
		return err
	}
	login := logins.Login{Configs: r.Configs}
	if shown, err := keeper.Send(ctx, target, login, c); shown || err != nil {
		return err
	}
	return await(ctx, func() error {
		if shown, err := keeper.Send(ctx, target, login, footprint.Change{Confirm: c.Confirm}); shown || err != nil {
			return err
		}
		return errors.New("some brokers of the source do not show the change of the ACLs yet")
	})
}

func (r *repairRun) noteChange(ctx context.Context, d *debt, how func(*meta.Temporary)) error {
	if r.ValidateOnly {
		return nil
	}
	return aside.Update(ctx, r.Broker, r.link.ID, d.aside.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
		next := *cmp.Or(a.Temporary, &meta.Temporary{})
		how(&next)
		a.Temporary = &next
		if next.Lock == nil && next.Configs == nil {
			a.Temporary = nil
		}
	})
}

// admitOldRecords lets a topic take the timestamps of its deleted records. added has the configs that it has got since it was described.
func (r *repairRun) admitOldRecords(ctx context.Context, target source.Target, d *debt, there pushplan.Target, added map[string]string) error {
	wanted := pushplan.TimestampConfigs(d.topic.Configs)
	stampsLive := d.emptied() && wanted[configplan.TimestampType] != "" // its producers still run, and may rely on that
	if len(wanted) == 0 || stampsLive {
		return nil
	}
	r.line("Set", "%s on %s, until its records are back", loss.Configs(wanted), d.mirror.SourceTopic)
	d.admitsOld = true
	err := r.noteChange(ctx, d, func(t *meta.Temporary) {
		before := map[string]*string{}
		for key := range wanted {
			before[key] = nil
			if value := cmp.Or(added[key], there.Set[key]); value != "" {
				before[key] = &value
			}
		}
		if t.Topic == there.ID {
			maps.Copy(before, t.Configs)
		}
		t.Topic, t.Configs = there.ID, before
	})
	if err != nil {
		return err
	}
	owner := footprint.Configs{Topic: d.mirror.SourceTopic, ID: there.ID, Temporary: map[string][]string{}}
	for key, value := range wanted {
		owner.Temporary[key] = []string{value}
	}
	return r.sendConfigs(ctx, target, owner, valuesOf(wanted))
}

// closeTopics gives a private topic an ACL before it returns, because Kafka can let everybody read a topic without any. It returns those of
// the restored ALLOWs that must do that instead of a lock.
func (r *repairRun) closeTopics(ctx context.Context, debts []*debt, allows []aclplan.ACL) (early []aclplan.ACL, _ error) {
	private := slices.DeleteFunc(slices.Clone(debts), func(d *debt) bool {
		return d.kind != deletedTopic || !d.OnSource || d.Err != nil || d.emptied() ||
			!slices.ContainsFunc(allows, func(a aclplan.ACL) bool { return a.AppliesTo(d.mirror.SourceTopic) })
	})
	if len(private) == 0 {
		return nil, nil
	}
	present, err := r.liveACLs(ctx, true)
	if err != nil {
		return nil, fmt.Errorf("read the ACLs of the source: %w", err)
	}
	principal := r.Principal(ctx, r.link.ID, r.Configs)
	var locks []aclplan.ACL
	for _, d := range private {
		name := d.mirror.SourceTopic
		applies := func(a aclplan.ACL) bool { return a.AppliesTo(name) }
		if slices.ContainsFunc(present, applies) {
			continue
		}
		lock, _ := aclplan.Lock(nil, name, principal)
		if len(lock) > 0 && slices.Contains(allows, lock[0]) {
			early = append(early, lock[0])
			continue
		}
		if len(lock) == 0 {
			early = append(early, slices.DeleteFunc(slices.Clone(allows), func(a aclplan.ACL) bool { return !applies(a) })...)
			continue
		}
		r.line("Close", "topic %s to all but %s, until its ACLs are back", name, principal)
		if err := r.noteChange(ctx, d, func(t *meta.Temporary) { t.Lock = stored.MetaACL(lock[0], r.link.ID) }); err != nil {
			return nil, err
		}
		locks = append(locks, lock[0])
	}
	if err := r.sendLocks(ctx, footprint.Change{Create: locks, Confirm: aclplan.ACLSet(locks, true)}); err != nil {
		return nil, fmt.Errorf("create the ACLs: %w", err)
	}
	if len(locks) > 0 && !r.ValidateOnly {
		r.Broker.AuditACLs("repair-acls", r.link.Name, locks)
	}
	return early, nil
}

// undoChanges ends the temporary changes of the topics whose repair has ended, also with an error.
func (r *repairRun) undoChanges(ctx context.Context) error {
	for _, a := range stored.SetAside(r.Broker.Metadata.Image(), r.link.ID) {
		if a.Temporary == nil || !liveOnSource(r.img, r.link.ID, a.Name) {
			continue
		}
		name := a.Whole.Mirror.SourceTopic
		if r.ValidateOnly {
			r.line("Undo", "the temporary changes of %s on the source, which an interrupted repair has left", name)
			continue
		}
		target, err := r.admin()
		if err != nil {
			return err
		}
		found, err := target.Describe(ctx, []string{name})
		if there := found[name]; err == nil && there.Exists && there.ID == a.Temporary.Topic {
			err = r.restoreConfigs(ctx, target, name, a.Temporary.Configs)
		}
		lock := a.Temporary.Lock
		if lock != nil && err == nil {
			lock, err = r.unlock(ctx, target, name, found[name].Exists, lock)
		}
		if err == nil {
			err = r.noteChange(ctx, &debt{aside: &a}, func(t *meta.Temporary) { *t = meta.Temporary{Lock: lock} })
		}
		if err != nil {
			return fmt.Errorf("undo the temporary changes of topic '%s': %w", name, err)
		}
	}
	return nil
}

func (r *repairRun) restoreConfigs(ctx context.Context, target source.Target, name string, values map[string]*string) error {
	keeper, err := r.Footprint(r.link.ID)
	if err != nil {
		return err
	}
	keeper.Restored(name, values)
	return r.configure(ctx, target, name, values)
}

// unlock returns the lock if it stays, because no other ACL closes the topic yet.
func (r *repairRun) unlock(ctx context.Context, target source.Target, name string, exists bool, lock *meta.ACL) (*meta.ACL, error) {
	own := stored.PlanACL(lock)
	present, err := target.ACLs(ctx)
	if err != nil || exists && !slices.ContainsFunc(present, func(a aclplan.ACL) bool { return a != own && a.AppliesTo(name) }) {
		return lock, err
	}
	return nil, r.sendLocks(ctx, footprint.Change{Delete: []aclplan.ACL{own}, Confirm: map[aclplan.ACL]bool{own: false}})
}
