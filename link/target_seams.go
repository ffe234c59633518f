package link

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
)

// A mirror topic can begin at a seam, where its target ends, and its source can have kept records that the target lacks. This file has what the
// commands and the check of a link must know about both. link/pushing/push/DESIGN.md explains them.

// expireEvery is the time between two looks at the log starts of a source that has kept records.
const expireEvery = time.Minute

// mirrorCopies creates the mirror topics for those copies on a standby that auto-mirroring does not select, until ctx ends. An operator had added
// them by hand.
func (r *runner) mirrorCopies(ctx context.Context) {
	for pause := time.Second; backoff.Sleep(ctx, pause); pause = min(2*pause, expireEvery) {
		if _, isCutOff := r.remote.Blocked(); !isCutOff {
			r.mirrorUnselected(ctx)
		}
	}
}

func (r *runner) mirrorUnselected(ctx context.Context) {
	img, set := r.ls.env.Metadata.Image(), r.remote.Settings()
	link := img.Links[r.id]
	if link == nil || link.Pair == nil || set.Paused || stored.PairEnd(link) != "" {
		return
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(link.Pair.Copies)), func(name string) bool {
		return img.TopicByName(name) != nil || set.AutoCreate.Enabled && preview.Selects(set, source.Topic{Name: name})
	})
	src, err := r.remote.Source()
	if len(names) == 0 || err != nil || stored.StepOf(img, r.id).Open() {
		return
	}
	listing, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	topics, _ := src.Topics(listing, names) // the next look asks again
	for _, t := range topics {
		if t.Err != nil {
			continue
		}
		if _, err := r.ls.CreateMirror(ctx, r.name, MirrorSpec{SourceTopic: t.Name}); err != nil && ctx.Err() == nil {
			r.ls.env.Logger.Warn("a topic of the standby is not mirrored yet", "link", r.name, "topic", t.Name, "error", err)
		}
	}
}

// logStarts asks a Kafka where the partitions of some mirror topics begin there. It leaves out those that have an error.
func logStarts(ctx context.Context, cluster source.Client, mirrors []stored.Mirror) (_ map[kafka.TopicPartition]kafka.Offset, err error) {
	var asked []kafka.TopicPartition
	for _, m := range mirrors {
		for p := range m.Topic.Partitions {
			asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
		}
	}
	starts := map[kafka.TopicPartition]kafka.Offset{}
	for _, answer := range cluster.ListOffsets(ctx, asked, settings.StartEarliest) {
		if answer.Err == nil {
			starts[answer.TopicPartition] = answer.Offset
		}
		err = cmp.Or(err, answer.Err)
	}
	return starts, err
}

// laterStarts returns the topics whose copies begin later than their source. If hawser lacks a topic's older records, that copy is the target's.
func (r *runner) laterStarts(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]promoteplan.LaterStart {
	later := r.partitions.LaterStarts(ctx, mirrors)
	img := r.ls.env.Metadata.Image()
	target := r.targetRunner(img)
	continued := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !stored.LacksOlder(img, m.Rec) })
	if target == nil || len(continued) == 0 {
		for _, m := range continued {
			if one := later[m.Topic.ID]; stored.IsSeamStart(m.Rec, one.Partition, one.Here) {
				one.AtSeam = true
				later[m.Topic.ID] = one
			}
		}
		return later
	}
	// As with LaterStarts, a partition without an answer shows nothing. A cluster that is silent holds up the promotion by itself.
	starts := func(of *runner) map[kafka.TopicPartition]kafka.Offset {
		cluster, err := of.remote.Source()
		if err != nil || !of.remote.Reachable() {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, dryAskMax)
		defer cancel()
		found, _ := logStarts(ctx, cluster, continued)
		return found
	}
	onTarget, onSource := starts(target), starts(r)
	isPair := stored.IsPair(r.ls.env.Metadata.Image().Links[r.id])
	for _, m := range continued {
		delete(later, m.Topic.ID)
		if isPair && loss.Purges(m.Rec.SourceTopic) { // Kafka Streams has purged it on the old Kafka after the other one last followed
			continue
		}
		push := r.ls.env.Metadata.Image().Pushes[meta.PushID(target.id, m.Topic.ID)]
		if isPair && (push == nil || !stored.StageOf(push).Writes()) { // the topic is not continued yet
			continue
		}
		for p := range m.Topic.Partitions {
			tp := kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}
			there, isKnown := onSource[tp]
			one := promoteplan.LaterStart{Partition: p, There: there, Here: onTarget[tp], OnTarget: true, Before: stored.BeganAt(push, p, onTarget[tp])}
			most, hasOne := later[m.Topic.ID]
			isWorse := !hasOne || most.Before && !one.Before || most.Before == one.Before && one.Here-one.There > most.Here-most.There
			if isKnown && one.Here > one.There && isWorse {
				later[m.Topic.ID] = one
			}
		}
	}
	return later
}

// expireKept forgets the kept records that the source has deleted, until ctx ends.
func (r *runner) expireKept(ctx context.Context) {
	for backoff.Sleep(ctx, expireEvery) {
		r.expireKeptOnStandby(ctx)
		keeping := slices.DeleteFunc(stored.Mirrors(r.ls.env.Metadata.Image(), r.id), func(m stored.Mirror) bool { return m.Rec.OnlyOnSource == nil })
		src, err := r.remote.Source()
		if len(keeping) == 0 || err != nil || !r.remote.Reachable() {
			continue
		}
		if err := r.storeExpired(ctx, src, keeping); err != nil && ctx.Err() == nil {
			r.ls.env.Logger.Warn("cannot store which kept records have expired", "link", r.name, "error", err)
		}
	}
}

func (r *runner) storeExpired(ctx context.Context, src source.Client, keeping []stored.Mirror) error {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	starts, err := logStarts(ctx, src, keeping) // a partition without an answer keeps its records
	var ids []kafka.TopicID
	isGone := map[kafka.TopicID]bool{}
	for _, m := range keeping {
		ids = append(ids, m.Topic.ID)
		isGone[m.Topic.ID] = err != nil && r.creation.SourceIsGone(ctx, m.Rec.SourceTopic)
	}
	return r.ls.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		before := rec.OnlyOnSource
		rec.OnlyOnSource = stored.Unexpired(before, func(p int32) kafka.Offset {
			return starts[kafka.TopicPartition{Topic: rec.SourceTopic, Partition: p}]
		})
		if isGone[rec.Topic] {
			rec.OnlyOnSource = nil
		}
		return !slices.Equal(before, rec.OnlyOnSource)
	})
}

// lackedRecords says which records of the source a topic will lack where it becomes writable. It needs no answer of the source.
func (e *execution) lackedRecords(img *meta.Image, m stored.Mirror) (list []Coded) {
	if !e.stops() || !m.State.Live() && !e.opensHere(img, m) {
		return nil
	}
	if stored.TargetName(e.link) != "" && !e.opensHere(img, m) {
		if n := stored.KeptRecords(m.Rec.OnlyOnSource); n > 0 {
			list = append(list, Coded{string(mirror.DiffersFromSource), fmt.Sprintf("Only the source has the records that it kept after an earlier "+
				"failover (up to %d). The target has markers at their offsets, and only those of the records that a repair has delivered.", n)})
		}
		return list
	}
	for p := range m.Topic.Partitions {
		if start := stored.SeamStart(m.Rec.Seam, p); start > 0 {
			return []Coded{{string(mirror.UnreadNotMirrored), fmt.Sprintf("Hawser has mirrored the topic only since its failback, so it lacks the older "+
				"records, such as those below offset %d of partition %d. A table lacks the keys that were not written since. A group that has not read "+
				"the older records starts where its auto.offset.reset says.", start, p)}}
		}
	}
	return nil
}
