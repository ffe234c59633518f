package live

import (
	"maps"
	"regexp"
	"slices"

	"github.com/hawserio/hawser/manifest"
)

// routing matches the link configs that decide where a secret goes.
var routing = regexp.MustCompile(`^(bootstrap|security|sasl|ssl)\.|\.url$`)

// withSecrets adds the unchanged secrets of a link to a change of its connections. A cluster does not use stored ones for a new address.
func withSecrets(step manifest.Step) []manifest.Change {
	changes := slices.Clone(step.Changes)
	if !slices.ContainsFunc(changes, func(c manifest.Change) bool { return routing.MatchString(c.Name) }) {
		return changes
	}
	for _, name := range slices.Sorted(maps.Keys(step.Link.Configs)) {
		if manifest.SecretLinkConfig(name) && !slices.ContainsFunc(changes, func(c manifest.Change) bool { return c.Name == name }) {
			changes = append(changes, manifest.Change{Name: name, To: step.Link.Configs[name], Secret: true})
		}
	}
	return changes
}
