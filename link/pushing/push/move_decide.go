package push

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The commands for a topic that may be live on the target (rule F26). Create goes on with its move, and Complete leaves it to the target.

// mayBeLeft reports whether applications may have begun to use the topic of a push.
func mayBeLeft(rec *meta.Push) bool {
	isSpoiled := stored.OfMove(rec) && stored.Running(rec) && rec.Error == string(mirror.TargetDiffers)
	return isSpoiled || stored.AwaitsCommand(rec)
}

// decide takes the place of check for such a topic, and then returns true.
func (e *execution) decide(ctx context.Context, img *meta.Image, out *Outcome) bool {
	topic := img.TopicByName(out.Topic)
	if topic == nil {
		return false
	}
	old := img.Pushes[meta.PushID(e.id, topic.ID)]
	if !stored.AwaitsCommand(old) && !(mayBeLeft(old) && e.cmd.Verb == Complete) {
		return false
	}
	s, err := e.weigh(ctx, topic, old)
	var change func(*meta.Push) error
	switch {
	case err != nil:
		err = fmt.Errorf("Cannot read topic '%s' on the target: %w", topic.Name, err)
	case !stored.AwaitsCommand(old) && s.foreign.N == 0:
		return false
	case e.cmd.Verb == Complete:
		change, err = e.leave(ctx, topic, old, s, out)
	case e.cmd.Verb == Create:
		change, err = e.goOn(s, out)
	default:
		err = errors.New(old.ErrorText)
	}
	if err != nil {
		out.refuse(obstacle.New(obstacle.TopicRefused, "%v", err))
		return true
	}
	out.Method = stored.MethodOf(old)
	e.changes[out] = func(img *meta.Image) (*meta.Push, error) {
		now := img.Pushes[old.ID()]
		if !mayBeLeft(now) || now.Run != old.Run || !stored.Moves(img, img.Mirrors[now.Topic], e.id) {
			return nil, fmt.Errorf("Another command has changed topic '%s' meanwhile. Try again.", topic.Name)
		}
		rec := *now
		rec.Error, rec.ErrorText = "", ""
		return &rec, change(&rec)
	}
	return true
}

func (e *execution) goOn(s stakes, out *Outcome) (func(*meta.Push) error, error) {
	if s.foreign.N > 0 && e.cmd.Matched {
		return nil, fmt.Errorf("Applications have written to topic '%s' on the target, so a pattern does not lock it. Give its name. %s", out.Topic, s)
	}
	if s.foreign.N > 0 {
		out.warn("Applications have written to the topic on the target, so it can move only with a new copy. " + s.String())
	}
	out.Changes = append(out.Changes, "Lock the topic again, and go on with its copy.")
	return func(rec *meta.Push) error {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Confirmed = nil })
		return nil
	}, nil
}

// leave ends a push where the pushed records of the target end. It copies no more records or group offsets.
func (e *execution) leave(ctx context.Context, topic *meta.Topic, old *meta.Push, s stakes, out *Outcome) (func(*meta.Push) error, error) {
	if !s.exists {
		return nil, fmt.Errorf("The target has no topic '%s'. To copy it again, run %s.", topic.Name, e.command("create", topic.Name))
	}
	reached, err := writer.ReachQuery.Await(ctx, e.leader, leaders.Whole(topic), s.pushedEnds)
	if err != nil {
		return nil, err
	}
	// If it stopped earlier, a repair would take records that the target has for forgotten ones.
	for p, at := range reached[topic.ID] {
		if int(p) < len(s.pushedEnds) && at.Target < s.pushedEnds[p] && e.link.MirrorLag(ctx, topic.ID) != "" {
			return nil, fmt.Errorf("Mirror topic '%s' lacks records that were copied to the target. Wait until it has caught up. If the source is "+
				"gone, fail it over first.", topic.Name)
		}
	}
	isUncounted := slices.ContainsFunc(s.blurred, func(p int32) bool { return reached[topic.ID][p].Local > stored.PartOf(old, p).Local })
	if isUncounted {
		out.warn("Retention has removed the records that show where the copy ended. So it is unknown how many the source has got since the " +
			"promotion. The status has an error until you acknowledge that.")
	}
	out.Changes = append(out.Changes, "Leave the topic to the target, with the records and group offsets that it has there. Remove what is left of "+
		"its lock and temporary configs, and stop its mirror topic.")
	return func(rec *meta.Push) (err error) {
		parts := make([]meta.PushPart, topic.Partitions)
		for p, at := range reached[topic.ID] {
			parts[p] = meta.PushPart(stored.PartOf(rec, p))
			parts[p].Local, parts[p].Target = at.Local, at.Target
		}
		rec.Parts, rec.Finish, rec.Target.ID = parts, true, s.id
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Left, m.Uncounted, m.HidesStart, m.Fill = true, isUncounted, false, nil })
		for err == nil && !stored.StageOf(rec).Opened() {
			err = stored.Apply(rec, pushplan.OnDone, e.broker.Now().UnixMilli())
		}
		return err
	}, nil
}

// mirrorChangesOnHandOff returns the change of the mirror record that is stored with a topic that is left to the target (rule F23).
func mirrorChangesOnHandOff(img *meta.Image, rec *meta.Push) []meta.Change {
	if !rec.Merged().Left || img.Mirrors[rec.Topic] == nil {
		return nil
	}
	if opened, hasStopped := stored.OpenThere(img, rec); hasStopped {
		return []meta.Change{opened}
	}
	return []meta.Change{meta.KeepMirror(rec.Topic)}
}
