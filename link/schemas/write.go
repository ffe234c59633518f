package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

const (
	// stepsAtOnce share a write of metadata and an entry of the audit log.
	stepsAtOnce = 50
	// refusalsMax ends a run, because the registry probably refuses everything. The next run leaves those out for refusalTime.
	refusalsMax = 100
	refusalTime = 15 * time.Second
	// unsuitableTime is how long a registry that has ignored an ID is left alone, unless the configs change.
	unsuitableTime = time.Hour
	// undoMax is how long a run that was ended tries to restore a mode itself.
	undoMax = time.Second
)

type refusalKey struct {
	side   string
	place  merge.Place
	delete bool
}

type refusal struct {
	err error
	at  time.Time // zero: it never expires
}

func (r *run) knownUnsuitable(to *registry) error {
	if known := r.memory.unsuitable[to.Side]; known.at.IsZero() || r.at.Sub(known.at) < unsuitableTime {
		return known.err
	}
	return nil
}

// writer takes the steps of a plan.
type writer struct {
	*run
	from, to  *registry
	importing map[string]bool // contexts in the mode IMPORT. In the others, each subject gets it for a moment
	verb      string          // begins those of the audit log

	missing  int // versions that are not registered yet
	refusals int
}

func (w *writer) write(ctx context.Context, steps []merge.Step) error {
	for _, s := range steps {
		if isCopy(s) {
			w.missing++
		}
	}
	if len(steps) == 0 {
		return nil
	}
	if err := w.knownUnsuitable(w.to); err != nil {
		return err
	}
	maps.DeleteFunc(w.memory.refused, func(_ refusalKey, old refusal) bool { return w.at.Sub(old.at) > refusalTime })
	steps = slices.DeleteFunc(slices.Clone(steps), func(s merge.Step) bool {
		old, recent := w.memory.refused[w.keyOf(s)]
		if recent {
			w.failures = append(w.failures, old.err)
		}
		return recent
	})
	for some := range slices.Chunk(steps, stepsAtOnce) {
		if err := w.writeSome(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

func isCopy(s merge.Step) bool { return !s.Delete && !merge.IsReserved(s.Subject) }

func (w *writer) keyOf(s merge.Step) refusalKey { return refusalKey{w.to.Side, s.Place(), s.Delete} }

func (w *writer) borrows(s merge.Step) bool { return !s.Delete && !w.importing[s.Schema().Context] }

// writeSome stores which modes it changes before it does, so that any broker can restore them.
func (w *writer) writeSome(ctx context.Context, steps []merge.Step) error {
	var borrowed []meta.BorrowedSubject
	for _, s := range steps {
		if w.borrows(s) {
			borrowed = append(borrowed, meta.BorrowedSubject{Subject: s.Subject, OnSource: w.to == w.source})
		}
	}
	borrowed = slices.Compact(borrowed)
	err := parallel.UntilError(ctx, readsAtOnce, borrowed, func(ctx context.Context, i int, b meta.BorrowedSubject) (err error) {
		borrowed[i].Mode, err = w.to.mode(ctx, b.Subject)
		return err
	})
	if err == nil && len(borrowed) > 0 {
		err = w.store(ctx, func(rec *meta.SchemaSync) { rec.Borrowed = slices.Concat(rec.Borrowed, borrowed) })
	}
	if err != nil {
		return err
	}
	done := map[bool][]string{}
	defer func() {
		w.audit(w.verb+"-schemas", done[false]...)
		w.audit(w.verb+"-delete-schemas", done[true]...)
	}()
	for _, s := range steps {
		var did bool
		if s.Delete {
			did, err = w.delete(ctx, s)
		} else {
			did, err = w.register(ctx, s, borrowed)
		}
		if did {
			done[s.Delete] = append(done[s.Delete], s.Subject)
		}
		if err = w.judge(s, err); err != nil {
			break
		}
	}
	if len(borrowed) == 0 || errors.As(err, new(unrestored)) {
		return err
	}
	return cmp.Or(err, w.forgetModes(ctx, borrowed))
}

// unrestored is an error after which a subject may be in the mode IMPORT.
type unrestored struct{ error }

func (e unrestored) Unwrap() error { return e.error }

// judge notes the error of a step that concerns only its version, and returns any other.
func (w *writer) judge(s merge.Step, err error) error {
	if err == nil {
		return nil
	}
	action := "register"
	if s.Delete {
		action = "delete"
	}
	f := failureOf(err)
	if f.reason == mirror.RegistryUnsuitable {
		return err
	}
	err = fmt.Errorf("%s %v: %w", action, s.Version, err)
	// Nothing is imported without the reservation before it.
	if errors.As(err, new(unrestored)) || f.reason != mirror.SchemaRefused && f.status != http.StatusInternalServerError ||
		merge.IsReserved(s.Subject) && !s.Delete {
		return err
	}
	w.memory.refused[w.keyOf(s)] = refusal{err, w.at}
	w.refusals++
	if w.refusals > refusalsMax {
		return err
	}
	w.failures = append(w.failures, err)
	return nil
}

// delete asks the other registry first. A list can miss a version if it changes between two pages, and the version then looks deleted.
func (w *writer) delete(ctx context.Context, s merge.Step) (bool, error) {
	if s.Was != 0 {
		if live, err := w.from.has(ctx, versionPath(merge.Place{Subject: s.Subject, Number: s.Was})); live || err != nil {
			return false, err
		}
	}
	err := w.to.do(ctx, http.MethodDelete, versionPath(s.Place()), nil, nil)
	return err == nil, ignoreNotFound(err)
}

// register imports a version. If its context is writable, only its subject refuses producers, and only for a few requests.
func (w *writer) register(ctx context.Context, s merge.Step, borrowed []meta.BorrowedSubject) (did bool, err error) {
	if !w.borrows(s) {
		return w.importVersion(ctx, s)
	}
	before := borrowed[slices.IndexFunc(borrowed, func(b meta.BorrowedSubject) bool { return b.Subject == s.Subject })].Mode
	if err = w.to.setMode(ctx, s.Subject, modeImport); err != nil && failureOf(err).reason != mirror.RegistryUnavailable {
		return false, err
	}
	var taken bool
	if err == nil {
		taken, err = w.to.has(ctx, versionPath(s.Place()), sr.ShowDeleted)
	}
	if taken { // an import could overwrite it
		err = fail(mirror.RegistryUnavailable, "a producer has just taken this version in the %s registry. The next run chooses another", w.to.Side)
	}
	if err == nil {
		did, err = w.importVersion(ctx, s)
	}
	undoing := ctx
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		undoing, cancel = context.WithTimeout(context.WithoutCancel(ctx), undoMax)
		defer cancel()
	}
	if failed := w.to.restoreMode(undoing, s.Subject, before); failed != nil {
		return did, unrestored{cmp.Or(err, failed)}
	}
	return did, err
}

// importVersion compares the ID in the response, because a registry can answer a conflict with the ID of another schema.
func (w *writer) importVersion(ctx context.Context, s merge.Step) (bool, error) {
	id, err := w.to.register(ctx, s.Version)
	switch {
	case err != nil:
		return false, err
	case id == s.ID && isCopy(s):
		w.missing--
	case id == s.ID:
	case isCopy(s):
		return false, fail(mirror.SchemaRefused, "the %s registry has answered with ID %d. It may be unable to give one schema two IDs. "+
			"Do not delete an ID that records use. Their consumers must use the %s registry until those records have expired", w.to.Side, id, w.from.Side)
	default:
		return false, w.giveUp(ctx, s, id)
	}
	return true, nil
}

// giveUp leaves a registry as it was found. The reservation comes first, so it is the only schema that has got a wrong ID.
func (w *writer) giveUp(ctx context.Context, s merge.Step, id int) error {
	err := w.to.ignoresIDs(fmt.Sprintf("it was asked for ID %d, and has assigned %d", s.ID, id))
	w.memory.unsuitable[w.to.Side] = refusal{err, w.at}
	path := pathOf("/subjects", s.Subject)
	undone := errors.Join(w.to.do(ctx, http.MethodDelete, path, nil, nil),
		w.to.do(ctx, http.MethodDelete, path, nil, nil, sr.RawParams(map[string][]string{"permanent": {"true"}})), w.unlock(ctx, w.importing))
	if undone != nil {
		w.Broker.Logger.Warn("cannot undo the test of a schema registry", "link", w.Name, "subject", s.Subject, "error", undone)
	}
	return err
}

// restoreModes undoes what an interrupted run has left in a registry.
func (r *run) restoreModes(ctx context.Context, in *registry) error {
	borrowed := slices.DeleteFunc(slices.Clone(r.stored().Borrowed), func(b meta.BorrowedSubject) bool { return b.OnSource != (in == r.source) })
	if len(borrowed) == 0 {
		return nil
	}
	err := parallel.UntilError(ctx, readsAtOnce, borrowed, func(ctx context.Context, _ int, b meta.BorrowedSubject) error {
		mode, err := in.mode(ctx, b.Subject)
		if err == nil && (mode == modeImport && b.Mode != modeImport || mode == "" && b.Mode == modeReadWrite) {
			err = in.restoreMode(ctx, b.Subject, b.Mode)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("restore the modes of subjects: %w", err)
	}
	return r.forgetModes(ctx, borrowed)
}

func (r *run) forgetModes(ctx context.Context, restored []meta.BorrowedSubject) error {
	return r.store(ctx, func(rec *meta.SchemaSync) {
		rec.Borrowed = slices.DeleteFunc(slices.Clone(rec.Borrowed), func(b meta.BorrowedSubject) bool { return slices.Contains(restored, b) })
	})
}
