// Package guard lets a protecting link follow its source without losing the last copy of anything. It sets aside what the source no longer has,
// reports that, and deletes it after a time or on command. Package loss decides. See ADR 54.
package guard

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// roundEvery is the pause between two rounds, and roundMax limits one.
	roundEvery = 2 * time.Second
	roundMax   = time.Minute
)

// Source is what a guard reads of source.Cluster.
type Source interface {
	Conditions(ctx context.Context, topics []string) (map[string]source.Condition, error)
	RecentlySound(within time.Duration) map[string]source.Condition
	LacksController(ctx context.Context, patience time.Duration) (bool, error)
	Leaders(ctx context.Context, topic string, refresh bool) (fetcher.Leaders, error)
	Ends(ctx context.Context, list []kafka.TopicPartition) []source.End
	Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (source.Partition, error)
}

var _ Source = (*source.Cluster)(nil)

// Link is what a guard needs of its link.
type Link interface {
	Settings() settings.Settings
	// Watched returns the source, or nil while it does not respond.
	Watched() Source
	// Live is Watched with all requests.
	Live() source.Client
	// Standby returns the target of a pair, or nil while it does not respond.
	Standby() source.Client
	// Status describes a partition of this broker.
	Status(m stored.Mirror, partition int32) fetcher.Status
	// Waiting returns the configs of a source topic that delete more, and that its mirror topic may not have yet.
	Waiting(topic kafka.TopicID) map[string]string
	// MirrorAgain creates the successor of a mirror topic. If that fails, auto-mirroring tries again.
	MirrorAgain(ctx context.Context, name string, was *meta.Mirror)
	// HasCaughtUp reports whether a mirror topic has had all records of its source at some moment.
	HasCaughtUp(ctx context.Context, m stored.Mirror) bool
	// SyncAccess runs ACL sync once.
	SyncAccess(ctx context.Context) error
	// LackedGroups names the groups with synced offsets that the source lacks. DropLacked deletes those offsets here.
	LackedGroups(ctx context.Context) ([]string, error)
	DropLacked(ctx context.Context) error
}

// Guard guards one link. It answers calls on every broker, and Run runs on the one that coordinates the link.
type Guard struct {
	Broker *local.Broker
	ID     kafka.TopicID
	Name   string
	Link   Link

	looking  *semaphore.Weighted         // held by Look
	deciding *semaphore.Weighted         // held by a round or a command. It guards surveyed
	surveyed map[kafka.TopicID]time.Time // of topics whose deletions wait

	mu       sync.Mutex                          // guards the fields below
	harmless map[kafka.TopicID]map[string]string // waiting configs that remove nothing yet
	searches map[kafka.PartitionID]search
	judged   map[kafka.PartitionID]kafka.Offset // the source's log starts that a sweep has found harmless for a standby
	seen     seen
	access   accessState
	failing  map[string]bool // by the message that was logged
}

// New makes the guard of a link.
func New(broker *local.Broker, link Link, id kafka.TopicID, name string) *Guard {
	return &Guard{Broker: broker, ID: id, Name: name, Link: link, looking: semaphore.NewWeighted(1),
		deciding: semaphore.NewWeighted(1), surveyed: map[kafka.TopicID]time.Time{}, failing: map[string]bool{},
		searches: map[kafka.PartitionID]search{}, judged: map[kafka.PartitionID]kafka.Offset{}}
}

// Site implements leaders.Site.
func (g *Guard) Site() (*local.Broker, kafka.TopicID) { return g.Broker, g.ID }

// protecting returns the link if it protects its source, and nil otherwise.
func (g *Guard) protecting(img *meta.Image) *meta.Link {
	if link := img.Links[g.ID]; link != nil && settings.Protecting(link) {
		return link
	}
	return nil
}

// mirrors returns the topics of applications that are a standby now.
func (g *Guard) mirrors(img *meta.Image) []stored.Mirror {
	return slices.DeleteFunc(stored.Mirrors(img, g.ID), func(m stored.Mirror) bool { return !m.State.Steady() || topicplan.ServiceTopic(m.Rec.SourceTopic) })
}

// switching reports whether the link is between the beginning of a failover and the end of its failback.
func (g *Guard) switching(img *meta.Image) bool { return stored.StepOf(img, g.ID).Open() }

// opening is switching without the drain of a planned failover. The source is still live then, so a topic that it deletes must not return.
func (g *Guard) opening(img *meta.Image) bool {
	return g.switching(img) && stored.StepOf(img, g.ID) != pushplan.StepFencing
}

func (g *Guard) updateLink(ctx context.Context, change func(*meta.Link)) error {
	return g.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[g.ID] == nil {
			return nil, nil
		}
		link := *img.Links[g.ID]
		change(&link)
		return []meta.Change{meta.PutLink(&link)}, nil
	})
}

func (g *Guard) audit(verb string, topics ...string) {
	if g.Broker.Audit != nil {
		g.Broker.Audit(event.AuditEntry{Verb: verb, Link: g.Name, Topics: topics})
	}
}

// Run guards the link until ctx ends. A source that hangs must not delay the rounds, so it has loops of its own.
func (g *Guard) Run(ctx context.Context) {
	g.mu.Lock()
	g.seen = seen{} // another broker may have coordinated the link meanwhile
	g.harmless = nil
	g.access = accessState{}
	g.mu.Unlock()
	var loops sync.WaitGroup
	loops.Go(func() { repeat(ctx, g.watchTopics) })
	loops.Go(func() { repeat(ctx, g.watchController) })
	loops.Go(func() { repeat(ctx, g.watchUsers) })
	repeat(ctx, func(bounded context.Context) time.Duration {
		if err := g.Round(bounded); ctx.Err() == nil {
			g.note("cannot follow the deletions of the source. Their records stay meanwhile", err)
		}
		return roundEvery
	})
	loops.Wait()
}

// repeat calls do, which returns the pause until its next call.
func repeat(ctx context.Context, do func(context.Context) time.Duration) {
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, roundMax)
		pause := do(bounded)
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (g *Guard) note(problem string, err error) {
	if leaders.Moving(err) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil && !g.failing[problem] {
		g.Broker.Logger.Warn(problem, "link", g.Name, "error", err)
	}
	g.failing[problem] = err != nil
}

// Round measures the deletions of the source once, and ends what has had its time.
func (g *Guard) Round(ctx context.Context) error {
	if err := g.deciding.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.deciding.Release(1)
	link := g.Broker.Metadata.Image().Links[g.ID]
	if link == nil {
		return g.forgetACLs(ctx, g.Broker.Now())
	}
	hold := settings.HoldOf(link)
	if !settings.Protecting(link) {
		return errors.Join(g.dropHolds(ctx), g.releaseConfigs(ctx), g.forgetACLs(ctx, g.Broker.Now()), g.settle(ctx),
			aside.Confirm(ctx, g.Broker, g.ID, g.Link.HasCaughtUp), g.expire(ctx, hold))
	}
	err := errors.Join(g.holdDeletions(ctx, hold), g.settle(ctx), aside.Confirm(ctx, g.Broker, g.ID, g.Link.HasCaughtUp))
	if log := link.OffsetsLog; log != nil && log.LostMs != 0 && g.hasFailedOver(g.Broker.Metadata.Image(), log.LostMs) {
		err = errors.Join(err, g.endLostOffsets(ctx))
	}
	if stored.StepOf(g.Broker.Metadata.Image(), g.ID) == pushplan.StepHere { // a crash may have interrupted a repair
		err = errors.Join(err, aside.Finish(ctx, g.Broker, g.ID, aside.Opening(g.Broker)))
	}
	return errors.Join(err, g.releaseConfigs(ctx), g.keepBudget(ctx, hold), g.expire(ctx, hold))
}
