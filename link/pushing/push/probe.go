package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// probeTries is how often a target must fail the probe. A late request of an interrupted probe can spoil one.
const probeTries = 3

// prober owns the scratch topic of pushes.
type prober struct {
	*tracker
	probed       bool // the target has passed the probe
	probesFailed int
}

func (r *tracker) probeTopic() string { return topicplan.ScratchPrefix + r.id.String() }

func (r *prober) awaitedBy(jobs []*job) bool {
	return !r.probed && slices.ContainsFunc(jobs, func(j *job) bool { return !j.Failback && j.method() == pushplan.SameOffsets })
}

// probe checks on a scratch topic that the target refuses a second marker and a second batch for one offset. Other implementations of the
// protocol may not, and a push would find out too late. It sets probed when the target has passed, and the topic is deleted.
func (r *prober) probe(ctx context.Context, target source.Target) error {
	name := r.probeTopic()
	found, err := target.Describe(ctx, []string{name})
	if err != nil {
		return err
	}
	if !found[name].Exists && stored.IsHidden(r.broker.Metadata.Image().Links[r.id]) {
		r.probed = true // the links of a way back can be gone before a late request creates the topic, and nothing would delete it
		return nil
	}
	if !found[name].Exists && stored.MoveOver(r.broker.Metadata.Image(), r.id) != nil {
		// A move goes on without the probe, as a failback does. The comparison finds the same fault, while the topic is still locked.
		r.probed = refusesScratch(tryScratch(ctx, target, name, false))
	}
	if r.probed {
		return nil
	}
	if !found[name].Exists {
		return leaders.Change(ctx, r.broker, func() error {
			return target.CreateTopic(ctx, name, 1, -1, scratchConfigs)
		})
	}
	remote, err := target.Partition(ctx, kafka.TopicPartition{Topic: name}, found[name].ID, true)
	if err != nil {
		return err
	}
	verdict := r.tryTwice(remote, true)
	remote.Close()
	if verdict != nil && !errcode.IsFinal(verdict) {
		return fmt.Errorf("probe the other cluster with topic '%s': %w", name, verdict)
	}
	if err := r.deleteProbe(ctx, target, found[name].ID); err != nil {
		return err
	}
	r.probed = verdict == nil
	if r.probed {
		return nil
	}
	r.probesFailed++
	if r.probesFailed%probeTries != 0 {
		return nil
	}
	return verdict
}

// tryTwice writes a batch twice, and with markers, first one of those three times.
func (r *prober) tryTwice(remote source.Partition, markers bool) error {
	before, err := remote.Producer(pushplan.PushProducer)
	if err != nil {
		return err
	}
	attempts, want := []int64{2, 1, 3}, before.End+2
	if !markers {
		attempts, want = nil, before.End+1
	}
	for _, attempt := range attempts {
		_, refusal, err := remote.Mark(pushplan.Markers(before.End, before.Sequence, 1, attempt, 0))
		if err != nil {
			return err
		}
		if refusal.Retriable() || refusal == kafka.ClusterAuthorizationFailed {
			return kafka.Errorf(refusal, "it refuses a transaction marker")
		}
	}
	b, err := batch.Filler(1, r.broker.Now().UnixMilli())
	if err != nil {
		return err
	}
	b.Stamp(pushplan.PushProducer, before.Sequence)
	for range 2 {
		remote.Send(b)
		if _, err := remote.Landed(); err != nil && !errors.Is(err, source.ErrRestamped) { // LogAppendTime can be the default
			return err
		}
	}
	after, err := remote.Bounds()
	if err == nil && after.End != want {
		return errcode.Invalid(fmt.Sprintf("The other cluster cannot be written to at the same offsets. Three markers and two batches for two offsets "+
			"have used %d offsets of a scratch topic. Only a copy with translated offsets is possible.", after.End-before.End))
	}
	return err
}

// dropProbe deletes the scratch topic of a probe that was interrupted.
func (r *prober) dropProbe(ctx context.Context, target source.Target, jobs []*job) error {
	if !r.awaitedBy(jobs) {
		return nil
	}
	return r.sweepProbe(ctx, target)
}

func (r *prober) sweepProbe(ctx context.Context, target source.Target) error {
	found, err := target.Describe(ctx, []string{r.probeTopic()})
	if t := found[r.probeTopic()]; err == nil && t.Exists {
		return r.deleteProbe(ctx, target, t.ID)
	}
	return err
}

// deleteProbe leaves the scratch topic on a target that deletes no topics. The push could otherwise neither begin nor be canceled.
func (r *prober) deleteProbe(ctx context.Context, target source.Target, id kafka.TopicID) error {
	err := target.DeleteTopic(ctx, r.probeTopic(), id)
	if kafka.CodeOf(err) != kafka.TopicDeletionDisabled {
		return err
	}
	r.broker.Logger.Warn("a scratch topic stays on the other cluster, which deletes no topics", "link", r.name, "topic", r.probeTopic())
	return nil
}

// tryScratch keeps hawser from creating a scratch topic that it cannot use or delete. isLocked says that an old lock may deny that.
func tryScratch(ctx context.Context, target source.Target, name string, isLocked bool) error {
	found, err := target.Describe(ctx, []string{name})
	if err != nil {
		return err
	}
	for _, op := range []string{"DELETE", "READ", "WRITE", "ALTER_CONFIGS"} {
		if slices.Contains(slices.Concat(found[name].Denied, found[name].DeniedIfCreated), op) && !isLocked {
			return kafka.Errorf(kafka.TopicAuthorizationFailed, "the principal lacks %s", op)
		}
	}
	failed, err := target.TryTopics(ctx, map[string]configplan.NewTopic{name: {Partitions: 1, Replicas: -1, Configs: scratchConfigs}})
	return cmp.Or(err, failed[name])
}

func refusesScratch(err error) bool {
	return refusesConfig(err) || slices.Contains([]kafka.ErrorCode{kafka.TopicAuthorizationFailed, kafka.InvalidReplicationFactor}, kafka.CodeOf(err))
}
