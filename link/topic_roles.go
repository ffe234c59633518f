package link

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// Commands that change the roles of topics, or end such a change, ask the other cluster first.

// each runs do for every topic that pick accepts, several at once. The failure of one topic does not cancel the others.
func (e *execution) each(ctx context.Context, img *meta.Image, names []string, pick func(stored.Mirror) bool,
	do func(context.Context, *rolechange.Runner, stored.Mirror)) {
	r := e.ls.runner(e.link.ID)
	if r == nil {
		return
	}
	var picked []stored.Mirror // pick all topics first, because do changes what pick reads
	for _, name := range names {
		if m, err := e.find(img, name); err == nil && pick(m) {
			picked = append(picked, m)
		}
	}
	parallel.Do(rolechange.AsksAtOnce, picked, func(_ int, m stored.Mirror) { do(ctx, r.roles, m) })
}

// askPeer asks the other cluster whether it would let topics be reversed, and whether topics that were handed over may be failed over (rule
// R2). Its objections are stored in refusal. Transactions that it would abort are added to open.
func (e *execution) askPeer(ctx context.Context, img *meta.Image, names []string, open map[kafka.TopicID][]OpenTransaction) {
	var mu sync.Mutex // guards open, e.ended and e.refusal
	switch e.event {
	case mirror.ReverseAsked:
		e.each(ctx, img, names, func(m stored.Mirror) bool { return e.allowed(m) == nil },
			func(ctx context.Context, roles *rolechange.Runner, m stored.Mirror) {
				found, err := roles.CheckReversal(ctx, m)
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					e.refusals[m.Topic.ID] = err
				}
				if len(found) > 0 {
					open[m.Topic.ID] = openThere(found)
				}
			})
	case mirror.FailoverAsked:
		asks := !e.cmd.ValidateOnly && !e.cmd.TwoWriters
		e.each(ctx, img, names, func(m stored.Mirror) bool { return asks && m.State == mirror.HandedOver },
			func(ctx context.Context, roles *rolechange.Runner, m stored.Mirror) {
				err := roles.EndReversal(ctx, m)
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					e.refusals[m.Topic.ID] = err
					return
				}
				e.ended[m.Topic.ID] = m.Rec.RoleChange.ID
			})
	}
}

// openThere lists transactions of a cluster's own coordinator.
func openThere(found []protocol.OpenTransaction) []OpenTransaction {
	var list []OpenTransaction
	for _, t := range found {
		list = append(list, OpenTransaction{Partition: -1, Producer: t.Producer, From: kafka.NoOffset, ID: t.TransactionalID})
	}
	return list
}

// find looks up the topic of a command. A restore also accepts a regular topic without a mirror record.
func (e *execution) find(img *meta.Image, name string) (stored.Mirror, error) {
	m, err := mirrorNamed(img, e.link, name)
	if err == nil {
		return m, nil
	}
	topic := img.Topics[img.TopicIDs[name]]
	if topic == nil || topic.Name != name {
		return m, err
	}
	rec := img.Mirrors[topic.ID]
	switch {
	case e.event != mirror.RestoreAsked && rec == nil && settings.Bidirectional(e.link):
		return m, fmt.Errorf("%w It is a regular topic on this cluster. If cluster %s mirrors it, use the command "+
			"there.", err, e.link.RemoteClusterID)
	case e.event != mirror.RestoreAsked:
		return m, err
	case rec == nil:
		made := stored.Restorable(topic, e.link.ID, e.ls.env.Now().UnixMilli())
		return made, nil
	}
	if other := stored.NewMirror(rec, topic); other.State == mirror.Stopped {
		return other, nil // it was a mirror topic of another link, and has stopped
	}
	return m, fmt.Errorf("Topic '%s' is a mirror of another cluster link.", name)
}

// restorable lists the topics that a pattern means in a restore: regular ones, whether they ever were mirrors or not. Topics that the other
// cluster never mirrored are left out once it was asked.
func restorable(img *meta.Image, link kafka.TopicID, re *regexp.Regexp) []string {
	var names []string
	for id, topic := range img.Topics {
		rec := img.Mirrors[id]
		if rec != nil && rec.Link != link || kafka.IsInternal(topic.Name) || quarantine.Is(topic.Name) || !re.MatchString(topic.Name) {
			continue
		}
		if rec == nil || stored.NewMirror(rec, topic).State == mirror.Stopped {
			names = append(names, topic.Name)
		}
	}
	slices.Sort(names)
	return names
}

// planRestores asks the other cluster what a restore would remove, for each topic that the command can be given to.
func (e *execution) planRestores(ctx context.Context, img *meta.Image, names []string) {
	if e.event != mirror.RestoreAsked {
		return
	}
	var mu sync.Mutex // guards e.restores, e.unrelated and e.refusal
	e.each(ctx, img, names, func(m stored.Mirror) bool { return e.allowed(m) == nil },
		func(ctx context.Context, roles *rolechange.Runner, m stored.Mirror) {
			found, err := roles.PlanRestore(ctx, m)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				e.refusals[m.Topic.ID] = fmt.Errorf("Topic '%s' cannot be restored now: %s", m.Topic.Name, errcode.PeerSays(err))
				e.unrelated[m.Topic.Name] = errcode.AnswerOf(err) == errcode.Refused && kafka.CodeOf(err) == kafka.UnknownTopicOrPartition
				return
			}
			e.restores[m.Topic.ID] = found
		})
	e.guardRestores(ctx, img)
}

// showRestore puts what was planned into an outcome.
func (e *execution) showRestore(id kafka.TopicID, out *Outcome) {
	found := e.restores[id]
	if found == nil {
		return
	}
	for p, c := range found.Cuts {
		out.Parts = append(out.Parts, Truncation{Partition: int32(p), TruncatedTo: c.Tail, Records: found.Records[p], FullCopy: c.Full(), Why: c.Why})
	}
	out.Truncated = new(found.Removed())
	if text, doubtful := e.doubts[id]; doubtful && e.cmd.ValidateOnly {
		out.NeedsConfirmation = true
		out.Warnings = append(out.Warnings, Coded{string(mirror.InvalidRequest), text})
	}
	out.Groups, out.Open = found.Groups, openThere(found.Open)
}

// storeRestores stores PENDING_SETUP_FOR_RESTORE for every topic, each in a transaction of its own: a topic that was never a mirror gets a
// record for it.
func (e *execution) storeRestores(ctx context.Context, nowMs int64) error {
	for _, id := range e.ids {
		found := e.restores[id]
		if found == nil {
			continue
		}
		var changed event.Event
		err := e.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			changed = nil
			topic := img.Topics[id]
			if topic == nil || img.Links[e.link.ID] == nil {
				return nil, &Error{Kind: NotFound, Text: "The topic, or the link, was deleted."}
			}
			m, err := e.find(img, topic.Name)
			if err == nil {
				err = e.command(m).Check(img, m)
			}
			if err != nil {
				return nil, &Error{Kind: WrongState, Text: err.Error()}
			}
			rec := e.command(m).Restore(img, m, found.Source, found.SourceID, nowMs)
			if rec == nil {
				return nil, nil
			}
			changed = stored.StateChanged(img, m.Rec, rec)
			return []meta.Change{meta.PutMirror(rec), meta.KeepLink(e.link.ID)}, nil
		})
		var given *Error
		switch {
		case errors.As(err, &given):
			if topic := e.ls.env.Metadata.Image().Topics[id]; topic != nil && e.outcomes[topic.Name] != nil {
				out := e.outcomes[topic.Name]
				out.Code, out.Text = 400, given.Text
			}
		case err != nil:
			return failure.OfBroker("store the command", err)
		case changed != nil:
			e.ls.env.Events.Emit(changed)
		}
	}
	e.logStored()
	return nil
}
