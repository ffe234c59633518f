package rolechange

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// failure is an error of a step with its error code.
type failure struct {
	code string
	what string // that was tried
	err  error
}

func (e *failure) Error() string { return e.what + ": " + e.err.Error() }
func (e *failure) Unwrap() error { return e.err }

func problemOf(err error) mirror.Problem {
	if failed, ok := errors.AsType[*failure](err); ok {
		return mirror.Problem{Code: failed.code, Text: failed.Error()}
	}
	return mirror.Problem{Code: errcode.Of(err), Text: err.Error()}
}

// note shows what a role change waits for among the topic's state-transition errors. An empty problem clears it.
func (r *Runner) note(m stored.Mirror, p mirror.Problem) {
	var list []mirror.Problem
	if p.Code != "" {
		list = []mirror.Problem{p}
	}
	old := r.link.Noted(m.Topic.ID)
	if p.Code != "" && (len(old) == 0 || old[0] != p) {
		r.broker.Logger.Warn("a reversal or restore waits", "link", r.name, "topic", m.Topic.Name, "id", m.Rec.RoleChange.ID,
			"state", m.Rec.State, "code", p.Code, "text", p.Text)
	}
	r.link.Note(m.Topic.ID, list)
}

// same reports whether a record is still in the state and the role change that m was read in.
func same(rec *meta.Mirror, m stored.Mirror) bool {
	return rec != nil && rec.State == m.Rec.State && rec.RoleChange != nil && rec.RoleChange.ID == m.Rec.RoleChange.ID
}

// advance applies an event to the topic's record, unless the record has changed since m was read. more makes additional changes.
// advance reports whether it stored a new state. It does not act on that state.
func (r *Runner) advance(ctx context.Context, m stored.Mirror, e mirror.Event, more func(*meta.Mirror)) (bool, error) {
	saved := false
	now := r.broker.Now().UnixMilli()
	defer r.link.Wake()
	err := r.broker.update(ctx, m.Topic.ID, func(rec *meta.Mirror) bool {
		saved = same(rec, m) && stored.Step(rec, m.State, e, now)
		if saved && more != nil {
			change := *rec.RoleChange
			rec.RoleChange = &change
			more(rec)
		}
		return saved
	})
	if err != nil {
		return false, fmt.Errorf("store the role change: %w", err)
	}
	if saved {
		r.link.Note(m.Topic.ID, nil)
	}
	return saved, nil
}

// change changes what is stored of the role change, if nothing has changed it since m was read.
func (r *Runner) change(ctx context.Context, m stored.Mirror, change func(*meta.RoleChange)) error {
	err := r.broker.update(ctx, m.Topic.ID, func(rec *meta.Mirror) bool {
		if !same(rec, m) {
			return false
		}
		next := *rec.RoleChange
		change(&next)
		rec.RoleChange = &next
		return true
	})
	if err != nil {
		return fmt.Errorf("store the role change: %w", err)
	}
	return nil
}

func (b *Broker) update(ctx context.Context, topic kafka.TopicID, change func(*meta.Mirror) bool) error {
	return b.UpdateMirrors(ctx, []kafka.TopicID{topic}, func(_ *meta.Image, rec *meta.Mirror) bool { return change(rec) })
}

// forget removes the record of a topic that was never a mirror, once it is a regular topic again.
func (r *Runner) forget(ctx context.Context, m stored.Mirror) error {
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !same(img.Mirrors[m.Topic.ID], m) {
			return nil, nil
		}
		return []meta.Change{meta.DeleteMirror(m.Topic.ID)}, nil
	})
	if err != nil {
		return fmt.Errorf("remove the record of the role change: %w", err)
	}
	r.link.Note(m.Topic.ID, nil)
	return nil
}

// acting runs do, which changes the roles of partitions, only if nothing has changed the record since m was read. Mirrors are not stopped
// meanwhile.
func (r *Runner) acting(m stored.Mirror, do func() error) error {
	r.roles.RLock()
	defer r.roles.RUnlock()
	if !same(r.broker.Metadata.Image().Mirrors[m.Topic.ID], m) {
		return nil
	}
	return do()
}

// giveUp makes the topic what it was before, because the other cluster refuses. The topic keeps the refusal as its error (rule R4).
func (r *Runner) giveUp(ctx context.Context, m stored.Mirror, why error) error {
	p := problemOf(why)
	r.broker.Logger.Warn("the other cluster rejected the request", "link", r.name, "topic", m.Topic.Name, "id", m.Rec.RoleChange.ID, "error", why)
	_, err := r.advance(ctx, m, mirror.PeerRefused, func(rec *meta.Mirror) {
		stored.SetError(rec, p.Code, p.Text)
	})
	return err
}

// abortTransactions ends this cluster's own transactions on a topic that is about to be frozen.
func (r *Runner) abortTransactions(ctx context.Context, m stored.Mirror) error {
	bounded, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	aborted, err := leaders.Abort(bounded, r.broker.Broker, m)
	if err != nil {
		return &failure{string(mirror.InternalError), "abort open transactions", err}
	}
	r.broker.Logger.Warn("open transactions were aborted, so that the topic can change its role", "link", r.name, "topic", m.Topic.Name,
		"id", m.Rec.RoleChange.ID, "transactions", aborted)
	return nil
}

// open lists the transactions of this cluster that contain a topic.
func (b *Broker) open(ctx context.Context, topic string) (list []protocol.OpenTransaction, _ error) {
	found, err := leaders.Transactions(ctx, b.Broker, topic)
	if err != nil {
		return nil, fmt.Errorf("list open transactions: %w", err)
	}
	for _, t := range found {
		list = append(list, protocol.OpenTransaction{TransactionalID: t.TransactionalID, Producer: t.Producer})
	}
	return list, nil
}
