package protect

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// After the switch of a pair, hawser no longer sees the clients of the live Kafka. But it knows where its own markers end there, so each later
// offset is the work of an application.

// askTargetUse finds the topics that applications have changed on the target, and those of which the source has lost mirrored records.
func (r *Runner) askTargetUse(ctx context.Context, job Job) error {
	if job.Cached && r.Remote.Health().Problem.Code != "" { // the status offers no undo while the old Kafka is down
		return nil
	}
	return r.rememberUse(ctx, job, r.useOnTarget)
}

func (r *Runner) useOnTarget(ctx context.Context, job Job) (none switching.Use, _ error) {
	ctx, cancel := context.WithTimeout(ctx, adminMax)
	defer cancel()
	target, err := r.Mirrors.Target()
	if err != nil {
		return none, err
	}
	img := job.State.Image
	opened := slices.DeleteFunc(job.mirrors(), func(m stored.Mirror) bool { return m.Rec == nil || !stored.Pushed(stored.MovePush(img, m.Rec)) })
	use := switching.Use{Known: true}
	if job.Facts.Pushed, use.Topics, err = writtenOnTarget(ctx, target, img, opened); err != nil {
		return none, err
	}
	all, err := target.Topics(ctx, nil)
	if err != nil {
		return none, err
	}
	widened, err := writtenToAddedPartitions(ctx, target, opened, all)
	if err != nil {
		return none, err
	}
	use.Topics = slices.Concat(use.Topics, widened, r.createdOnTarget(img, all))
	use.Topics = slices.Compact(slices.Sorted(slices.Values(use.Topics)))
	if len(use.Topics) == 0 {
		err = r.askSource(ctx, job.State, opened, &use)
	}
	return use, err
}

// writtenOnTarget returns the log ends of some topics there, and the topics that have got offsets, or were deleted, since they opened.
func writtenOnTarget(ctx context.Context, target source.Client, img *meta.Image, opened []stored.Mirror) (map[kafka.TopicID][]kafka.Offset, []string, error) {
	var asked []kafka.TopicPartition
	var of []stored.Mirror
	for _, m := range opened {
		for p := range m.Topic.Partitions {
			asked, of = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}), append(of, m)
		}
	}
	ends := map[kafka.TopicID][]kafka.Offset{}
	var written []string
	for i, end := range target.Ends(ctx, asked) {
		m, p := of[i], asked[i].Partition
		push := stored.MovePush(img, m.Rec)
		if end.Err != nil && kafka.CodeOf(end.Err) != kafka.UnknownTopicOrPartition {
			return nil, nil, fmt.Errorf("read the end of %s on the target: %w", asked[i], end.Err)
		}
		own := max(stored.PartOf(push, p).Target, img.Partitions[m.Topic.ID].List[p].GapEnd())
		if end.Err != nil || end.TopicID != push.Target.ID || end.Offset > own {
			written = append(written, m.Topic.Name)
		}
		ends[m.Topic.ID] = append(ends[m.Topic.ID], end.Offset)
	}
	return ends, written, nil
}

// writtenToAddedPartitions returns the topics that have offsets in partitions that only the target has. Hawser's copy keeps the partitions that it
// had at the switch, so only the target's own list of topics shows the later ones.
func writtenToAddedPartitions(ctx context.Context, target source.Client, opened []stored.Mirror, all []source.Topic) (written []string, _ error) {
	partitionsThere := map[string]int32{}
	for _, t := range all {
		partitionsThere[t.Name] = t.Partitions
	}
	var asked []kafka.TopicPartition
	for _, m := range opened {
		for p := m.Topic.Partitions; p < partitionsThere[m.Rec.SourceTopic]; p++ {
			asked = append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
		}
	}
	for i, end := range target.Ends(ctx, asked) {
		if end.Err != nil {
			return nil, fmt.Errorf("read the end of %s on the target: %w", asked[i], end.Err)
		}
		if end.Offset > 0 {
			written = append(written, asked[i].Topic)
		}
	}
	return written, nil
}

// createdOnTarget returns the topics of the target that the link selects, but has not put there. A topic whose deletion waits is known by its ID,
// because an application can create another one with its name.
func (r *Runner) createdOnTarget(img *meta.Image, all []source.Topic) (created []string) {
	waiting := map[string]kafka.TopicID{}
	for _, a := range stored.WaitingOnStandby(img, r.ID) {
		there, _ := a.OnStandby(img)
		waiting[a.Name] = there.ID
	}
	selection := r.Tasks.Selection()
	for _, t := range all {
		id, hasWaitingName := waiting[t.Name]
		isWaiting := hasWaitingName && (id.IsZero() || id == t.ID)
		cover := selection.Cover(topicplan.SourceTopic{Name: t.Name})
		// A selected topic has a problem if hawser cannot mirror it, as when one of hawser's own topics has its name.
		isSelected := cover.Coverage == topicplan.Coming || cover.Problem.Code != ""
		if isSelected && !isWaiting {
			created = append(created, t.Name)
		}
	}
	return created
}

// ClusterAtAddress returns the ID of the cluster that answers at the address of the link, also if it is another one than the link knows.
func (r *Runner) ClusterAtAddress(ctx context.Context) (string, error) {
	job := Job{Facts: switching.NewFacts()}
	job.State.Link = r.image().Links[r.ID]
	if job.State.Link == nil {
		return "", errDeleted
	}
	err := r.identify(ctx, job)
	return job.Facts.Cluster, err
}

func (r *Runner) identifyTarget(ctx context.Context, job Job) (err error) {
	job.Facts.TargetCluster, err = r.Mirrors.IdentifyTarget(ctx)
	return err
}
