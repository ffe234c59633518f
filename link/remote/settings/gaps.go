package settings

import (
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// KeyMarkedTopics names the topics that Spark reads. Their gaps are larger, and end with a marker even if they are compacted.
const KeyMarkedTopics = "failover.offset.gap.marked.topics"

// The partitions of a link share gapBudget offsets as room for bursts, because a failback must fill them. None gets more than one of gapShares.
// Marked topics have markedTimes as much to themselves.
const (
	gapBudget   = 1_000_000
	gapShares   = 100
	markedTimes = 10
)

// Gaps has the smallest gaps that a failover of a link leaves, in offsets.
type Gaps struct {
	Floor, MarkedFloor int64
	Marked             []string // the listed topics, sorted
	// Tables has the compacted topics that are not listed. Their gaps get no marker, so Spark cannot read them.
	Tables []string
}

// GapsOf divides the budget of a link among its present partitions.
func GapsOf(img *meta.Image, link *meta.Link) (g Gaps) {
	patterns := reader{v: config.Link.Values(link.Configs)}.list(KeyMarkedTopics)
	var all, marked int64
	for id, rec := range img.Mirrors {
		t := img.Topics[id]
		if rec.Link != link.ID || t == nil || kafka.IsInternal(t.Name) {
			continue
		}
		all += int64(t.Partitions)
		byPattern := isListed(patterns, t.Name) && !AwaitsLastOffset(t, rec)
		if (byPattern || slices.Contains(patterns, t.Name)) && rec.SourceTopic != config.SchemasTopic {
			marked += int64(t.Partitions)
			g.Marked = append(g.Marked, t.Name)
		} else if stored.IsTable(t) && stored.GapExemption(t, rec) == "" {
			g.Tables = append(g.Tables, t.Name)
		}
	}
	slices.Sort(g.Tables)
	slices.Sort(g.Marked)
	budget := min(OffsetGapMax(link), gapBudget)
	g.Floor = max(OffsetGap(link), budget/max(all, gapShares))
	g.MarkedFloor = max(OffsetGap(link), markedTimes*budget/max(marked, gapShares))
	return g
}

// AwaitsLastOffset reports whether a reader of a topic may wait for a record at its last offset, so that a marker there would stop it. A schema
// registry does that, and its compacted topic can have any name. Debezium does the same with its schema history.
func AwaitsLastOffset(t *meta.Topic, rec *meta.Mirror) bool {
	return stored.IsTable(t) || stored.GapExemption(t, rec) != ""
}

// ListedForGap reports whether the operator has named a topic as one that Spark reads.
func ListedForGap(link *meta.Link, topic string) bool {
	return isListed(reader{v: config.Link.Values(link.Configs)}.list(KeyMarkedTopics), topic)
}
