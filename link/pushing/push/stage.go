package push

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// stager owns the staging topics, and puts their bytes in the place of the topics' own.
type stager struct{ *tracker }

// fetch reads what the source has above the cut into a staging topic. Until that is durable, the topic keeps its own records: the source could be
// lost again.
func (r *stager) fetch(ctx context.Context, _ source.Target, jobs []*job) ([]transition, error) {
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, r.dropOldStaging(ctx, j) })
	if err := r.planStaging(ctx, slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.Ranges != nil })); err != nil {
		return nil, err
	}
	jobs = where(jobs, func(j *job) bool { return j.Ranges != nil })
	staging, staged := split(jobs, func(j *job) bool { return j.Staging != "" && !plant.On("replaced-before-staged") })
	return r.endStaging(ctx, append(staged, r.stageAll(ctx, staging)...)), nil
}

// dropOldStaging begins the staging again if an earlier version has planned it, and has left out records that only this cluster has.
func (r *stager) dropOldStaging(ctx context.Context, j *job) error {
	if j.Ranges == nil || stagedFromCuts(j.Push) {
		return nil
	}
	old := r.broker.Metadata.Image().TopicByName(j.Staging)
	if err := r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.Staging, rec.Ranges = "", nil }); err != nil || old == nil {
		return err
	}
	return r.broker.DeleteTopic(ctx, old.ID)
}

func (r *stager) planStaging(ctx context.Context, jobs []*job) error {
	jobs, found := r.askReturned(ctx, jobs)
	whole := map[*job]bool{}
	for _, j := range jobs {
		whole[j] = r.outlivesTombstones(j)
	}
	planned := func(j *job, p int) (pushplan.PushPart, kafka.Offset) {
		f := found[j.Topic][int32(p)].Returned
		f.LacksHead = f.LacksHead || whole[j]
		return pushplan.PlanReplacement(j.method(), pushplan.PushPart(j.Parts[p]), f)
	}
	err := r.dropUnfit(ctx, jobs, func(j *job, p int) kafka.Offset {
		part, _ := planned(j, p)
		return part.Cut
	})
	if err != nil {
		return err
	}
	return r.amend(ctx, jobs, func(j *job, rec *meta.Push) {
		rec.Parts, rec.Ranges = slices.Clone(rec.Parts), make([]meta.OffsetRange, len(rec.Parts))
		for p := range rec.Parts {
			part, to := planned(j, p)
			rec.Parts[p], rec.Ranges[p] = meta.PushPart(part), meta.OffsetRange{From: part.Cut, To: to}
			if part.Cut < to && rec.Staging == "" {
				rec.Staging = r.stagingName(j)
			}
		}
	})
}

// endStaging ends the stage FETCHING. For some topics, it first asks what the source has removed by now.
func (r *stager) endStaging(ctx context.Context, jobs []*job) []transition {
	doubted, ready := split(jobs, func(j *job) bool { return configplan.Compacts(j.topic.Configs["cleanup.policy"]) || r.savesExpired(j) })
	doubted, found := r.askReturned(ctx, doubted)
	doubted = r.filter(ctx, doubted, func(j *job) (bool, error) { return true, r.saveExpired(ctx, j, found[j.Topic]) })
	compactsSince := map[kafka.TopicID]int64{} // rule T3
	for _, j := range doubted {
		switch {
		case !found.Every(j.topic, func(f writer.Returned) bool { return f.AllDeletions }):
		case stored.StandsBy(j.Push) && !r.outlivesTombstones(j):
			compactsSince[j.Topic] = j.SinceMs
		default:
			compactsSince[j.Topic] = j.StageMs
		}
	}
	caughtUp := func(img *meta.Image, rec *meta.Push) []meta.Change {
		m := img.Mirrors[rec.Topic]
		if m == nil || m.CaughtUpMs == 0 || compactsSince[rec.Topic] == 0 {
			return nil
		}
		next := *m
		next.CaughtUpMs = compactsSince[rec.Topic]
		return []meta.Change{meta.PutMirror(&next)}
	}
	return append(on(pushplan.OnDone, ready, r.warnOfPushes), transition{pushplan.OnDone, doubted, r.warnOfPushes, caughtUp})
}

// savesExpired reports whether the mirror topic would keep records that the source deletes, but cannot, because they have got other offsets.
func (r *stager) savesExpired(j *job) bool {
	link := r.broker.Metadata.Image().Links[r.id]
	delays := link != nil && (settings.Window(link) > 0 || settings.Protecting(link))
	return j.method() == pushplan.TranslateOffsets && (r.link.Settings().Fetch.KeepHoles || delays)
}

// saveExpired copies the pushed records of those partitions to a quarantine topic in which the source has deleted some already (rule F6).
func (r *stager) saveExpired(ctx context.Context, j *job, found map[int32]writer.Returned) error {
	ranges, starts, some := make([]meta.OffsetRange, len(j.Parts)), make([]kafka.Offset, len(j.Parts)), false
	for p, part := range j.Parts {
		f := found[int32(p)]
		starts[p] = min(max(part.Kept, f.Start), f.End)
		if f.Source.Start > part.Floor && starts[p] < f.End {
			ranges[p], some = meta.OffsetRange{From: starts[p], To: f.End}, true
		}
	}
	if !some || !r.savesExpired(j) {
		return nil
	}
	if j.Quarantine == "" {
		err := r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
			rec.Quarantine = quarantine.Name(r.broker.Metadata.Image(), j.topic, rec.SinceMs)
			rec.Warnings = append(slices.Clip(rec.Warnings), fmt.Sprintf("The source has deleted some of the pushed records already. "+
				"Topic '%s' keeps them.", rec.Quarantine))
		})
		if err != nil {
			return err
		}
	}
	into, err := quarantine.Open(ctx, r.broker, j.Quarantine, j.topic, starts)
	if err != nil {
		return err
	}
	return leaders.CopyTails(ctx, r.broker, j.topic, into.ID, tails(ranges))
}

// warnOfPushes names the other pushes of a topic if the source's own records appear at offsets that they have passed.
func (r *stager) warnOfPushes(j *job, rec *meta.Push) {
	img := r.broker.Metadata.Image()
	if j.method() != pushplan.SameOffsets || !slices.ContainsFunc(j.Parts, func(part meta.PushPart) bool { return part.Tail != kafka.NoOffset }) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(img.LinkIDs)) {
		if id := img.LinkIDs[name]; id != r.id && stored.Running(img.Pushes[meta.PushID(id, j.Topic)]) {
			rec.Warnings = append(slices.Clip(rec.Warnings), fmt.Sprintf("If the push over link '%s' has passed the gap, its target does not "+
				"get the records that only the source had. Check it with 'hawser mirror verify' over that link.", name))
		}
	}
}

// askReturned returns the jobs for which all leaders have responded, and what they have found.
func (r *stager) askReturned(ctx context.Context, jobs []*job) ([]*job, leaders.Parts[writer.Returned]) {
	if len(jobs) == 0 {
		return nil, nil
	}
	byTopic, ranges := steps(jobs)
	found, missing := writer.ReturnedQuery.Ask(ctx, r.leader, ranges, writer.ReturnedAsked{Steps: byTopic, FollowsStart: !r.link.Settings().Fetch.KeepHoles})
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		for p := range j.topic.Partitions {
			switch one, known := found[j.Topic][p]; {
			case !known:
				return false, missing
			case one.Problem.Code != "":
				return false, partitionError(p, one.Problem)
			}
		}
		return true, nil
	}), found
}
