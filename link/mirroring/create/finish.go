package create

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// begin registers a creation as running until the returned function is called. Otherwise, Finish would treat it as interrupted.
func (c *Mirrors) begin(id kafka.TopicID) (done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.creating == nil {
		c.creating = map[kafka.TopicID]bool{}
	}
	c.creating[id] = true
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.creating, id)
	}
}

// Unfinished reports whether a mirror topic has partitions without a start offset because its creation was interrupted, or the addition of partitions.
func (c *Mirrors) Unfinished(img *meta.Image, m stored.Mirror) bool {
	states := img.Partitions[m.Topic.ID]
	if states == nil || !m.State.Follows() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.creating[m.Topic.ID] && slices.ContainsFunc(states.List, func(s meta.Partition) bool {
		return s.Role == meta.RoleFrozen && s.Frozen == nil
	})
}

// Finish completes the creations, and the additions of partitions, that were interrupted.
func (c *Mirrors) Finish(ctx context.Context) {
	missing := c.missing
	c.missing = map[kafka.TopicID]time.Time{}
	if _, is := c.Remote.Blocked(); is {
		return
	}
	img := c.Broker.Metadata.Image()
	for _, m := range stored.Mirrors(img, c.ID) {
		if !c.Unfinished(img, m) {
			continue
		}
		var err error
		if c.SourceIsGone(ctx, m.Rec.SourceTopic) {
			err = c.awaitSource(ctx, m, cmp.Or(missing[m.Topic.ID], c.Broker.Now()))
		} else {
			err = c.SetUp(ctx, m.Topic.ID)
		}
		if err != nil {
			c.Broker.Logger.Warn("new mirror partitions are not open yet", "link", c.Name, "topic", m.Topic.Name, "error", err)
		}
	}
}

// SourceIsGone reports whether the source says that it has no such topic. setUp would wait for its leaders, and promotions with it.
func (c *Mirrors) SourceIsGone(ctx context.Context, name string) bool {
	src, err := c.Remote.Source()
	if err != nil {
		return false
	}
	list, err := src.Topics(ctx, []string{name})
	return err == nil && len(list) == 1 && kafka.CodeOf(list[0].Err) == kafka.UnknownTopicOrPartition
}

// awaitSource stores FAILED if the source topic has been missing for too long. No fetcher does that for partitions that are not open.
func (c *Mirrors) awaitSource(ctx context.Context, m stored.Mirror, since time.Time) error {
	if !m.State.Fetches() || m.Rec.Paused {
		return nil
	}
	now := c.Broker.Now()
	fault := fetchplan.PartitionFault{Fault: fetchplan.TopicMissing, Since: since, Text: "the source topic " + m.Rec.SourceTopic + " does not exist"}
	judged := fetchplan.JudgeFault(fault, now, c.Link.Limits())
	if judged.Judgement != fetchplan.Fail {
		c.missing[m.Topic.ID] = since
		return nil
	}
	defer c.Link.Wake()
	return c.Broker.UpdateMirrors(ctx, []kafka.TopicID{m.Topic.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if state, err := mirror.ParseState(rec.State); err != nil || !stored.Step(rec, state, mirror.SourceFailed, now.UnixMilli()) {
			return false
		}
		stored.SetError(rec, judged.Problem.Code, judged.Problem.Text)
		return true
	})
}

// SetUp opens the partitions that have no start offset yet. The first partitions of a topic start where its spec says, later ones at the source's first
// offset.
func (c *Mirrors) SetUp(ctx context.Context, id kafka.TopicID) error {
	img := c.Broker.Metadata.Image()
	topic, rec, states := img.Topics[id], img.Mirrors[id], img.Partitions[id]
	if topic == nil || rec == nil || states == nil {
		return nil
	}
	src, err := c.Remote.Source()
	if err != nil {
		return err
	}
	spec, err := settings.ParseStart(rec.StartSpec)
	if err != nil {
		return err
	}
	if rec.Seam != nil || slices.ContainsFunc(states.List, func(s meta.Partition) bool { return s.Role == meta.RoleMirror }) {
		spec = settings.StartEarliest
	}
	isFrozen := func(p int) bool { return states.List[p].Role == meta.RoleFrozen }
	starts, err := startsOf(ctx, src, rec.SourceTopic, len(states.List), isFrozen, spec)
	if err != nil {
		return fmt.Errorf("read the start offsets: %w", err)
	}
	if ret := stored.ReturnOf(img, c.ID, rec.SourceTopic); c.ServesReturns && ret != nil {
		for p := range min(len(ret.Starts), len(starts)) {
			if isFrozen(p) {
				starts[p] = max(starts[p], ret.Starts[p])
			}
		}
	}
	raiseToSeam(starts, rec.Seam)
	if err := leaders.Begin(ctx, c.Broker, id, starts); err != nil {
		return err
	}
	c.Link.Wake()
	return nil
}
