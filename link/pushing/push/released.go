package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// While this cluster was down or cut off, the operator may have made the source live. Then nothing may lock it, write to it, or move its groups
// (rule F15).

const watchMax = time.Minute

var errUnlocked = errcode.New(mirror.InvalidRequest, "the source was unlocked, and may be live")

// maySteer reports whether a step may change the source.
func (r *standby) maySteer(ctx context.Context) bool {
	img, s := r.broker.Metadata.Image(), &r.standbyState
	jobs := where(r.locking(img), func(j *job) bool { return j.stage().After(pushplan.OnReleased) != "" })
	var err error
	switch {
	case r.pairHasEnded():
		return false
	case len(r.locking(img)) == 0:
		r.mu.Lock()
		*s = standbyState{}
		r.mu.Unlock()
	case len(jobs) == 0 || stored.StepOf(img, r.id) == pushplan.StepOpening || plant.On("release-unseen"):
	case jobs[0].policy().Final:
		err = r.watchPair(ctx, img, jobs)
	case stored.Released(img, r.id):
		err = r.endReleased(ctx, jobs)
	case r.broker.Now().Sub(s.watchedAt) >= undo.WatchEvery:
		err = r.watch(ctx, img, jobs)
	}
	for _, j := range jobs {
		r.failed(ctx, j, err)
	}
	return err == nil
}

// watch returns an error unless the source is still a standby.
func (r *standby) watch(ctx context.Context, img *meta.Image, jobs []*job) error {
	ctx, cancel := context.WithTimeout(ctx, watchMax)
	defer cancel()
	s, now, name := &r.standbyState, r.broker.Now(), r.undoName(img)
	target, err := r.leader.Connect(logins.Login{Name: jobs[0].Login})
	var found map[string]pushplan.Target
	if err == nil && name != "" {
		found, err = target.Describe(ctx, []string{undo.Marker(name)})
	}
	seen := signs{marker: found[undo.Marker(name)].Exists}
	if err == nil && (seen.marker || now.Sub(s.watchedAt) >= fence.AwayAfter) {
		err = seen.read(ctx, img, target, name, jobs, r.fences.Predates)
	}
	switch {
	case err != nil:
		return err
	case (seen.released() || seen.mark && !slices.ContainsFunc(recordsOf(jobs), stored.Running)) && stored.StepOf(img, r.id).Open():
		return cmp.Or(r.storeReleased(ctx, jobs), errUnlocked)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	overruled := r.overruled(img)
	running := slices.ContainsFunc(recordsOf(jobs), stored.Running)
	s.falseMarker = seen.marker && (s.falseMarker || overruled)
	// Without a lock, the credentials of a release may be unable to create more than the marker.
	doubt := seen.unlocked || seen.marker && !seen.locks && !s.falseMarker
	if running && (seen.mark || doubt && !overruled) {
		if overruled || s.heldAt.IsZero() {
			s.heldAt = now
		}
		return errUnlocked
	}
	s.watchedAt = now
	s.heldAt = time.Time{}
	return nil
}

// Heed implements fence.Pushes (rule F19). Failbacks end when watch finds them unlocked.
func (r *standby) Heed(ctx context.Context, target source.Target, seen undo.Authority, gone bool) error {
	img := r.broker.Metadata.Image()
	if r.pairLink() != nil {
		return r.heedPair(ctx, img, seen)
	}
	if link := img.Links[r.id]; link != nil {
		if err := r.heedSource(ctx, target, link); err != nil {
			return err
		}
	}
	step, name := stored.StepOf(img, r.id), r.undoName(img)
	switch marked, copies := seen.Releases(name, false), len(r.locking(img)) > 0; {
	case !step.Open() || step == pushplan.StepOpening || stored.Released(img, r.id) || plant.On("release-unseen"):
		return nil
	case marked && copies:
		return errUnlocked
	case marked:
		return cmp.Or(r.storeReleased(ctx, nil), errUnlocked)
	case !gone || copies || name == "":
		return nil
	}
	// A tool may have deleted the marks. An application can create the marker, but cannot remove the ACLs of the undo (rule F18).
	found, err := target.Describe(ctx, []string{undo.Marker(name), name})
	switch {
	case err != nil || !found[undo.Marker(name)].Exists:
		return err
	case found[name].Exists || seen.Names(name):
		return fence.ErrHeld
	}
	return cmp.Or(r.storeReleased(ctx, nil), errUnlocked)
}

// spareReleasedKeys keeps failbacks that open their source from overwriting what its producers have written since a release.
func (r *standby) spareReleasedKeys(ctx context.Context, target source.Target, jobs []*job) error {
	jobs = where(jobs, func(j *job) bool { return j.Merged().LiveWins && j.policy().Releasable })
	if len(jobs) == 0 {
		return nil
	}
	name := r.undoName(r.broker.Metadata.Image())
	found, err := target.Describe(ctx, []string{undo.Marker(name)})
	if err != nil || !found[undo.Marker(name)].Exists {
		return err
	}
	if authority, err := undo.ReadAuthority(ctx, target); err != nil || !authority.Releases(name, true) {
		return err
	}
	return r.amend(ctx, jobs, func(_ *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.LiveWins = false }) })
}

// overruled reports whether the operator has repeated the failback since the source was found unlocked. It needs mu.
func (r *standby) overruled(img *meta.Image) bool {
	rec, since := img.Switchovers[r.id], r.heldAt
	return !since.IsZero() && rec != nil && rec.Return != nil && rec.Return.AtMs > since.UnixMilli()
}

// signs is what a source shows of a release.
type signs struct {
	marker, dropped bool // the marker topic exists, and the undo is gone. An application may be able to cause both
	mark, unlocked  bool // the release's ACL exists, and a lock is gone. Only an administrator can cause these
	locks           bool // the failback has a lock
}

// released needs the act of an administrator (rule F18). The command line of version 0.5 creates no mark.
func (s *signs) released() bool {
	return s.mark && (s.unlocked || s.dropped) || s.marker && s.unlocked && s.dropped
}

func (s *signs) read(ctx context.Context, img *meta.Image, target source.Target, name string, jobs []*job, predates func(ms int64) bool) error {
	s.locks = slices.ContainsFunc(recordsOf(jobs), footprint.Locks)
	authority, err := undo.ReadAuthority(ctx, target)
	if err != nil {
		return err
	}
	exists := aclplan.ACLSet(authority.ACLs, true)
	s.mark = authority.Releases(name, s.marker)
	s.unlocked = slices.ContainsFunc(jobs, func(j *job) bool { return footprint.Unlocked(img, j.Push, exists) })
	if s.unlocked && authority.Refusal != nil {
		return authority.Refusal
	}
	bare := authority.Refusal == nil && name != "" &&
		slices.ContainsFunc(jobs, func(j *job) bool { return predates(j.SinceMs) && footprint.Bare(img, j.Push, exists) })
	if !s.released() && (s.mark || s.marker && s.unlocked || bare) {
		var left undo.Undo
		left, err = undo.Read(ctx, target, name)
		s.dropped = len(left.Topics) == 0
		s.unlocked = s.unlocked || bare && s.dropped && err == nil // rule F22
	}
	return err
}

// Release implements fence.Pushes. Nothing has restored the configs of the failbacks, so their cancellation does.
func (r *standby) Release(ctx context.Context, whole bool, topics []kafka.TopicID) error {
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		if rec.Failback && stored.Running(rec) && stored.StageOf(rec).After(pushplan.OnReleased) != "" && (whole || slices.Contains(topics, rec.Topic)) {
			jobs = append(jobs, r.jobOf(img, rec))
		}
	}
	defer r.link.Wake()
	err := r.interject(ctx, pushplan.OnReleased, jobs, func(_ *job, rec *meta.Push) { rec.Target.Deleted = false })
	if err != nil || !whole {
		return err
	}
	return r.noteReleased(ctx, false)
}

func (r *standby) storeReleased(ctx context.Context, jobs []*job) error {
	if err := r.noteReleased(ctx, true); err != nil {
		return err
	}
	defer r.link.Wake()
	return r.endReleased(ctx, jobs)
}

// noteReleased stores the release of the whole link. undone says that it has used the undo.
func (r *standby) noteReleased(ctx context.Context, undone bool) error {
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !stored.StepOf(img, r.id).Open() {
			return nil, nil
		}
		rec := *img.Switchovers[r.id]
		rec.ReleasedMs = r.broker.Now().UnixMilli()
		rec.Fence = false
		changes := []meta.Change{meta.PutSwitchover(rec)}
		if f := stored.LinkFence(img, r.id); f != nil && undone {
			next := *f
			next.Undo = "" // the release removes it, and its mark must not end the next failover
			changes = append(changes, meta.PutFence(&next))
		}
		return changes, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store that the source was released: %w", err))
	}
	r.broker.Logger.Warn("the source was released, so this cluster refuses writes", "link", r.name)
	if r.broker.Audit != nil {
		r.broker.Audit(event.AuditEntry{Verb: "source-released", Link: r.name})
	}
	return nil
}

// endReleased leaves the configs that the release has set. The locks are removed once more, because one may have arrived late.
func (r *standby) endReleased(ctx context.Context, jobs []*job) error {
	jobs = where(jobs, func(j *job) bool { return stored.Running(j.Push) || j.Target.Changed != nil || j.Target.Deleted })
	return r.interject(ctx, pushplan.OnReleased, jobs, func(_ *job, rec *meta.Push) {
		rec.Target.Changed = nil
		rec.Target.Deleted = false // a topic that the failback has created is live now, and must not be created again
	})
}

// copiedUntilRelease returns meta.PushDetails.Released for a run. old is the one before it, or nil.
func copiedUntilRelease(img *meta.Image, rec, old *meta.Push) (parts []meta.PushPart) {
	switch {
	case !stored.Released(img, rec.Link) && !stored.Unfenced(img.Mirrors[rec.Topic]):
		return nil
	case old == nil:
	case stored.MethodOf(old) == pushplan.DiscardWrites:
		return old.Merged().Released
	case stored.StageOf(old) == pushplan.PushFailed: // the source may have lost what was copied
		return nil
	case len(old.Parts) > 0:
		return old.Parts
	case len(old.Earlier) > 0:
		return old.Earlier
	}
	for _, entry := range cmp.Or(img.Partitions[rec.Topic], &meta.Partitions{}).List {
		parts = append(parts, meta.PushPart{Tail: kafka.NoOffset, Local: cmp.Or(entry.Stop, &meta.StopPoint{}).Offset})
	}
	return parts
}
