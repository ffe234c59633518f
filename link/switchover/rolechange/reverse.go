package rolechange

import (
	"context"
	"errors"
	"fmt"
	"time"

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

// A reversal on the cluster of the mirror topic. It asks, and the source cluster answers (reversed.go). Nothing is decided before the
// source has handed the topic over (rule R2).

// synchronize asks the source to freeze its topic, then waits until all records are here and synced to disk.
func (r *Runner) synchronize(ctx context.Context, m stored.Mirror) (time.Duration, error) {
	if m.Rec.Paused {
		r.note(m, mirror.Problem{Code: string(mirror.InvalidRequest),
			Text: "the reversal is paused, and the source topic is read-only. Resume the mirror topic, or fail it over"})
		return restLong, nil
	}
	if m.Rec.RoleChange.Ends == nil {
		r.findTransactions(ctx, m)
		if problems := r.prepare(ctx, m); len(problems) > 0 {
			r.link.Note(m.Topic.ID, problems)
			return restLong, nil
		}
		r.ahead.searchGroups(ctx, m)
		return r.askFreeze(ctx, m)
	}
	done, beyond, text := r.drained(ctx, m)
	switch {
	case beyond:
		return 0, r.giveUp(ctx, m, &failure{string(mirror.IllegalState), "the mirror topic differs from the frozen source topic", errors.New(text)})
	case !done:
		if problem, is := r.link.Blocked(); is {
			r.note(m, problem)
			return restLong, nil
		}
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: text})
		return restShort, nil
	}
	switch p, err := r.differingTail(ctx, m); {
	case err != nil:
		return restLong, &failure{errcode.OfPeer(err), "compare the last batches with the source's", err}
	case p >= 0:
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero),
			Text: fmt.Sprintf("partition %d has the same end offset as the source but different batches. These are removed and mirrored again", p)})
		return restShort, nil
	}
	_, err := r.advance(ctx, m, mirror.Drained, nil)
	return 0, err
}

// prepare syncs configs and group offsets before the source is frozen, and returns the problems. Then it begins to look ahead.
func (r *Runner) prepare(ctx context.Context, m stored.Mirror) []mirror.Problem {
	if !r.broker.Ahead || r.ahead.of(m) != nil {
		return nil
	}
	if problems := r.link.SyncConfigs(ctx, m); len(problems) > 0 {
		return problems
	}
	if problems := r.link.SyncOffsets(ctx, m); len(problems) > 0 {
		return problems
	}
	// With many topics, peeks would delay the requests of those that are already read-only.
	r.ahead.begin(ctx, m, r.busy.count() <= freezesAtOnce)
	return nil
}

// Groups are the source's groups that have committed offsets for a topic that is being reversed, if that is known.
func (r *Runner) Groups(m stored.Mirror) (groups []string, known bool) { return r.ahead.groups(m) }

// differingTail finds a partition whose last batches differ from those that the source has frozen. It returns -1 for none. Equal ends alone
// do not prove that a mirror has what the source has (rule R1), and a fetch might find the difference only after the hand-over.
func (r *Runner) differingTail(ctx context.Context, m stored.Mirror) (int32, error) {
	ends := m.Rec.RoleChange.Ends
	theirs, err := r.ahead.frozenLogs(ctx, m, ends)
	if err != nil {
		return -1, err
	}
	mine, err := r.localLogs(ctx, m, ends)
	if err != nil {
		return -1, err
	}
	for p, end := range ends {
		if roleplan.OtherTail(mine[p], theirs[p], end) {
			return int32(p), nil
		}
	}
	return -1, nil
}

// drained compares the synced ends of a topic's partitions with those of its frozen source; see roleplan.Drained.
func (r *Runner) drained(ctx context.Context, m stored.Mirror) (done, beyond bool, text string) {
	states, err := leaders.States(ctx, r.broker.Broker, leaders.Of(m))
	if err != nil {
		return false, false, err.Error()
	}
	synced := make([]kafka.Offset, m.Topic.Partitions)
	for p := range m.Topic.Partitions {
		at := states[m.Topic.ID][p]
		synced[p] = min(at.Synced, at.End)
	}
	return roleplan.Drained(m.Rec.RoleChange.Ends, synced)
}

// askFreeze asks the source to freeze its topic, again and again until it knows the ends of all partitions. They are stored once.
func (r *Runner) askFreeze(ctx context.Context, m stored.Mirror) (time.Duration, error) {
	rq := protocol.FreezeRequest{RoleChange: m.Rec.RoleChange.ID, Topic: m.Rec.SourceTopicID, Mirror: m.Topic.ID, MirrorName: m.Topic.Name,
		Paused: m.Rec.RoleChange.Paused}
	select {
	case r.freezing <- struct{}{}:
		defer func() { <-r.freezing }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	answer, err := ask(ctx, r.other, protocol.Freeze, m.Rec.SourceTopic, rq.Encode(), protocol.DecodeFreezeAnswer)
	switch {
	case err != nil && isFinal(err):
		return 0, r.giveUp(ctx, m, &failure{errcode.OfPeer(err), "the source cluster rejected the reversal", err})
	case err != nil:
		return restLong, &failure{errcode.OfPeer(err), "make the source topic read-only", err}
	case !answer.Ready:
		if len(answer.Open) > 0 { // their records may not be mirrored yet
			r.outputs.set(m.Rec, true)
		}
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: "the source topic is becoming read-only: " + answer.Text})
		return restShort, nil
	}
	return 0, r.change(ctx, m, func(change *meta.RoleChange) {
		if change.Ends == nil {
			change.Ends = answer.Ends
		}
	})
}

// askHandOver copies the last metadata, then asks the source to hand the topic over. The source's consent decides the reversal.
func (r *Runner) askHandOver(ctx context.Context, m stored.Mirror) (time.Duration, error) {
	if r.awaitsOutputs(m) && !plant.On("input-before-output") {
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: "the group offsets are not final, because transactions can still write to " +
			"other topics of this reversal. See the topics in PENDING_SYNCHRONIZE"})
		return restLong, nil // each change of their records wakes this topic
	}
	if r.lacksRecords(ctx, m) {
		return restShort, nil
	}
	if r.ahead.of(m) == nil { // after a restart or a move. The offsets of all groups are read after the hand-over then
		if problems := r.link.SyncConfigs(ctx, m); len(problems) > 0 {
			r.link.Note(m.Topic.ID, problems)
			return restLong, nil
		}
	}
	rq := protocol.HandOverRequest{RoleChange: m.Rec.RoleChange.ID, Topic: m.Rec.SourceTopicID, Ends: m.Rec.RoleChange.Ends}
	_, err := ask(ctx, r.other, protocol.HandOver, m.Rec.SourceTopic, rq.Encode(), nothing)
	switch {
	case err != nil && isFinal(err):
		return 0, r.giveUp(ctx, m, &failure{errcode.OfPeer(err), "the source cluster does not complete the reversal", err})
	case kafka.CodeOf(err) == kafka.ReassignmentInProgress:
		r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: "the source topic is being handed over: " + err.Error()})
		return restLong, nil
	case err != nil && !plant.On("hand-over-assumed"):
		return restLong, &failure{errcode.OfPeer(err), "complete the reversal on the source cluster", err}
	}
	if r.lacksRecords(ctx, m) {
		return restShort, nil // the source topic still serves them, and is asked again then
	}
	// From here on the source refuses commits for the topic, so these are the last ones (rule R8). The reversal does not wait for them:
	// without them groups read some records again.
	if problems := r.ahead.finalOffsets(ctx, m); len(problems) > 0 {
		r.broker.Logger.Warn("the last committed offsets of a reversed topic were not synced. Consumer groups will read some records again",
			"link", r.name, "topic", m.Topic.Name, "error", problems[0].Text)
	}
	_, err = r.advance(ctx, m, mirror.HandOverGiven, func(rec *meta.Mirror) { rec.RoleChange.Handed = true })
	return 0, err
}

// lacksRecords reports whether a mirror topic that had all records of the frozen source does not have them any more. A fetcher may have truncated it to
// copy a part again, and it must not become writable before that is complete.
func (r *Runner) lacksRecords(ctx context.Context, m stored.Mirror) bool {
	done, beyond, text := r.drained(ctx, m)
	if done || beyond {
		return false
	}
	r.note(m, mirror.Problem{Code: string(mirror.LagNotZero), Text: text})
	return true
}

// answerReversal returns the state of a reversal that this cluster has started. It also ends the reversal on request, unless it is too
// late. The failover of a source topic that was handed over requests this (rule R2).
func (r *Runner) answerReversal(ctx context.Context, q Question) ([]byte, error) {
	rq, err := protocol.DecodeReverseRequest(q.Body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	rec, topic := q.Image.Mirrors[rq.Topic], q.Image.Topics[rq.Topic]
	if rec == nil || topic == nil || !q.names(topic.Name) {
		return protocol.ReverseAnswer{Word: roleplan.Unheard.String()}.Encode(), nil
	}
	if c := stored.Completed(rec, q.Link, rq.RoleChange); c != nil {
		word := roleplan.SpeakOfCompleted(c.Paused, stored.KeepsStops(q.Image, rq.Topic, c.Ends))
		return protocol.ReverseAnswer{Word: word.String(), Ends: c.Ends}.Encode(), nil
	}
	if rec.Link != q.Link {
		return protocol.ReverseAnswer{Word: roleplan.Unheard.String()}.Encode(), nil
	}
	if m := stored.NewMirror(rec, topic); rq.End && roleplan.Speak(stored.RoleFacts(m), rq.RoleChange) == roleplan.Live {
		if _, err := r.advance(ctx, m, mirror.PeerDead, nil); err != nil {
			return nil, err
		}
		rec = r.broker.Metadata.Image().Mirrors[rq.Topic]
		if rec == nil {
			return protocol.ReverseAnswer{Word: roleplan.Unheard.String()}.Encode(), nil
		}
	}
	m := stored.NewMirror(rec, topic)
	word := roleplan.Speak(stored.RoleFacts(m), rq.RoleChange)
	if word == roleplan.Live {
		r.ahead.calledBack(m)
	}
	if rec.RoleChange != nil && rec.RoleChange.Restore && rec.RoleChange.ID == rq.RoleChange {
		word = roleplan.SpeakOfRestore(m.State)
	}
	answer := protocol.ReverseAnswer{Word: word.String(), Halted: rec.Paused}
	if word == roleplan.Completed || word == roleplan.CompletedPaused {
		answer.Ends = stored.StopPoints(r.broker.Metadata.Image().Partitions[rq.Topic])
	}
	return answer.Encode(), nil
}
