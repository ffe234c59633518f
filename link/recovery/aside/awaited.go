package aside

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair of the source is complete when its records are mirrored. If they no longer can be, they are owed again (rule H4).

// Await stores where a repair has written the records of a quarantine topic.
func Await(ctx context.Context, b *local.Broker, of stored.Aside, at meta.Landing) error {
	return Update(ctx, b, of.Link, of.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
		a.Awaited = slices.DeleteFunc(slices.Clone(a.Awaited), func(l meta.Landing) bool { return l.Partition == at.Partition || l.Source != at.Source })
		a.Awaited = append(a.Awaited, at)
	})
}

// Confirm ends the waits whose outcome is known. caughtUp tells whether a mirror topic has had all records of its source at some moment.
func Confirm(ctx context.Context, b *local.Broker, link kafka.TopicID, caughtUp func(context.Context, stored.Mirror) bool) error {
	img := b.Metadata.Image()
	all := stored.SetAside(img, link)
	for i, a := range all {
		if len(a.Awaited) == 0 {
			continue
		}
		m, ended := receiver(img, a, all[i+1:])
		if m.Rec == nil {
			continue
		}
		missed, known := unreached(ctx, b, m, a.Awaited)
		copiesAgain := a.Whole != nil && len(a.Tails) > 0 // also the partitions that have lost nothing
		if !known || !ended && (len(missed) > 0 || copiesAgain && !caughtUp(ctx, m)) {
			continue
		}
		if err := endWait(ctx, b, a, missed); err != nil {
			return err
		}
	}
	return nil
}

// receiver returns the mirror topic that should get repaired records, if there is one yet. ended says that it gets no more of them.
func receiver(img *meta.Image, a stored.Aside, later []stored.Aside) (m stored.Mirror, ended bool) {
	source := a.Awaited[0].Source
	for _, next := range later {
		deleted := next.Cause == meta.CauseDeleted || next.Cause == meta.CauseReplaced
		if deleted && next.Name == a.Name && next.Whole.Mirror.SourceTopicID == source {
			return stored.NewMirror(&next.Whole.Mirror, next.Topic), true
		}
	}
	rec := img.Mirrors[img.TopicIDs[a.Name]]
	if rec == nil {
		return m, false
	}
	m = stored.NewMirror(rec, img.Topics[rec.Topic])
	return m, m.State == mirror.Stopped || rec.SourceTopicID != source
}

// unreached returns the landings that a topic has not mirrored. That is not known while it switches.
func unreached(ctx context.Context, b *local.Broker, m stored.Mirror, list []meta.Landing) (missed []meta.Landing, known bool) {
	ends := map[int32]kafka.Offset{}
	switch {
	case m.Rec.SourceTopicID != list[0].Source:
		return list, true
	case m.State == mirror.Stopped:
		for p, last := range m.Rec.LastSourceFetchOffset {
			ends[int32(p)] = last + 1
		}
		known = true
	case m.State.Steady():
		sizes, _ := sizeQuery.Ask(ctx, b, leaders.Of(m), leaders.None{}) // the next round asks again
		for p, s := range sizes[m.Topic.ID] {
			ends[p] = s.End
		}
		known = sizes.Every(m.Topic, func(s size) bool { return s.Records != loss.Unknown })
	}
	for _, l := range list {
		l.Mirrored = ends[l.Partition]
		if l.Mirrored < l.End {
			missed = append(missed, l)
		}
	}
	return missed, known
}

// endWait lets the next repair begin again with the partitions that were missed.
func endWait(ctx context.Context, b *local.Broker, seen stored.Aside, missed []meta.Landing) error {
	for some := range slices.Chunk(missed, stored.BatchMax/3) {
		err := b.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			now, _ := stored.AsideOf(img, seen.Link, seen.Topic.ID)
			for _, l := range some {
				l.Mirrored = 0
				if slices.Contains(now.Awaited, l) {
					changes = append(changes, restart(img, seen, l)...)
				}
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
	}
	return Update(ctx, b, seen.Link, seen.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
		if !slices.Equal(a.Awaited, seen.Awaited) {
			return
		}
		a.Awaited = nil
		if len(missed) > 0 {
			a.Missed = missed
			a.Settled = false
			a.Loss = a.Cause != meta.CauseHeld
			a.SinceMs = 0
		}
	})
}

// restart forgets the progress of a repair. That of a lost log end, a deleted topic and an emptied one have different keys.
func restart(img *meta.Image, a stored.Aside, l meta.Landing) (changes []meta.Change) {
	id := a.Topic.ID
	for _, key := range [][2]kafka.TopicID{{img.TopicIDs[a.Name], id}, {id, l.Source}, {id, id}} {
		if r := stored.ReplayOf(img, key[0], l.Partition, key[1], 0); r.Done.Next > 0 {
			r.Done = meta.ReplayMark{Batches: r.Done.Batches} // a producer ID is used only once
			r.Pending = nil
			r.RepairedMs = 0
			changes = append(changes, meta.PutReplay(r))
		}
	}
	return changes
}
