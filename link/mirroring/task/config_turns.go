package task

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
)

// Kafka cannot say which configs have changed, and those of one topic take about 800 bytes. So the runs of a large link read them in turn.
// Each run still looks at the IDs and partition counts of all topics, and a promotion reads everything.
const (
	// turnsAbove is the number of mirror topics up to which each run reads all.
	turnsAbove = 100
	// All topics have had their turn after turnsMost runs, which is a minute. A run reads at least turnLeast.
	turnsMost = 12
	turnLeast = 25
	// listingAge is the age up to which a list of all topics replaces a request. A link with --protect gets one every 5 s.
	listingAge = 6 * time.Second
)

// configsInTurn is false if the operator has asked for an interval.
func (t *Tasks) configsInTurn() bool {
	link := t.broker.Metadata.Image().Links[t.id]
	return link != nil && link.Configs[settings.KeyConfigSyncMs] == ""
}

// configTurns is only used by runs, one at a time.
type configTurns struct {
	run     int
	ended   time.Time // of the last run
	include []string
	equal   map[kafka.TopicID]int // the last run that has found nothing to do for a topic
}

// due returns the mirror topics for this run.
func (c *Configs) due(ctx context.Context, mirrors []Mirror) []Mirror {
	include := c.Include()
	inTurn := len(mirrors) > turnsAbove && c.InTurn != nil && c.InTurn()
	interrupted := time.Since(c.turns.ended) > time.Minute
	if !inTurn || interrupted || !slices.Equal(include, c.turns.include) {
		c.turns = configTurns{include: include, equal: map[kafka.TopicID]int{}}
		return mirrors
	}
	c.checkCompacted(ctx, mirrors)
	return c.turns.next(mirrors, c.sourceTopics(ctx, mirrors))
}

// checkCompacted makes the compacted topics due whose source has another policy now. Until their turn, the cleaner would remove records that
// the source keeps.
func (c *Configs) checkCompacted(ctx context.Context, mirrors []Mirror) {
	const policy = "cleanup.policy"
	compacted := slices.DeleteFunc(slices.Clone(mirrors), func(m Mirror) bool { return !configplan.Compacts(m.Configs[policy]) })
	src, err := c.Source()
	if err != nil || len(compacted) == 0 {
		return
	}
	found, _ := src.SomeTopicConfigs(ctx, sourcesOf(compacted), []string{policy}) // after an error, all are due
	for _, m := range compacted {
		if found[m.Source].Values[policy] != m.Configs[policy] {
			delete(c.turns.equal, m.ID)
		}
	}
}

// sourceTopics returns none after an error. All topics are then due, and their sync reports it.
func (c *Configs) sourceTopics(ctx context.Context, mirrors []Mirror) map[string]source.Topic {
	src, err := c.Source()
	if err != nil {
		return nil
	}
	if recent := src.RecentTopics(listingAge); recent != nil {
		return recent
	}
	found, _ := topicsOfMirrors(ctx, src, mirrors)
	return found
}

// next returns the topics that are new, differ from their sources or had something to do, and then those that have waited longest.
func (t *configTurns) next(mirrors []Mirror, sources map[string]source.Topic) (due []Mirror) {
	var waiting []Mirror
	equal := make(map[kafka.TopicID]int, len(mirrors))
	for _, m := range mirrors {
		there := sources[m.Source]
		same := there.Err == nil && there.Partitions == m.Partitions && (m.SourceID.IsZero() || there.ID == m.SourceID)
		if run, was := t.equal[m.ID]; was && same {
			equal[m.ID] = run
			waiting = append(waiting, m)
		} else {
			due = append(due, m)
		}
	}
	t.equal = equal
	slices.SortStableFunc(waiting, func(a, b Mirror) int { return cmp.Compare(equal[a.ID], equal[b.ID]) })
	share := max(turnLeast, (len(mirrors)+turnsMost-1)/turnsMost)
	return append(due, waiting[:min(share, len(waiting))]...)
}

// note ends a run. A topic with a delayed change stays due. Otherwise, an operator could accept a short retention that the source has
// already taken back.
func (t *configTurns) note(synced []Mirror, results map[string]TopicResult) {
	t.run++
	t.ended = time.Now()
	for _, m := range synced {
		if r, read := results[m.Topic]; read && !r.Changed && len(r.Problems) == 0 {
			t.equal[m.ID] = t.run
		} else {
			delete(t.equal, m.ID)
		}
	}
}
