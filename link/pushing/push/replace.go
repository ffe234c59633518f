package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const storePositionsMax = 5 * time.Second

// replace gives the topics the staged bytes, and makes them mirror topics.
func (r *stager) replace(ctx context.Context, jobs []*job) {
	if len(jobs) == 0 {
		return
	}
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, r.saveUnstaged(ctx, j) })
	img := r.broker.Metadata.Image()
	var asked writer.RoleAsked
	if link := img.Links[r.id]; link != nil {
		asked.Source = link.RemoteClusterID
	}
	jobs = r.together(ctx, jobs, func(j *job) error { return r.clampGroups(ctx, j, stored.NewMirror(img.Mirrors[j.Topic], j.topic)) })
	jobs = r.together(ctx, r.changeRoles(ctx, jobs, asked), func(j *job) error {
		if staging := img.TopicByName(j.Staging); staging != nil {
			return r.unstage(ctx, j, staging)
		}
		return nil
	})
	jobs = r.changeRoles(ctx, jobs, writer.RoleAsked{Replaced: true})
	r.mirrorAgain(ctx, r.together(ctx, jobs, func(j *job) error { return r.translateHere(ctx, j) }))
}

// clampGroups takes the groups of this cluster back from offsets that are about to name other records (rule T8).
func (r *stager) clampGroups(ctx context.Context, j *job, m stored.Mirror) error {
	if j.method().KeepsOffsets() {
		return nil
	}
	commits, shares := make([]kafka.Offset, len(j.Parts)), make([]kafka.Offset, len(j.Parts))
	for p, part := range j.Parts {
		commits[p], shares[p] = pushplan.PushPart(part).GroupEnds(j.method())
	}
	if _, err := leaders.Clamp(ctx, r.broker, m, commits); err != nil || slices.Equal(commits, shares) {
		return err
	}
	return leaders.ClampShares(ctx, r.broker, m, shares)
}

// saveUnstaged copies records to a quarantine topic that the source had deleted when feature level 2 staged its bytes. That level would drop
// them (rule F6). The source may be gone again, so the staging cannot begin anew.
func (r *stager) saveUnstaged(ctx context.Context, j *job) error {
	if j.Ranges == nil || stagedFromCuts(j.Push) {
		return nil
	}
	states, err := leaders.AwaitStates(ctx, r.broker, leaders.Whole(j.topic))
	if err != nil {
		return err
	}
	ranges, starts, some := make([]meta.OffsetRange, len(j.Parts)), make([]kafka.Offset, len(j.Parts)), false
	for p, part := range j.Parts {
		s, to := states[j.Topic][int32(p)], j.Ranges[p].From
		if s.Offline != "" {
			return errcode.Local(kafka.Errorf(kafka.KafkaStorageError, "partition %d is offline: %s", p, s.Offline))
		}
		if j.method() == pushplan.TranslateOffsets && to > part.Floor { // it is unknown which of the pushed records the source has deleted
			to = s.Synced
		}
		starts[p] = max(part.Cut, s.Start)
		if s.Role == meta.RoleFrozen && starts[p] < min(to, s.Synced) {
			ranges[p], some = meta.OffsetRange{From: starts[p], To: min(to, s.Synced)}, true
		}
	}
	if !some {
		return nil
	}
	// The record has no room for another name. This one is the same in each attempt, and no earlier stage has used its time.
	name := quarantine.NameAt(j.topic, max(j.StageMs, j.SinceMs)+1000)
	into, err := quarantine.Open(ctx, r.broker, name, j.topic, starts)
	if err == nil {
		err = leaders.CopyTails(ctx, r.broker, j.topic, into.ID, tails(ranges))
	}
	if err != nil {
		return err
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.Warnings = withNew(rec.Warnings, []string{"The source has deleted records that this cluster had. Topic '" + name + "' keeps them."})
	})
}

// stagedFromCuts reports whether the staged bytes replace all that a failback removes.
func stagedFromCuts(rec *meta.Push) bool {
	return slices.EqualFunc(rec.Ranges, rec.Parts, func(one meta.OffsetRange, part meta.PushPart) bool { return one.From == part.Cut })
}

func (r *stager) unstage(ctx context.Context, j *job, staging *meta.Topic) error {
	states, err := leaders.AwaitStates(ctx, r.broker, leaders.Whole(staging))
	if err != nil {
		return err
	}
	ranges := make([]meta.OffsetRange, staging.Partitions)
	for p := range ranges {
		s := states[staging.ID][int32(p)]
		if s.Offline != "" {
			return errcode.Local(kafka.Errorf(kafka.KafkaStorageError, "partition %d of topic '%s' is offline: %s", p, staging.Name, s.Offline))
		}
		ranges[p] = meta.OffsetRange{From: s.Start, To: s.Synced}
	}
	return leaders.CopyTails(ctx, r.broker, staging, j.Topic, tails(ranges))
}

// mirrorAgain completes failbacks. Each makes its topic a mirror topic in the same transaction.
func (r *stager) mirrorAgain(ctx context.Context, jobs []*job) {
	type change struct{ from, to *meta.Mirror }
	changes := map[kafka.TopicID]change{}
	mirrors := func(img *meta.Image, rec *meta.Push) []meta.Change {
		from := img.Mirrors[rec.Topic]
		if from == nil {
			return nil
		}
		to := stored.FailedBack(img, from, rec, r.broker.Now().UnixMilli())
		if rec.Merged().Remembered {
			to.Unmirrored = stored.WithUnmirrored(img, from, rec)
		}
		if rec.Stop {
			to.Gap = rec.Gap
		}
		changes[rec.Topic] = change{from, to}
		return append(withNewID(img, rec), meta.PutMirror(to))
	}
	positions := r.storePositions(ctx, jobs)
	notePositions := func(_ *job, rec *meta.Push) { rec.Positions = positions }
	r.conclude(ctx, pushplan.Replacing, []transition{{event: pushplan.OnDone, jobs: jobs, more: notePositions, beside: mirrors}})
	for _, j := range jobs {
		if c, is := changes[j.Topic]; is && j.stage() == pushplan.Complete {
			r.broker.Events.Emit(stored.StateChanged(r.broker.Metadata.Image(), c.from, c.to))
			r.link.Wake()
		}
	}
}

// storePositions returns meta.Push.Positions. It must run before offset sync can change them. The topics have no standby until the failback ends,
// so an error does not delay that. A failover that follows at once must then estimate them.
func (r *stager) storePositions(ctx context.Context, jobs []*job) *kafka.Offset {
	img, rewinder := r.broker.Metadata.Image(), r.link.RewinderOf(r.id)
	if _, cutsOffsets := stored.Hidden(img, stored.Offsets, r.id); !cutsOffsets || rewinder == nil || len(jobs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storePositionsMax)
	defer cancel()
	mirrors := make([]stored.Mirror, len(jobs))
	for i, j := range jobs {
		mirrors[i] = stored.Mirror{Rec: img.Mirrors[j.Topic], Topic: j.topic}
	}
	at, err := rewinder.StoreReturned(ctx, mirrors)
	if err != nil {
		r.broker.Logger.Warn("cannot store the offsets that a failback has left", "link", r.name, "error", err)
		return nil
	}
	return &at
}

// withNewID makes a topic show the ID of the source topic that its failback has created. franz-go cannot follow a change of the ID, so that must not
// come after the end of the failback, when clients start again.
func withNewID(img *meta.Image, rec *meta.Push) []meta.Change {
	topic, link := img.Topics[rec.Topic], img.Links[rec.Link]
	if topic == nil || link == nil || rec.Stop || !rec.Target.Created || rec.Target.ID.IsZero() || img.TopicByAnyID(rec.Target.ID) != nil {
		return nil
	}
	wanted := settings.ClientsOf(link.Configs).SourceIDs()
	if wanted == config.SourceIDsNone || wanted == config.SourceIDsNew && topic.ShownID.IsZero() && !stored.PolicyOf(rec).Rebuilds {
		return nil
	}
	next := *topic
	next.ShownID = rec.Target.ID
	return []meta.Change{meta.PutTopic(&next)}
}
