package schemas

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	previewMax = time.Minute
	// shownMax is how many versions a line of a plan names.
	shownMax = 10
)

// NeedsSchemas reports whether a failback is running that keeps what was written here.
func NeedsSchemas(p *meta.Push) bool {
	return stored.Running(p) && p.Failback && pushplan.Method(p.Method) != pushplan.DiscardWrites
}

// Returned reports whether the source registry has all schemas that the target had at a time in Unix ms. If not, it starts a run, and
// returns why the last one has failed, if it has.
func (s *Syncer) Returned(sinceMs int64) (bool, error) {
	if !enabled(s.Broker.Metadata.Image().Links[s.Link]) {
		return true, nil
	}
	s.mu.Lock()
	done, err := s.returnedMs > sinceMs, s.returnErr
	s.askedMs = max(s.askedMs, sinceMs)
	asked := s.asked
	s.mu.Unlock()
	if done {
		return true, nil
	}
	wakeup.Send(asked)
	s.Poke()
	if err != nil {
		return false, fmt.Errorf("the schemas must return before the records: %w", err)
	}
	return false, nil
}

// planReturn returns the steps that give the source what was registered in the target.
func (r *run) planReturn(ctx context.Context, here, there merge.Catalog) ([]merge.Step, error) {
	found, err := r.conflicts(ctx, here, there, r.source)
	if err != nil {
		return nil, err
	}
	if len(found) > 0 {
		return nil, conflictError(found, r.target, r.source)
	}
	steps := merge.Steps(here, there, merge.Return, nil)
	if slices.ContainsFunc(steps, isCopy) {
		err = r.source.checkImports(ctx)
	}
	return steps, err
}

// returningConfigs has none while some topics have stayed on the source, whose configs may then be newer.
func (r *run) returningConfigs(here merge.Catalog, steps []merge.Step) configQueue {
	if !r.state.Alone {
		return configQueue{filled: true}
	}
	return allConfigs(here, steps)
}

// giveBack writes to the source registry, and reports whether that has outdated there.
func (r *run) giveBack(ctx context.Context, here, there merge.Catalog) (wrote bool, _ error) {
	steps, err := r.planReturn(ctx, here, there)
	if err != nil {
		return false, err
	}
	w := &writer{run: r, from: r.target, to: r.source, verb: "return"}
	if err := w.write(ctx, steps); err != nil || w.missing > 0 {
		return true, err
	}
	r.noteReturned(here, there)
	q := &r.memory.configs
	if !q.filled {
		*q = r.returningConfigs(here, steps)
	}
	err = r.compareConfigs(ctx, q, r.target, r.source, func(changes []configChange) error { return r.setConfigs(ctx, r.source, changes, "return") })
	if err != nil && (r.state.Phase == merge.Closing || ctx.Err() != nil) {
		return true, err
	}
	if err != nil { // records do not need them
		r.failures = append(r.failures, err)
	}
	return len(steps) > 0, nil
}

// Preview says what a failback would write to the source registry. It changes nothing. An error would keep the failback waiting.
func (s *Syncer) Preview(ctx context.Context) ([]api.PlanLine, error) {
	if !enabled(s.Broker.Metadata.Image().Links[s.Link]) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, previewMax)
	defer cancel()
	r := s.newRun()
	defer r.close()
	there, err := r.source.list(ctx)
	if err != nil {
		return nil, err
	}
	here, err := r.target.list(ctx)
	if err != nil {
		return nil, err
	}
	steps, err := r.planReturn(ctx, here, there)
	if err != nil {
		return nil, err
	}
	q := r.returningConfigs(here, steps)
	var configs []configChange
	err = r.compareConfigs(ctx, &q, r.target, r.source, func(changes []configChange) error {
		configs = append(configs, changes...)
		return nil
	})
	lines := describe(r.source.URL, steps, configs)
	if err := cmp.Or(append(r.failures, err)...); err != nil { // a failback does not wait for them
		lines = append(lines, api.PlanLine{Verb: "Set", Text: fmt.Sprintf("the configs that differ in %s. They are unknown now: %v", r.source.URL, err)})
	} else if len(q.names) > 0 {
		lines = append(lines, api.PlanLine{Verb: "Set", Text: "the other configs that differ in " + r.source.URL + ". The failback compares the rest"})
	}
	return lines, nil
}

func describe(url string, steps []merge.Step, configs []configChange) (lines []api.PlanLine) {
	var registered, reserved, deleted, set []string
	for _, s := range steps {
		switch {
		case isCopy(s) && s.Was != s.Number:
			registered = append(registered, fmt.Sprintf("%v instead of version %d", s.Version, s.Was))
		case isCopy(s):
			registered = append(registered, s.String())
		case !s.Delete:
			reserved = append(reserved, "'"+s.Subject+"'")
		case !merge.IsReserved(s.Subject):
			deleted = append(deleted, s.String())
		}
	}
	for _, c := range configs {
		names := c.want.Beyond(c.has)
		if at := slices.Index(names, merge.Level); at >= 0 {
			names[at] = fmt.Sprint(c.want[merge.Level])
		}
		set = append(set, fmt.Sprintf("%.100s for %.200s", strings.Join(names, " and "), cmp.Or(c.subject, "the registry")))
	}
	add := func(verb, format, noun string, names []string) {
		if len(names) > 0 {
			lines = append(lines, api.PlanLine{Verb: verb, Text: fmt.Sprintf(format, explain.Count(len(names), noun), brief.List(names, shownMax), url)})
		}
	}
	add("Register", "%[1]s in %[3]s, before the records: %[2]s. Each subject has the mode IMPORT for a moment", "schema version", registered)
	add("Reserve", "IDs in %[3]s, with %[1]s: %[2]s", "soft-deleted subject", reserved)
	add("Delete", "%[1]s in %[3]s softly: %[2]s", "schema version", deleted)
	add("Set", "%[1]s in %[3]s: %[2]s", "config", set)
	return lines
}
