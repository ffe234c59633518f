package push

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// applyToMove checks a command to the push of a move, and adds what it means there.
func (e *execution) applyToMove(rec *meta.Push, topic string) error {
	img := e.broker.Metadata.Image()
	m := img.Mirrors[rec.Topic]
	if !stored.OfMove(rec) || !stored.Moves(img, m, e.id) {
		return nil
	}
	switch link := img.Links[m.Link].Name; {
	case e.cmd.Verb == Complete && m.Move == nil && !rec.Merged().Left:
		return fmt.Errorf("Topic '%s' moves with link '%s', so its promotion completes the push. Run '%s'.", topic, link,
			shellword.Command("hawser mirror promote", topic, "--link", link, "--wait"))
	case e.cmd.Verb == Delete && m.Move != nil && m.Move.Opened:
		return fmt.Errorf("Topic '%s' has moved to the target. Its push is deleted with link '%s'.", topic, link)
	case e.cmd.Verb == Delete && stored.Running(rec):
		isUseless := m.State == mirror.Failed.String() || rec.Error == string(mirror.PushedRecordsTruncated)
		discards := isUseless && mayDelete(rec) && !stored.HasOpened(rec) && rec.Error != string(mirror.TargetDiffers)
		rec.ChangeMerge(func(merge *meta.PushDetails) { merge.Discards = discards })
	}
	return nil
}

// spareMovedGroups refuses to discard a copy on which groups have continued, unless the next copy can give them their positions back (rule G9).
// Kafka deletes their offsets with the topic, and accepts none for a group with members.
func (e *execution) spareMovedGroups(ctx context.Context, img *meta.Image, out *Outcome) {
	change := e.changes[out]
	if change == nil || e.cmd.Verb != Delete {
		return
	}
	next, _ := change(img) // it has passed before
	if next == nil || !next.Merged().Discards {
		return
	}
	target, err := e.leader.Connect(logins.Login{})
	var groups []string
	if err == nil {
		groups, err = carry.OwnPositions(ctx, target, next)
	}
	var members map[string]offsetplan.TargetGroup
	if err == nil {
		members, err = MembersOf(ctx, target, groups)
	}
	running := slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return !members[group].Active })
	switch givesBack := len(groups) > 0 && stored.MethodOf(next).KeepsOffsets() && e.groups.GivesBack(); {
	case err != nil:
		out.refuse(obstacleOf(fmt.Errorf("read the groups of the target: %w", err)))
	case givesBack && len(running) > 0:
		out.refuse(obstacle.New(obstacle.TopicRefused, "These groups run on the target, and would lose their offsets with its topic: %s. Stop them, "+
			"and repeat this command. A new copy gives them their offsets back.", brief.Quoted(running)))
	case givesBack:
		out.Changes = append(out.Changes, "In a new copy, give the groups "+brief.Quoted(groups)+" their offsets back, up to the records that "+
			"the source has kept.")
		return
	case len(groups) > 0:
		out.refuse(obstacle.New(obstacle.TopicRefused, "These groups have continued on the target, and would lose their offsets with its topic: %s. "+
			"Stop them, note their offsets, and delete these with kafka-consumer-groups.sh. Then repeat this command. When the target has caught "+
			"up, set them again, but not beyond the records that the source has kept.", brief.Quoted(groups)))
	default:
		return
	}
	out.Changes = nil
	delete(e.changes, out)
}
