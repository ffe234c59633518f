package overlap

import (
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/recovery/guard"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// A switch repeats the purges of the live Kafka on the standby, which may have the last copy of those records (rule B3). This file saves them
// first. It reads them from the standby, because after a reversal hawser's own log lacks the older ones. The guard then marks the quarantine topic
// as saved, in the transaction that lets the records go. Until then, nothing relies on that topic.

// markerSearch is how many more offsets are saved at least, if a purge ends inside a transaction.
const markerSearch = 64

// SavePurged implements guard.SaveFunc. Several goroutines can call it.
func (r *Runner) SavePurged(ctx context.Context, m stored.Mirror, d loss.Deletion) (saved guard.Saved, err error) {
	w, push := work{Runner: r, leader: r.Link.Standby()}, stored.PushToStandby(r.Broker.Metadata.Image(), m.Rec)
	if w.leader == nil || push == nil {
		return saved, errors.New("the link to the standby is starting")
	}
	if w.standby, err = w.leader.Connect(logins.Login{}); err != nil {
		return saved, err
	}
	t, err := w.describe(ctx, push.Target.Name, push.Target.ID)
	if err != nil {
		return saved, err
	}
	if !t.Exists {
		return saved, errors.New("the standby does not have the topic")
	}
	var ranges []meta.OffsetRange
	for p := range m.Topic.Partitions {
		var at pushplan.Bounds
		if p < t.Partitions {
			at = t.bounds[p]
		}
		ranges, saved.Ends = append(ranges, stored.PurgedRange(m.Rec, d, p, at)), append(saved.Ends, at.High)
	}
	if !slices.ContainsFunc(ranges, func(r meta.OffsetRange) bool { return r.From < r.To }) {
		return saved, nil
	}
	into, err := w.outlinePurged(ctx, m, push, ranges)
	if err != nil {
		return saved, err
	}
	saved.Quarantine = into.Topic.ID
	return saved, w.fetchWithMarkers(ctx, into, t, saved.Ends)
}

// outlinePurged stores the quarantine topic for some offsets. It continues the topic of an interrupted attempt if it can.
func (w work) outlinePurged(ctx context.Context, m stored.Mirror, push *meta.Push, ranges []meta.OffsetRange) (stored.Aside, error) {
	if err := w.Broker.Metadata.RequireUpgraded(ctx); err != nil {
		return stored.Aside{}, err
	}
	nowMs, oldConfigs := w.Broker.Now().UnixMilli(), stored.ConfigsOf(m).Held()
	if begun, exists := stored.BegunPurge(w.Broker.Metadata.Image(), m); exists {
		isOfThisCopy := begun.AtMs >= push.SinceMs
		if tails, fits := stored.PurgedTails(begun.Tails, ranges, nowMs); fits && isOfThisCopy {
			begun.Tails, begun.OldConfigs = tails, oldConfigs
			return begun, w.storeOutline(ctx, begun)
		}
		if err := aside.Erase(ctx, w.Broker, begun); err != nil {
			return stored.Aside{}, err
		}
	}
	a := stored.Aside{Aside: meta.Aside{Link: w.ID, Name: m.Topic.Name, Original: m.Topic.ID, Cause: meta.CausePurged, AtMs: nowMs, SinceMs: nowMs,
		OldConfigs: oldConfigs}}
	a.Tails, _ = stored.PurgedTails(nil, ranges, nowMs)
	err := w.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		var states *meta.Partitions
		a.Topic, states = quarantine.New(w.Broker, quarantine.Name(img, m.Topic, nowMs), m.Topic, m.Topic.Partitions)
		return []meta.Change{a.Put(img), meta.PutPartitions(states), meta.KeepLink(w.ID)}, nil
	})
	return a, err
}

func (w work) storeOutline(ctx context.Context, next stored.Aside) error {
	return aside.Update(ctx, w.Broker, w.ID, next.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
		if !a.IsSaved() {
			a.Tails, a.OldConfigs = next.Tails, next.OldConfigs
		}
	})
}

// fetchWithMarkers is fetch for tails that can end inside a transaction. A repair must know whether that transaction was committed, so the copy
// goes on until it has the marker, or has reached the ends of the standby's logs.
func (w work) fetchWithMarkers(ctx context.Context, into stored.Aside, t standbyTopic, ends []kafka.Offset) error {
	for {
		if err := w.fetch(ctx, into, t); err != nil {
			return err
		}
		states, err := leaders.StatesWithTransactions(ctx, w.Broker, leaders.Whole(into.Topic))
		if err != nil {
			return err
		}
		longer := slices.Clone(into.Tails)
		for p, tail := range longer {
			isUndecided := func(open partition.Producer) bool { return open.TxnStart < tail.Cut }
			if slices.ContainsFunc(states[into.Topic.ID][tail.Partition].Transactions, isUndecided) {
				longer[p].End = max(tail.End, min(tail.End+max(markerSearch, tail.End-tail.Cut), ends[p]))
			}
		}
		if slices.Equal(longer, into.Tails) {
			return nil
		}
		into.Tails = longer
		if err := w.storeOutline(ctx, into); err != nil {
			return err
		}
	}
}
