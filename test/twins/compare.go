package twins

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Reader is a group on a partition.
type Reader struct {
	Group string
	kafka.TopicPartition
}

// Reading has the numbers of the records that a reader has got since the switch, in each twin. It is empty unless the reader has gone back,
// or its partition has lost a log end.
type Reading struct {
	Alone, Switched []int
	Skipped         []int // it has got them only on Kafka alone
	Repeated        []int // it has got them only with the switch, and not for the first time
}

func (r *Reading) add(alone, switched, earlier []int) {
	r.Alone, r.Switched = append(r.Alone, alone...), append(r.Switched, switched...)
	for _, number := range alone {
		if !slices.Contains(switched, number) {
			r.Skipped = append(r.Skipped, number)
		}
	}
	for _, number := range switched {
		if !slices.Contains(alone, number) && slices.Contains(earlier, number) {
			r.Repeated = append(r.Repeated, number)
		}
	}
}

// onlyRepeats reports whether the switch has given a reader some of its earlier records again, before those that it gets on Kafka alone.
func onlyRepeats(alone, switched, earlier []int) bool {
	extra := len(switched) - len(alone)
	isNew := func(number int) bool { return !slices.Contains(earlier, number) }
	return extra > 0 && slices.Equal(switched[extra:], alone) && !slices.ContainsFunc(switched[:extra], isNew)
}

// Compare returns each difference between what the applications have seen on Kafka alone, and with a switch. It also returns all readers after
// the switch, and leaves it to the caller to judge those that a lost log end concerns, or that have gone back.
func Compare(s Script, alone, switched Seen) (problems []string, readings map[Reader]Reading) {
	records, earlier := map[int]Record{}, map[Reader][]int{}
	for i, one := range s.steps {
		differ := func(what string, a, b any) {
			problems = append(problems, fmt.Sprintf("step %d (%s): %s %v on Kafka alone, and %v with the %s", i, one, what, a, b, s.Switch))
		}
		free := func(number int) bool { return alone.free[i][number] || switched.free[i][number] }
		if one.verb == write {
			records[one.record.Number] = one.record
		}
		if one.verb == leave {
			readings = map[Reader]Reading{}
		}
		if alone.refused[i] != switched.refused[i] {
			differ("the refusal is", alone.refused[i], switched.refused[i])
		}
		a, b := slices.DeleteFunc(slices.Clone(alone.got[i]), free), slices.DeleteFunc(slices.Clone(switched.got[i]), free)
		reader, moved := Reader{one.group, one.tp}, one.verb == consume && readings != nil
		reading := readings[reader]
		followsLoss := alone.lost[i] && !slices.Contains(b, unknown)
		switch {
		case moved && (followsLoss || onlyRepeats(a, b, earlier[reader])):
			reading.add(a, b, earlier[reader])
		case !slices.Equal(a, b):
			differ("the reader gets", a, b)
		}
		if moved {
			readings[reader] = reading
		}
		earlier[reader] = append(earlier[reader], switched.got[i]...)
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
	return problems, readings
}
