package protect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
)

const (
	// endsMax is how long a dead broker can delay one question to all leaders.
	endsMax = 5 * time.Second
	// electionMax is how long a plan asks again about partitions that look damaged.
	electionMax = 6 * time.Second
)

// comparison is the ends of one partition.
type comparison struct {
	mirror    stored.Mirror
	partition int32
	here      kafka.Offset // synced, before the source was asked
	log, high source.End
}

var errNotAsked = errors.New("not asked")

func (c *comparison) lacksLog() bool { return c.log.Err != nil }

// lacksHigh reports whether records that this cluster lacks are not known to be readable. On a healthy source, they become so in a moment.
func (c *comparison) lacksHigh() bool {
	return !c.lacksLog() && c.log.Offset > c.here && (c.high.Err != nil || c.high.Offset < c.log.Offset)
}

func (r *Runner) askEnds(ctx context.Context, job Job) error {
	src, err := r.Remote.KnownSource()
	if err != nil {
		return err
	}
	mirrors := job.mirrors()
	states, err := leaders.States(ctx, r.Broker, leaders.Of(mirrors...))
	if err != nil {
		return err
	}
	var all []*comparison
	for _, m := range mirrors {
		for p := range m.Topic.Partitions {
			all = append(all, &comparison{m, p, states[m.Topic.ID][p].Synced, source.End{Err: errNotAsked}, source.End{Err: errNotAsked}})
		}
	}
	for until := r.Broker.Now().Add(electionMax); ; {
		askSome(ctx, all, (*comparison).lacksLog, src.LogEnds, func(c *comparison) *source.End { return &c.log })
		askSome(ctx, all, (*comparison).lacksHigh, src.Ends, func(c *comparison) *source.End { return &c.high })
		unsure := slices.ContainsFunc(all, func(c *comparison) bool { return c.lacksLog() || c.lacksHigh() })
		if !unsure || !job.Patient || r.Broker.Now().After(until) || !backoff.Sleep(ctx, restIdle/2) {
			break
		}
	}
	written := r.Partitions.Written(ctx, mirrors)
	job.Facts.Ends = map[string]switching.Ends{}
	for _, c := range all {
		e := job.Facts.Ends[c.mirror.Topic.Name]
		e.Written = len(written[c.mirror.Topic.ID]) > 0
		c.addTo(&e)
		job.Facts.Ends[c.mirror.Topic.Name] = e
	}
	return ctx.Err()
}

func (r *Runner) askTransactions(ctx context.Context, job Job) error {
	src, err := r.Remote.Source()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, endsMax)
	defer cancel()
	open, err := src.OpenTransactions(ctx)
	if err != nil {
		return fmt.Errorf("ask the source for its open transactions: %w", err)
	}
	job.Facts.Unended = map[string][]string{}
	for _, m := range job.mirrors() {
		job.Facts.Unended[m.Topic.Name] = slices.Sorted(slices.Values(open[m.Rec.SourceTopic]))
	}
	return nil
}

// awaitQuiet uses the quiet time for work that would otherwise delay the last checks. A comparison opens their connections. The fence and
// the ACLs get their periodic looks now, because those list all ACLs of the source.
func (r *Runner) awaitQuiet(ctx context.Context, job Job) error {
	const every = 10 * time.Millisecond // it watches one topic at a time, so that it can look often
	following := slices.DeleteFunc(stored.Mirrors(job.State.Image, r.ID), func(m stored.Mirror) bool { return !m.State.Follows() })
	r.Partitions.CompareAll(ctx, following)
	r.Tasks.Poke()
	r.Pushes.CheckFences()
	for left := job.mirrors(); ctx.Err() == nil; {
		written := r.Partitions.Written(ctx, left)
		left = slices.DeleteFunc(left, func(m stored.Mirror) bool { return len(written[m.Topic.ID]) == 0 })
		if len(left) == 0 {
			break
		}
		for backoff.Sleep(ctx, every) && len(r.Partitions.Written(ctx, left[:1])) > 0 {
		}
	}
	return nil
}

func askSome(ctx context.Context, all []*comparison, lacks func(*comparison) bool, ask func(context.Context, []kafka.TopicPartition) []source.End,
	into func(*comparison) *source.End) {
	ctx, cancel := context.WithTimeout(ctx, endsMax)
	defer cancel()
	var some []*comparison
	var list []kafka.TopicPartition
	for _, c := range all {
		if lacks(c) {
			some = append(some, c)
			list = append(list, kafka.TopicPartition{Topic: c.mirror.Rec.SourceTopic, Partition: c.partition})
		}
	}
	if len(list) > 0 {
		for i, end := range ask(ctx, list) {
			*into(some[i]) = end
		}
	}
}

func (c *comparison) addTo(e *switching.Ends) {
	id := c.mirror.Rec.SourceTopicID
	replaced := !id.IsZero() && !c.log.TopicID.IsZero() && id != c.log.TopicID
	// With an ID, the source has listed the topic, and only one of its brokers does not know the partition.
	deleted := kafka.CodeOf(c.log.Err) == kafka.UnknownTopicOrPartition && c.log.TopicID.IsZero() && c.partition == 0
	_, halted := stored.TailOf(c.mirror.Rec.Halted, c.partition)
	switch {
	case replaced || deleted:
		e.Gone = true
	case c.lacksLog() || c.lacksHigh() && c.high.Err != nil:
		e.Unreadable = append(e.Unreadable, c.partition)
		e.Why = cmp.Or(c.log.Err, c.high.Err).Error()
	case c.log.Offset < c.here || halted:
		e.Shorter = append(e.Shorter, c.partition)
	case c.lacksHigh():
		e.Hidden = append(e.Hidden, c.partition)
	}
	if c.high.Err == nil && c.high.Offset > c.here && !halted {
		e.Behind = append(e.Behind, c.partition)
	}
}
