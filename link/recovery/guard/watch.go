package guard

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// The source is asked for its topics every lookLeast. A large one is asked less often, by lookEach for each partition, up to lookMost.
	lookLeast = 5 * time.Second
	lookEach  = 3 * time.Millisecond
	lookMost  = time.Minute
	// confirmAfter is the time for the brokers of a source to agree about a topic.
	confirmAfter = time.Second
	// The question for the controller needs a new connection. A source that refuses it logs that each time.
	controllerEvery   = 15 * time.Second
	controllerRefused = time.Hour
)

// seen is what the source has last said about itself. It is not stored, because nothing is deleted for lack of it.
type seen struct {
	gone         []gone // and not set aside yet
	out          map[outage]span
	noController span
	lostOffsets  bool      // and that could not be stored
	lateCopy     time.Time // when a late copy of the offsets log was last examined
}

// outage is a partition of the source that does not work.
type outage struct {
	kind loss.Kind
	id   kafka.PartitionID
}

// span has the first and the last of the looks in a row that have found an outage.
type span struct{ first, last time.Time }

func (s span) until(now time.Time) span { return span{cmp.Or(s.first, now), now} }

func (s span) severe() bool { return s.last.Sub(s.first) >= loss.OutageGrace }

func (g *Guard) watchTopics(ctx context.Context) time.Duration {
	img := g.Broker.Metadata.Image()
	if g.protecting(img) == nil {
		return lookLeast
	}
	err := cmp.Or(g.lookUnlessSound(ctx, g.mirrors(img)), g.whileLooking(ctx, g.resumeFound), g.renewHidden(ctx), g.moveAfterRelease(ctx),
		g.reopenRepaired(ctx))
	if err != nil {
		g.Broker.Logger.Debug("cannot read the condition of the source", "link", g.Name, "error", err)
	}
	var pause time.Duration
	for _, m := range g.mirrors(img) {
		pause += time.Duration(m.Topic.Partitions) * lookEach
	}
	return min(max(pause, lookLeast), lookMost)
}

func (g *Guard) watchController(ctx context.Context) time.Duration {
	var lacks bool
	var err error
	if src := g.Link.Watched(); src != nil && g.protecting(g.Broker.Metadata.Image()) != nil {
		lacks, err = src.LacksController(ctx, askMax)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case lacks:
		g.seen.noController = g.seen.noController.until(g.Broker.Now())
		return lookLeast
	case kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed:
		g.seen.noController = span{}
		return controllerRefused
	case err == nil: // an error says nothing: without a controller, brokers still name those that are dead
		g.seen.noController = span{}
	}
	return controllerEvery
}

// Look asks the source about its topics, and sets aside those that are gone.
func (g *Guard) Look(ctx context.Context) error {
	if g.sharesUsers() && g.switching(g.Broker.Metadata.Image()) { // a drill can begin right after a user was deleted
		_ = g.followUsers(ctx) // the switch does not wait for a Kafka that refuses this
	}
	return g.whileLooking(ctx, g.look)
}

func (g *Guard) whileLooking(ctx context.Context, do func(context.Context) error) error {
	if err := g.looking.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.looking.Release(1)
	return do(ctx)
}

func (g *Guard) look(ctx context.Context) error {
	src, mirrors := g.Link.Watched(), g.mirrors(g.Broker.Metadata.Image())
	if src == nil {
		g.noteOutages(nil, nil)
		return nil
	}
	found, err := conditions(ctx, src, mirrors)
	if err != nil {
		return err
	}
	g.noteOutages(mirrors, found)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return causeOf(m, found) == "" || m.Topic.Aside != nil })
	if len(mirrors) > 0 && !backoff.Sleep(ctx, confirmAfter) {
		return ctx.Err()
	}
	if found, err = conditions(ctx, src, mirrors); err != nil { // a broker that is starting knows too few topics
		return err
	}
	var list []gone
	for _, m := range mirrors {
		if cause := causeOf(m, found); cause != "" {
			list = append(list, gone{m, cause})
		}
	}
	g.mu.Lock()
	g.seen.gone = list
	g.mu.Unlock()
	g.note("cannot set aside what the source no longer has. Its mirror topics stay meanwhile", g.setAside(ctx, list))
	return nil
}

func conditions(ctx context.Context, src Source, mirrors []stored.Mirror) (map[string]source.Condition, error) {
	var names []string
	for _, m := range mirrors {
		names = append(names, m.Rec.SourceTopic)
	}
	return src.Conditions(ctx, names)
}

func (g *Guard) noteOutages(mirrors []stored.Mirror, found map[string]source.Condition) {
	out, now := map[outage]span{}, g.Broker.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	note := func(kind loss.Kind, topic kafka.TopicID, partitions []int32) {
		for _, p := range partitions {
			key := outage{kind, kafka.PartitionID{Topic: topic, Partition: p}}
			out[key] = g.seen.out[key].until(now)
		}
	}
	for _, m := range mirrors {
		note(loss.NoLeader, m.Topic.ID, found[m.Rec.SourceTopic].NoLeader)
		note(loss.UnderMinISR, m.Topic.ID, found[m.Rec.SourceTopic].UnderMinISR)
	}
	g.seen.out = out
}

// failedWith reports whether a mirror topic is FAILED for one of these reasons.
func failedWith(m stored.Mirror, reasons ...mirror.Reason) bool {
	return m.State == mirror.Failed && slices.Contains(reasons, mirror.Reason(m.Rec.Error))
}

// causeOf says why a mirror topic cannot follow its source any more. It is empty if it can, or if that is unknown.
func causeOf(m stored.Mirror, found map[string]source.Condition) meta.Cause {
	c, known := found[m.Rec.SourceTopic]
	hasIDs := !c.ID.IsZero() && !m.Rec.SourceTopicID.IsZero()
	switch {
	case c.Missing, !known && failedWith(m, mirror.SourceTopicMayBeDeleted):
		return meta.CauseDeleted
	case hasIDs && c.ID != m.Rec.SourceTopicID, !hasIDs && failedWith(m, mirror.SourceTopicIDChanged, mirror.SourceTopicMayBeDeleted):
		return meta.CauseReplaced
	case len(m.Rec.Halted) > 0, failedWith(m, mirror.SourceTopicIDChanged, mirror.UnexpectedTruncation, mirror.NonMonotonicSourceEpoch,
		mirror.NonMonotonicLogAppendEpoch, mirror.SourcePartitionsDecreased):
		return meta.CauseLostEnd
	}
	return ""
}

// unmoved returns the topics that the last look has found gone, and that are still mirror topics.
func (g *Guard) unmoved(img *meta.Image) []gone {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.seen.gone), func(one gone) bool {
		rec := img.Mirrors[one.Topic.ID]
		return rec == nil || rec.SourceTopicID != one.Rec.SourceTopicID || !stored.NewMirror(rec, nil).State.Steady()
	})
}

func (g *Guard) moving(img *meta.Image) bool { return len(g.unmoved(img)) > 0 }
