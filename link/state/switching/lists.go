package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/mirror"
)

func those[T any](list []T, test func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), not(test))
}

func not[T any](test func(T) bool) func(T) bool {
	return func(one T) bool { return !test(one) }
}

func every(Topic) bool { return true }

func in(states ...mirror.State) func(Topic) bool {
	return func(t Topic) bool { return slices.Contains(states, t.State) }
}

func names(topics []Topic, test func(Topic) bool) (list []string) {
	for _, t := range topics {
		if test(t) {
			list = append(list, t.Name)
		}
	}
	return list
}

// union returns the names of both lists once, sorted.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func without(list, some []string) []string {
	some = union(some, nil)
	return those(list, func(name string) bool { return !has(some, name) })
}

func has(sorted []string, name string) bool {
	_, is := slices.BinarySearch(sorted, name)
	return is
}
