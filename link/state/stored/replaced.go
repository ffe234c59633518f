package stored

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/meta"
)

// replacedMax is how many changes a topic tells apart. An earlier time between older ones gets the values from before all of them.
const replacedMax = 16

// Configs is the configs that are set on a mirror topic, with those that they have replaced. A topic gets each config of its source at once.
// The replaced ones say which records must stay meanwhile, and return with those records (rules K1 and K6).
//
// For example, a source lowers retention.ms from 7 days to 1 s. Change stores 1 s in Set, and 7 days in Replaced. Held returns 7 days, until
// Release, or until the source has 7 days again.
type Configs struct {
	Set      map[string]string
	Replaced []meta.Replaced
}

// ConfigsOf returns those of a mirror topic.
func ConfigsOf(m Mirror) Configs { return Configs{m.Topic.Configs, m.Rec.Replaced} }

// Change sets some configs. present returns the value that applies now, also if it is a default.
func (c Configs) Change(set map[string]string, present func(name string) string, atMs int64) Configs {
	before := map[string]string{}
	for name, value := range set {
		if old := present(name); old != value && configplan.RemovesRecords(name) {
			before[name] = old
		}
	}
	next := Configs{overlaid(c.Set, set), c.Replaced}
	if len(before) > 0 {
		next.Replaced = append(slices.Clone(c.Replaced), meta.Replaced{AtMs: atMs, Before: before})
	}
	if list := next.Replaced; len(list) > replacedMax {
		list[1].Before = overlaid(list[1].Before, list[0].Before)
		next.Replaced = list[1:]
	}
	return next.pruned()
}

func overlaid(below, above map[string]string) map[string]string {
	all := maps.Collect(maps.All(below))
	maps.Copy(all, above)
	return all
}

func (c Configs) pruned() Configs {
	if len(c.Held()) == 0 {
		c.Replaced = nil
	}
	return c
}

// Held returns the old values that still protect records: those that the topic would have if it had left out each change that deletes more.
func (c Configs) Held() map[string]string {
	if len(c.Replaced) == 0 {
		return nil
	}
	held := map[string]string{}
	see := func(name, value string) {
		if old, is := held[name]; !is || !configplan.DeletesMore(name, old, value) {
			held[name] = value
		}
	}
	for _, r := range c.Replaced {
		for name, value := range r.Before {
			see(name, value)
		}
	}
	maps.DeleteFunc(held, func(name, old string) bool { return !configplan.DeletesMore(name, old, c.Set[name]) })
	return held
}

// ChangedMs returns when a config was last replaced, or 0.
func (c Configs) ChangedMs(name string) (ms int64) {
	for _, r := range c.Replaced {
		if _, is := r.Before[name]; is {
			ms = r.AtMs
		}
	}
	return ms
}

// Release forgets the old values of some configs, so that the present ones can remove records.
func (c Configs) Release(names ...string) Configs {
	next := Configs{Set: c.Set}
	for _, r := range c.Replaced {
		r.Before = maps.Clone(r.Before)
		maps.DeleteFunc(r.Before, func(name, _ string) bool { return slices.Contains(names, name) })
		if len(r.Before) > 0 {
			next.Replaced = append(next.Replaced, r)
		}
	}
	return next.pruned()
}

// Recovered returns the configs of a topic whose kept records return to applications. Each gets its held value, unless that deletes what the
// source keeps.
func (c Configs) Recovered() Configs {
	old := c.Held()
	maps.DeleteFunc(old, func(name, value string) bool {
		if deletes := strings.Contains(c.Set[name], "delete"); name == "cleanup.policy" && deletes != strings.Contains(value, "delete") {
			return !deletes // the records of a table are older than any retention
		}
		return configplan.DeletesMore(name, c.Set[name], value)
	})
	return Configs{Set: overlaid(c.Set, old)}
}

// AsOf returns the configs of an earlier time, with those that they had replaced by then.
func (c Configs) AsOf(ms int64) Configs {
	for _, r := range slices.Backward(c.Replaced) {
		if r.AtMs > ms {
			c = Configs{overlaid(c.Set, r.Before), c.Replaced[:len(c.Replaced)-1]}
		}
	}
	return c.pruned()
}

// WithSpared adds the configs that are only in the record of a waiting deletion, as after a crash before the topic has got them.
func (c Configs) WithSpared(s *meta.Spared, present func(name string) string) Configs {
	if s == nil || len(s.Configs) == 0 {
		return c
	}
	return c.Change(s.Configs, present, cmp.Or(s.ConfigsMs, s.SinceMs))
}

// AsOfMs returns the time to which a running failover returns a topic, or 0.
func AsOfMs(rec *meta.Mirror) int64 {
	if !Rewinding(rec) {
		return 0
	}
	return rec.Rewind.AsOfMs
}

// Recovers reports whether the failover of a topic brings back all records that its source has deleted. It does so after a mass deletion, unless
// it returns to a time before that. A pair brings back all that still wait at its stop, because Kafka cannot hide records.
func Recovers(img *meta.Image, rec *meta.Mirror) bool {
	if IsPair(img.Links[rec.Link]) {
		return true
	}
	if asOfMs := AsOfMs(rec); asOfMs != 0 {
		return rec.Spared.Lost() && rec.Spared.EmptiedMs <= asOfMs
	}
	return rec.Spared.Lost() || MassDeletion(img, rec.Link) != nil
}
