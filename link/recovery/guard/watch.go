package guard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
)

const (
	// The source is asked for its topics every lookLeast. A large one is asked less often, by lookEach for each partition, up to lookMost.
	lookLeast = 5 * time.Second
	lookEach  = 3 * time.Millisecond
	lookMost  = time.Minute
	// The question for the controller needs a new connection. A source that refuses it logs that each time.
	controllerEvery   = 15 * time.Second
	controllerRefused = time.Hour
)

// seen is what the source has last said about itself. It is not stored, because nothing is deleted for lack of it.
type seen struct {
	gone         map[kafka.TopicID]gone
	out          map[outage]span
	noController span
}

// gone is a source topic with this ID that is missing or is another one.
type gone struct {
	loss.Gone
	source kafka.TopicID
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
	if err := cmp.Or(g.lookUnlessSound(ctx, g.mirrors(img)), g.renewHidden(ctx)); err != nil {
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

// Look asks the source about its topics. It keeps what it knows of deleted ones while the source does not respond.
func (g *Guard) Look(ctx context.Context) error {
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
	if step := stored.StepOf(g.Broker.Metadata.Image(), g.ID); step == plan.StepPromoting || step == plan.StepStopping {
		return nil // the failover must restore the ACLs of its plan, although its topics stop
	}
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !isGone(m, found) })
	if found, err = conditions(ctx, src, mirrors); err != nil { // a broker that is starting knows too few topics
		return err
	}
	list := g.describeGone(ctx, slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !isGone(m, found) }), found)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.seen.gone = list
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

func isRestored(m stored.Mirror) bool {
	return failedWith(m, mirror.UnexpectedTruncation, mirror.NonMonotonicSourceEpoch, mirror.NonMonotonicLogAppendEpoch, mirror.SourcePartitionsDecreased)
}

func isGone(m stored.Mirror, found map[string]source.Condition) bool {
	c, known := found[m.Rec.SourceTopic]
	hasIDs := !c.ID.IsZero() && !m.Rec.SourceTopicID.IsZero()
	switch {
	case c.Missing || isRestored(m):
		return true
	case hasIDs:
		return c.ID != m.Rec.SourceTopicID
	}
	return failedWith(m, mirror.SourceTopicIDChanged) || !known && failedWith(m, mirror.SourceTopicMayBeDeleted)
}

func (g *Guard) describeGone(ctx context.Context, mirrors []stored.Mirror, found map[string]source.Condition) map[kafka.TopicID]gone {
	states, _ := leaders.AwaitStates(ctx, g.Broker, leaders.Of(mirrors...)) // the count is unknown then
	readers, _ := g.readers(ctx, mirrors)                                   // the next look asks again
	list := map[kafka.TopicID]gone{}
	for _, m := range mirrors {
		c, known := found[m.Rec.SourceTopic]
		deleted := c.Missing || !known && failedWith(m, mirror.SourceTopicMayBeDeleted)
		one := loss.Gone{Topic: m.Topic.Name, Replaced: !deleted, Restored: isRestored(m)}
		for _, s := range states[m.Topic.ID] {
			one.Records += int64(s.End - s.Start)
		}
		if !states.Every(m.Topic, func(s leaders.State) bool { return s.Offline == "" }) {
			one.Records = loss.Unknown
		}
		unread := map[string]bool{}
		for _, r := range readers[m.Topic.Name] {
			if s := states[m.Topic.ID][r.Partition]; max(r.Offset, s.Start) < s.End-1 { // a group stops before the marker of the last transaction
				unread[r.Group] = true
			}
		}
		one.Unread = slices.Sorted(maps.Keys(unread))
		list[m.Topic.ID] = gone{one, m.Rec.SourceTopicID}
	}
	return list
}

// goneOf returns what is known of the topics whose source is gone.
func (g *Guard) goneOf(mirrors []stored.Mirror) (list []loss.Gone) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range mirrors {
		if one, is := g.seen.gone[m.Topic.ID]; is && one.source == m.Rec.SourceTopicID { // a failback may have created it again
			list = append(list, one.Gone)
		}
	}
	return list
}

// Deleted reports whether the findings tell that the source of a mirror topic was deleted. Its other errors then say nothing new.
func (g *Guard) Deleted(topic kafka.TopicID) bool {
	g.mu.Lock()
	one, is := g.seen.gone[topic]
	g.mu.Unlock()
	return is && !one.Replaced && g.protecting(g.Broker.Metadata.Image()) != nil
}
