// Package recopy copies mirror topics of compacted sources again that may have missed deletions. It finds them, has their partitions copied
// beside the present logs, compares both, and puts each copy in its mirror's place (rule T3). Package link runs it for real links, and package
// sim between simulated clusters.
package recopy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	// AtOnce is how many partitions of a link are copied again at once: each takes disk until it has the mirror's place.
	AtOnce = 4
	// Part is the share of the link's memory for responses that copies get while there are any: one in so many.
	Part = 8
	// copyAgain is the wait before the next attempt, if a copy failed or had no disk space.
	copyAgain = time.Minute
	// copyBusy is the interval between checks while a copy makes progress.
	copyBusy = 100 * time.Millisecond
)

// Link is what copying needs of the link that it belongs to.
type Link interface {
	// Copies reports whether the link may copy mirror topics again, and whether it fetches at all now.
	Copies() (allowed, fetches bool)
	// Connection identifies the present connection to the source. It is nil if there is none. NewPool makes what fetches copies over it,
	// beside the link's own fetching.
	Connection() any
	NewPool(connection any) Pool
	// Share makes the link leave a share of its rate and memory to copies, until it is called with false.
	Share(copying bool)
	// Start asks where a partition of the source begins.
	Start(ctx context.Context, partition kafka.TopicPartition) (kafka.Offset, error)
	// KeepsHoles reports whether mirror topics keep records that their sources remove.
	KeepsHoles() bool
	// Truncated is called when the records of a partition above end are unknown. It lowers group offsets to end.
	Truncated(partition kafka.TopicPartition, end kafka.Offset)
	// Explain says why a topic is not copied. An empty text clears it.
	Explain(topic kafka.TopicID, why string)
}

// Runner copies the mirror topics of one link again. It is used by one goroutine.
type Runner struct {
	broker   *local.Broker
	link     Link
	id       kafka.TopicID // the link's
	name     string        // the link's
	over     any           // the connection that pool uses
	pool     Pool
	assigned map[kafka.TopicPartition]target
	compared map[kafka.PartitionID]compared // by the copy's id
	resting  map[kafka.TopicID]time.Time    // topics that are left alone, until when
	warned   map[kafka.TopicID]time.Time    // when a copy was first wanted that waits for the recovery window
}

// NewRunner makes the runner of a link.
func NewRunner(broker *local.Broker, link Link, id kafka.TopicID, name string) *Runner {
	return &Runner{broker: broker, link: link, id: id, name: name, assigned: map[kafka.TopicPartition]target{},
		compared: map[kafka.PartitionID]compared{}, resting: map[kafka.TopicID]time.Time{}, warned: map[kafka.TopicID]time.Time{}}
}

// lookEvery is how often a link looks after copies without being woken.
const lookEvery = time.Second

// Run looks after copies until ctx ends. A value in wakes makes it look at once.
func (c *Runner) Run(ctx context.Context, wakes <-chan struct{}) {
	defer c.close()
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for ctx.Err() == nil {
		var busy <-chan time.Time
		if c.Look(ctx) {
			busy = time.After(copyBusy)
		}
		select {
		case <-ctx.Done():
		case <-wakes:
		case <-busy:
		case <-t.C:
		}
	}
}

// Look does what there is to do now. It reports whether there is more to do soon.
func (c *Runner) Look(ctx context.Context) (busy bool) {
	c.forget(c.broker.Metadata.Image())
	allowed, fetches := c.link.Copies()
	want := map[kafka.TopicPartition]target{}
	var going []stored.Mirror
	for _, m := range stored.Mirrors(c.broker.Metadata.Image(), c.id) {
		f := fetchplan.RecopyFacts{State: m.State, Paused: !fetches || m.Rec.Paused, Warned: needsCopy(m.Rec),
			Begun: m.Rec.Recopy != nil, Allowed: allowed || stored.NeedsHistory(m.Rec), Damaged: c.damaged(m),
			Repairs: m.Rec.Recopy != nil && m.Rec.Recopy.Damaged}
		f.Paused = f.Paused || !f.Damaged && !f.Repairs && c.broker.Metadata.Image().Restore.Keeps(c.broker.Now)
		step := fetchplan.Recopy(f)
		wantsWhole := (step == fetchplan.RecopyBegin || step == fetchplan.RecopyContinue) && !f.Damaged && !f.Repairs
		if wantsWhole && c.outgrows(ctx, m) {
			c.doWithoutCopy(ctx, m)
			continue
		}
		switch step {
		case fetchplan.RecopyBegin:
			if f.Damaged || c.decides(m) {
				c.begin(ctx, m, !f.Warned || !f.Allowed)
				rec := c.broker.Metadata.Image().Mirrors[m.Topic.ID]
				busy = busy || rec != nil && rec.Recopy != nil // it may wait for days
			}
		case fetchplan.RecopyContinue:
			if m.Rec.Spared != nil && !f.Damaged && !f.Repairs { // it would keep its space, and the turn of other topics
				c.drop(ctx, m, "")
				continue
			}
			going = append(going, m)
		case fetchplan.RecopyDrop:
			c.drop(ctx, m, "")
			busy = true
		}
		if !f.Begun && !f.Warned && !f.Damaged {
			c.link.Explain(m.Topic.ID, "")
		}
	}
	left := AtOnce
	for _, m := range going {
		left -= c.goOn(ctx, m, want, left)
	}
	c.assign(want)
	Sweep(ctx, c.broker, c.id)
	for _, m := range going {
		busy = c.takePlaces(ctx, m) || busy
	}
	return busy
}

// needsCopy also counts a topic that begins at a seam, and whose target has lost the older records (rule F31).
func needsCopy(rec *meta.Mirror) bool {
	return stored.MayLackDeletions(rec) || stored.NeedsHistory(rec)
}

func (c *Runner) forget(img *meta.Image) {
	stored.ForgetGone(img, c.resting)
	stored.ForgetGone(img, c.warned)
	maps.DeleteFunc(c.compared, func(id kafka.PartitionID, _ compared) bool { return img.Partitions[id.Topic] == nil })
}

// decides reports whether this broker begins and ends the copying of a topic. In a cluster, the leader of its first partition does, and each
// leader copies its own partitions.
func (c *Runner) decides(m stored.Mirror) bool {
	return c.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID}) != nil
}

// damaged reports whether a partition of the topic has a damaged log.
func (c *Runner) damaged(m stored.Mirror) bool {
	for p := range m.Topic.Partitions {
		part := c.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p})
		if part != nil && errors.Is(part.Err(), partition.ErrDamaged) {
			return true
		}
	}
	return false
}

// begin stores that a topic is copied again, or only its damaged partitions, if the disk has room for that.
func (c *Runner) begin(ctx context.Context, m stored.Mirror, damaged bool) {
	now := c.broker.Now()
	if now.Before(c.resting[m.Topic.ID]) || !damaged && c.waitsForWindow(m, now) {
		return
	}
	sizes := make([]int64, 0, m.Topic.Partitions)
	for p := range m.Topic.Partitions {
		if part := c.broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: p}); part != nil {
			sizes = append(sizes, part.Offsets().Size)
		}
	}
	if err := c.broker.Partitions.Room(fetchplan.RecopyRoom(sizes, AtOnce)); err != nil {
		c.rest(m, "it is not copied again, because there is not enough disk space: "+*kafka.MessageOf(err))
		return
	}
	id := c.broker.NewID()
	err := c.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old, states := img.Mirrors[m.Topic.ID], img.Partitions[m.Topic.ID]
		if old == nil || states == nil || img.Links[c.id] == nil || old.Recopy != nil || old.State != m.Rec.State ||
			!damaged && !needsCopy(old) {
			return nil, nil
		}
		rec := *old
		rec.Recopy = &meta.Recopy{ID: id, SinceMs: now.UnixMilli(), Damaged: damaged}
		entries := &meta.Partitions{Topic: id, CopyOf: m.Topic.ID, List: make([]meta.Partition, len(states.List))}
		for p := range entries.List {
			entries.List[p] = meta.Partition{Role: meta.RoleMirror}
		}
		return []meta.Change{meta.PutMirror(&rec), meta.PutPartitions(entries), meta.KeepLink(c.id)}, nil
	})
	if err != nil {
		c.failed(ctx, m, "begin to copy a mirror again", err)
		return
	}
	c.link.Explain(m.Topic.ID, "")
	if c.broker.Cluster != nil {
		c.resting[m.Topic.ID] = now.Add(copyAgain) // another broker may give the copy up at once
	}
	delete(c.warned, m.Topic.ID)
	why := "deletions may be missing"
	if damaged {
		why = "partitions are damaged"
	} else if stored.NeedsHistory(m.Rec) {
		why = "the target needs its older records"
	}
	c.broker.Logger.Warn("a mirror is copied from its source again", "link", c.name, "topic", m.Topic.Name, "why", why, "copy", id.String())
}

// waitsForWindow reports whether a copy must not begin yet, because it lacks what the source has compacted or deleted (rules K1 and L2).
func (c *Runner) waitsForWindow(m stored.Mirror, now time.Time) bool {
	link := c.broker.Metadata.Image().Links[c.id]
	if link == nil {
		return false
	}
	c.warned[m.Topic.ID] = cmp.Or(c.warned[m.Topic.ID], now)
	if m.Rec.Spared != nil {
		c.link.Explain(m.Topic.ID, "it is copied again when it no longer keeps records that the source has deleted. To delete those now, run "+
			"'hawser link follow "+c.name+" --topics "+m.Topic.Name+"'")
		return true
	}
	hasPassed := now.Sub(c.warned[m.Topic.ID]) >= settings.Window(link)
	cannotRewind := stored.IsPair(link) // a Kafka as the standby cannot return to an earlier time
	if (hasPassed || cannotRewind) && !stored.Rehearsing(link, now.UnixMilli()) {
		return false
	}
	c.link.Explain(m.Topic.ID, "it is copied again when the recovery window has passed, and no rehearsal runs")
	return true
}

func (c *Runner) rest(m stored.Mirror, why string) {
	c.resting[m.Topic.ID] = c.broker.Now().Add(copyAgain)
	c.link.Explain(m.Topic.ID, why)
	c.broker.Logger.Warn("a mirror that may have missed deletions is not copied again now", "link", c.name, "topic", m.Topic.Name,
		"why", why)
}

func (c *Runner) failed(ctx context.Context, m stored.Mirror, what string, err error) {
	if ctx.Err() == nil {
		c.link.Explain(m.Topic.ID, what+": "+*kafka.MessageOf(err))
		c.broker.Logger.Warn("a mirror is not copied again yet", "link", c.name, "topic", m.Topic.Name, "step", what, "error", err)
	}
}
