package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Someone deletes a group while hawser is live, so that it starts again. The source still has its offsets from before the failover, so the failback
// deletes them there (rule G8). An offset that has changed on the source stays, because the group may have gone on there.

// repeatGroupDeletions never holds up a failback. It returns a warning for each push whose source keeps such offsets.
func (r *finisher) repeatGroupDeletions(ctx context.Context, target source.Target, jobs []*job) map[*job][]string {
	img, warnings := r.broker.Metadata.Image(), map[*job][]string{}
	jobs = where(jobs, func(j *job) bool {
		return j.Failback && j.method() != pushplan.DiscardWrites && stored.AtStop(img, img.Mirrors[j.Topic]) != nil
	})
	if len(jobs) == 0 {
		return warnings
	}
	uses, err := leaders.UsesWithShares(ctx, r.broker, nil)
	others := sync.OnceValues(func() (map[string]offsetplan.TargetGroup, error) { return target.OtherGroups(ctx) })
	for _, j := range jobs {
		if err != nil {
			warnings[j] = []string{fmt.Sprintf("The source keeps the offsets of any group that was deleted on this cluster, because hawser could "+
				"not list the groups: %v", err)}
			continue
		}
		deleted := outage.DeletedGroups(img, stored.NewMirror(img.Mirrors[j.Topic], j.topic), uses)
		if kept, why := r.deleteUnchanged(ctx, target, j.Target.Name, deleted, others); len(kept) > 0 {
			warnings[j] = []string{fmt.Sprintf("The groups %s were deleted on this cluster, but the source keeps their offsets, because %s. If they "+
				"must start again, delete them there with kafka-consumer-groups.sh.", brief.Quoted(kept), why)}
		}
	}
	return warnings
}

// deleteUnchanged deletes the offsets of some groups on a topic, if they are still the given ones. It returns the other groups, with one reason.
// others lists the share groups of the source.
func (r *finisher) deleteUnchanged(ctx context.Context, target source.Target, topic string, atStop map[string]map[int32]kafka.Offset,
	others func() (map[string]offsetplan.TargetGroup, error)) (kept []string, why string) {
	byKind := map[groupKind][]string{}
	for _, group := range slices.Sorted(maps.Keys(atStop)) {
		listed, err := others()
		if err != nil {
			return slices.Sorted(maps.Keys(atStop)), fmt.Sprintf("hawser could not list the groups there: %v", err)
		}
		kind := consumerGroups
		if listed[group].Share {
			kind = shareGroups
		}
		byKind[kind] = append(byKind[kind], group)
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		answers, unread := kind.read(ctx, target, byKind[kind], []string{topic})
		for _, group := range byKind[kind] {
			partitions, hasMoved := compareWithStop(answers[group].List, atStop[group])
			err := cmp.Or(unread, answers[group].Err)
			if err == nil && !hasMoved && len(partitions) > 0 {
				err = r.deletePositions(ctx, target, kind, group, partitions)
			}
			switch {
			case hasMoved:
				kept, why = append(kept, group), cmp.Or(why, "they have later commits there")
			case err != nil && kafka.CodeOf(err) != kafka.GroupIDNotFound:
				kept, why = append(kept, group), fmt.Sprintf("hawser could not delete them: %v", err)
			}
		}
	}
	return kept, why
}

// compareWithStop returns the partitions of some positions, and whether one differs from that of the failover. A share group can have a partition
// without a position.
func compareWithStop(now []offsetplan.Commit, atStop map[int32]kafka.Offset) (partitions []kafka.TopicPartition, hasMoved bool) {
	for _, c := range now {
		then, had := atStop[c.TopicPartition.Partition]
		isSame := had && then == c.Offset || c.Offset == kafka.NoOffset
		partitions, hasMoved = append(partitions, c.TopicPartition), hasMoved || !isSame
	}
	return partitions, hasMoved
}
