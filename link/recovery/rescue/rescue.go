// Package rescue saves the records that the source of a link has lost, before the mirror partition is truncated (rule L1). Fetchers
// call it on the leader of the partition. Package replay writes the records to the live topic again.
package rescue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	// together is for how long the partitions of a topic share one quarantine topic. The brokers of a source do not return at once.
	together = time.Hour
	// attemptMax limits one attempt. The next one continues its copy.
	attemptMax = 5 * time.Minute
)

var (
	errTooLarge = errors.New("they are too large for a second copy")
	errFreed    = errors.New("hawser has freed some of them, so only the target has those")
)

// Partition implements fetcher.Saver for a mirror partition of this broker.
type Partition struct {
	Broker *local.Broker
	ID     kafka.PartitionID
}

// Saves implements fetcher.Saver.
func (p Partition) Saves() bool { return window.SavesLostEnd(p.Broker.Metadata.Image(), p.ID.Topic) }

// Save implements fetcher.Saver.
func (p Partition) Save(ctx context.Context, generation int64, cut kafka.Offset) (name string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	rec := p.Broker.Metadata.Image().Mirrors[p.ID.Topic]
	log, is := p.Broker.Partitions.Mirror(p.ID).(*partition.Partition)
	if !is || rec == nil || log.Offsets().Generation != generation {
		return "", partition.ErrStale
	}
	if plant.On("lost-tail-not-saved") {
		return "", nil
	}
	tail := p.outline(ctx, log, cut)
	if err := p.makeSureItFits(ctx, log, tail); err != nil {
		return "", err
	}
	if err := log.WaitSynced(ctx, tail.End); err != nil { // a copy reads only synced records
		return "", err
	}
	tail, matters, err := measure(log, tail)
	if err != nil || !matters {
		return "", err
	}
	into, tail, err := p.enter(ctx, tail)
	if err != nil {
		return "", fmt.Errorf("store the rescue: %w", err)
	}
	if err := p.copy(ctx, log, into, tail); err != nil {
		return "", err
	}
	return into.Name, p.confirm(ctx, into.ID, tail, log.BytesBetween(tail.From, tail.End))
}

// A protecting link sets a topic aside and mirrors it again, if its tail is too large for a second copy. Groups can run on the topics of other
// links, and would lose their offsets that way. So those copy a tail of any size, and their partition waits until there is room.
func (p Partition) makeSureItFits(ctx context.Context, log *partition.Partition, tail meta.Tail) error {
	bytes := log.BytesBetween(tail.From, tail.End)
	why := p.Broker.Partitions.Room(bytes)
	if freedTo := log.Offsets().FreedTo; tail.From <= freedTo && freedTo > 0 {
		why = errFreed
	}
	switch isGuarded := window.Guarded(p.Broker.Metadata.Image(), p.ID.Topic); {
	case !isGuarded && errors.Is(why, errFreed):
		err := p.Broker.UpdateMirrors(ctx, []kafka.TopicID{p.ID.Topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
			return stored.NoteUnfetched(rec, tail.Partition, tail.Cut)
		})
		return cmp.Or(err, fmt.Errorf("%w. To keep them, move the topic as it is with 'hawser mirror failover', and then run 'hawser link repair'", why))
	case !isGuarded:
		return why
	}
	if why == nil && !loss.Copies(bytes, log.BytesBetween(0, tail.End)) {
		why = errTooLarge
	}
	if why == nil {
		return nil
	}
	return errors.Join(why, p.halt(ctx, tail))
}

// update changes the metadata, unless the partition no longer has the tail. decide gets a copy of the topic's record.
func (p Partition) update(ctx context.Context, tail meta.Tail, decide func(*meta.Image, meta.Mirror) ([]meta.Change, error)) error {
	return p.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !window.SavesLostEnd(img, p.ID.Topic) || img.Partitions[p.ID.Topic].List[tail.Partition].Generation != tail.Generation {
			return nil, partition.ErrStale
		}
		return decide(img, *img.Mirrors[p.ID.Topic])
	})
}

// halt stores that the partition keeps its tail. The guard then sets its topic aside.
func (p Partition) halt(ctx context.Context, tail meta.Tail) error {
	return p.update(ctx, tail, func(_ *meta.Image, rec meta.Mirror) ([]meta.Change, error) {
		if stored.Halted(&rec, tail.Partition, tail.Generation) {
			return nil, nil
		}
		rec.Halted = append(stored.WithoutTail(rec.Halted, tail.Partition), tail)
		return []meta.Change{meta.PutMirror(&rec)}, nil
	})
}

// enter stores which quarantine topic gets a tail. It returns the tail with the first offset that an earlier attempt has chosen.
func (p Partition) enter(ctx context.Context, tail meta.Tail) (into *meta.Topic, entered meta.Tail, err error) {
	err = p.update(ctx, tail, func(img *meta.Image, rec meta.Mirror) ([]meta.Change, error) {
		of, list := img.Topics[rec.Topic], stored.SetAside(img, rec.Link)
		changes := []meta.Change{meta.PutMirror(&rec)} // so only one of two partitions creates the topic
		a := stored.Aside{Aside: meta.Aside{Link: rec.Link, Name: of.Name, Original: of.ID, Cause: meta.CauseLostEnd, AtMs: tail.AtMs, SinceMs: tail.AtMs}}
		if i := slices.IndexFunc(list, func(a stored.Aside) bool { return a.Original == of.ID && takes(a, tail) }); i >= 0 {
			a = list[i]
		} else {
			var states *meta.Partitions
			a.Topic, states = quarantine.New(p.Broker, quarantine.Name(img, of, tail.AtMs), of, of.Partitions)
			changes = append(changes, meta.PutPartitions(states))
		}
		into = a.Topic
		entered = tail
		if earlier, begun := stored.TailOf(a.Tails, tail.Partition); begun {
			entered.From = earlier.From
			return nil, nil
		}
		a.Tails = append(slices.Clone(a.Tails), tail)
		return append(changes, a.Put(img)), nil
	})
	return into, entered, err
}

// takes reports whether a quarantine topic has begun to get this tail, or has room for it. One partition of it never gets two histories.
func takes(a stored.Aside, tail meta.Tail) bool {
	if a.Cause != meta.CauseLostEnd || tail.Partition >= a.Topic.Partitions {
		return false
	}
	if earlier, begun := stored.TailOf(a.Tails, tail.Partition); begun {
		return earlier.Generation == tail.Generation && earlier.From <= tail.From
	}
	return !a.Settled && tail.AtMs-a.AtMs < together.Milliseconds()
}

func (p Partition) copy(ctx context.Context, log *partition.Partition, into *meta.Topic, tail meta.Tail) error {
	starts := slices.Repeat([]kafka.Offset{kafka.NoOffset}, int(into.Partitions)) // each leader begins its own partition
	starts[tail.Partition] = tail.From
	if err := leaders.Begin(ctx, p.Broker, into.ID, starts); err != nil {
		return fmt.Errorf("open the quarantine topic: %w", err)
	}
	return leaders.CopyOwnTail(ctx, p.Broker, p.ID, into.ID, max(tail.From, log.Offsets().LogStart), tail.End)
}

// confirm stores that the quarantine topic has the tail, which opens a loss.
func (p Partition) confirm(ctx context.Context, into kafka.TopicID, tail meta.Tail, bytes int64) error {
	tail.Saved = true
	return p.update(ctx, tail, func(img *meta.Image, rec meta.Mirror) ([]meta.Change, error) {
		a, is := stored.AsideOf(img, rec.Link, into)
		if !is {
			return nil, partition.ErrStale
		}
		if earlier, _ := stored.TailOf(a.Tails, tail.Partition); !earlier.Saved {
			a.Bytes += bytes
		}
		a.Tails = append(stored.WithoutTail(a.Tails, tail.Partition), tail)
		a.Loss = true
		a.Settled = false
		rec.Halted = stored.WithoutTail(rec.Halted, tail.Partition)
		return []meta.Change{a.Put(img), meta.PutMirror(&rec)}, nil
	})
}
