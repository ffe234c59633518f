package loss

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Records returns a number of records for people.
func Records(n int64) string {
	switch n {
	case Unknown:
		return "an unknown number of records"
	case 1:
		return "1 record"
	}
	return fmt.Sprintf("%d records", n)
}

// Configs returns configs for people.
func Configs(set map[string]string) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(set)) {
		list = append(list, name+"="+set[name])
	}
	return strings.Join(list, " and ")
}
