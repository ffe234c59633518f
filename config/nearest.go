package config

import "github.com/agnivade/levenshtein"

// nearest returns the config name that a mistyped name probably means, or "".
func (t *Table) nearest(name string) string {
	if len(name) > 100 {
		return ""
	}
	best, near := "", max(2, len(name)/5)+1
	for _, k := range t.keys {
		if d := levenshtein.ComputeDistance(name, k.Name); d < near {
			best, near = k.Name, d
		}
	}
	return best
}
