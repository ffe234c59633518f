package schemas

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/schemas/merge"
)

// levelsAtOnce is how many unchanged subjects a run compares. No route lists the compatibility levels of all.
const levelsAtOnce = 50

// levelChange sets the compatibility level of a subject or a context. An empty one is removed.
type levelChange struct{ subject, level string }

// followLevels copies the levels of all contexts, of the subjects that have changed, and of the next few others.
func (r *run) followLevels(ctx context.Context, from merge.Catalog, steps []merge.Step) error {
	all, names := from.Subjects(), merge.Contexts(from.Highest())
	for _, s := range steps {
		if _, live := slices.BinarySearch(all, s.Subject); live && r.memory.refused[refusalKey{r.target.Side, s.Place(), s.Delete}].err == nil {
			names = append(names, s.Subject)
		}
	}
	next, _ := slices.BinarySearch(all, r.memory.lastLevel+"\x00")
	for i := range min(len(all), levelsAtOnce) {
		r.memory.lastLevel = all[(next+i)%len(all)]
		names = append(names, r.memory.lastLevel)
	}
	slices.Sort(names)
	changes, err := compareLevels(ctx, r.source, r.target, slices.Compact(names), true)
	if err != nil {
		return err
	}
	return r.setLevels(ctx, r.target, changes, "sync")
}

// compareLevels returns what gives one registry the levels of another. Without removes, it asks the first only about subjects that have one.
func compareLevels(ctx context.Context, from, to *registry, names []string, removes bool) ([]levelChange, error) {
	changes := make([]*levelChange, len(names))
	err := each(ctx, names, func(ctx context.Context, i int, name string) error {
		want, err := from.level(ctx, name)
		if err != nil || want == "" && (!removes || name == "") {
			return err
		}
		has, err := to.level(ctx, name)
		if has != want {
			changes[i] = &levelChange{name, want}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("compare compatibility levels: %w", err)
	}
	var list []levelChange
	for _, c := range changes {
		if c != nil {
			list = append(list, *c)
		}
	}
	return list, nil
}

func (r *run) setLevels(ctx context.Context, to *registry, changes []levelChange, verb string) error {
	for some := range slices.Chunk(changes, stepsAtOnce) {
		var done []string
		var err error
		for _, c := range some {
			if err = to.setLevel(ctx, c.subject, c.level); err != nil {
				break
			}
			done = append(done, c.subject)
		}
		r.audit(verb+"-schema-compatibility", done...)
		if err != nil {
			return fmt.Errorf("set a compatibility level: %w", err)
		}
	}
	return nil
}
