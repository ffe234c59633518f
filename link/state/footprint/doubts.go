package footprint

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// DoubtMax is how long a change without an answer may still appear.
	DoubtMax = 10 * time.Minute
	// restartMax replaces that after a restart that does not know which changes are on their way. It is shorter, because mostly none is, and a
	// user's equal change would be undone too.
	restartMax = time.Minute
	// quietAfter is how long a record outlives such a change, so that it is known after a crash too.
	quietAfter = 5 * time.Second
	// removalMax is how long an ACL does not count as set after a deletion without an answer. If that comes later, the next look repairs it.
	removalMax = 10 * time.Second
)

// Doubts has the changes that got no answer, and may still take effect. Record has those that must be stored. The zero value has none.
type Doubts struct {
	acls     map[aclplan.ACL]doubt
	configs  map[string]map[config]doubt // by topic
	undos    map[string]doubt
	removals map[aclplan.ACL]time.Time
	recent   map[string]time.Time // by topic or pattern, so that the retries for one do not hold up the others. "" stands for all
}

type doubt struct {
	until  time.Time
	copies int // that may be on their way. An equal change beyond those is a user's
	// sent says that a request is known to have had no answer. Other doubts come from a restart.
	sent bool
	// known says that hawser itself has removed an ACL or an undo, and has not just forgotten it, as after a restore. For a config, it says that
	// back is the right value. nil means that it should not be set.
	known bool
	back  *string
}

type config struct {
	id          kafka.TopicID
	name, value string
}

func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

func add[K comparable](m *map[K]doubt, key K, more doubt) {
	was := (*m)[key]
	if was.until.After(more.until) {
		more.until = was.until
	}
	put(m, key, doubt{until: more.until, copies: was.copies + more.copies, sent: was.sent || more.sent})
}

func unanswered(copies int, now time.Time) doubt {
	return doubt{until: now.Add(DoubtMax), copies: copies, sent: true}
}

// spend notes that a copy has appeared.
func spend[K comparable](m map[K]doubt, key K) {
	if one := m[key]; one.copies > 1 {
		one.copies--
		m[key] = one
	} else {
		delete(m, key)
	}
}

// Sent notes that so many copies of a change got no answer.
func (d *Doubts) Sent(c Change, copies int, now time.Time) {
	for _, a := range c.Create {
		add(&d.acls, a, unanswered(copies, now))
		d.Expect(a.Resource, now)
	}
	for _, a := range c.Delete {
		put(&d.removals, a, now)
	}
}

// SentConfigs is Sent for the configs of a topic. A temporary value can do harm later. So can the value from before the push: suppose
// that the request which restores segment.ms is late, and that the topic ends with another value, which its source has got meanwhile.
func (d *Doubts) SentConfigs(c Configs, values map[string]*string, copies int, now time.Time) {
	d.Expect(c.Topic, now)
	for name, value := range values {
		_, isChanged := c.Changed[name]
		if value != nil && (isChanged || slices.Contains(c.Temporary[name], *value)) {
			d.addConfig(c.Topic, config{c.ID, name, *value}, unanswered(copies, now))
		}
	}
}

func (d *Doubts) addConfig(topic string, key config, more doubt) {
	own := d.configs[topic]
	add(&own, key, more)
	put(&d.configs, topic, own)
}

// SentUndo is Sent for the topic of an undo, and its ACLs.
func (d *Doubts) SentUndo(name string, now time.Time) { add(&d.undos, name, unanswered(1, now)) }

// Expect notes that another change of a topic may be on its way, such as its creation.
func (d *Doubts) Expect(topic string, now time.Time) { put(&d.recent, topic, now) }

// Restart takes over the requests that the last process, or the last coordinator, has stored and got no answer to. If the record is full,
// any stored change may be on its way.
func (d *Doubts) Restart(l Link, now time.Time) {
	unrecorded := d.load(l, now) || plant.On("restart-doubts-all")
	maybe := doubt{until: now.Add(restartMax), copies: 2} // a client repeats a request by itself
	running := slices.DeleteFunc(stored.PushesOver(l.Image, l.ID), func(p *meta.Push) bool { return stored.StageOf(p).Ended() })
	busy := len(l.Fences())+len(running) > 0
	if unrecorded {
		d.doubtAll(l, running, maybe)
	}
	if name := l.UndoName(); name != "" {
		add(&d.undos, name, doubt{until: maybe.until, copies: 1})
	}
	if busy {
		d.Expect("", now)
	}
}

func (d *Doubts) doubtAll(l Link, running []*meta.Push, maybe doubt) {
	for _, e := range l.Want(nil) {
		add(&d.acls, e.ACL, maybe)
	}
	for _, p := range running {
		for name := range p.Target.Changed {
			for _, value := range p.Merged().Temporary[name] {
				d.addConfig(p.Target.Name, config{p.Target.ID, name, value}, maybe)
			}
		}
	}
}

// Clone returns a copy.
func (d *Doubts) Clone() *Doubts {
	c := &Doubts{maps.Clone(d.acls), nil, maps.Clone(d.undos), maps.Clone(d.removals), maps.Clone(d.recent)}
	for topic, own := range d.configs {
		put(&c.configs, topic, maps.Clone(own))
	}
	return c
}

// Expire forgets old doubts, and reports whether any is left.
func (d *Doubts) Expire(now time.Time) bool {
	maps.DeleteFunc(d.recent, func(_ string, at time.Time) bool { return now.Sub(at) >= quietAfter })
	maps.DeleteFunc(d.removals, func(_ aclplan.ACL, at time.Time) bool { return now.Sub(at) >= removalMax })
	maps.DeleteFunc(d.acls, func(_ aclplan.ACL, one doubt) bool { return now.After(one.until) })
	maps.DeleteFunc(d.configs, func(_ string, own map[config]doubt) bool {
		maps.DeleteFunc(own, func(_ config, one doubt) bool { return now.After(one.until) })
		return len(own) == 0
	})
	maps.DeleteFunc(d.undos, func(_ string, one doubt) bool { return now.After(one.until) })
	if plant.On("cancel-overtakes-change") {
		*d = Doubts{}
	}
	return len(d.acls)+len(d.configs)+len(d.undos) > 0
}

// Recent reports whether a change of a topic or pattern is so new that its record must stay.
func (d *Doubts) Recent(resource string) bool {
	return !d.recent[resource].IsZero() || !d.recent[""].IsZero()
}

// MayVanish reports whether a deletion of an ACL may be on its way.
func (d *Doubts) MayVanish(a aclplan.ACL) bool { return !d.removals[a].IsZero() }

// ACLs returns those that may appear although no record has them. They are not the user's, so a new fence or lock stores them again.
func (d *Doubts) ACLs(l Link) map[aclplan.ACL]bool {
	if len(d.acls) == 0 {
		return nil
	}
	owned, late := l.owned(), map[aclplan.ACL]bool{}
	for a, one := range d.acls {
		if one.known && !owned[a] {
			late[a] = true
		}
	}
	return late
}

// Shown notes that all brokers have some ACLs, or lack them.
func (d *Doubts) Shown(exist map[aclplan.ACL]bool) {
	for a, one := range d.acls {
		if exists, is := exist[a]; is {
			one.known = !exists
			d.acls[a] = one
		}
	}
}

// Removed notes that such ACLs had appeared, and are gone.
func (d *Doubts) Removed(list []aclplan.ACL) {
	for _, a := range list {
		spend(d.acls, a)
	}
}

// Forget notes that some ACLs are no longer hawser's, whenever they appear.
func (d *Doubts) Forget(list []aclplan.ACL) {
	for _, a := range list {
		delete(d.acls, a)
	}
}

// Restored notes the configs that a topic has after its push.
func (d *Doubts) Restored(topic string, final map[string]*string) {
	for key, one := range d.configs[topic] {
		if value, is := final[key.name]; is {
			one.known, one.back = true, value
			d.configs[topic][key] = one
		}
	}
}

// Topics lists those whose configs may change although no push has them.
func (d *Doubts) Topics(l Link) []string {
	names := map[string]bool{}
	for topic := range d.configs {
		names[topic] = true
	}
	for _, p := range l.Image.Pushes {
		if len(names) > 0 && len(p.Target.Changed) > 0 {
			delete(names, p.Target.Name)
		}
	}
	if len(names) > 0 {
		for topic, t := range Repairs(l.Image, l.ID) {
			if len(t.Configs) > 0 {
				delete(names, topic)
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// Revert takes a look at such a topic, and returns the changes that undo its late configs. Where hawser has not restored a config itself, as after
// a release, only a change since an earlier look counts: the first value may be the operator's choice.
func (d *Doubts) Revert(topic string, t pushplan.Target) (changes map[string]*string) {
	if t.Configs == nil {
		return nil
	}
	own := d.configs[topic]
	for key, one := range own {
		now, set := t.Set[key.name]
		_, isLate := own[config{key.id, key.name, now}]
		switch {
		case t.ID != key.id, set && now == key.value && (!one.known || one.back != nil && *one.back == now):
			delete(own, key)
		case set && now == key.value:
			put(&changes, key.name, one.back)
		case !set || !isLate:
			one.known, one.back = true, nil
			if set {
				one.back = &now
			}
			own[key] = one
		}
	}
	return changes
}

// Reverted notes that those changes were made. t is the topic before them.
func (d *Doubts) Reverted(topic string, t pushplan.Target, changes map[string]*string) {
	for name := range changes {
		spend(d.configs[topic], config{t.ID, name, t.Set[name]})
	}
}

// Deleted notes that hawser has deleted an undo. One that it has only let go may still serve a release.
func (d *Doubts) Deleted(name string) {
	if one, is := d.undos[name]; is {
		one.known = true
		d.undos[name] = one
	}
}

// Undos lists the deleted ones whose topic or ACLs may appear again.
func (d *Doubts) Undos(l Link) (names []string) {
	// A pair deletes its undo if it replaces all topics, and then creates it again. After a switch, that undo says which Kafka is live (rule B6).
	if pair := l.Pair(); pair != nil && pair.Live == pair.Own {
		return nil
	}
	for name, one := range d.undos {
		if one.known && name != l.UndoName() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
