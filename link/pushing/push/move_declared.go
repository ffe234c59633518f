package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A topic that the owner of the target has created gets temporary configs, and no others (rule F28).

// ownConfigs returns the configs from which those for the copy follow.
func (j *job) ownConfigs(t pushplan.Target) map[string]string {
	if t.Configs != nil && j.live != nil && len(j.live.keptConfigs) > 0 {
		own, lasting := maps.Clone(j.topic.Configs), j.lastingConfigs(t)
		for _, name := range j.live.keptConfigs {
			own = with(own, name, lasting[name])
		}
		return own
	}
	if !j.Merged().Declared || t.Configs == nil {
		return j.topic.Configs
	}
	return moveplan.KeepingMore(j.topic.Configs, j.lastingConfigs(t))
}

// inherits reports whether a declared topic gets a value back by the removal of its override.
func (j *job) inherits(t pushplan.Target, name, value string) bool {
	return j.Merged().Declared && moveplan.FollowsOriginal(name) && footprint.ConfigsOf(j.Push).Lasting(t, name) == meta.ChangedConfig{Value: value}
}

// definitionError stops a declared topic before its promotion.
type definitionError struct{ error }

func (e definitionError) Unwrap() error { return e.error }

// checkDefinition compares a declared topic with its original again, because both can change.
func (r *shaper) checkDefinition(ctx context.Context, target source.Target, j *job, t pushplan.Target) error {
	if !j.Merged().Declared || t.Configs == nil {
		return nil
	}
	original := r.originalOf(j.topic)
	if err := r.handBack(ctx, target, j, t, original.Needs(j.lastingConfigs(t))); err != nil {
		return err
	}
	lasting := j.lasting(t)
	if why := r.moveTerms().refuseDefinition(j.Target.Name, original.Needs(lasting.Configs)); why != "" {
		return definitionError{errcode.New(mirror.InvalidRequest, why)}
	}
	var notes []string
	if differences := original.Differences(lasting); len(differences) > 0 {
		notes = []string{keepsDefinition + strings.Join(differences, " ")}
	}
	updated := func(warnings []string) []string {
		return slices.DeleteFunc(withNew(warnings, notes), func(text string) bool { return isAboutDefinition(text) && !slices.Contains(notes, text) })
	}
	if slices.Equal(updated(j.Warnings), j.Warnings) {
		return nil
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.Warnings = updated(rec.Warnings) })
}

// handBack forgets the temporary values that are no longer in effect. Otherwise, the owner could not choose an equal one, such as retention.ms=-1.
// One that is in effect stays for good if the definition needs exactly that, because nothing would show its correction.
func (r *shaper) handBack(ctx context.Context, target source.Target, j *job, t pushplan.Target, needs map[string]string) error {
	done, terms := map[string]*string{}, r.moveTerms()
	var notes []string
	for name, value := range footprint.ConfigsOf(j.Push).Restored(t) {
		need, isNeeded := needs[name]
		isNeeded = isNeeded && terms.refuseDefinition(j.Target.Name, map[string]string{name: need}) != ""
		isOver := j.Merged().Settled && moveplan.FollowsOriginal(name) && !r.fences.DoubtsConfigs(j.Target.Name)
		switch {
		case footprint.Has(t, name, value) && (isNeeded || isOver):
			done[name] = value
		case isNeeded && footprint.Has(t, name, &need):
			done[name] = &need
			notes = append(notes, fmt.Sprintf("The topic keeps %s=%s, which the source has now. Put that into its definition on the target.", name, need))
		}
	}
	if len(done) == 0 {
		return nil
	}
	if shown, err := target.Settled(ctx, topicChanges{j.Target.Name: done}, nil); !shown {
		return err
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.Warnings = withNew(rec.Warnings, notes)
		forgetChanged(rec, done)
	})
}

// errDeclaredFillers keeps the lock of a declared topic whose copy has ended early (rule F12).
var errDeclaredFillers = errcode.New(mirror.InvalidRequest, "the incomplete copy on the target has fillers, so it stays locked. Hawser does not delete "+
	"a topic that it has not created. Delete it there, and create it again. If a tool manages its configs, pause that tool during the copy")

// mayDelete reports whether the target's topic is hawser's own.
func mayDelete(rec *meta.Push) bool { return rec.Target.Created && !rec.Merged().Declared }
