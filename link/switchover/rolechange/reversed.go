package rolechange

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A reversal on the cluster of the source topic. It is asked to freeze the topic and to hand it over. While the topic is frozen, it asks the
// mirror's cluster what became of the reversal.

const (
	// freezeWait bounds how long a response waits for open transactions. It is short, so that the mirror's cluster can ask for other topics.
	freezeWait = 200 * time.Millisecond
	// freezeWaits is how many times as long it waits for slow storage. The topic is already read-only, and the next request for it would
	// wait behind those for all other topics.
	freezeWaits = 10
)

// answerFreeze begins to freeze a topic if the mirror's cluster confirms the reversal, and answers the ends of its partitions once they are
// known.
func (r *Runner) answerFreeze(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeFreezeRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	q.Image = r.broker.AwaitStops(ctx, q.Link, q.Topics)
	m, err := r.asked(q, rq.Topic)
	if err == nil && r.isHeld(m.Rec) { // the request for the hold may have arrived after the release
		r.checkHold(ctx, m.Topic.Name, m.Rec)
		q.Image = r.broker.Metadata.Image()
		m, err = r.asked(q, rq.Topic)
	}
	if err != nil {
		return nil, err
	}
	if err := roleplan.MayFreeze(stored.Facts(m), rq.RoleChange); err != nil {
		return nil, err
	}
	if m.State == mirror.Stopped {
		if err := r.broker.checkOnline(ctx, m.Topic); err != nil {
			return nil, err
		}
	}
	if err := stored.Activities(q.Image, m.Topic).Allow(mirror.Freeze); err != nil {
		return nil, err
	}
	if rq.Validate {
		// The mirror's cluster is asked as well: that shows what this cluster's link may not do, before anything is frozen.
		if _, err := r.callBack(ctx, rq); err != nil {
			return nil, err
		}
		if err := r.link.CheckPermissions(ctx, rq.MirrorName); err != nil {
			return nil, err
		}
		return r.freezeAnswer(ctx, m, rq.RoleChange)
	}
	if m.State == mirror.Stopped {
		if err := r.confirm(ctx, rq); err != nil {
			return nil, err
		}
		if err := r.storeFreeze(ctx, rq, lastRoleChange(m.Rec)); err != nil {
			return nil, err
		}
	}
	return r.awaitEnds(ctx, rq.Topic, rq.RoleChange)
}

// answerDescribeFreeze says how far a freeze is.
func (r *Runner) answerDescribeFreeze(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeFreezeRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	m, err := r.asked(q, rq.Topic)
	if err != nil {
		return nil, err
	}
	return r.freezeAnswer(ctx, m, rq.RoleChange)
}

// checkOnline says which partition of a topic is offline. Its end is not known, and after a reversal the topic would be
// read-only on both clusters until somebody repairs it.
func (b *Broker) checkOnline(ctx context.Context, topic *meta.Topic) error {
	states, _ := leaders.States(ctx, b.Broker, leaders.Whole(topic)) // a reversal waits for partitions that move
	for p := range topic.Partitions {
		if why := states[topic.ID][p].Offline; why != "" {
			return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' cannot be reversed now: partition %d is offline on cluster %s: %v",
				topic.Name, p, b.Metadata.Image().Cluster.ID, why)
		}
	}
	return nil
}

// confirm asks the mirror's cluster whether the reversal is under way. A request to freeze may arrive after its reversal is over, and must
// not take effect then (rule R4).
func (r *Runner) confirm(ctx context.Context, rq protocol.FreezeRequest) error {
	word, err := r.callBack(ctx, rq)
	if err == nil && word != roleplan.Live {
		err = kafka.Errorf(kafka.InvalidRequest, "The reversal %s is no longer active on the cluster of the mirror topic. Its state there is "+
			"%s.", rq.RoleChange, word)
	}
	return err
}

// callBack asks the mirror's cluster about the reversal over this cluster's own link.
func (r *Runner) callBack(ctx context.Context, rq protocol.FreezeRequest) (roleplan.Word, error) {
	back := protocol.ReverseRequest{RoleChange: rq.RoleChange, Topic: rq.Mirror}
	answer, err := ask(ctx, r.other, protocol.DescribeReverse, rq.MirrorName, back.Encode(), protocol.DecodeReverseAnswer)
	if err != nil {
		code := kafka.NotEnoughReplicas // it may recover
		if isFinal(err) {
			code = kafka.InvalidRequest
		}
		return roleplan.Silent, kafka.Errorf(code, "Cluster %s cannot connect to the cluster of the mirror topic over cluster link '%s': %v",
			r.broker.Metadata.Image().Cluster.ID, r.name, err)
	}
	return roleplan.ParseWord(answer.Word), nil
}

// storeFreeze stores PENDING_MIRROR. A topic that was never a mirror gets a record for it. confirmedAfter is the topic's last role
// change when the reversal was confirmed. While this broker is paused, others can complete the reversal and reverse the topic again.
func (r *Runner) storeFreeze(ctx context.Context, rq protocol.FreezeRequest, confirmedAfter string) error {
	now := r.broker.Now().UnixMilli()
	var changed event.Event
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		changed = nil
		topic, link := img.Topics[rq.Topic], img.Links[r.id]
		if topic == nil || link == nil {
			return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "The topic, or the link, was deleted.")
		}
		old := img.Mirrors[rq.Topic]
		m := stored.Mirror{Topic: topic, State: mirror.Stopped}
		if old != nil {
			m = stored.NewMirror(old, topic)
		}
		if err := roleplan.MayFreeze(stored.Facts(m), rq.RoleChange); err != nil {
			return nil, err
		}
		if err := stored.Activities(img, topic).Allow(mirror.Freeze); err != nil {
			return nil, err
		}
		next, _, err := mirror.Step(m.State, mirror.FreezeAsked)
		if err != nil {
			return nil, kafka.Errorf(kafka.InvalidRequest, "Topic '%s': %v.", topic.Name, err)
		}
		if next == m.State {
			return nil, nil
		}
		if lastRoleChange(old) != confirmedAfter {
			return nil, kafka.Errorf(kafka.ReassignmentInProgress, "Topic '%s' has changed since the reversal was confirmed. Try again.", topic.Name)
		}
		rec := &meta.Mirror{Topic: rq.Topic, RoleChanges: now} // the time, so that no role change gets the id of an earlier one
		if old != nil {
			copied := *old
			rec = &copied
		}
		rec.Link, rec.SourceTopic, rec.SourceTopicID = r.id, rq.MirrorName, rq.Mirror
		rec.State, rec.StateMs, rec.Paused, rec.Window = next.String(), now, false, nil
		stored.ClearError(rec)
		rec.Ancestors = stored.WithoutAncestor(stored.Ancestors(img, topic), link.RemoteClusterID, rq.Mirror)
		stored.RememberCompleted(rec, old)
		rec.CaughtUpMs = now // it has all records, and what is deleted on the other cluster comes later
		rec.RoleChange = &meta.RoleChange{ID: rq.RoleChange, Paused: rq.Paused, Plain: old == nil, SinceMs: now}
		changed = stored.StateChanged(img, &meta.Mirror{State: m.State.String()}, rec)
		return []meta.Change{meta.PutMirror(rec), meta.KeepLink(r.id)}, nil
	})
	if err != nil {
		return err
	}
	if changed != nil {
		r.broker.Events.Emit(changed)
	}
	r.Wake()
	return nil
}

func lastRoleChange(rec *meta.Mirror) string {
	if rec == nil || rec.RoleChange == nil {
		return ""
	}
	return rec.RoleChange.ID
}

func (r *Runner) freezeAnswer(ctx context.Context, m stored.Mirror, id string) ([]byte, error) {
	state, err := r.freezeState(ctx, m.Topic, id)
	if err != nil {
		return nil, err
	}
	return state.Encode(), nil
}

// freezeState says how far the freeze is now.
func (r *Runner) freezeState(ctx context.Context, topic *meta.Topic, id string) (state protocol.FreezeAnswer, err error) {
	state = protocol.FreezeAnswer{Partitions: topic.Partitions, Ends: stored.FrozenEnds(r.broker.Metadata.Image(), topic, id)}
	state.Ready = state.Ends != nil
	if state.Ready {
		return state, nil
	}
	state.Open, err = r.broker.open(ctx, topic.Name)
	state.Text = "the end offsets of the partitions are being stored"
	if n := len(state.Open); n > 0 {
		state.Text = fmt.Sprintf("%d open transactions block it. The first belongs to '%s'", n, state.Open[0].TransactionalID)
	}
	return state, err
}

// awaitEnds waits a moment until the ends of all partitions are known.
func (r *Runner) awaitEnds(ctx context.Context, id kafka.TopicID, change string) ([]byte, error) {
	for waits := 1; ; waits++ {
		waiting, cancel := context.WithTimeout(ctx, freezeWait)
		r.broker.Metadata.Watch(waiting, func(_, img *meta.Image) {
			if topic := img.Topics[id]; topic == nil || stored.FrozenEnds(img, topic, change) != nil {
				cancel()
			}
		})
		cancel()
		topic := r.broker.Metadata.Image().Topics[id]
		if topic == nil {
			return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "The topic was deleted.")
		}
		state, err := r.freezeState(ctx, topic, change)
		if err != nil {
			return nil, err
		}
		slow := errors.Is(waiting.Err(), context.DeadlineExceeded) && !state.Ready && len(state.Open) == 0
		if !slow || waits == freezeWaits {
			return state.Encode(), nil
		}
	}
}

// freeze freezes a topic in the order of rule R5. PENDING_MIRROR already rejects new records and transactions. freeze waits for open
// transactions, aborts the remaining ones, and has the partitions store their ends. Then it follows the state of the reversal.
func (r *Runner) freeze(ctx context.Context, img *meta.Image, m stored.Mirror) (time.Duration, error) {
	if stored.FrozenEnds(img, m.Topic, m.Rec.RoleChange.ID) != nil {
		return r.followReversal(ctx, img, m)
	}
	open, err := r.broker.open(ctx, m.Topic.Name)
	if err != nil {
		return restLong, err
	}
	if len(open) > 0 && !plant.On("transactions-left-open") {
		age := r.broker.Now().UnixMilli() - m.Rec.RoleChange.SinceMs
		if age >= 0 && age < r.link.Grace().Milliseconds() {
			return restShort, nil
		}
		if err := r.abortTransactions(ctx, m); err != nil {
			return restLong, err
		}
	}
	if err := r.acting(m, func() error { return leaders.Freeze(ctx, r.broker.Broker, m) }); err != nil {
		return restLong, &failure{string(mirror.InternalError), "state the frozen ends", err}
	}
	return 0, nil
}

// followReversal requests the state of the reversal from the mirror's cluster, and acts on it (rules R1, R4).
func (r *Runner) followReversal(ctx context.Context, img *meta.Image, m stored.Mirror) (time.Duration, error) {
	word, answer, unanswered := r.other.askReversal(ctx, m, false)
	ends := stored.FrozenEnds(img, m.Topic, m.Rec.RoleChange.ID)
	e, is, problem := roleplan.Hear(m.State, word, ends != nil && slices.Equal(ends, answer.Ends))
	if word == roleplan.Silent && unanswered != nil {
		problem = mirror.Problem{Code: errcode.OfPeer(unanswered), Text: problem.Text + ": " + unanswered.Error()}
	}
	if is {
		_, err := r.advance(ctx, m, e, nil)
		return 0, err
	}
	if word == roleplan.Live && answer.Halted {
		frozen := time.Duration(r.broker.Now().UnixMilli()-m.Rec.RoleChange.SinceMs) * time.Millisecond
		problem = mirror.Problem{Code: string(mirror.InvalidRequest),
			Text: fmt.Sprintf("the reversal is paused on the cluster of the mirror topic. This topic has been read-only for "+
				"%v", frozen.Round(time.Second))}
	}
	r.note(m, problem)
	if word == roleplan.Live && m.State == mirror.HandedOver {
		return restShort, nil
	}
	return restLong, nil
}

// answerHandOver hands a frozen topic over. This decides the reversal (rule R2).
func (r *Runner) answerHandOver(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeHandOverRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	m, err := r.asked(q, rq.Topic)
	if err != nil {
		return nil, err
	}
	if err := roleplan.MayHandOver(stored.Facts(m), rq.RoleChange); err != nil {
		return nil, err
	}
	ends := stored.FrozenEnds(q.Image, m.Topic, rq.RoleChange)
	switch {
	case m.State == mirror.HandedOver:
		return nil, r.endCommits(ctx, m, time.UnixMilli(m.Rec.StateMs))
	case ends == nil:
		return nil, kafka.Errorf(kafka.ReassignmentInProgress, "Topic '%s' is not frozen yet.", m.Topic.Name)
	case !slices.Equal(ends, rq.Ends):
		return nil, kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is read-only, and its end offsets differ from those of the mirror topic.", m.Topic.Name)
	}
	saved, err := r.advance(ctx, m, mirror.HandOverAsked, nil)
	if err != nil {
		return nil, err
	}
	if !saved {
		// Something was quicker: a failover, or the same request sent twice.
		q.Image = r.broker.Metadata.Image()
		now, err := r.asked(q, rq.Topic)
		if err != nil {
			return nil, err
		}
		if err := roleplan.MayHandOver(stored.Facts(now), rq.RoleChange); err != nil {
			return nil, err
		}
		if now.State != mirror.HandedOver {
			return nil, kafka.Errorf(kafka.ReassignmentInProgress, "Topic '%s' changed meanwhile.", m.Topic.Name)
		}
	}
	r.Wake()
	return nil, r.endCommits(ctx, m, r.broker.Now())
}

// endCommits makes sure that the group offsets are final, because the other cluster reads them next (rule R8). It returns a retriable error
// while an open transaction has some, until the grace time after the hand-over has passed. Both topics are read-only, so the reversal does
// not wait for a broker that has failed.
func (r *Runner) endCommits(ctx context.Context, m stored.Mirror, handedOver time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, freezeWaits*freezeWait)
	defer cancel()
	var groups []string
	err := leaders.Inform(ctx, r.broker.Broker)
	if err == nil {
		groups, err = leaders.Undecided(ctx, r.broker.Broker, m.Topic.Name)
	}
	if len(groups) > 0 {
		err = kafka.Errorf(kafka.ReassignmentInProgress, "An open transaction has offsets of group '%s' for topic '%s'.", groups[0], m.Topic.Name)
		if age := r.broker.Now().Sub(handedOver); age >= 0 && age < r.link.Grace() {
			return err
		}
	}
	if err != nil {
		r.broker.Logger.Warn("the group offsets of a reversed topic may still change. Consumer groups may read some records again",
			"link", r.name, "topic", m.Topic.Name, "error", err)
	}
	return nil
}

// reopen makes a frozen topic writable again, because its role change was canceled.
func (r *Runner) reopen(ctx context.Context, m stored.Mirror) error {
	err := r.acting(m, func() error {
		if err := r.takeOverFreeze(ctx, m); err != nil {
			return err
		}
		return leaders.Unfreeze(ctx, r.broker.Broker, m)
	})
	if err != nil {
		return &failure{string(mirror.InternalError), "open the topic for producers again", err}
	}
	if m.Rec.RoleChange.Plain && !m.Rec.RoleChange.Release {
		return r.forget(ctx, m)
	}
	_, err = r.advance(ctx, m, mirror.Reopened, nil)
	return err
}

// cleanUp does what is left after a role change, perhaps because of a crash. Frozen partitions of a mirror topic become mirrors, those of a
// regular topic accept writes again, and the other cluster's topic is released.
func (r *Runner) cleanUp(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	if stored.Frozen(img, m.Rec) {
		err := r.acting(m, func() error {
			if m.State == mirror.Stopped {
				return leaders.Unfreeze(ctx, r.broker.Broker, m)
			}
			return r.becomeMirror(ctx, img, m)
		})
		if err != nil {
			return &failure{string(mirror.InternalError), "change the partitions' roles", err}
		}
		r.link.Wake()
	}
	if m.Rec.RoleChange.Release && !plant.On("hold-never-released") {
		return r.release(ctx, m)
	}
	return nil
}

// becomeMirror makes the frozen partitions mirrors at their ends. The new source stopped at the same ends.
func (r *Runner) becomeMirror(ctx context.Context, img *meta.Image, m stored.Mirror) error {
	states, link := img.Partitions[m.Topic.ID], img.Links[r.id]
	if states == nil || link == nil {
		return nil
	}
	ends := make([]kafka.Offset, len(states.List))
	for p, s := range states.List {
		if s.Frozen != nil {
			ends[p] = s.Frozen.End
		}
	}
	return leaders.Follow(ctx, r.broker.Broker, m, link.RemoteClusterID, ends)
}
