package merge

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Gap is how far apart the next IDs of two registries stay. Each can assign that many before it meets an ID of the other.
const Gap = 100_000

// reservedPrefix begins the subjects that only exist to raise the next ID. They are never copied.
const reservedPrefix = "hawser.reserved."

// IsReserved reports whether a subject is a reservation.
func IsReserved(subject string) bool {
	return strings.HasPrefix(strings.TrimPrefix(subject, ContextOf(subject)), reservedPrefix)
}

// Reserve returns the steps after which a registry assigns IDs far above those of another, which has these highest IDs.
func Reserve(to Catalog, highest map[string]int) (steps []Step) {
	for _, context := range Contexts(to.highest, highest) {
		if own := to.highest[context]; own < highest[context]+Gap {
			steps = append(steps, reservation(context, max(own, highest[context]))...)
		}
	}
	return steps
}

// Contexts lists the contexts of some results of Catalog.Highest, the default one first.
func Contexts(highest ...map[string]int) []string {
	list := []string{""}
	for _, one := range highest {
		list = slices.AppendSeq(list, maps.Keys(one))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// keepApart returns the reservations that must come before imports into a registry that stays writable. An import raises its next ID, and
// both registries would then assign the same ones.
func keepApart(from, to Catalog, steps []Step) (first []Step) {
	top := map[string]int{}
	for _, s := range steps {
		if id := s.Schema(); !s.Delete {
			top[id.Context] = max(top[id.Context], id.Number, to.highest[id.Context])
		}
	}
	for _, context := range slices.Sorted(maps.Keys(top)) {
		if own, other := top[context], from.highest[context]; max(own-other, other-own) < Gap {
			first = append(first, reservation(context, max(own, other))...)
		}
	}
	return first
}

// reservation registers a schema with a round ID, and deletes it softly. A registry continues above its highest ID.
func reservation(context string, above int) []Step {
	id := (above/Gap + 2) * Gap
	if id > math.MaxInt32-Gap { // records have 4 bytes for it. The failback still finds conflicts
		return nil
	}
	v := Version{Subject: context + reservedPrefix + strconv.Itoa(id), Number: 1, ID: id,
		Text: fmt.Sprintf(`{"type":"record","name":"Reserved%d","namespace":"hawser","fields":[]}`, id)}
	return []Step{{Version: v}, {Version: v, Delete: true}}
}
