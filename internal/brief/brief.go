// Package brief shortens lists for messages.
package brief

import (
	"fmt"
	"slices"
	"strings"
)

// List joins at most n names, and counts the others.
func List(names []string, n int) string {
	return strings.Join(names[:min(len(names), n)], ", ") + More(len(names), n)
}

// Part is List for a caller that has only some of total names.
func Part(names []string, n, total int) string {
	if len(names) == 0 {
		return ""
	}
	n = min(len(names), n)
	return strings.Join(names[:n], ", ") + More(total, n)
}

// More returns the end of a list that shows only some of its items, or "" if it shows all.
func More(total, shown int) string {
	if total <= shown {
		return ""
	}
	return fmt.Sprintf(" and %d more", total-shown)
}

// quotedMax is how many names Quoted shows.
const quotedMax = 5

// Quoted lists a few different names in quotes, sorted, and counts the others.
func Quoted(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for i, name := range names {
		names[i] = "'" + name + "'"
		if strings.Contains(name, " ") { // messages have their commands in single quotes, and a group can be named like one
			names[i] = `"` + strings.ReplaceAll(name, "'", "’") + `"`
		}
	}
	return List(names, quotedMax)
}
