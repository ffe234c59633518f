package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The standby of a pair can become live without this cluster: by a release, or by a switch that a restored backup does not know. And another
// hawser can take it over. This file notices that, and ends the pair for good. Its pushes then end without a request to that Kafka (rule B6).

var errLockLost = errcode.New(mirror.BrokerUnavailable, "a lock on the standby is gone, so hawser first looks for other producers")

func (r *standby) pairHasEnded() bool { return stored.PairEnd(r.pairLink()) != "" }

// watchPair returns an error unless this cluster is still in charge of the standby. The jobs have not opened their topics.
func (r *standby) watchPair(ctx context.Context, img *meta.Image, jobs []*job) error {
	now, name := r.broker.Now().Round(0), r.undoName(img) // the monotonic clock stops with a suspended machine
	onlyOpens := !slices.ContainsFunc(recordsOf(jobs), func(p *meta.Push) bool { return !stored.Handed(p) || !stored.MayOpen(img, p) })
	discards := slices.ContainsFunc(jobs, func(j *job) bool { return j.stage() == pushplan.Canceling && j.Merged().Discards })
	if name == "" || onlyOpens || now.Sub(r.watchedAt) < undo.WatchEvery && !discards {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, watchMax)
	defer cancel()
	target, err := r.leader.Connect(logins.Login{Name: jobs[0].Login})
	if err != nil {
		return err
	}
	found, err := target.Describe(ctx, []string{undo.Marker(name)})
	if err != nil {
		return err
	}
	marker, wasAway := found[undo.Marker(name)].Exists, now.Sub(r.watchedAt) >= fence.AwayAfter
	if marker || wasAway {
		authority, err := undo.ReadAuthority(ctx, target)
		if err != nil {
			return err
		}
		// Without a lock, the credentials of a release may be unable to create more than the marker.
		if authority.Releases(name, marker) || marker && !slices.ContainsFunc(recordsOf(jobs), footprint.Locks) {
			return cmp.Or(r.EndPair(ctx, true), errUnlocked)
		}
		if own := r.fences.View(img).Pair(); own != nil && authority.StatedCount(name) > own.Count {
			return cmp.Or(r.EndPair(ctx, false), errUnlocked)
		}
	}
	deletes := slices.ContainsFunc(jobs, func(j *job) bool { return j.stage() == pushplan.Canceling })
	if (wasAway || deletes) && r.isOverruled(ctx, target, img) {
		return cmp.Or(r.EndPair(ctx, marker), errUnlocked)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watchedAt = now
	return nil
}

// isOverruled reads the undo. One that has no leader must not stop a failover, so an error counts as no. The keeper compares the same before it
// writes to the undo, and no lock is set again until it can be read.
func (r *standby) isOverruled(ctx context.Context, target source.Target, img *meta.Image) bool {
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	other, _ := r.overruling(ctx, target, r.undoName(img))
	return other != nil
}

// heedPair gets the ACLs from which the keeper is about to repair the locks. A topic whose lock has just gone gets the same look as after an
// absence, because a producer may have begun to use it.
func (r *standby) heedPair(ctx context.Context, img *meta.Image, seen undo.Authority) (err error) {
	if name := r.undoName(img); name != "" && seen.Releases(name, false) && !plant.On("release-unseen") {
		return cmp.Or(r.EndPair(ctx, true), errUnlocked)
	}
	exists := aclplan.ACLSet(seen.ACLs, true)
	for _, j := range r.locking(img) {
		keepsLock := stored.Running(j.Push) && !stored.AwaitsCommand(j.Push) && !j.stage().HoldsCommits()
		if seen.Refusal == nil && keepsLock && !j.live.lockLost && len(footprint.Gone(j.Push, exists)) > 0 {
			j.live.lockLost, j.live.watchedAt = true, r.broker.Now().Add(-fence.AwayAfter)
			err = errLockLost
		}
	}
	return err
}

// stillStandBy returns those of some pushes without their locks whose topics have not opened, as this broker has watched, or as the undo says.
func (r *standby) stillStandBy(ctx context.Context, target source.Target, jobs []*job) (map[*job]bool, error) {
	img := r.broker.Metadata.Image()
	own := r.fences.View(img).Pair()
	if own == nil {
		return nil, nil
	}
	var u undo.Undo
	if slices.ContainsFunc(jobs, func(j *job) bool { return !j.live.lockLost }) {
		var err error
		if u, err = undo.Read(ctx, target, r.undoName(img)); err != nil && !undo.Refused(err) {
			return nil, err
		}
	}
	standBy := map[*job]bool{}
	for _, j := range jobs {
		_, isListed := u.Topics[j.Target.Name]
		standBy[j] = j.live.lockLost || isListed && u.Pair != nil && *u.Pair == *own
	}
	return standBy, nil
}

// EndPair implements fence.Pushes.
func (r *standby) EndPair(ctx context.Context, released bool) error {
	if r.pairHasEnded() {
		return nil
	}
	if err := r.storeEnd(ctx, released); err != nil {
		return err
	}
	return r.discardPushes(ctx) // at once, because the leaders go on writing until then
}

func (r *tracker) storeEnd(ctx context.Context, released bool) error {
	if img := r.broker.Metadata.Image(); stored.PairEnd(r.ownerOfPair(img)) != "" {
		return nil
	}
	if err := r.changePair(ctx, func(p *meta.Pair) { p.EndedMs, p.Released = r.broker.Now().UnixMilli(), released }); err != nil {
		return err
	}
	r.broker.Logger.Warn("the standby was released or taken over, so this cluster changes nothing there", "link", r.name, "released", released)
	verb := "standby-left"
	if released {
		verb = "source-released"
	}
	if link := r.ownerOfPair(r.broker.Metadata.Image()); link != nil && r.broker.Audit != nil {
		r.broker.Audit(event.AuditEntry{Verb: verb, Link: link.Name})
	}
	return nil
}

// discardPushes ends the pushes of a pair that has ended. What they have left on the standby is no longer theirs to remove.
func (r *standby) discardPushes(ctx context.Context) error {
	return r.interject(ctx, pushplan.OnDiscarded, r.locking(r.broker.Metadata.Image()), func(_ *job, rec *meta.Push) {
		rec.Target.Lock, rec.Target.Changed, rec.Error, rec.ErrorText = nil, nil, "", ""
	})
}

// leaveStandby is the step of a pair that has ended.
func (r *Runner) leaveStandby(ctx context.Context) (rest time.Duration) {
	if err := r.standby.discardPushes(ctx); err != nil {
		return retryAfter
	}
	r.tidy(ctx)
	return restFollowed
}

// addPairState adds what the status must say of the undo of a pair.
func (r *Runner) addPairState(img *meta.Image, s *moveplan.TargetState) {
	link := stored.PairOver(img, r.id)
	if why := stored.PairEnd(link); why != "" {
		s.Problem, s.OnlyACLsFail = mirror.Problem{Code: string(mirror.TargetMayBeLive), Text: why}, false
	} else if why := r.Standby().NoUndo; link != nil && why != "" && !s.IsDown() && len(r.fences.View(img).Locking()) > 0 {
		s.AccessWarnings = append(slices.Clip(s.AccessWarnings), "The undo on the standby cannot be written, so 'hawser link release' may not open "+
			"it if hawser is lost: "+why+".")
	}
}
