package schemas

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// No route lists the configs of all subjects. So runs work off a queue, which outlasts their errors.

const (
	// In each run, subjectsAtOnce unchanged subjects get their turn, and guessesAtOnce names that may be aliases.
	subjectsAtOnce = 20
	guessesAtOnce  = 5
	// configsTime is when a run stops taking more from the queue, because new schemas must not wait.
	configsTime = 3 * time.Second
)

// configName is a subject or a context. A guess has no schemas, and counts only if it is an alias.
type configName struct {
	subject string
	guess   bool
}

func namesOf(subjects []string, guess bool) (list []configName) {
	for _, subject := range subjects {
		list = append(list, configName{subject, guess})
	}
	return list
}

// configQueue is the progress in one phase.
type configQueue struct {
	filled                 bool // it has had all names
	names                  []configName
	lastSubject, lastGuess string // that have had their turn
	// tried has the changes that remain after a write. They are not written again.
	tried map[string]configChange
}

// add puts names at the front.
func (q *configQueue) add(names []configName) {
	seen := map[string]bool{}
	q.names = slices.DeleteFunc(slices.Concat(names, q.names), func(n configName) bool {
		again := seen[n.subject]
		seen[n.subject] = true
		return again
	})
}

// configChange gives a subject or a context another config.
type configChange struct {
	subject   string
	has, want merge.Config
}

func (r *registry) config(ctx context.Context, subject string) (merge.Config, error) {
	var answer map[string]any
	err := r.do(ctx, http.MethodGet, pathOf("/config", subject), nil, &answer)
	return merge.ConfigOf(answer), ignoreNotFound(err)
}

// setConfig returns what the registry has afterwards.
func (r *registry) setConfig(ctx context.Context, c configChange) (merge.Config, error) {
	path := pathOf("/config", c.subject)
	if _, resets := c.has.Change(c.want); resets {
		if err := r.do(ctx, http.MethodDelete, path, nil, nil); err != nil && !unsupported(err) {
			return nil, err
		}
	}
	if len(c.want) == 0 {
		return r.config(ctx, c.subject)
	}
	err := r.do(ctx, http.MethodPut, path, c.want, nil)
	if status := failureOf(err).status; status == http.StatusBadRequest || status == http.StatusUnprocessableEntity {
		err = nil // it does not know a setting, which the result shows
		if level := c.want[merge.Level]; level != nil {
			err = r.do(ctx, http.MethodPut, path, merge.Config{merge.Level: level}, nil)
		}
	}
	if err != nil {
		return nil, err
	}
	return r.config(ctx, c.subject)
}

// guesses returns the subjects of topics that have no schemas. Only newer registries list their aliases.
func (r *run) guesses(subjects []string) (names []string) {
	for _, m := range stored.Mirrors(r.Broker.Metadata.Image(), r.Link) {
		for _, name := range []string{m.Rec.SourceTopic + "-key", m.Rec.SourceTopic + "-value"} {
			if _, known := slices.BinarySearch(subjects, name); !known {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// allConfigs returns the names of a registry, those in steps first.
func allConfigs(c merge.Catalog, steps []merge.Step) configQueue {
	q := configQueue{filled: true}
	q.add(namesOf(slices.Concat(merge.Contexts(c.Highest()), changedSubjects(c.Subjects(), steps), c.Aliases(), c.Subjects()), false))
	return q
}

func changedSubjects(live []string, steps []merge.Step) (names []string) {
	for _, s := range steps {
		if _, is := slices.BinarySearch(live, s.Subject); is {
			names = append(names, s.Subject)
		}
	}
	return names
}

// nextTurn returns the n sorted names after last, and moves that on.
func nextTurn(all []string, last *string, n int) (names []string) {
	next, _ := slices.BinarySearch(all, *last+"\x00")
	for i := range min(len(all), n) {
		*last = all[(next+i)%len(all)]
		names = append(names, *last)
	}
	return names
}

// followConfigs copies all configs once. Then it copies those of the contexts, of the subjects that have changed, and of the next few others.
func (r *run) followConfigs(ctx context.Context, from, to merge.Catalog, steps []merge.Step) error {
	q := &r.memory.configs
	subjects := slices.Compact(slices.Sorted(slices.Values(slices.Concat(from.Subjects(), from.Aliases(), to.Aliases()))))
	guesses := r.guesses(subjects)
	if !q.filled {
		*q = allConfigs(from, steps)
		q.names = append(q.names, namesOf(guesses, true)...)
	}
	if len(q.names) == 0 {
		q.add(namesOf(nextTurn(guesses, &q.lastGuess, guessesAtOnce), true))
		q.add(namesOf(nextTurn(subjects, &q.lastSubject, subjectsAtOnce), false))
	}
	steps = slices.DeleteFunc(slices.Clone(steps), func(s merge.Step) bool {
		return r.memory.refused[refusalKey{r.target.Side, s.Place(), s.Delete}].err != nil
	})
	q.add(namesOf(append(merge.Contexts(from.Highest()), changedSubjects(subjects, steps)...), false))
	maps.DeleteFunc(q.tried, func(name string, c configChange) bool {
		_, live := slices.BinarySearch(subjects, name)
		return !live && name != merge.ContextOf(name) && c.want["alias"] == nil
	})
	defer r.noteConfigs()
	return r.compareConfigs(ctx, q, r.source, r.target, func(changes []configChange) error { return r.setConfigs(ctx, r.target, changes, "sync") })
}

// compareConfigs works off a queue for configsTime, and passes on the differences.
func (r *run) compareConfigs(ctx context.Context, q *configQueue, from, to *registry, apply func([]configChange) error) error {
	for began := time.Now(); len(q.names) > 0 && time.Since(began) < configsTime; {
		some := q.names[:min(len(q.names), stepsAtOnce)]
		found := make([]configChange, len(some))
		refusals := make([]error, len(some))
		err := parallel.UntilError(ctx, readsAtOnce, some, func(ctx context.Context, i int, name configName) (err error) {
			found[i], err = compareConfig(ctx, from, to, name, to == r.target)
			if failureOf(err).reason != mirror.SchemaRefused {
				return err
			}
			if !name.guess { // a login need not have permissions for a guess
				refusals[i] = err
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("compare configs: %w", err)
		}
		var changes []configChange
		for i, c := range found {
			if writes, resets := c.has.Change(c.want); !writes && !resets {
				delete(q.tried, some[i].subject)
			} else if !reflect.DeepEqual(q.tried[c.subject], c) {
				changes = append(changes, c)
			}
		}
		if err := apply(changes); err != nil {
			return err
		}
		if err := cmp.Or(refusals...); err != nil { // one subject must not block the queue
			r.failures = append(r.failures, fmt.Errorf("compare configs: %w", err))
		}
		q.names = q.names[len(some):]
	}
	return nil
}

// compareConfig keeps the other settings of a registry unless it follows, because the target may have dropped them.
func compareConfig(ctx context.Context, from, to *registry, name configName, follows bool) (configChange, error) {
	want, err := from.config(ctx, name.subject)
	if err != nil || len(want) == 0 && (!follows || name.subject == "") {
		return configChange{}, err
	}
	has, err := to.config(ctx, name.subject)
	if err != nil || name.guess && want["alias"] == nil && has["alias"] == nil {
		return configChange{}, err
	}
	if follows {
		return configChange{name.subject, has, want}, nil
	}
	merged := maps.Clone(has)
	for _, setting := range want.Beyond(has) {
		merged[setting] = want[setting]
	}
	return configChange{name.subject, has, merged}, nil
}

func (r *run) setConfigs(ctx context.Context, to *registry, changes []configChange, verb string) error {
	q := &r.memory.configs
	if q.tried == nil {
		q.tried = map[string]configChange{}
	}
	var done []string
	defer func() { r.audit(verb+"-schema-compatibility", done...) }()
	for _, c := range changes {
		has, err := to.setConfig(ctx, c)
		if failureOf(err).reason == mirror.SchemaRefused {
			r.failures = append(r.failures, fmt.Errorf("set a config: %w", err))
			continue
		}
		if err != nil {
			return fmt.Errorf("set a config: %w", err)
		}
		if lost := c.want.Beyond(has); len(lost) > 0 && to == r.source {
			r.failures = append(r.failures, fail(mirror.SchemaRefused, "the source registry has not kept the config %.300s of '%.200s'. After the "+
				"failback, the target follows the source", brief.Quoted(lost), c.subject))
		}
		done = append(done, c.subject)
		q.tried[c.subject] = configChange{c.subject, has, c.want}
	}
	return nil
}
