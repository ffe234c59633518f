// Package aside moves mirror topics to quarantine and back, and ends losses. A move renames the topic, so it copies no record. Package guard
// decides what moves, and stored.SetAside lists it. See ADR 54.
package aside

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Update changes the record of a quarantine topic, unless that is gone. One that a switch has left gets a record.
func Update(ctx context.Context, b *local.Broker, link, id kafka.TopicID, change func(*meta.Image, *stored.Aside)) error {
	return b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		a, is := stored.AsideOf(img, link, id)
		if !is {
			topic := img.Topics[id]
			if topic == nil || topic.Aside != nil || !meta.IsQuarantine(topic.Name) {
				return nil, nil
			}
			name, _ := img.OriginalOf(topic.Name)
			a.Topic = topic
			a.Aside = meta.Aside{Link: link, Name: name, Original: img.TopicIDs[name], Cause: meta.CauseSwitch, AtMs: topic.CreatedMs}
		}
		change(img, &a)
		return []meta.Change{a.Put(img)}, nil
	})
}

// Settle stores that a quarantine topic was repaired. It then expires after protection.hold.ms. seen is the
// topic as the repair has found it: a log end that was saved since then keeps the loss open.
func Settle(ctx context.Context, b *local.Broker, link kafka.TopicID, seen *meta.Topic) error {
	return Update(ctx, b, link, seen.ID, func(_ *meta.Image, a *stored.Aside) {
		if seen.Aside == nil || savedTails(seen.Aside) == savedTails(&a.Aside) {
			a.Loss = false
			a.Settled = true
			a.SinceMs = b.Now().UnixMilli()
		}
	})
}

// SettleDelivered must come before the deletion of a link's copies, because the progress of repairs goes with those. If a crash has kept a repair
// from settling held-back records that it has delivered, they would look undelivered again.
func SettleDelivered(ctx context.Context, b *local.Broker, link kafka.TopicID) error {
	img := b.Metadata.Image()
	for _, a := range stored.SetAside(img, link) {
		if !a.IsChosen(img) || a.Held(img) > 0 {
			continue
		}
		if err := Settle(ctx, b, link, a.Topic); err != nil {
			return err
		}
	}
	return nil
}

func savedTails(a *meta.Aside) (n int) {
	for _, t := range a.Tails {
		if t.Saved {
			n++
		}
	}
	return n
}

// EndMassDeletion lets ACL sync continue. Topics that were not settled stay a loss.
func EndMassDeletion(ctx context.Context, b *local.Broker, link kafka.TopicID) error {
	return b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if stored.MassDeletion(img, link) == nil {
			return nil, nil
		}
		next := *img.Links[link]
		next.MassDeletion = nil
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}

// Erase deletes a quarantine topic for good, also on a standby (rule B3). Only a topic with a record skips the time in which it can be
// undeleted.
func Erase(ctx context.Context, b *local.Broker, a stored.Aside) error {
	if a.Topic.Aside == nil {
		if err := Update(ctx, b, a.Link, a.Topic.ID, func(*meta.Image, *stored.Aside) {}); err != nil {
			return err
		}
	}
	if _, is := stored.AsideOf(b.Metadata.Image(), a.Link, a.Topic.ID); !is {
		return nil
	}
	// The end of the wait comes first. Otherwise, nothing would say after a crash that the standby must delete its copy too.
	if stored.IsPair(b.Metadata.Image().Links[a.Link]) {
		err := b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return a.EndOfWait(img, b.Now().UnixMilli()) })
		if err != nil {
			return err
		}
	}
	if err := b.DeleteTopic(ctx, a.Topic.ID); err != nil {
		return err
	}
	var replays []meta.Change
	for _, r := range b.Metadata.Image().Replays {
		if r.Origin == a.Topic.ID || r.Topic == a.Topic.ID {
			replays = append(replays, meta.DeleteReplay(r))
		}
	}
	for some := range slices.Chunk(replays, stored.BatchMax) {
		if err := b.Metadata.Update(ctx, func(*meta.Image) ([]meta.Change, error) { return some, nil }); err != nil {
			return err
		}
	}
	return nil
}
