package manifest

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
)

// PurposeConfig is the link config that the field purpose stands for.
const PurposeConfig = config.LinkPurpose

// CheckPurpose refuses a purpose that does not exist, or that the configs contradict.
func (l Link) CheckPurpose() error {
	if l.Purpose == "" {
		return nil
	}
	if !slices.Contains([]string{api.PurposeStandby, api.PurposeMigration, api.PurposeSharing}, l.Purpose) {
		return refuse("link %q: purpose is %q. Use standby, migration or sharing", l.Name, l.Purpose)
	}
	if set, is := l.Configs[PurposeConfig]; is && set != l.Purpose {
		return refuse("link %q has the purpose %s, and the config %s=%s. Remove the config", l.Name, l.Purpose, PurposeConfig, set)
	}
	return nil
}

// AllConfigs returns the configs with that of the purpose.
func (l Link) AllConfigs() Configs {
	if l.Purpose == "" {
		return l.Configs
	}
	all := Configs{PurposeConfig: l.Purpose}
	maps.Copy(all, l.Configs)
	return all
}

// leftovers spares the configs that the link got from its purpose. Without them, the second apply of a file would end what the first has begun.
func (l Link) leftovers(have map[string]Config) []Change {
	all := l.AllConfigs()
	row := purpose.Of(all[PurposeConfig], false)
	return slices.DeleteFunc(leftovers(all, have), func(c Change) bool { return row.IsDefault(c.Name) })
}
