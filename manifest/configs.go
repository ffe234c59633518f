package manifest

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/api"
)

// Configs are configs by name. In YAML, a value can be a list or a map, which is converted to JSON, for example for filters.
type Configs map[string]string

// UnmarshalYAML keeps numbers and booleans as they are written.
func (c *Configs) UnmarshalYAML(node *yaml.Node) error {
	var raw map[string]yaml.Node
	if err := node.Decode(&raw); err != nil {
		return err
	}
	*c = Configs{}
	for name, value := range raw {
		if value.Kind == yaml.AliasNode {
			value = *value.Alias
		}
		switch value.Kind {
		case yaml.ScalarNode:
			if value.Tag == "!!null" {
				return fmt.Errorf("line %d: the config %s has no value. Give one, or remove the line", value.Line, name)
			}
			(*c)[name] = value.Value
		default:
			var any any
			if err := value.Decode(&any); err != nil {
				return err
			}
			text, err := json.Marshal(any)
			if err != nil {
				return fmt.Errorf("line %d: the config %s cannot be written as JSON: %w", value.Line, name, err)
			}
			(*c)[name] = string(text)
		}
	}
	return nil
}

// Data converts configs to the REST format, sorted by name.
func (c Configs) Data() []api.ConfigData {
	data := []api.ConfigData{}
	for _, name := range slices.Sorted(maps.Keys(c)) {
		data = append(data, api.ConfigData{Name: name, Value: new(c[name])})
	}
	return data
}

// Config is a config on the cluster.
type Config struct {
	Value    string // the default if Set is false; empty for a secret
	Set      bool   // differs from the default
	Fixed    bool   // cannot be changed
	Secret   bool
	Differs  bool // a secret that differs from the manifest
	HasValue bool // false if it is not set and has no default
}

// Change is one difference, with the values for people and for the command.
type Change struct {
	Name   string
	From   string
	To     string
	Reset  bool // reset to the default
	Secret bool // both values are hidden
}

// SameValue compares two values. JSON values are equal if they have the same content.
func SameValue(a, b string) bool {
	if a == b {
		return true
	}
	if a == "" || b == "" || a[0] != '{' || b[0] != '{' {
		return false
	}
	var one, other any
	return json.Unmarshal([]byte(a), &one) == nil && json.Unmarshal([]byte(b), &other) == nil && reflect.DeepEqual(one, other)
}

// SecretLinkConfig reports whether a link config is never shown, whatever its value is.
func SecretLinkConfig(name string) bool { return isSecret(name, "") }

func isSecret(name, value string) bool {
	key, known := config.Link.Key(name)
	return known && key.IsSecret(value)
}

// changesOf returns the changes that are needed for the wanted configs, sorted by name.
func changesOf(want Configs, have map[string]Config) []Change {
	var changes []Change
	for _, name := range slices.Sorted(maps.Keys(want)) {
		now, known := have[name]
		switch {
		case known && now.Secret:
			if !now.Set || now.Differs {
				changes = append(changes, Change{Name: name, To: want[name], Secret: true})
			}
		case !known || !now.HasValue && want[name] != "" || !SameValue(now.Value, want[name]):
			changes = append(changes, Change{Name: name, From: now.Value, To: want[name]})
		}
	}
	return changes
}

// leftovers returns configs that are set but not in the manifest. Secrets are not included, because an export does not contain them.
func leftovers(want Configs, have map[string]Config) []Change {
	var changes []Change
	for _, name := range slices.Sorted(maps.Keys(have)) {
		now := have[name]
		if _, wanted := want[name]; !wanted && now.Set && !now.Fixed && !now.Secret {
			changes = append(changes, Change{Name: name, From: now.Value, Reset: true})
		}
	}
	return changes
}

// Alterations converts changes to the REST format.
func Alterations(changes []Change) []api.AlterConfig {
	var list []api.AlterConfig
	for _, c := range changes {
		operation, alter := api.OperationSet, api.AlterConfig{Name: c.Name}
		if c.Reset {
			operation = api.OperationDelete
		} else {
			alter.Value = &c.To
		}
		alter.Operation = &operation
		list = append(list, alter)
	}
	return list
}
