package preview

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A standby gets its first copy as the target of a move does, so it has the same plan. This file adds what only a standby has.

// addStandby says what a failover would cost, and what hawser cannot prevent on the standby.
func (m Move) addStandby(ctx context.Context, w moveWords, p *api.MovePlan) {
	link := m.From.Link
	p.Summary = fmt.Sprintf("Make %s the standby of %s, for %s with %s.", cmp.Or(w.to.Label(), "the target"), cmp.Or(w.from.Label(), "the source"),
		explain.Count(p.Topics, "topic"), explain.Count(p.Partitions, "partition"))
	if !w.set.AutoCreate.Enabled {
		p.Summary += " That is all that the source has. Only the topics that you mirror are protected."
	}
	if link.Pair != nil && link.Pair.Count > 0 && m.Image.Links[link.ID] == nil {
		p.Overview = slices.Insert(p.Overview, 0, line("Take over", "from an earlier hawser, which changes nothing from then on. Its undo says that %s "+
			"is live. Hawser continues the copies on %s at their ends, with their locks: %s.", cmp.Or(w.from.Label(), "the source"),
			cmp.Or(w.to.Label(), "the target"), explain.Count(m.countContinued(ctx), "topic")))
	}
	const key = settings.KeyOffsetGap
	switch gap := settings.OffsetGap(link); {
	case settings.HasOffsetGap(link) && gap == 0:
		p.Overview = append(p.Overview, line("Emergency", "A failover leaves no gap, because %s is 0. So new records get the offsets of those that "+
			"only the source has, and a reader that stores its own offsets can skip some.", key))
	case settings.HasOffsetGap(link):
		p.Overview = append(p.Overview, line("Emergency", "A failover skips %s in each partition.",
			explain.Count(int(gap), "offset")))
	default:
		p.Overview = append(p.Overview, line("Emergency", "A failover skips the offsets that only the source may have used: at least 100 in each "+
			"partition."))
	}
	if !settings.HasOffsetGap(link) || settings.OffsetGap(link) > 0 {
		p.Notices = append(p.Notices, "An emergency failover fills its gap with transaction markers. Some clients, such as segmentio/kafka-go, deliver "+
			"markers as records. If you use such a client, add --config "+key+"=0.")
	}
	if !settings.RecoveryOf(link).Transactions {
		p.Notices = append(p.Notices, "An emergency failover can tear transactions, because transaction.sync.enable is off. It needs READ on "+
			kafka.TransactionStateTopic+" and "+kafka.ConsumerOffsetsTopic+" of the source.")
	}
	p.Overview = append(p.Overview, line("Deletions", "on the source reach the standby after %s. Hawser cannot delay what a tool, such as a topic "+
		"operator, deletes on the standby itself.", explain.Duration(new(settings.KeepsDeleted(link)))))
	if err := undo.Try(ctx, m.To.Client); err != nil {
		p.Refusals = append(p.Refusals, line("No undo", "%s", readiness.NoUndo(*kafka.MessageOf(err))))
	}
	_, err := m.From.Client.ACLs(ctx) // the check reports any other error
	if text := readiness.NoLock(kafka.CodeOf(err) == kafka.SecurityDisabled, w.Unlocked); text != "" {
		p.Acknowledgements = append(p.Acknowledgements, readiness.CodeNoLock)
		p.Overview = append(p.Overview, line("Warning", "%s Confirming this plan acknowledges that (%s).", text, readiness.CodeNoLock))
	}
}

// countContinued counts the copies on the standby whose originals the live Kafka still has. The deletions of the others wait.
func (m Move) countContinued(ctx context.Context) int {
	copies := m.From.Link.Pair.Copies
	n := len(copies)
	originals, _ := m.From.Client.Topics(ctx, slices.Sorted(maps.Keys(copies))) // without an answer, none counts as deleted
	for _, t := range originals {
		if c := copies[t.Name]; c != nil && stored.HasLostOriginal(c, t.ID, t.Err) {
			n--
		}
	}
	return n
}

// waitsOnLive reports whether a topic was deleted before the last switch, so that the live Kafka only keeps it locked. The link does not copy it.
func (m Move) waitsOnLive(topic string) bool {
	owners := m.To.Link.Owners
	return owners != nil && slices.ContainsFunc(owners.Waiting, func(w meta.WaitingTopic) bool {
		return w.Name == topic && w.Kafka == m.From.Link.RemoteClusterID
	})
}

// ifStandby chooses the words for a standby or for a move.
func (w moveWords) ifStandby(standby, move string) string {
	if w.isStandby {
		return standby
	}
	return move
}

// continueCopies keeps the topics that the standby has already out of the review, and their history out of the costs.
func (m Move) continueCopies(asked *push.MoveAsked) {
	copies, startOfNew := m.From.Link.Pair.Copies, asked.Start
	for name := range copies {
		asked.Begun[name] = true
	}
	asked.Start = func(ctx context.Context, tp kafka.TopicPartition, b pushplan.Bounds) (kafka.Offset, error) {
		if c := copies[tp.Topic]; c != nil {
			return max(min(stored.SeamStart(&c.Seam, tp.Partition), b.Stable), b.Start), nil
		}
		return startOfNew(ctx, tp, b)
	}
}
