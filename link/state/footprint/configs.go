package footprint

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Configs is what a push has changed of the configs of a topic. Its end, its cancellation and a release all restore them from this.
type Configs struct {
	Topic string
	ID    kafka.TopicID
	// Changed has the values from before, and Temporary those that the push has set.
	Changed   map[string]meta.ChangedConfig
	Temporary map[string][]string
	anyValue  bool // a push of feature level 2 has not stored its values
}

// ConfigsOf returns those of a push.
func ConfigsOf(p *meta.Push) Configs {
	return Configs{p.Target.Name, p.Target.ID, p.Target.Changed, p.Merged().Temporary, p.Merge == nil}
}

// Lasting returns the value that a config has without the push. That is the stored one, unless someone has set another since.
func (c Configs) Lasting(t pushplan.Target, name string) meta.ChangedConfig {
	if was, changed := c.Changed[name]; changed && (c.anyValue || slices.Contains(c.Temporary[name], t.Configs[name])) {
		return was
	}
	_, set := t.Set[name]
	return meta.ChangedConfig{Value: t.Configs[name], Set: set}
}

// Restored returns the lasting values of all changed configs. nil means that one is not set.
func (c Configs) Restored(t pushplan.Target) map[string]*string {
	final := map[string]*string{}
	for name := range c.Changed {
		final[name] = nil
		if was := c.Lasting(t, name); was.Set {
			final[name] = &was.Value
		}
	}
	return final
}

// Has reports whether a topic has such a value already.
func Has(t pushplan.Target, name string, want *string) bool {
	now, set := t.Set[name]
	return set == (want != nil) && (!set || now == *want)
}
