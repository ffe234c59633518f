// Package rescue saves the records that the source of a protecting link has lost, before the mirror partition is truncated (rule L1). Fetchers
// call it on the leader of the partition. Package replay writes the records to the live topic again.
package rescue

import (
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
	// rescuesMax is how many rescues a topic remembers. The quarantine topics of older ones stay.
	rescuesMax = 16
	// attemptMax limits one attempt. The next one continues its copy.
	attemptMax = 5 * time.Minute
)

var errTooLarge = errors.New("they are too large for a second copy")

// Partition implements fetcher.Saver for a mirror partition of this broker.
type Partition struct {
	Broker *local.Broker
	ID     kafka.PartitionID
}

// Saves implements fetcher.Saver.
func (p Partition) Saves() bool { return window.Guarded(p.Broker.Metadata.Image(), p.ID.Topic) }

// Save implements fetcher.Saver.
func (p Partition) Save(ctx context.Context, generation int64, cut kafka.Offset) (name string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	rec := p.Broker.Metadata.Image().Mirrors[p.ID.Topic]
	log, is := p.Broker.Partitions.Mirror(p.ID).(*partition.Partition)
	if !is || rec == nil || log.Offsets().Generation != generation {
		return "", partition.ErrStale
	}
	halted, _ := stored.TailOf(rec.Halted, p.ID.Partition)
	if halted.GivenUp && halted.Generation == generation || plant.On("lost-tail-not-saved") {
		return "", nil
	}
	if require := p.Broker.Require; require != nil {
		if err := require(ctx, meta.LastCopies); err != nil {
			return "", err
		}
	}
	tail := outline(log, cut, rec.Spared != nil)
	tail.Partition = p.ID.Partition
	tail.AtMs = p.Broker.Now().UnixMilli()
	if why := p.fits(log, tail); why != nil {
		return "", errors.Join(why, p.halt(ctx, tail))
	}
	if err := log.WaitSynced(ctx, tail.End); err != nil { // a copy reads only synced records
		return "", err
	}
	tail, matters, err := measure(log, tail)
	if err != nil || !matters {
		return "", err
	}
	if name, tail, err = p.enter(ctx, tail); err != nil {
		return "", fmt.Errorf("store the rescue: %w", err)
	}
	if err := p.copy(ctx, log, name, tail); err != nil {
		return "", err
	}
	return name, p.confirm(ctx, name, tail)
}

func (p Partition) fits(log *partition.Partition, tail meta.Tail) error {
	bytes := log.BytesBetween(tail.From, tail.End)
	if !loss.Copies(bytes, log.BytesBetween(0, tail.End)) {
		return errTooLarge
	}
	return p.Broker.Partitions.Room(bytes)
}

// update changes the record of the topic, unless the partition no longer has the tail. change reports whether it has changed anything.
func (p Partition) update(ctx context.Context, tail meta.Tail, change func(*meta.Image, *meta.Mirror) (bool, error)) error {
	return p.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !window.Guarded(img, p.ID.Topic) || img.Partitions[p.ID.Topic].List[tail.Partition].Generation != tail.Generation {
			return nil, partition.ErrStale
		}
		rec := *img.Mirrors[p.ID.Topic]
		rec.Rescues = slices.Clone(rec.Rescues)
		if changed, err := change(img, &rec); !changed {
			return nil, err
		}
		return []meta.Change{meta.PutMirror(&rec)}, nil
	})
}

// halt stores that the partition keeps its tail.
func (p Partition) halt(ctx context.Context, tail meta.Tail) error {
	return p.update(ctx, tail, func(_ *meta.Image, rec *meta.Mirror) (bool, error) {
		known := stored.Halted(rec, tail.Partition, tail.Generation)
		rec.Halted = append(stored.WithoutTail(rec.Halted, tail.Partition), tail)
		return !known, nil
	})
}

// enter stores which quarantine topic gets a tail. It returns the tail with the first offset that an earlier attempt has chosen.
func (p Partition) enter(ctx context.Context, tail meta.Tail) (name string, entered meta.Tail, err error) {
	err = p.update(ctx, tail, func(img *meta.Image, rec *meta.Mirror) (bool, error) {
		i := slices.IndexFunc(rec.Rescues, func(r meta.Rescue) bool { return takes(img, r, tail) })
		if i < 0 {
			atMs := tail.AtMs
			for _, r := range rec.Rescues {
				atMs = max(atMs, r.AtMs+1) // its topic may not exist yet, and must not get the same name
			}
			rec.Rescues = rec.Rescues[max(0, len(rec.Rescues)+1-rescuesMax):]
			i = len(rec.Rescues)
			rec.Rescues = append(rec.Rescues, meta.Rescue{Quarantine: quarantine.Name(img, img.Topics[rec.Topic], atMs), AtMs: atMs})
		}
		r := &rec.Rescues[i]
		name = r.Quarantine
		entered = tail
		earlier, begun := stored.TailOf(r.Tails, tail.Partition)
		if begun {
			entered.From = earlier.From
		}
		r.Tails = append(stored.WithoutTail(r.Tails, tail.Partition), entered)
		return !begun, nil
	})
	return name, entered, err
}

// takes reports whether a rescue has begun to copy this tail, or has room for it. One partition of it never gets two histories.
func takes(img *meta.Image, r meta.Rescue, tail meta.Tail) bool {
	topic := img.TopicByName(r.Quarantine)
	deleted := topic == nil && slices.ContainsFunc(r.Tails, func(t meta.Tail) bool { return t.Saved })
	if deleted || topic != nil && tail.Partition >= topic.Partitions {
		return false
	}
	if earlier, begun := stored.TailOf(r.Tails, tail.Partition); begun {
		return earlier.Generation == tail.Generation && earlier.From <= tail.From
	}
	return tail.AtMs-r.AtMs < together.Milliseconds()
}

func (p Partition) copy(ctx context.Context, log *partition.Partition, name string, tail meta.Tail) error {
	topic := p.Broker.Metadata.Image().Topics[p.ID.Topic]
	if topic == nil {
		return partition.ErrStale
	}
	partitions := topic.Partitions
	if known := p.Broker.Metadata.Image().TopicByName(name); known != nil {
		partitions = max(known.Partitions, tail.Partition+1)
	}
	starts := slices.Repeat([]kafka.Offset{kafka.NoOffset}, int(partitions)) // each leader begins its own partition
	starts[tail.Partition] = tail.From
	into, err := quarantine.Open(ctx, p.Broker, name, topic, starts)
	if kafka.CodeOf(err) == kafka.TopicAlreadyExists { // another partition was quicker
		into, err = quarantine.Open(ctx, p.Broker, name, topic, starts)
	}
	if err != nil {
		return err
	}
	return leaders.CopyOwnTail(ctx, p.Broker, p.ID, into.ID, max(tail.From, log.Offsets().LogStart), tail.End)
}

// confirm stores that the quarantine topic has the tail.
func (p Partition) confirm(ctx context.Context, name string, tail meta.Tail) error {
	tail.Saved = true
	return p.update(ctx, tail, func(img *meta.Image, rec *meta.Mirror) (bool, error) {
		i := slices.IndexFunc(rec.Rescues, func(r meta.Rescue) bool { return r.Quarantine == name })
		if i < 0 || img.TopicByName(name) == nil {
			return false, partition.ErrStale
		}
		rec.Rescues[i].Tails = append(stored.WithoutTail(rec.Rescues[i].Tails, tail.Partition), tail)
		rec.Halted = stored.WithoutTail(rec.Halted, tail.Partition)
		return true, nil
	})
}
