package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// While this cluster was away, or after the moment of its backup, a topic may have opened on the target. Then only the operator knows whose it is
// (rule F26). The standby of a pair is different as long as its undo says that it stands by. A missing lock is then the work of a tool, and hawser
// sets it again, unless another producer has written to the topic (rule B6).

// storeConfirmed remembers the locks that all brokers have just shown. One that was only stored may never have been created.
func (r *locker) storeConfirmed(ctx context.Context, jobs []*job) error {
	changed := where(jobs, func(j *job) bool {
		return stored.OfMove(j.Push) && stored.Running(j.Push) && !slices.Equal(j.Merged().Confirmed, footprint.Closers(j.Push))
	})
	if len(changed) == 0 {
		return nil
	}
	return r.amend(ctx, changed, func(j *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Confirmed = footprint.Closers(j.Push) })
	})
}

// wasAway reports whether a push must look at its target before it changes anything.
func (r *Runner) wasAway(j *job) bool {
	if !stored.OfMove(j.Push) || j.stage().Opened() || j.stage().Ended() {
		return false
	}
	if j.live.watchedAt.IsZero() && !j.live.awaits && !r.fences.Predates(j.SinceMs) {
		j.live.watchedAt = time.UnixMilli(j.SinceMs)
	}
	return r.broker.Now().Round(0).Sub(j.live.watchedAt) >= fence.AwayAfter // the monotonic clock stops with a suspended machine
}

// lookAfterAbsence reports whether a step may change the target. The sync of ACLs concerns all topics, so it waits until the locks were seen.
func (r *Runner) lookAfterAbsence(ctx context.Context) bool {
	img, byLogin := r.broker.Metadata.Image(), map[string][]*job{}
	_, isCutOff := r.link.Blocked()
	for _, rec := range stored.PushesOver(img, r.id) {
		if !stored.OfMove(rec) || stored.StageOf(rec).Ended() {
			continue
		}
		switch j := r.jobOf(img, rec); {
		case stored.AwaitsCommand(rec):
			j.live.awaits, j.live.watchedAt = true, time.Time{}
		case j.live.awaits && stored.Running(rec): // it has got its command
			j.live.awaits, j.live.watchedAt, j.live.lockedAt = false, r.broker.Now(), time.Time{}
		case r.wasAway(j):
			byLogin[j.Login] = append(byLogin[j.Login], j)
		case !isCutOff:
			j.live.watchedAt = r.broker.Now()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	for login, jobs := range byLogin {
		target, err := r.leader.Connect(logins.Login{Name: login})
		if err == nil {
			err = r.look(ctx, target, jobs)
		}
		if err != nil {
			for _, j := range jobs {
				r.show(j, errcode.Problem(err))
			}
			return false
		}
	}
	return true
}

// watched returns the jobs that may change their topics. A topic that awaits a command is copied again if the operator deletes it.
func (r *Runner) watched(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	awaits := func(j *job) bool { return stored.AwaitsCommand(j.Push) }
	err := r.look(ctx, target, where(jobs, func(j *job) bool { return !awaits(j) && !j.live.awaits && r.wasAway(j) })) // a step can take long
	due := where(jobs, func(j *job) bool { return awaits(j) && r.broker.Now().Sub(j.live.reconsideredAt) >= reconsiderEvery })
	for _, j := range due {
		j.live.reconsideredAt = r.broker.Now()
	}
	if err == nil {
		err = cmp.Or(r.watchGroups(ctx, target, due), r.findLostTopics(ctx, target, due))
	}
	return where(jobs, func(j *job) bool { return !awaits(j) && !r.wasAway(j) }), err
}

// look stores which topics may be live. One whose partitions cannot be read waits alone.
func (r *Runner) look(ctx context.Context, target source.Target, jobs []*job) error {
	if len(jobs) == 0 {
		return nil
	}
	found, err := source.DescribeEach(ctx, target, targetNames(jobs))
	var acls []aclplan.ACL
	if err == nil && slices.ContainsFunc(jobs, func(j *job) bool { return len(j.Target.Lock) > 0 }) {
		acls, err = target.ACLs(ctx)
	}
	if err != nil && kafka.CodeOf(err) != kafka.SecurityDisabled {
		return err
	}
	exists, signs := aclplan.ACLSet(acls, true), map[*job]string{}
	isGone := func(j *job) bool { return len(footprint.Gone(j.Push, exists)) > 0 }
	standsBy, err := r.standby.stillStandBy(ctx, target, where(jobs, isGone))
	if err != nil {
		return err
	}
	written, unread := foreignWrites(ctx, target, jobs, found)
	for _, j := range jobs {
		t := found[j.Target.Name]
		switch hidden := cmp.Or(checkVisible(j, t), unread[j]); {
		case standsBy[j] && written[j]:
			signs[j] = "its lock there is gone, and it has records that hawser has not written"
		case (t.Exists || hidden != nil) && isGone(j) && !standsBy[j]:
			signs[j] = "hawser was away, and its lock there is gone"
		case written[j] && !j.isHalted() && !j.handsOverNewTopic():
			signs[j] = "hawser was away, and it has records there that hawser has not written"
		case hidden != nil && stored.Running(j.Push):
			r.failed(ctx, j, errcode.New(mirror.Reason(errcode.Of(hidden)), hidden.Error()))
		default:
			j.live.watchedAt = r.broker.Now()
			if standsBy[j] {
				j.live.lockLost, j.live.lockedAt = true, time.Time{}
			}
			r.show(j, mirror.Problem{})
		}
	}
	return r.hold(ctx, where(jobs, func(j *job) bool { return signs[j] != "" }), signs, exists)
}

// hold makes pushes wait for a command. One that is being canceled has had its command, but must not make the target remove anything.
func (r *Runner) hold(ctx context.Context, jobs []*job, signs map[*job]string, exists map[aclplan.ACL]bool) error {
	err := r.amend(ctx, jobs, func(j *job, rec *meta.Push) {
		if !stored.Running(rec) {
			rec.Target.Changed = maps.Clone(rec.Target.Changed)
			maps.DeleteFunc(rec.Target.Changed, func(name string, _ meta.ChangedConfig) bool { return moveplan.FollowsOriginal(name) })
			rec.ChangeMerge(func(m *meta.PushDetails) { m.Discards = false })
			return
		}
		rec.Error = stored.MayBeLive
		rec.ErrorText = fmt.Sprintf("The topic may be live on the target: %s. Hawser changes nothing of it. If it has moved, run "+
			"%s. To lock it and go on with its move, run %s. Both commands take several topics, or --pattern.", signs[j],
			r.command("complete", j.Target.Name), r.command("create", j.Target.Name))
		if slices.ContainsFunc(footprint.Gone(rec, exists), aclplan.ACL.IsReadLock) { // readers may have started
			rec.ChangeMerge(func(m *meta.PushDetails) { m.HidesStart = false })
		}
	})
	if err != nil {
		return err
	}
	for _, j := range jobs {
		j.live.awaits, j.live.watchedAt, j.live.lockLost = false, r.broker.Now(), false
		if stored.Running(j.Push) {
			j.live.awaits, j.live.watchedAt = true, time.Time{}
			r.show(j, mirror.Problem{})
			r.broker.Logger.Warn("a topic may be live on the target, and waits for a command", "link", r.name, "topic", j.Target.Name, "sign", signs[j])
		}
	}
	return nil
}

// foreignWrites finds the topics with a partition that ends in a new batch of someone else. All pushes wait for it, so it does not wait long
// for a quota. The next look at a topic continues with the partitions that are left.
func foreignWrites(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target) (map[*job]bool, map[*job]error) {
	var owners []*job
	var partitions []int32
	for _, j := range jobs {
		if len(j.Parts) == 0 && (!j.method().KeepsOffsets() || len(j.Earlier) > 0 || j.Merged().Continued) {
			continue // it may be meant to append, and its check has not stored where
		}
		for p := range found[j.Target.Name].Partitions {
			owners, partitions = append(owners, j), append(partitions, p)
		}
	}
	foreign, errs := make([]bool, len(owners)), make([]error, len(owners))
	pushedEnds := make([]kafka.Offset, len(owners))
	source.Waves{PatientUntil: time.Now().Add(writer.RoundTime)}.Run(ctx, len(owners), func(i int, open source.Open) {
		j, t := owners[i], found[owners[i].Target.Name]
		var b pushplan.Bounds
		remote, err := open(target, kafka.TopicPartition{Topic: j.Target.Name, Partition: partitions[i]}, t.ID, true)
		if err == nil {
			b, err = remote.Bounds()
		}
		wasRead := j.live.pushedEnds[partitions[i]] == b.High
		if _, compared := ownedFrom(j.Push, t, partitions[i], b); err == nil && compared < b.High && !wasRead {
			var end kafka.Offset
			end, err = writer.PushedEnd(remote, b.High-1, b.High)
			foreign[i] = err == nil && end < b.High
			if err == nil && !foreign[i] {
				pushedEnds[i] = end
			}
		}
		errs[i] = err
	})
	written, unread := map[*job]bool{}, map[*job]error{}
	for i, j := range owners {
		written[j], unread[j] = written[j] || foreign[i], cmp.Or(unread[j], errs[i])
	}
	for i, j := range owners {
		switch {
		case kafka.CodeOf(unread[j]) != kafka.ThrottlingQuotaExceeded:
			j.live.pushedEnds = nil
		case pushedEnds[i] == 0:
		case j.live.pushedEnds == nil:
			j.live.pushedEnds = map[int32]kafka.Offset{partitions[i]: pushedEnds[i]}
		default:
			j.live.pushedEnds[partitions[i]] = pushedEnds[i]
		}
	}
	return written, unread
}
