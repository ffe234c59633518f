package settings

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// KeyMarkedTopics names the topics whose gaps end with a marker.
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
	Marked             []string // topics, sorted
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
		// A registry waits for a record at the last offset. Its topic is compacted, and can have any name. Debezium does the same with its history.
		awaitsLastOffset := strings.Contains(t.Configs["cleanup.policy"], "compact") || stored.IsSchemaHistory(t, rec)
		byPattern := isListed(patterns, t.Name) && !awaitsLastOffset
		if (byPattern || slices.Contains(patterns, t.Name)) && rec.SourceTopic != config.SchemasTopic {
			marked += int64(t.Partitions)
			g.Marked = append(g.Marked, t.Name)
		}
	}
	slices.Sort(g.Marked)
	budget := min(OffsetGapMax(link), gapBudget)
	g.Floor = max(OffsetGap(link), budget/max(all, gapShares))
	g.MarkedFloor = max(OffsetGap(link), markedTimes*budget/max(marked, gapShares))
	return g
}

// ListedForGap reports whether the operator has named a topic as one that Spark reads.
func ListedForGap(link *meta.Link, topic string) bool {
	return isListed(reader{v: config.Link.Values(link.Configs)}.list(KeyMarkedTopics), topic)
}
