package task

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// A sync doubts a commit when the mirror topic has a newer leader epoch than that commit. But a mirror topic can be behind while a switch is
// planned, for example because it is new. The records that show a loss then arrive only after the plan. So the plan asks the source itself.

const (
	// epochsMax limits the time for those questions, and epochsAtOnce their number at any moment.
	epochsMax    = 2 * time.Second
	epochsAtOnce = 16
)

// epochOf is one leader epoch of a source partition.
type epochOf struct {
	partition kafka.TopicPartition
	epoch     kafka.LeaderEpoch
}

// beyondEpochs returns promoteplan.Differences.Doubtful. A partition that does not answer names no group.
func (c *comparison) beyondEpochs(ctx context.Context, r *round, answers Answers) (doubtful []offsetplan.GroupGap) {
	ahead := map[epochOf]map[string]kafka.Offset{}
	for group, answer := range answers {
		for _, one := range answer.List {
			b, is := r.boundOf(one.TopicPartition)
			of := epochOf{one.TopicPartition, answer.EpochOf(one.TopicPartition)}
			unjudged := is && of.epoch > kafka.NoEpoch && !mayBeLost(b, of.epoch)
			if unjudged && one.Offset > b.End && c.Syncs(group) {
				if ahead[of] == nil {
					ahead[of] = map[string]kafka.Offset{}
				}
				ahead[of][group] = one.Offset
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, epochsMax)
	defer cancel()
	var mu sync.Mutex // guards doubtful
	var all errgroup.Group
	all.SetLimit(epochsAtOnce)
	for of, groups := range ahead {
		all.Go(func() error {
			_, end, err := c.src.EpochEnd(ctx, of.partition, kafka.NoEpoch, of.epoch)
			mu.Lock()
			defer mu.Unlock()
			for group, offset := range groups {
				if err == nil && end != kafka.NoOffset && offset > end {
					doubtful = append(doubtful, offsetplan.GroupGap{Group: c.groupName(group), Topic: c.sides[of.partition.Topic].Name})
				}
			}
			return err
		})
	}
	_ = all.Wait() // the sync reports the errors of the source
	offsetplan.SortGaps(doubtful)
	return slices.Compact(doubtful)
}
