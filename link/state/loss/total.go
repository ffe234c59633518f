package loss

import (
	"slices"
	"strings"
)

// Total adds up findings. Its Until is the earliest one, and its lists are sorted.
type Total struct {
	Finding
	Count                           int
	Topics, Quarantines, Principals []string
	// Waiting has the topics without an Until, and Short the Crowded ones.
	Waiting, Short []string
}

// Sum adds up the findings of one kind and severity.
func Sum(list []Finding, kind Kind, severe bool) Total {
	return SumAll(slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return f.Kind != kind || f.Severe != severe }))
}

// SumAll adds up findings.
func SumAll(list []Finding) (t Total) {
	t.Count = len(list)
	t.Configs = map[string]string{}
	values := map[string][]string{}
	for _, f := range list {
		t.Kind = f.Kind
		t.Severe = t.Severe || f.Severe
		t.Crowded = t.Crowded || f.Crowded
		t.IsPartial = t.IsPartial || f.IsPartial
		t.Partitions += f.Partitions
		t.Bytes += f.Bytes
		if t.Records == Unknown || f.Records == Unknown {
			t.Records = Unknown
		} else {
			t.Records += f.Records
		}
		if t.Until.IsZero() || !f.Until.IsZero() && f.Until.Before(t.Until) {
			t.Until = f.Until
		}
		for name, value := range f.Configs {
			values[name] = append(values[name], value)
		}
		t.Topics = append(t.Topics, f.Topic)
		t.Quarantines = append(t.Quarantines, f.Quarantine)
		if f.Until.IsZero() {
			t.Waiting = append(t.Waiting, f.Topic)
		}
		if f.Crowded {
			t.Short = append(t.Short, f.Topic)
		}
		t.ACLs = append(t.ACLs, f.ACLs...)
	}
	for name, list := range values { // each topic has its own
		t.Configs[name] = strings.Join(slices.Compact(slices.Sorted(slices.Values(list))), " or ")
	}
	for _, a := range t.ACLs {
		t.Principals = append(t.Principals, a.Principal)
	}
	for _, names := range []*[]string{&t.Topics, &t.Quarantines, &t.Waiting, &t.Short, &t.Principals} {
		slices.Sort(*names)
		*names = slices.DeleteFunc(slices.Compact(*names), func(name string) bool { return name == "" })
	}
	return t
}
