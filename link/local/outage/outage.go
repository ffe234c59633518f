// Package outage keeps the record of an outage: the state of topics when they stopped mirroring, and whether their source answered then. A
// failover writes it, tasks ask it which cluster is live, and a failback compares both clusters with it. See ADR 44.
package outage

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// SyncWaits reports whether ACL sync and auto-mirroring wait, because the link has failed over from a source that did not answer. That source
// may come back with old ACLs and topics, or with none.
func SyncWaits(img *meta.Image, link kafka.TopicID) bool {
	o := Of(img, link)
	return o != nil && o.Whole && o.DownMs != 0 || stored.HasLeftSource(img, link)
}

// FollowsSource is false if SyncWaits is true, or may become so in a moment.
func FollowsSource(img *meta.Image, link kafka.TopicID) bool {
	o := Of(img, link)
	return (o == nil || !o.Whole || o.DownMs == 0 && o.UncheckedMs == 0) && !stored.HasLeftSource(img, link)
}

// Info describes the outage of a link.
type Info struct {
	SinceMs        int64
	Here, OnSource int // topics of the link, by where they accept writes
	SyncWaits      bool
}

// Describe returns the outage of a link with these mirror topics, or nil.
func Describe(img *meta.Image, link kafka.TopicID, mirrors []stored.Mirror) *Info {
	o := Of(img, link)
	if o == nil {
		return nil
	}
	info := &Info{SinceMs: o.SinceMs, SyncWaits: SyncWaits(img, link)}
	for _, m := range mirrors {
		if hasStopped(m) && stored.SideOf(img, m.Rec) != apps.SideSource {
			info.Here++
		} else {
			info.OnSource++
		}
	}
	if o.Whole && inherited(img, img.Links[link]) != nil {
		for _, topic := range img.Topics {
			if Orphan(img, img.Links[link], topic) != nil {
				info.Here++
			}
		}
	}
	if info.Here == 0 && !info.SyncWaits {
		return nil // the record is about to be removed
	}
	return info
}

func hasStopped(m stored.Mirror) bool { return m.State == mirror.Stopped || m.State == mirror.Stopping }

// hasReturned reports whether a topic mirrors again, or was set aside because the source lacks it. A restore can still be canceled.
func hasReturned(img *meta.Image, topic kafka.TopicID) bool {
	if img.Mirrors[topic] == nil {
		return img.Topics[topic] != nil && img.Topics[topic].Aside != nil
	}
	state := stored.NewMirror(img.Mirrors[topic], nil).State
	return state.Follows() && state != mirror.PendingRestore
}

// lastAway returns the time of the last stop whose topic has not returned, by outage.
func lastAway(img *meta.Image) map[kafka.TopicID]int64 {
	last := map[kafka.TopicID]int64{}
	for _, h := range img.Histories {
		if h.Stop != nil && img.Topics[h.Topic] != nil && !hasReturned(img, h.Topic) {
			last[h.Stop.Outage] = max(last[h.Stop.Outage], h.Stop.AtMs)
		}
	}
	return last
}

// ending returns the changes that end the outage of a link as far as its topics have returned, and those of deleted links. coming has the pages
// that are prepared for the next one.
func ending(img *meta.Image, link kafka.TopicID, coming []kafka.TopicID) (changes []meta.Change) {
	away := lastAway(img)
	ours := func(id kafka.TopicID) bool { return id == link || img.Links[id] == nil }
	for id, o := range img.Outages {
		if !ours(id) || away[id] != 0 && away[id] >= o.DownMs {
			continue
		}
		switch {
		case stored.StepOf(img, id).Returns(): // its last step compares the ACLs once more
		case id == link && SyncWaits(img, id) && !mirrorsAny(img, id): // deleting all topics does not make the source live
		case implied(img, id) != nil: // without the record, the link would forget that its sync was resumed
		case away[id] == 0:
			changes = append(changes, meta.DeleteOutage(id))
		default: // the others were promoted before
			changes = append(changes, meta.PutOutage(resumed(*o)))
		}
	}
	for _, h := range img.Histories {
		empty := meta.History{Topic: h.Topic, Name: h.Name, Cluster: h.Cluster}
		switch {
		case h.Stop != nil && !ours(h.Stop.Outage):
		case img.Topics[h.Topic] == nil && img.Deletions[h.Topic] == nil && (h.Stop == nil || img.Outages[h.Stop.Outage] == nil):
			changes = append(changes, meta.PutHistory(empty))
		case (h.Stop != nil || h.Mirror != nil) && hasReturned(img, h.Topic):
			changes = append(changes, meta.PutHistory(empty))
		}
	}
	changes = append(changes, unusedPages(img, ours, coming)...)
	return changes[:min(len(changes), stored.BatchMax)]
}

func mirrorsAny(img *meta.Image, link kafka.TopicID) bool {
	return slices.ContainsFunc(stored.Mirrors(img, link), func(m stored.Mirror) bool { return !hasStopped(m) && !stored.LeftOut(img, m.Rec) })
}

func resumed(o meta.Outage) meta.Outage {
	o.Whole, o.DownMs, o.UncheckedMs = false, 0, 0
	return o
}

// Resume lets ACL sync and auto-mirroring follow the source again.
func Resume(ctx context.Context, metadata stored.Updater, link kafka.TopicID) error {
	return metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if FollowsSource(img, link) {
			return nil, nil
		}
		var changes []meta.Change
		if o := Of(img, link); o != nil {
			changes = append(changes, meta.PutOutage(resumed(*o)))
		}
		if stored.HasLeftSource(img, link) {
			s := *img.Switchovers[link]
			s.SyncResumed = true
			changes = append(changes, meta.PutSwitchover(s))
		}
		return changes, nil
	})
}
