package recopy

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/stored"
)

// Pool is what copying uses of fetcher.Pool.
type Pool interface {
	Assign(list []fetcher.Assignment)
	Status(mirror kafka.TopicPartition) fetcher.Status
	Close()
}

// target is what makes an Assign necessary when it changes.
type target struct {
	source kafka.TopicPartition
	id     kafka.TopicID
	copy   fetcher.Target
}

func (c *Runner) close() {
	if c.pool != nil {
		c.pool.Close()
	}
	c.pool, c.over = nil, nil
	clear(c.assigned)
	c.link.Share(false)
}

func copyName(topic string, p int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic + " (copy)", Partition: p}
}

// goOn opens the copies to fetch now, up to the limit most, and returns their number.
func (c *Runner) goOn(ctx context.Context, m stored.Mirror, want map[kafka.TopicPartition]target, most int) (n int) {
	for _, one := range pairs(c.broker, c.broker.Metadata.Image(), m) {
		if n == most {
			break
		}
		if one.taken || one.left || one.moved || one.mirror == nil || one.mirror.Err() != nil && !one.damaged {
			continue
		}
		n++
		if one.copy == nil {
			if err := c.open(ctx, m, &one); err != nil {
				c.failed(ctx, m, fmt.Sprintf("open the copy of partition %d", one.id.Partition), err)
				continue
			}
		}
		want[copyName(m.Topic.Name, one.id.Partition)] = target{
			source: kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: one.id.Partition}, id: m.Rec.SourceTopicID, copy: one.copy,
		}
	}
	return n
}

// open opens a copy. A new one starts at the first offset that both the source and the mirror have, or with the history that a seam has left out.
func (c *Runner) open(ctx context.Context, m stored.Mirror, one *pair) error {
	parts := c.broker.Partitions
	entries := c.broker.Metadata.Image().Partitions[one.copied.Topic]
	if entries == nil {
		return errors.New("its entries are gone")
	}
	entry := entries.List[one.copied.Partition]
	if err := parts.OpenCopy(one.id, one.copied.Topic, entry); err != nil {
		return err
	}
	made := parts.Mirror(one.copied)
	if made == nil {
		return errors.New("it is not open")
	}
	if at := made.Offsets(); at.Generation == 0 && at.LogEnd == 0 {
		start, err := c.link.Start(ctx, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: one.id.Partition})
		if err != nil {
			return fmt.Errorf("ask where the source begins: %w", err)
		}
		if one.damaged && c.link.KeepsHoles() {
			if n, err := parts.SalvageInto(ctx, one.id, one.copied.Topic, start); err != nil || n > 0 {
				one.copy = made
				return err
			}
		}
		if m.Rec.Seam == nil || m.Rec.Recopy.Damaged {
			start = max(start, one.mirror.Offsets().BufferStart())
		}
		if start > 0 {
			if err := made.BecomeMirror(ctx, start); err != nil {
				return err
			}
		}
	}
	one.copy = made
	return nil
}

// assign gives the pool exactly these copies to fetch.
func (c *Runner) assign(want map[kafka.TopicPartition]target) {
	over := c.link.Connection()
	if c.pool != nil && (c.over != over || len(want) == 0) {
		c.close() // before there is another one: two must never append to one partition
	}
	if over == nil || len(want) == 0 {
		return
	}
	if c.pool == nil {
		c.link.Share(true)
		c.over, c.pool = over, c.link.NewPool(over)
	}
	if maps.Equal(want, c.assigned) {
		return
	}
	c.assigned = want
	list := make([]fetcher.Assignment, 0, len(want))
	for tp, a := range want {
		list = append(list, fetcher.Assignment{Source: a.source, SourceID: a.id, Mirror: tp, Target: a.copy})
	}
	c.pool.Assign(list)
}

// Config is how copies are fetched beside mirroring: with one connection to each broker, little memory, and half of a limited rate.
func Config(cfg fetcher.Config) fetcher.Config {
	cfg = halveRates(cfg)
	cfg.Fetchers, cfg.MemoryMax = 1, max(cfg.MemoryMax/Part, 1)
	return cfg
}

// Beside is how the link itself fetches while topics are copied again: with half of a limited rate, and less memory.
func Beside(cfg fetcher.Config) fetcher.Config {
	cfg = halveRates(cfg)
	cfg.MemoryMax -= cfg.MemoryMax / Part
	return cfg
}

func halveRates(cfg fetcher.Config) fetcher.Config {
	for _, rate := range []*int64{&cfg.RateMax, &cfg.BacklogMax} {
		if *rate > 0 {
			*rate = max(*rate/2, 1)
		}
	}
	return cfg
}
