package link

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// A planned switch replaces the topics of which the standby has kept a tail since an emergency. Package switching decides that, and package
// overlap does the work. This file has the actions between the two.

func mirrorsOfJob(job protect.Job) (mirrors []stored.Mirror) {
	for _, name := range job.Topics {
		if m, err := mirrorNamed(job.State.Image, job.State.Link, name); err == nil {
			mirrors = append(mirrors, m)
		}
	}
	return mirrors
}

// AskTails implements protect.Mirrors.
func (w linkMirrors) AskTails(ctx context.Context, job protect.Job) error {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	live, err := w.remote.KnownSource()
	if err != nil {
		return err
	}
	mirrors := mirrorsOfJob(job)
	starts, err := logStarts(ctx, live, mirrors)
	if err != nil {
		return fmt.Errorf("read where the topics begin on the live Kafka: %w", err)
	}
	sizes, unsized := live.TopicBytes(ctx) // the plan then has no estimate
	notUpgraded := w.ls.broker.Metadata.RequireUpgraded(ctx)
	job.Facts.Tails = map[string]switching.Tail{}
	for _, m := range mirrors {
		var tail switching.Tail
		if unsized == nil {
			tail.Bytes = new(sizes[m.Rec.SourceTopic])
		}
		isBeforeLiveLog := func(kept meta.KeptRange) bool {
			return kept.From < starts[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: kept.Partition}]
		}
		if slices.ContainsFunc(m.Rec.OnlyOnTarget, isBeforeLiveLog) {
			tail.Stays = "A new copy would lack the oldest records, which only the standby has."
		} else if notUpgraded != nil {
			tail.Stays = *kafka.MessageOf(notUpgraded)
		}
		job.Facts.Tails[m.Topic.Name] = tail
	}
	return nil
}

// ReplaceTails implements protect.Mirrors.
func (w linkMirrors) ReplaceTails(ctx context.Context, job protect.Job) error {
	for _, m := range mirrorsOfJob(job) {
		err := w.ls.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			return stored.ReplaceTail(img, m.Topic, w.ls.env.Now().UnixMilli()), nil
		})
		if err != nil {
			return fmt.Errorf("store that the standby gets a new copy of topic '%s': %w", m.Topic.Name, err)
		}
	}
	return nil
}
