package meta

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
)

// An older broker ignores a config that it does not know, and refuses every later change of the same link, topic, group or broker.

// ConfigsFeature returns what the configs need that these changes add. Its level is 0 if all brokers that can share a bucket accept them.
func ConfigsFeature(img *Image, changes ...Change) (needed Feature) {
	add := func(table *config.Table, before, after map[string]string) {
		for name, value := range after {
			f := Feature{table.Level(name, value), "the " + table.Kind() + " config " + name}
			old, had := before[name]
			isNew := f.Level > SharedLinks.Level && (!had || table.Level(name, old) < f.Level)
			if isNew && cmp.Or(cmp.Compare(f.Level, needed.Level), cmp.Compare(needed.Name, f.Name)) > 0 {
				needed = f
			}
		}
	}
	for _, c := range changes {
		switch next := c.value.(type) {
		case *Link:
			before := cmp.Or(img.Links[next.ID], &Link{})
			add(config.Link, before.Configs, next.Configs)
			add(config.Link, secretNames(before), secretNames(next))
			if hasTargetAndGap(next) && !hasTargetAndGap(before) && needed.Level < ShortGaps.Level {
				needed = ShortGaps
			}
		case *Topic:
			add(config.Topic, cmp.Or(img.Topics[next.ID], &Topic{}).Configs, next.Configs)
		case map[string]string:
			switch _, err := strconv.Atoi(c.key.id); {
			case c.key.id == defaultConfigs:
				add(config.Broker, img.Configs[""], next)
			case err == nil:
				add(config.Broker, img.Configs[c.key.id], next)
			case strings.HasPrefix(c.key.id, "group:"):
				add(config.Group, img.Configs[c.key.id], next)
			}
		}
	}
	return needed
}

// hasTargetAndGap is for two configs that older brokers know, but refuse together.
func hasTargetAndGap(l *Link) bool {
	gap := strings.TrimSpace(l.Configs["failover.offset.gap"])
	return strings.TrimSpace(l.Configs[config.TargetLink]) != "" && gap != "" && gap != "0"
}

func secretNames(l *Link) map[string]string {
	names := map[string]string{}
	for name := range l.Secrets {
		names[name] = ""
	}
	return names
}

func (m *Meta) requireConfigs(ctx context.Context, img *Image, changes []Change) error {
	if needed := ConfigsFeature(img, changes...); needed.Level > 0 {
		return m.Require(ctx, needed)
	}
	return nil
}
