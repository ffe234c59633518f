package merge

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// A registry can accept a schema or a config, and drop what it does not support.

// Difference is a version whose copy is not complete.
type Difference struct {
	Version Version
	Part    string
}

// PartGUID is the only part that matters to no producer.
const PartGUID = "GUID"

// Differences compares what versions have beside their texts. It returns the most important difference of each subject.
func Differences(from, to Catalog) (list []Difference) {
	for _, subject := range from.Subjects() {
		var found Difference
		for _, a := range from.subjects[subject] {
			switch b, is := standing(to.subjects[subject], a.ID); {
			case !is || a.Deleted:
			case !sameJSON(a.RuleSet, b.RuleSet):
				found = Difference{a, "rules"}
			case !sameJSON(a.Metadata, b.Metadata):
				found = Difference{a, "metadata"}
			case found.Part == "" && a.GUID != "" && b.GUID != "" && a.GUID != b.GUID:
				found = Difference{a, PartGUID}
			}
		}
		if found.Part != "" {
			list = append(list, found)
		}
	}
	return list
}

func sameJSON(a, b json.RawMessage) bool {
	read := func(text json.RawMessage) (tree any) {
		_ = json.Unmarshal(text, &tree) // it is part of a decoded response, or absent
		return tree
	}
	return bytes.Equal(a, b) || sameValue(read(a), read(b))
}

func sameValue(a, b any) bool { return reflect.DeepEqual(withoutDefaults(a), withoutDefaults(b)) }

// withoutDefaults removes what some registries write and others leave out. It returns nil if nothing remains.
func withoutDefaults(tree any) any {
	switch tree := tree.(type) {
	case map[string]any:
		kept := map[string]any{}
		for name, value := range tree {
			if value := withoutDefaults(value); value != nil && name != "confluent:version" { // the registry counts that itself
				kept[name] = value
			}
		}
		if len(kept) > 0 {
			return kept
		}
	case []any:
		var kept []any
		for _, value := range tree {
			kept = append(kept, withoutDefaults(value))
		}
		if len(kept) > 0 {
			return kept
		}
	default:
		if tree != false && tree != "" {
			return tree
		}
	}
	return nil
}

// Config has the settings that a subject or a context has of its own, with the names of a request. Registries keep adding some.
type Config map[string]any

// Level is the setting that all registries have.
const Level = "compatibility"

// ConfigOf reads a response.
func ConfigOf(answer map[string]any) Config {
	c := Config{}
	for name, value := range answer {
		if name == "compatibilityLevel" {
			name = Level
		}
		if value != nil && value != "" {
			c[name] = value
		}
	}
	return c
}

// Beyond lists its settings that another config lacks, or has with other values. It leaves out a false that is missing there.
func (c Config) Beyond(other Config) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c)), func(name string) bool { return sameValue(c[name], other[name]) })
}

// Change says whether a config must be written to become another one, and whether it must be deleted first, because a write only adds.
func (c Config) Change(want Config) (writes, resets bool) {
	for name, value := range want {
		writes = writes || c[name] == nil || !sameValue(c[name], value)
	}
	for name := range c {
		resets = resets || want[name] == nil
	}
	return writes, resets
}
