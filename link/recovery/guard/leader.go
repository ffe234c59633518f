package guard

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// This file has what each broker does for the partitions that it leads.

// partitionsAtOnce are searched or shortened at the same time. Each can wait for a disk or a bucket.
const partitionsAtOnce = 32

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Guard] {
	return []leaders.Method[*Guard]{sweepCall, surveyQuery, releaseQuery, comparedQuery, divergedQuery, tailsQuery, provenEndQuery}
}

func (g *Guard) workers() *errgroup.Group {
	var all errgroup.Group
	all.SetLimit(partitionsAtOnce)
	return &all
}

// waiting has the configs that delete more, by topic.
type waiting = map[kafka.TopicID]map[string]string

// surveyed is a partition as its leader has found it.
type surveyed struct {
	loss.Early
	Usable     bool // the other fields mean something
	Generation int64
	Stable     kafka.Offset // last stable offset
	Start      meta.Mark    // the log start of the source
	Kept       int64        // offsets below Start, also those that only the recovery window keeps
	Follows    bool         // the source has its last batch
}

// sweepCall follows the ordinary deletions of all topics but these, and returns the topics that have others. Its cost for an idle partition is
// small, and it stores nothing.
var sweepCall = leaders.Call[*Guard, map[kafka.TopicID]bool, []kafka.TopicID]{Name: "guard.sweep",
	Here: func(ctx context.Context, g *Guard, skipped map[kafka.TopicID]bool) ([]kafka.TopicID, error) {
		var mu sync.Mutex // guards early
		early := map[kafka.TopicID]bool{}
		all := g.workers()
		for _, m := range g.mirrors(g.Broker.Metadata.Image()) {
			for n := int32(0); n < m.Topic.Partitions && !skipped[m.Topic.ID]; n++ {
				p, is := g.Broker.Partitions.Mirror(kafka.PartitionID{Topic: m.Topic.ID, Partition: n}).(*partition.Partition)
				if !is {
					continue
				}
				start, isOnStandby := g.awaitsJudgment(m, n, p)
				if p.SourceStart() <= p.Released() && !isOnStandby {
					continue
				}
				all.Go(func() error {
					if s := g.survey(ctx, m, n, p, nil); s.Deleted > s.From {
						mu.Lock()
						defer mu.Unlock()
						early[m.Topic.ID] = true
					} else if s.Usable && isOnStandby {
						g.noteJudged(kafka.PartitionID{Topic: m.Topic.ID, Partition: n}, start)
					}
					return nil
				})
			}
		}
		err := all.Wait()
		return slices.Collect(maps.Keys(early)), err
	}}

var surveyQuery = leaders.Query[*Guard, waiting, surveyed]{Name: "guard.survey",
	Here: func(ctx context.Context, g *Guard, led []leaders.Led, configs waiting) ([]surveyed, error) {
		list := make([]surveyed, len(led))
		return list, g.each(led, func(i int, m stored.Mirror, p *partition.Partition) error {
			list[i] = g.survey(ctx, m, led[i].ID.Partition, p, configs[m.Topic.ID])
			return nil
		})
	}}

// releaseQuery follows the deletions that a survey has found.
var releaseQuery = leaders.Query[*Guard, leaders.Parts[surveyed], leaders.None]{Name: "guard.release",
	Here: func(ctx context.Context, g *Guard, led []leaders.Led, found leaders.Parts[surveyed]) ([]leaders.None, error) {
		return make([]leaders.None, len(led)), g.each(led, func(i int, m stored.Mirror, p *partition.Partition) error {
			s := found[m.Topic.ID][led[i].ID.Partition]
			if !s.Usable {
				return nil
			}
			if err := p.Release(ctx, s.Generation, s.Start.Offset); !errors.Is(err, partition.ErrStale) {
				return err
			}
			return nil
		})
	}}

// comparedQuery tells whether the source is known to have the last batch of each partition.
var comparedQuery = leaders.Query[*Guard, leaders.None, bool]{Name: "guard.compared",
	Here: func(_ context.Context, g *Guard, led []leaders.Led, _ leaders.None) ([]bool, error) {
		list := make([]bool, len(led))
		return list, g.each(led, func(i int, m stored.Mirror, _ *partition.Partition) error {
			status := g.Link.Status(m, led[i].ID.Partition)
			list[i] = status.Compared && !status.Silent || status.Fault == fetchplan.SourceDenied
			return nil
		})
	}}

// each calls do for the partitions that work, several at a time.
func (g *Guard) each(led []leaders.Led, do func(i int, m stored.Mirror, p *partition.Partition) error) error {
	img := g.Broker.Metadata.Image()
	all := g.workers()
	for i, l := range led {
		rec, topic := img.Mirrors[l.ID.Topic], img.Topics[l.ID.Topic]
		if p, err := l.Log(); err == nil && rec != nil && topic != nil {
			all.Go(func() error { return do(i, stored.NewMirror(rec, topic), p) })
		}
	}
	return all.Wait()
}

// retention returns that by which a topic holds its records, with some changed configs.
func (g *Guard) retention(m stored.Mirror, changed map[string]string) loss.Retention {
	topic, held := m.Topic, stored.ConfigsOf(m).Held()
	present := func(name string) string { return topic.Configs[name] }
	if g.Broker.TopicConfigs != nil {
		present = g.Broker.TopicConfigs(topic.Configs).Text
	}
	return loss.RetentionOf(func(name string) string {
		if value, is := changed[name]; is {
			return value
		}
		if value, is := held[name]; is && !plant.On("new-config-acts-at-once") {
			return value
		}
		return present(name)
	})
}

// survey follows the deletions that the retention of the topic explains or that were released, and describes the others. A partition that
// cannot be read reports that itself, and deletes nothing.
func (g *Guard) survey(ctx context.Context, m stored.Mirror, n int32, p *partition.Partition, changed map[string]string) surveyed {
	entry, at, status := p.Entry(), p.Offsets(), g.Link.Status(m, n)
	if p.Err() != nil || at.Role != meta.RoleMirror || at.Generation != entry.Generation {
		return surveyed{}
	}
	at.LogStart = at.BufferStart() // olderOnStandby adds the freed records
	log := loss.Log{Start: at.LogStart, End: at.LogEnd, Bytes: p.BytesBetween(at.LogStart, at.LogEnd), Deleted: p.SourceStart(), SourceEnd: status.SourceEnd}
	if spared := m.Rec.Spared; spared != nil { // after a restart, the partition does not know it yet
		log.Deleted = max(log.Deleted, meta.MarkedOffset(spared.Starts, n, entry.Truncations))
	}
	// An emergency can end the wait of a pair before the source has answered again. The guard's limit keeps the records until then.
	isUntold := log.Deleted > p.SourceStart() && stored.IsPair(g.Broker.Metadata.Image().Links[g.ID])
	if isUntold && p.FollowLogStart(ctx, at.Generation, log.Deleted) != nil {
		return surveyed{}
	}
	older, err := g.olderOnStandby(ctx, m, n, p)
	if err != nil {
		return surveyed{}
	}
	log = older.before(log, status.SourceStart)
	older.deleted = log.Deleted
	now, next := g.retention(m, nil), g.retention(m, changed)
	young, err := older.firstYoung(p, at, now, g.Broker.Now().Add(loss.Skew))
	if err != nil {
		return surveyed{}
	}
	suspect := len(changed)+len(m.Rec.Replaced) > 0 || m.Rec.Spared != nil
	free := max(now.Explains(log, young, suspect), meta.MarkedOffset(m.Rec.Released, n, entry.Truncations))
	if next == now || plant.On("cleaner-is-guessed") { // otherwise, the new configs may have caused an earlier deletion, whose records the recovery window still has
		free = max(free, p.Released())
	}
	if older.exist() && !now.Deletes && !suspect { // only the cleaner can move the log start of such a table
		free = max(free, min(log.Deleted, at.LogStart))
	}
	if deleted := min(log.Deleted, at.LastStable); now.Compacts && free < deleted && free >= at.LogStart {
		free, err = g.cleanedTo(ctx, kafka.PartitionID{Topic: m.Topic.ID, Partition: n}, p, free, deleted, status.SourceEnd)
	}
	guesses := plant.On("cleaner-is-guessed") || plant.On("failback-forgets-hold") && m.Rec.LastStop != nil
	onlyCleanerDeletes := now.Compacts && !now.Deletes && !suspect
	if guesses && onlyCleanerDeletes && log.Deleted < log.End {
		free = max(free, log.Deleted)
	}
	if err != nil || p.Release(ctx, at.Generation, min(free, log.Deleted)) != nil {
		return surveyed{}
	}
	if endsInReleasedGap(p) {
		_, _ = p.JumpTo(ctx, at.Generation, at.LogEnd, false) // the result shows in the next survey
		return surveyed{}
	}
	s := surveyed{Usable: true, Stable: at.LastStable, Generation: at.Generation, Start: meta.Mark{Offset: log.Deleted, Truncations: entry.Truncations},
		Follows: status.Compared && status.SourceEnd >= at.LogEnd}
	s.End = log.End
	s.From = min(free, log.End)
	s.Deleted = min(max(log.Deleted, s.From), log.End)
	s.Due = s.Deleted
	s.Bytes = p.BytesBetween(s.From, s.Deleted)
	if freed := min(s.Deleted, at.FreedTo) - s.From; freed > 0 { // log.Bytes includes an estimate of the freed records
		s.Bytes += int64(float64(log.Bytes) * float64(freed) / float64(max(log.End-log.Start, 1)))
	}
	s.Kept = max(int64(min(log.Deleted, log.End)-p.Offsets().LogStart), int64(s.Deleted-s.From))
	if s.Recent, err = firstYoung(p, at, loss.Retention{Deletes: true, Ms: loss.Together.Milliseconds()}, g.Broker.Now()); err != nil {
		return surveyed{}
	}
	if next != now {
		if young, err = older.firstYoung(p, at, next, g.Broker.Now()); err != nil {
			return surveyed{}
		}
		s.Due = min(max(next.Expired(log, young), s.Deleted), log.End)
	}
	return s
}

// endsInReleasedGap reports whether a log has nothing but many offsets that have expired on the source before they were mirrored. Its start cannot
// move into such a gap, so the standby would need a marker for each.
func endsInReleasedGap(p *partition.Partition) bool {
	at, jumps := p.Offsets(), p.Entry().Jumps
	if len(jumps) == 0 || p.Released() < at.LogEnd {
		return false
	}
	last := jumps[len(jumps)-1]
	return last.To == at.LogEnd && last.From == at.LogStart && last.To-last.From >= pushplan.ManyPurged
}

// firstYoung returns the first offset whose record is within retention.ms, or is not synced yet.
func firstYoung(p *partition.Partition, at partition.Offsets, r loss.Retention, now time.Time) (kafka.Offset, error) {
	if !r.Deletes || r.Ms < 0 || r.Ms >= now.UnixMilli() {
		return at.LogStart, nil
	}
	found, err := p.SearchBelow(now.UnixMilli()-r.Ms, at.HighWatermark)
	if found.Offset == kafka.NoOffset {
		return at.HighWatermark, err
	}
	return found.Offset, err
}
