// Package guard keeps a protecting link from copying the damage of its source. It lets deletions wait that look like mistakes, watches the
// topics and the controller of the source, reports what only this cluster has, and gives that up on command. Package loss decides. See ADR 54.
package guard

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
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
	GroupOffsets(ctx context.Context, groups, topics []string) (map[string]source.GroupOffsets, error)
}

var _ Source = (*source.Cluster)(nil)

// Link is what a guard needs of its link.
type Link interface {
	Settings() settings.Settings
	// Watched returns the source, or nil while it does not respond.
	Watched() Source
	// Status describes a partition of this broker.
	Status(m stored.Mirror, partition int32) fetcher.Status
	// Waiting returns the configs of a source topic that delete more than those of its mirror topic.
	Waiting(topic kafka.TopicID) map[string]string
	// SyncAccess runs ACL sync once.
	SyncAccess(ctx context.Context) error
}

// Guard guards one link. It answers calls on every broker, and Run runs on the one that coordinates the link.
type Guard struct {
	Broker *local.Broker
	ID     kafka.TopicID
	Name   string
	Link   Link

	deciding *semaphore.Weighted         // held by a round or a command. It guards surveyed
	surveyed map[kafka.TopicID]time.Time // of topics whose deletions wait

	mu       sync.Mutex                          // guards the fields below
	harmless map[kafka.TopicID]map[string]string // waiting configs that remove little
	seen     seen
	access   accessState
	problem  error
}

// New makes the guard of a link.
func New(broker *local.Broker, link Link, id kafka.TopicID, name string) *Guard {
	return &Guard{Broker: broker, ID: id, Name: name, Link: link, deciding: semaphore.NewWeighted(1), surveyed: map[kafka.TopicID]time.Time{}}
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
	return slices.DeleteFunc(stored.Mirrors(img, g.ID), func(m stored.Mirror) bool { return !m.State.Steady() || plan.ServiceTopic(m.Rec.SourceTopic) })
}

func (g *Guard) require(ctx context.Context) error {
	if g.Broker.Require == nil {
		return nil
	}
	return g.Broker.Require(ctx, meta.LastCopies)
}

// Run guards the link until ctx ends. A source that hangs must not delay the rounds, so it has loops of its own.
func (g *Guard) Run(ctx context.Context) {
	g.mu.Lock()
	g.seen = seen{} // another broker may have coordinated the link meanwhile
	g.harmless = nil
	g.mu.Unlock()
	var loops sync.WaitGroup
	loops.Go(func() { repeat(ctx, g.watchTopics) })
	loops.Go(func() { repeat(ctx, g.watchController) })
	repeat(ctx, func(bounded context.Context) time.Duration {
		if err := g.Round(bounded); ctx.Err() == nil {
			g.note(err)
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

func (g *Guard) note(err error) {
	if leaders.Moving(err) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil && g.problem == nil {
		g.Broker.Logger.Warn("cannot judge the deletions of the source. Their records stay meanwhile", "link", g.Name, "error", err)
	}
	g.problem = err
}

// Round judges the deletions of the source once, and ends what has had its time.
func (g *Guard) Round(ctx context.Context) error {
	if err := g.deciding.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.deciding.Release(1)
	link := g.protecting(g.Broker.Metadata.Image())
	if link == nil {
		return errors.Join(g.dropHolds(ctx), g.forgetACLs(ctx, g.Broker.Now()))
	}
	hold := settings.HoldOf(link)
	err := g.judgeDeletions(ctx, hold)
	if g.Link.Watched() == nil { // a failover may be about to need all of it
		return err
	}
	return errors.Join(err, g.keepBudget(ctx, hold), g.expire(ctx), g.forgetACLs(ctx, g.Broker.Now().Add(-hold.Time)))
}
