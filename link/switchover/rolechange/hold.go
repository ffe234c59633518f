package rolechange

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A restore on the cluster that the other one restores from. While the restore needs the topic here, the topic can neither be restored,
// reversed nor deleted.

// answerHold holds a topic for a restore, by compare and set on its record (rule T1).
func (r *Runner) answerHold(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeHoldRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	topic, err := NamedTopic(q.Image, q.Request)
	if err != nil {
		return nil, err
	}
	b := r.broker
	img := b.AwaitStops(ctx, q.Link, q.Topics)
	now, asking := b.Now().UnixMilli(), meta.Ancestor{Cluster: q.Caller, Topic: rq.Topic}
	found := b.learnAncestors(ctx, img, topic, asking)
	err = b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		kept := img.Topics[topic.ID]
		if kept == nil {
			return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' was deleted.", topic.Name)
		}
		facts := stored.HoldFacts(img, kept, q.Link, found)
		if err := roleplan.CheckHold(facts, rq.RoleChange, rq.Topic, q.Caller); err != nil {
			return nil, err
		}
		if err := stored.Activities(img, kept).Allow(mirror.Hold); err != nil {
			return nil, err
		}
		rec := img.Mirrors[topic.ID]
		if rq.Validate || rec != nil && rec.Hold != nil && rec.Hold.ID == rq.RoleChange {
			return nil, nil
		}
		changes := []meta.Change{meta.KeepLink(q.Link)}
		if rec == nil {
			rec = recordOf(kept, q.Link, now)
		}
		if !facts.Direct(rq.Topic, q.Caller) && facts.Related(rq.Topic, q.Caller) {
			var err error
			if rec, err = movedTo(img, kept, rec, asking, rq.Name, q.Link, found); err != nil {
				return nil, err
			}
		}
		next := *rec
		if rec.RoleChange != nil {
			next.RoleChange = new(*rec.RoleChange)
			next.RoleChange.Superseded = true
		}
		next.Hold = &meta.Hold{ID: rq.RoleChange, Topic: rq.Topic, Name: rq.Name, Cluster: q.Caller, SinceMs: now}
		return append(changes, meta.PutMirror(&next)), nil
	})
	if err != nil {
		return nil, err
	}
	return holdAnswer(b.Metadata.Image(), topic).Encode(), nil
}

// holdAnswer says what a restore must know of the topic that it restores from.
func holdAnswer(img *meta.Image, topic *meta.Topic) protocol.HoldAnswer {
	answer := protocol.HoldAnswer{Topic: topic.ID, Partitions: topic.Partitions}
	switch rec := img.Mirrors[topic.ID]; {
	case rec != nil:
		answer.StoppedMs = rec.StateMs
	case topic.Origin != nil:
		answer.StoppedMs = topic.Origin.StoppedMs
	}
	v := config.Topic.Values(topic.Configs)
	for _, policy := range v.List("cleanup.policy") {
		answer.Compacted = answer.Compacted || policy == "compact"
	}
	answer.DeleteRetentionMs = v.Int("delete.retention.ms")
	return answer
}

// recordOf makes a new record, over another link to the same cluster, for a mirror topic that was stopped over a deleted link.
func recordOf(topic *meta.Topic, link kafka.TopicID, nowMs int64) *meta.Mirror {
	o := topic.Origin
	return &meta.Mirror{
		Topic: topic.ID, Link: link, SourceTopic: o.Name, SourceTopicID: o.Topic, State: mirror.Stopped.String(), StateMs: o.StoppedMs,
		RoleChanges: nowMs, RoleChangesStopped: nowMs, ReleasedHold: o.ReleasedHold, Ancestors: o.Ancestors, // the time, so that no role change gets the id of an earlier one
	}
}

// movedTo is the record of a STOPPED mirror topic that becomes the mirror of one of its ancestors over another link, because that one is
// restored from it. What the topic mirrored before stays among its ancestors.
func movedTo(img *meta.Image, topic *meta.Topic, rec *meta.Mirror, source meta.Ancestor, name string, link kafka.TopicID,
	found []meta.Ancestor) (*meta.Mirror, error) {
	if rec.RoleChange != nil && (rec.RoleChange.Release || stored.Frozen(img, rec)) {
		return nil, kafka.Errorf(kafka.ReassignmentInProgress,
			"Topic '%s' has an unfinished reversal or restore with another cluster. Try again in a moment, or when that cluster can "+
				"be reached.", topic.Name)
	}
	next := *rec
	stored.RememberCompleted(&next, rec)
	next.Link, next.SourceTopic, next.SourceTopicID, next.RoleChange, next.Window = link, name, source.Topic, nil, nil
	next.Ancestors = stored.WithoutAncestor(stored.WithAncestors(stored.Ancestors(img, topic), found...), source.Cluster, source.Topic)
	return &next, nil
}

// answerRelease releases a topic. One that is not in use is released already.
func (r *Runner) answerRelease(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeHoldRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	topic, err := NamedTopic(q.Image, q.Request)
	if err != nil {
		return nil, err
	}
	return nil, r.broker.endHold(ctx, topic.ID, rq.RoleChange)
}

// endHold removes the note that a topic is in use by a restore.
func (b *Broker) endHold(ctx context.Context, id kafka.TopicID, restore string) error {
	err := b.update(ctx, id, func(rec *meta.Mirror) bool {
		if rec.Hold == nil || rec.Hold.ID != restore {
			return false
		}
		rec.Hold = nil
		return true
	})
	if err != nil {
		return fmt.Errorf("release a topic: %w", err)
	}
	return nil
}

// CheckHolds releases the topics of a command that are held for a restore that has ended. If the request to release them was lost,
// they would otherwise stay blocked. It returns the metadata after that.
func (r *Runner) CheckHolds(ctx context.Context, img *meta.Image, names []string) *meta.Image {
	ctx, cancel := context.WithTimeout(ctx, commandAskMax)
	defer cancel()
	parallel.Do(AsksAtOnce, names, func(_ int, name string) {
		if rec := img.Mirrors[img.TopicIDs[name]]; r.isHeld(rec) {
			r.checkHold(ctx, name, rec)
		}
	})
	return r.broker.Metadata.Image()
}

// isHeld reports whether a topic is held for a restore over this link.
func (r *Runner) isHeld(rec *meta.Mirror) bool {
	return rec != nil && rec.Hold != nil && rec.Link == r.id
}

// checkHold releases one topic if its restore has ended.
func (r *Runner) checkHold(ctx context.Context, name string, rec *meta.Mirror) {
	word, _ := r.AskRestore(ctx, rec.Hold)
	if word == roleplan.Live || word == roleplan.Silent {
		return // it is under way, as far as is known here
	}
	if err := r.broker.endHold(ctx, rec.Topic, rec.Hold.ID); err != nil {
		r.broker.Logger.Warn("cannot release a topic from a finished restore yet", "topic", name, "restore", rec.Hold.ID, "error", err)
	}
}

// AskRestore requests the state of the restore that uses a topic.
func (r *Runner) AskRestore(ctx context.Context, hold *meta.Hold) (roleplan.Word, error) {
	rq := protocol.ReverseRequest{RoleChange: hold.ID, Topic: hold.Topic}
	answer, err := ask(ctx, r.other, protocol.DescribeReverse, hold.Name, rq.Encode(), protocol.DecodeReverseAnswer)
	if err != nil {
		return roleplan.Silent, err
	}
	return roleplan.ParseWord(answer.Word), nil
}
