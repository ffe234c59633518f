package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/undo"
	"github.com/hawserio/hawser/meta"
)

// The source has a copy of what this cluster must undo there (rule F15). A failback also works without that copy, and the status then says so.

const (
	// undoWait is how long the first lock waits for the undo, and the end of a failback for its removal.
	undoWait = 10 * time.Second
	// undoEvery is how often the undo is updated while the copy reaches no point.
	undoEvery = 2 * pointEvery
)

// storeLocksThere stores the locks and configs that are about to be set. It reports whether they need not wait for that any longer.
func (r *standby) storeLocksThere(ctx context.Context, target source.Target) bool {
	ctx, cancel := context.WithTimeout(ctx, undoWait)
	defer cancel()
	return r.noteUndo(r.broker.Now(), r.writeUndo(ctx, target, r.shown.At))
}

// storeUndo also stores the ACLs and quotas of the outage. at is the last point that the source has reached.
func (r *standby) storeUndo(ctx context.Context, target source.Target, at time.Time) {
	r.storedAt = r.broker.Now()
	err := r.writeUndo(ctx, target, at)
	if err == nil && r.journal.Topic != "" {
		err = r.writeAccess(ctx, target)
	}
	r.noteUndo(r.storedAt, err)
}

// mayFence implements fence.Keeper.MayFence.
func (r *standby) mayFence(ctx context.Context, target source.Target, existing []plan.ACL) (bool, error) {
	if err := r.heedMark(ctx, existing); err != nil {
		return false, err
	}
	return stored.LinkFence(r.broker.Metadata.Image(), r.id) == nil || r.storeLocksThere(ctx, target), nil
}

// noteUndo takes the result of a try that began at a time.
func (r *standby) noteUndo(began time.Time, err error) (settled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.noUndo = ""
		r.failingSince = time.Time{}
		return true
	}
	r.noUndo = err.Error()
	r.failingSince = cmp.Or(r.failingSince, began)
	return errors.Is(err, errNoUndo) || undo.Refused(err) || r.broker.Now().Sub(r.failingSince) >= undoWait
}

var errNoUndo = errors.New("the failback has begun beside an older version of hawser, so the source also has no retention. Cancel it, and prepare it again")

func (r *standby) writeUndo(ctx context.Context, target source.Target, at time.Time) error {
	img := r.broker.Metadata.Image()
	jobs, journal := r.locking(img), &r.journal
	// Without a copy, nothing is written that would show a lost topic or a foreign record.
	name := r.undoName(img)
	if doubted := name == r.undeleted || r.broker.Now().Sub(r.openedAt) >= awayAfter; name != journal.Topic || len(jobs) == 0 && doubted {
		r.openedAt = r.broker.Now()
		*journal = undo.Journal{Topic: name}
	}
	switch {
	case len(jobs) == 0 && journal.Topic == "":
		return nil
	case journal.Topic == "":
		return errNoUndo
	}
	link := undo.Link{Version: 1, Name: r.name, Users: slices.Compact(slices.Sorted(slices.Values(outage.ChangedUsers(img, r.id))))}
	replaced := "" // all that a canceled failback has left
	if len(jobs) > 0 {
		link.AtMs = max(at.UnixMilli(), 0)
		replaced = undo.KeyTopic
	}
	records := map[string]any{}
	like, principal := "", ""
	for _, f := range img.Fences {
		switch {
		case f.Link != r.id, fence.OfMoved(img, f):
		case f.Name == meta.AllTopics:
			link.Version = undo.Version
			records[undo.KeyPatterns] = f.ACLs
			principal = r.admin
		default:
			records[undo.KeyTopic+f.Name] = undo.Topic{ACLs: f.ACLs}
			like = max(like, f.Name)
		}
	}
	records[undo.KeyLink] = link
	for _, j := range jobs {
		fenced, _ := records[undo.KeyTopic+j.Target.Name].(undo.Topic)
		records[undo.KeyTopic+j.Target.Name] = undo.Topic{ID: j.Target.ID, ACLs: withNew(fenced.ACLs, j.Target.Lock), Changed: j.Target.Changed,
			Temporary: j.Merged().Temporary, Carried: j.live.carried, Fillers: j.fillStep().MayShow() || j.fillStep().Open() && j.stage() == plan.Preparing,
			Purged: j.mayEndWithFillers(), Contested: j.Merged().LiveWins && j.Merged().Contested && !j.Standby.Repaired}
		if fence.Locks(j.Push) {
			principal = j.Principal
		}
		if like == "" || !j.Target.ID.IsZero() {
			like = j.Target.Name
		}
	}
	return leaders.Change(ctx, r.broker, func() error {
		if err := journal.Open(ctx, target, cmp.Or(like, journal.Topic), principal, fence.Patterns(img, r.id)...); err != nil {
			return err
		}
		return journal.Set(ctx, target, r.broker.Now(), replaced, records)
	})
}

func (j *job) mayEndWithFillers() bool {
	return stored.StandsBy(j.Push) && (j.Standby.Purges || j.Target.Created) && j.fillStep() == ""
}

func (r *standby) writeAccess(ctx context.Context, target source.Target) error {
	s := r.broker.Metadata.Image().Switchovers[r.id]
	found, err := r.wholeAccess().Compare(ctx, target, s != nil && s.Rebuilt, nil)
	if err != nil {
		return fmt.Errorf("compare the ACLs and quotas: %w", err)
	}
	if found.NoACLs != "" {
		found.ACLs.Changes = nil
	}
	if found.NoQuotas != "" {
		found.Quotas = nil
	}
	return leaders.Change(ctx, r.broker, func() error {
		return r.journal.Set(ctx, target, r.broker.Now(), undo.KeyAccess, undo.AccessRecords(found.ACLs.Changes, found.Quotas))
	})
}

// dropUndo removes the undo when the last failbacks have restored their source. It reports whether they may end.
func (r *standby) dropUndo(ctx context.Context, target source.Target, ending []*job) bool {
	img, name := r.broker.Metadata.Image(), undoOf(ending)
	uses := func(j *job) bool { return j.Standby.Undo == name }
	// A release may still need it, and the fence of the link removes its own.
	if name == "" || stored.LinkFence(img, r.id) != nil || stored.Released(img, r.id) || len(where(r.locking(img), uses)) > len(where(ending, uses)) {
		return true
	}
	err := r.deleteUndo(ctx, target, name)
	if !r.noteUndo(r.broker.Now(), err) {
		return false
	}
	r.noteUndo(r.broker.Now(), nil) // the next undo gets its own time
	if err != nil {
		ending[0].live.notes = withNew(ending[0].live.notes, []string{fmt.Sprintf("Delete topic '%s' on the source. Hawser could not: %v", name, err)})
	}
	return true
}

func (r *standby) deleteUndo(ctx context.Context, target source.Target, name string) error {
	r.journal = undo.Journal{}
	return leaders.Change(ctx, r.broker, func() error { return undo.Drop(ctx, target, name, r.broker.Now()) })
}

// dropPurged deletes the fillers that canceled failbacks have written for deleted records (rule F12).
func (r *finisher) dropPurged(ctx context.Context, target source.Target, jobs []*job) error {
	jobs = where(jobs, (*job).mayEndWithFillers)
	if len(jobs) == 0 || stored.Released(r.broker.Metadata.Image(), r.id) {
		return nil
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return err
	}
	for _, j := range jobs {
		if found[j.Target.Name].ID != j.Target.ID {
			delete(found, j.Target.Name)
		}
	}
	limits, err := r.fillerLimits(ctx, where(jobs, func(j *job) bool { return j.NoLock }), found)
	if err != nil {
		return err
	}
	return leaders.Change(ctx, r.broker, func() error { return undo.DeleteFillers(ctx, target, found, limits) })
}

// fillerLimits returns the log starts of this cluster, where true fillers end. Without a lock, an application can write what looks like one.
func (r *finisher) fillerLimits(ctx context.Context, jobs []*job, found map[string]plan.Target) (map[kafka.TopicPartition]kafka.Offset, error) {
	var ranges []leaders.Range
	for _, j := range jobs {
		if j.topic != nil {
			ranges = append(ranges, leaders.Range{Topic: j.Topic, End: j.topic.Partitions})
		}
	}
	logs, err := leaders.AwaitStates(ctx, r.broker, ranges)
	limits := map[kafka.TopicPartition]kafka.Offset{}
	for _, j := range jobs {
		for p := range found[j.Target.Name].Partitions {
			limits[kafka.TopicPartition{Topic: j.Target.Name, Partition: p}] = logs[j.Topic][p].Start
		}
	}
	return limits, err
}
