package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A restored cluster does not know how far it had copied a topic that has moved since. Only the target's log tells.

// ReachQuery returns that position for each partition of one topic, given where the pushed batches end on the target. It is lower if this cluster
// lacks those records.
var ReachQuery = leaders.Query[*Leader, []kafka.Offset, Position]{Name: "push.reach",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, ends []kafka.Offset) ([]Position, error) {
		found := make([]Position, len(led))
		for i, one := range led {
			rec, p := l.Broker.Metadata.Image().Pushes[meta.PushID(l.Link, one.ID.Topic)], one.ID.Partition
			if rec == nil || int(p) >= len(ends) {
				continue
			}
			log, err := logOf(one.MirrorPartition)
			if err != nil {
				return nil, errcode.Local(err)
			}
			r := &round{writer: newWriter(stored.PartOf(rec, p)), ctx: ctx, leader: l, rec: rec, partition: p, log: log}
			if found[i], err = r.reach(ends[p]); err != nil {
				return nil, err
			}
		}
		return found, nil
	}}

func (r *round) positionOf(target kafka.Offset) (Position, error) {
	if r.dense() {
		return advance(r.ctx, r.log, r.Compared, max(target, r.Compared.Target))
	}
	same := min(target, r.log.Offsets().LogEnd)
	return Position{same, same}, nil
}

// reach goes on through the offsets that the target's cleaner has emptied, as far as later records there replace those of this cluster.
func (r *round) reach(pushedEnd kafka.Offset) (Position, error) {
	at, err := r.positionOf(pushedEnd)
	if err != nil || at.Local >= r.log.Offsets().LastStable || !configplan.Compacts(r.retention().Policy) {
		return at, err
	}
	remote, err := r.leader.remote(r.ctx, logins.Login{}, meta.PushTarget{Name: r.rec.Target.Name}, r.partition)
	if err != nil {
		return at, err
	}
	defer remote.Close()
	bounds, err := remote.Bounds()
	if err != nil {
		return at, err
	}
	later := theirs(remote, bounds.Start, at.Target, bounds.Stable)
	next, err := later.First()
	if err != nil || next <= at.Target {
		return at, err
	}
	end, err := r.positionOf(next)
	if err != nil {
		return at, err
	}
	var keys compare.Keys
	nothing := theirs(remote, end.Local, at.Local, end.Local)
	if _, err = (compare.Visible{Ours: ours(r.ctx, r.log, at.Local, end.Local), Theirs: nothing, Keys: &keys}).Run(); err == nil {
		err = keys.ReadLater(compare.OnlyOurs, later)
	}
	if _, first, n := keys.Unexplained(at.Local); n > 0 {
		end = Position{first, max(end.Target-(end.Local-first), at.Target)}
	}
	return end, err
}
