package schemas

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// lastSyncMax is how long the target stays closed after a failover, to get the last schemas of the source first.
const lastSyncMax = 2 * time.Second

// run is one sync.
type run struct {
	*Syncer
	situation
	at             time.Time
	source, target *registry
	listed         time.Duration
	failures       []error // that have not ended the run
}

func (s *Syncer) newRun() *run {
	at := s.Broker.Now()
	now := s.look(s.Broker.Metadata.Image())
	return &run{Syncer: s, situation: now, at: at, source: s.connect(now.set.Source), target: s.connect(now.set.Target)}
}

func (r *run) close() {
	r.source.close()
	r.target.close()
}

func (r *run) stored() meta.SchemaSync { return stateOf(r.Broker.Metadata.Image().Links[r.Link]) }

func (r *run) sync(ctx context.Context) error {
	if r.restored { // the original may still use both registries, or its topics have moved since the backup
		return fail(mirror.Misconfiguration, "the link changes no registry: %s", meta.RestoreWaits)
	}
	if !r.set.Enabled {
		return errors.Join(r.restoreModes(ctx, r.target), r.restoreModes(ctx, r.source))
	}
	if err := r.enter(ctx, r.state); err != nil {
		return err
	}
	if err := r.restoreModes(ctx, r.target); err != nil {
		if r.state.Phase != merge.Opening { // one subject must not keep all others closed, nor the source's in the mode IMPORT
			return errors.Join(err, r.restoreModes(ctx, r.source))
		}
		r.failures = append(r.failures, err)
	}
	switch r.state.Phase {
	case merge.Opening:
		return r.open(ctx)
	case merge.Open:
		return r.exchange(ctx)
	case merge.Closing:
		return r.becomeStandby(ctx)
	}
	return r.follow(ctx)
}

// enter stores a state. Another phase than that of the run starts the next run.
func (r *run) enter(ctx context.Context, s merge.State) error {
	err := r.store(ctx, func(rec *meta.SchemaSync) { rec.Phase, rec.Alone, rec.Returns = string(s.Phase), s.Alone, s.Returns })
	if err == nil && s.Phase != r.state.Phase {
		r.Poke()
	}
	return err
}

func (r *run) read(ctx context.Context, from *registry) (merge.Catalog, error) {
	began := r.Broker.Now()
	c, err := from.list(ctx)
	if err == nil {
		r.listed += r.Broker.Now().Sub(began)
	}
	return c, err
}

// readSource also stores the highest IDs, for a failover at a time when the target lacks them.
func (r *run) readSource(ctx context.Context) (merge.Catalog, error) {
	if err := r.restoreModes(ctx, r.source); err != nil {
		return merge.Catalog{}, err
	}
	c, err := r.read(ctx, r.source)
	if err != nil {
		return c, err
	}
	if err := r.noteTopics(ctx, c); err != nil {
		r.failures = append(r.failures, err)
	}
	return c, r.store(ctx, func(rec *meta.SchemaSync) { rec.Highest = c.Highest() })
}

// readTarget returns the content of the target, and which contexts of both registries are in the mode IMPORT there.
func (r *run) readTarget(ctx context.Context) (c merge.Catalog, importing map[string]bool, err error) {
	if c, err = r.read(ctx, r.target); err != nil {
		return c, nil, err
	}
	if err := r.target.checkImports(ctx); err != nil {
		return c, nil, err
	}
	importing = map[string]bool{}
	for _, prefix := range merge.Contexts(c.Highest(), r.stored().Highest) {
		mode, err := r.target.mode(ctx, prefix)
		if err != nil {
			return c, nil, err
		}
		importing[prefix] = mode == modeImport
	}
	return c, importing, nil
}

// follow keeps the target equal to the source.
func (r *run) follow(ctx context.Context) error {
	if r.paused {
		return r.restoreModes(ctx, r.source)
	}
	from, err := r.readSource(ctx)
	if err != nil {
		return err
	}
	to, importing, err := r.readTarget(ctx)
	if err != nil {
		return err
	}
	for _, prefix := range slices.Sorted(maps.Keys(importing)) {
		if !importing[prefix] && to.Uses(prefix) {
			return fail(mirror.RegistryUnsuitable, "the target registry has schemas and is not in the mode IMPORT, so applications may be using it. "+
				"Check %s. If it is the standby, send it PUT %s?force=true with {\"mode\":\"IMPORT\"}", r.target.Key("url"), pathOf("/mode", prefix))
		}
	}
	if err := r.lock(ctx, importing); err != nil {
		return err
	}
	steps, err := r.copyToTarget(ctx, from, to, merge.Follow, importing)
	if err != nil {
		return err
	}
	return r.followConfigs(ctx, from, to, steps)
}

// lock gives all contexts of the target the mode IMPORT.
func (r *run) lock(ctx context.Context, importing map[string]bool) error {
	if err := r.knownUnsuitable(r.target); err != nil {
		return err
	}
	for _, prefix := range slices.Sorted(maps.Keys(importing)) {
		if importing[prefix] {
			continue
		}
		before, _ := r.source.mode(ctx, prefix) // the login of the source may not be allowed to ask
		if err := r.target.setMode(ctx, prefix, modeImport); err != nil {
			return fmt.Errorf("set the mode IMPORT: %w", err)
		}
		r.audit("close-schema-registry", prefix)
		if after, _ := r.source.mode(ctx, prefix); after == modeImport && before != modeImport {
			err := fail(mirror.RegistryUnsuitable, "%s and %s lead to the same registry. The target must be another one", r.source.Key("url"),
				r.target.Key("url"))
			r.memory.unsuitable[r.target.Side] = refusal{err: err}
			return errors.Join(err, r.unlock(ctx, map[string]bool{prefix: true}))
		}
		importing[prefix] = true
	}
	return nil
}

func (r *run) unlock(ctx context.Context, importing map[string]bool) error {
	for _, prefix := range slices.Sorted(maps.Keys(importing)) {
		if !importing[prefix] {
			continue
		}
		if err := r.target.setMode(ctx, prefix, modeReadWrite); err != nil {
			return fmt.Errorf("set the mode READWRITE: %w", err)
		}
		r.audit("open-schema-registry", prefix)
	}
	return nil
}

// copyToTarget gives the target the schemas of the source, and returns its steps.
func (r *run) copyToTarget(ctx context.Context, from, to merge.Catalog, flow merge.Flow, importing map[string]bool) ([]merge.Step, error) {
	found, err := r.conflicts(ctx, from, to, r.target)
	if err != nil {
		return nil, err
	}
	ids := map[merge.ID]bool{}
	for _, d := range found {
		ids[d.From.Schema()] = true
	}
	if len(found) > 0 {
		r.failures = append(r.failures, conflictError(found, r.source, r.target))
	}
	w := &writer{run: r, from: r.source, to: r.target, importing: importing, verb: "sync"}
	steps := merge.Steps(from, to, flow, ids)
	if err = w.write(ctx, steps); err == nil {
		err = r.verify(ctx, from, to, steps)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.info.Missing = new(w.missing + len(found))
	if err == nil && *r.info.Missing == 0 {
		r.info.SyncedAt = r.at
	}
	return steps, err
}

// conflicts returns the IDs that mean different schemas. judge is the registry with the content to.
func (r *run) conflicts(ctx context.Context, from, to merge.Catalog, judge *registry) (found []merge.Doubt, _ error) {
	for _, d := range merge.Doubts(from, to) {
		key := sha256.Sum256(fmt.Appendf(nil, "%d %s%s", len(d.From.Text), d.From.Text, d.To.Text))
		r.mu.Lock()
		same, known := r.verdicts[key]
		r.mu.Unlock()
		if !known && !d.Certain {
			var err error
			if same, err = judge.sameText(ctx, d.To, d.From.Text); err != nil {
				return nil, err
			}
			r.mu.Lock()
			if r.verdicts == nil || len(r.verdicts) > 2*versionsMax {
				r.verdicts = map[[32]byte]bool{}
			}
			r.verdicts[key] = same
			r.mu.Unlock()
		}
		if d.Certain || !same {
			found = append(found, d)
		}
	}
	return found, nil
}

func conflictError(found []merge.Doubt, from, to *registry) error {
	d, more := found[0], ""
	if len(found) > 1 {
		more = fmt.Sprintf(" So do %d more IDs.", len(found)-1)
	}
	return fail(mirror.SchemaIDConflict, "ID %d means two schemas: version %d of '%.200s' in the %s registry, and version %d of '%.200s' in the %s "+
		"registry.%s Delete one of them permanently, if you can do without its records", d.From.ID, d.From.Number, d.From.Subject, from.Side,
		d.To.Number, d.To.Subject, to.Side, more)
}

// open reserves IDs, and lets applications register schemas in the target.
func (r *run) open(ctx context.Context) error {
	to, importing, err := r.readTarget(ctx)
	if err != nil {
		return err
	}
	if !r.memory.triedSource && !r.paused && importing[""] {
		r.memory.triedSource = true
		bounded, cancel := context.WithTimeout(ctx, lastSyncMax)
		from, err := r.readSource(bounded)
		if err == nil {
			_, _ = r.copyToTarget(bounded, from, to, merge.Follow, importing) // the next phase copies the rest, and shows the errors
		}
		cancel()
		if err == nil {
			return errors.Join(r.restoreModes(ctx, r.target), r.open(ctx))
		}
	}
	w := &writer{run: r, to: r.target, importing: importing, verb: "sync"}
	if err := w.write(ctx, merge.Reserve(to, r.stored().Highest)); err != nil {
		return err
	}
	if err := r.unlock(ctx, importing); err != nil {
		return err
	}
	next := r.state
	next.Phase = merge.Open
	return r.enter(ctx, next)
}

// exchange works while both registries accept schemas. The target still gets those of the source, whose records may be here already.
func (r *run) exchange(ctx context.Context) error {
	here, importing, err := r.readTarget(ctx)
	if err != nil {
		return errors.Join(err, r.restoreModes(ctx, r.source))
	}
	if slices.Contains(slices.Collect(maps.Values(importing)), true) { // a request of an earlier phase has arrived late, or the URL is new
		r.memory.triedSource = true
		return r.open(ctx)
	}
	if steps := merge.Reserve(here, r.stored().Highest); len(steps) > 0 && !here.HasReservation() { // it is new, or has lost its data
		err := (&writer{run: r, to: r.target, verb: "sync"}).write(ctx, steps)
		if err == nil {
			here, err = r.read(ctx, r.target)
		}
		if err != nil {
			return errors.Join(err, r.restoreModes(ctx, r.source))
		}
	}
	if r.paused && !r.state.Returns {
		return r.restoreModes(ctx, r.source)
	}
	there, err := r.readSource(ctx)
	if r.left && !r.state.Returns && isGone(err) && len(r.stored().Borrowed) == 0 {
		return nil // it has failed together with its site
	}
	if err != nil {
		return err
	}
	if r.state.Returns {
		if wrote, err := r.giveBack(ctx, here, there); err != nil || wrote {
			return err
		}
	}
	_, err = r.copyToTarget(ctx, there, here, merge.Add, nil)
	return err
}

// becomeStandby closes the target first, so that the source gets all that was ever registered there.
func (r *run) becomeStandby(ctx context.Context) error {
	there, err := r.readSource(ctx)
	if err != nil {
		return err
	}
	_, importing, err := r.readTarget(ctx)
	if err == nil {
		err = r.lock(ctx, importing)
	}
	if err != nil {
		return err
	}
	if r.state.Returns {
		here, err := r.read(ctx, r.target)
		var wrote bool
		if err == nil {
			wrote, err = r.giveBack(ctx, here, there)
		}
		// The failback has waited for the schemas of its records. What the source refuses of the rest must not end the protection.
		if err != nil && !slices.Contains([]mirror.Reason{mirror.SchemaIDConflict, mirror.SchemaRefused, mirror.RegistryUnsuitable}, failureOf(err).reason) {
			return err
		}
		if err := errors.Join(append(r.failures, err)...); err != nil {
			r.Broker.Logger.Warn("the source registry has not taken the last changes of the target", "link", r.Name, "error", err)
		}
		if err == nil && len(r.memory.configs.names) > 0 { // the next runs return more configs. New schemas do not wait for that
			if !wrote {
				_, err = r.copyToTarget(ctx, there, here, merge.Add, importing)
			}
			return err
		}
	}
	return r.enter(ctx, merge.State{})
}

// audit notes a change of a registry. The default context has no name.
func (r *run) audit(verb string, subjects ...string) {
	if r.Broker.Audit != nil && len(subjects) > 0 {
		subjects = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(subjects))), func(name string) bool { return name == "" })
		r.Broker.Audit(event.AuditEntry{Verb: verb, Link: r.Name, Subjects: subjects})
	}
}
