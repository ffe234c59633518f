package twins

import (
	"fmt"
	"maps"
	"slices"
)

// Compare returns each difference between what the applications have seen on Kafka alone, and with a switch.
func Compare(s Script, alone, switched Seen) (problems []string) {
	records := map[int]Record{}
	for i, one := range s.steps {
		differ := func(what string, a, b any) {
			problems = append(problems, fmt.Sprintf("step %d (%s): %s %v on Kafka alone, and %v with the %s", i, one, what, a, b, s.Switch))
		}
		free := func(number int) bool { return alone.free[i][number] || switched.free[i][number] }
		if one.verb == write {
			records[one.record.Number] = one.record
		}
		if alone.refused[i] != switched.refused[i] {
			differ("the refusal is", alone.refused[i], switched.refused[i])
		}
		if a, b := slices.DeleteFunc(slices.Clone(alone.got[i]), free), slices.DeleteFunc(slices.Clone(switched.got[i]), free); !slices.Equal(a, b) {
			differ("the reader gets", a, b)
		}
		if one.verb != scan {
			continue
		}
		// A tombstone may go, but an older value of its key must not outlast it.
		last := map[string]int{}
		for number := range alone.free[i] {
			last[records[number].Key] = max(last[records[number].Key], number)
		}
		table := func(got []int) map[string]int {
			values := map[string]int{}
			for _, number := range got {
				values[records[number].Key] = number
			}
			maps.DeleteFunc(values, func(key string, number int) bool {
				return records[number].Tombstone || number == last[key] && free(number)
			})
			return values
		}
		if a, b := table(alone.got[i]), table(switched.got[i]); !maps.Equal(a, b) {
			differ("the last values are", a, b)
		}
	}
	return problems
}
