package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Standby has the broker configs of a cluster that protects another one.
type Standby struct {
	Dynamic []map[string]string // highest priority first
	File    map[string]string
	Taken   map[string]string // from a source. They apply where the operator has set nothing
}

// Own reports whether the operator has set a config, also under another name.
func (s Standby) Own(name string) bool {
	layers := append(slices.Clone(s.Dynamic), s.File)
	if name == "log.retention.ms" {
		_, set := TopicDefault("retention.ms", layers...)
		return set
	}
	return !Broker.Values(layers...).IsDefault(name)
}

// Static returns File with the configs of Taken that apply.
func (s Standby) Static() map[string]string {
	taken := maps.Clone(s.Taken)
	maps.DeleteFunc(taken, func(name, value string) bool {
		return Standby{File: s.File}.Own(name) || Broker.CheckOne(name, value) != nil
	})
	// A minimum of the source can be above a maximum of the operator. The error of a rule names both configs.
	for before := 0; len(taken) != before; {
		before = len(taken)
		if err := Broker.CheckChange(nil, Broker.Values(s.File), Broker.Values(s.File, taken)); err != nil {
			maps.DeleteFunc(taken, func(name, _ string) bool { return strings.Contains(err.Error(), name) })
		}
	}
	if len(taken) == 0 {
		return s.File
	}
	maps.Copy(taken, s.File)
	return taken
}

// Values returns what is in effect. log.retention.ms always has a value.
func (s Standby) Values() Values {
	layers := append(slices.Clone(s.Dynamic), s.Static())
	retention, _ := TopicDefault("retention.ms", layers...)
	return Broker.Values(append(layers, map[string]string{"log.retention.ms": cmp.Or(retention, week)})...)
}

// Scope limits what a standby takes over.
type Scope struct {
	// Shared says that other topics than the source's depend on the configs. Their clients must keep working, and their retention and
	// switches such as delete.topic.enable must stay.
	Shared bool
	// Unasked says that no command has asked for it. A mistake on the source then must not restrict the standby.
	Unasked bool
}

func (s Scope) allows(c KafkaConfig, from, to string) bool {
	key, _ := Broker.Key(c.Name)
	isRetention := strings.HasPrefix(c.Name, "log.retention.") || strings.HasPrefix(c.Name, "log.cleaner.")
	switch {
	case s.Shared && isRetention, (s.Shared || s.Unasked) && key.Type == Bool:
		return false
	case s.Shared, s.Unasked:
		return c.Widens(from, to) > 0
	}
	return true
}

// TakeOver returns the configs to put into Taken, so that clients of the source find the same limits and defaults.
func (s Standby) TakeOver(source Described, scope Scope) map[string]string {
	values := s.Values()
	changes := map[string]string{}
	for _, c := range KafkaConfigs(Take, TakeMaximum, TakeMinimum, TakeIfHigher) {
		there, listed := source[c.Name]
		here := values.Text(c.Name)
		differs := listed && !there.Hidden && !c.Serves(here, there.Value)
		if differs && !s.Own(c.Name) && scope.allows(c, here, there.Value) {
			changes[c.Name] = there.Value
		}
	}
	next := Standby{File: s.File, Taken: map[string]string{}}
	maps.Copy(next.Taken, s.Taken)
	maps.Copy(next.Taken, changes)
	applied := Broker.Values(next.Static())
	maps.DeleteFunc(changes, func(name, _ string) bool { return applied.IsDefault(name) })
	return changes
}
