package push

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Someone deletes a group on the live Kafka of a pair, so that it starts again. If the standby kept its offsets, the group would continue there
// after a switch, and skip records. An emergency cannot ask the live Kafka, so the standby must follow before that, with each point. But the live
// Kafka may also have lost the offsets, and then the standby has the last copy. So a point needs the guard's proof of a deletion
// (rule G8). Without that proof, only a switch deletes them. Either does so only if both Kafkas have had the group, and the live one answers for it.

// dropDeletedGroups never holds up a switch or a point. It returns a warning for each push that keeps such offsets.
func (r *tracker) dropDeletedGroups(ctx context.Context, target source.Target, jobs []*job, plans map[kafka.TopicID]*carry.GroupPlan,
	needsProof bool) map[*job][]string {
	img, pair := r.broker.Metadata.Image(), r.pairLink()
	if pair == nil || stored.HasLoss(img, pair.ID) {
		return nil
	}
	log := stored.OffsetsLogOf(img, pair.ID)
	canTellDeletions := log.Whole() || log.IsUnseen()
	if log.LostMs != 0 || needsProof && !canTellDeletions {
		return nil
	}
	live, err := r.link.SourceOf(pair.ID)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askSourceMax)
	defer cancel()
	shared := stored.OwnersOf(img, pair.ID).Groups
	gone := slices.Concat(goneFrom(ctx, live, consumerGroups, shared, jobs, plans), goneFrom(ctx, live, shareGroups, shared, jobs, plans))
	jobs = where(jobs, func(j *job) bool { return slices.ContainsFunc(gone, func(g goneGroup) bool { return g.reads(j) }) })
	if len(gone) == 0 || needsProof && !r.provesDeletion(ctx, pair.ID, live, jobs, len(gone)) {
		return nil
	}
	const atOnce = 16
	leaders.AtOnce(r.broker, len(gone), atOnce, func(i int) {
		gone[i].err = r.deletePositions(ctx, target, gone[i].kind, gone[i].name, gone[i].partitions)
	})
	return warnOfKept(jobs, gone)
}

// goneGroup has positions on the standby that the live Kafka says it lacks. err is why they were not deleted.
type goneGroup struct {
	name       string
	kind       groupKind
	partitions []kafka.TopicPartition
	err        error
}

func (g goneGroup) reads(j *job) bool {
	return slices.ContainsFunc(g.partitions, func(tp kafka.TopicPartition) bool { return tp.Topic == j.Target.Name })
}

// goneFrom finds those of one kind. shared has the groups that both Kafkas have had, sorted.
func goneFrom(ctx context.Context, live source.Target, kind groupKind, shared []string, jobs []*job,
	plans map[kafka.TopicID]*carry.GroupPlan) (gone []goneGroup) {
	jobs = where(jobs, func(j *job) bool { return len(kind.onlyThere(plans[j.Topic])) > 0 })
	surplus := map[string][]kafka.TopicPartition{}
	for _, j := range jobs {
		for _, c := range kind.onlyThere(plans[j.Topic]) {
			if _, isShared := slices.BinarySearch(shared, c.Group); isShared {
				surplus[c.Group] = append(surplus[c.Group], kafka.TopicPartition{Topic: j.Target.Name, Partition: c.Partition})
			}
		}
	}
	if len(surplus) == 0 {
		return nil
	}
	groups := slices.Sorted(maps.Keys(surplus))
	answers, err := kind.read(ctx, live, groups, targetNames(jobs))
	for _, group := range groups {
		if deleted := lackedBy(answers, group, surplus[group]); err == nil && len(deleted) > 0 {
			gone = append(gone, goneGroup{name: group, kind: kind, partitions: deleted})
		}
	}
	return gone
}

func warnOfKept(jobs []*job, gone []goneGroup) map[*job][]string {
	warnings := map[*job][]string{}
	for _, j := range jobs {
		var kept []string
		var err error
		for _, g := range gone {
			if g.err != nil && g.reads(j) {
				kept, err = append(kept, g.name), g.err
			}
		}
		if len(kept) > 0 {
			warnings[j] = []string{fmt.Sprintf("The target keeps offsets of the groups %s, which the source has deleted. Delete them there with "+
				"kafka-consumer-groups.sh. Hawser could not: %v", brief.Quoted(kept), err)}
		}
	}
	return warnings
}

// provesDeletion reports whether somebody has deleted the offsets that the live Kafka has just lacked. Kafka also deletes offsets with their
// topic, which the guard may not have noticed yet. The standby keeps those for as long as it keeps the topic.
func (r *tracker) provesDeletion(ctx context.Context, pair kafka.TopicID, live source.Target, jobs []*job, groups int) bool {
	found, err := live.Describe(ctx, targetNames(jobs))
	img := r.broker.Metadata.Image()
	isGone := func(j *job) bool {
		rec, there := img.Mirrors[j.Topic], found[j.Target.Name]
		return rec == nil || !there.Exists || there.ID != rec.SourceTopicID
	}
	return err == nil && !slices.ContainsFunc(jobs, isGone) && r.link.WereDeletedOver(ctx, pair, groups)
}

// lackedBy returns those of some partitions for which a cluster has said that a group has no offset.
func lackedBy(answers map[string]source.GroupOffsets, group string, partitions []kafka.TopicPartition) []kafka.TopicPartition {
	answer, isAnswered := answers[group]
	if !isAnswered || answer.Err != nil && kafka.CodeOf(answer.Err) != kafka.GroupIDNotFound {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(partitions), func(tp kafka.TopicPartition) bool {
		return slices.ContainsFunc(answer.List, func(c offsetplan.Commit) bool { return c.TopicPartition == tp })
	})
}
