package link

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// This file has what commands to mirror topics must know about their copies on a target.

// stopLeft stops the mirror topics that a command has left to the target. After a crash in between, the status advises their promotion.
func (ls *Links) stopLeft(ctx context.Context, target *meta.Link, cmd push.Command) error {
	img := ls.env.Metadata.Image()
	move := stored.MoveOver(img, target.ID)
	if move == nil || cmd.Verb != push.Complete || cmd.ValidateOnly {
		return nil
	}
	left := slices.DeleteFunc(slices.Clone(cmd.Topics), func(name string) bool {
		rec, m := img.Pushes[meta.PushID(target.ID, img.TopicIDs[name])], img.Mirrors[img.TopicIDs[name]]
		return rec == nil || m == nil || !rec.Merged().Left || m.Move != nil
	})
	if len(left) == 0 {
		return nil
	}
	_, err := ls.Command(ctx, move.Name, Command{Verb: Failover, Topics: left, NoFence: true, Gap: new(int64), KeepTorn: true})
	return err
}

// acceptedDifferences names what a failover opens on the target, and a promotion would wait for (rule F25).
func (e *execution) acceptedDifferences(m stored.Mirror, target *moveplan.TargetState) (list []Coded) {
	if target == nil || e.event == mirror.PromoteAsked {
		return nil
	}
	for _, text := range target.Topics[m.Topic.Name].Differences {
		list = append(list, Coded{string(mirror.DiffersFromSource), "The topic becomes writable although " + text + "."})
	}
	return list
}

// checkHistory keeps topics from moving to a target if their mirror topics have deleted records that the source keeps.
func (r *runner) checkHistory(ctx context.Context, list []*local.Promotion) {
	mirrors := slices.DeleteFunc(local.MirrorsOf(list), func(m stored.Mirror) bool {
		return topicplan.Acknowledges(r.remote.Settings().Acknowledged, moveplan.RecordsNotCopied, m.Topic.Name)
	})
	later := r.laterStarts(ctx, mirrors)
	maps.DeleteFunc(later, func(_ kafka.TopicID, start promoteplan.LaterStart) bool { return start.Before })
	lacking, err := r.tasks.NotCopied(ctx, mirrors, later)
	for _, p := range list {
		_, isLater := later[p.Mirror.Topic.ID]
		if start, lacks := lacking[p.Mirror.Topic.Name]; lacks {
			copied := "the mirror topic"
			if start.OnTarget {
				copied = "the target"
			}
			p.Facts.Target = mirror.Problem{Code: string(mirror.DiffersFromSource), Text: copied + " lacks records that the source keeps. '" +
				shellword.Command("hawser link check", r.name) + "' has the remedies"}
		} else if isLater && err != nil {
			p.Facts.Target = errcode.Problem(err)
		}
	}
}
