package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// Each replica has its own cleaner, and can become the leader. A cleaner works from the log start on, so the last filler is the last to go.

const (
	cleanPoll = 500 * time.Millisecond
	// cleanPatience is the wait for the cleaner from which a push shows it as its problem. Kafka's cleaner looks for work every 15 s.
	cleanPatience = 2 * time.Minute
)

// replicas reaches one replica of each partition of a topic as if it were the leader. Kafka serves fetches from followers too.
type replicas struct {
	source.Brokers
	brokers fetcher.Leaders
}

func (c *replicas) Leaders(context.Context, string, bool) (fetcher.Leaders, error) {
	return c.brokers, nil
}

// replica is one of those.
type replica struct {
	on        *replicas
	partition int32
}

// isClean reports whether no replica has a filler. While one is known to have some, the others are not asked.
func (r *filler) isClean(ctx context.Context, target source.Target, j *job) (bool, error) {
	copies, err := target.Copies(ctx, j.Target.Name)
	if err != nil {
		return false, err
	}
	if plant.On("followers-not-cleaned") {
		copies = copies[:1]
	}
	bounds, err := r.allBounds(ctx, target, j.Target.Name, j.Target.ID, 0, len(j.Merge.Fill.Parts))
	if err != nil {
		return false, err
	}
	all := replicasOf(target, copies, len(bounds), func(p int32) bool { return stored.FillPart(j.Push, p).Filled > bounds[p].Start })
	for _, some := range [][]replica{slices.DeleteFunc(slices.Clone(all), func(one replica) bool { return one.partition != j.live.unclean }), all} {
		dirty, err := j.failing(ctx, some, writer.LacksRecord, func(p int32) kafka.Offset { return stored.FillPart(j.Push, p).Filled - 1 })
		if err != nil {
			return false, fmt.Errorf("look for fillers on all replicas: %w", err)
		}
		if len(dirty) > 0 {
			return false, r.awaitCleaner(j, dirty)
		}
	}
	j.live.passed = nil
	return true, nil
}

func (r *filler) awaitCleaner(j *job, dirty []replica) error {
	longest := slices.MaxFunc(dirty, func(a, b replica) int {
		return cmp.Compare(stored.FillPart(j.Push, a.partition).Filled, stored.FillPart(j.Push, b.partition).Filled)
	})
	j.live.unclean, j.live.notBefore = longest.partition, r.broker.Now().Add(cleanPoll)
	if r.broker.Now().Sub(j.live.settledAt) < cleanPatience {
		r.show(j, j.live.syncProblem)
		return nil
	}
	end := "run 'hawser push delete " + j.topic.Name + "'"
	if j.policy().Together && j.Failback {
		end = "cancel its failback"
	} else if j.Failback { // it cannot be canceled once the source's topic is deleted
		end = "run 'hawser mirror failover " + j.topic.Name + "'"
	}
	return errcode.New(mirror.LagNotZero, fmt.Sprintf("the cleaner of broker %d on the other cluster has not removed the fillers of partition %d yet. A large partition "+
		"takes time. If that cleaner does not run, set push.fillers.enable=false on the link, %s, and begin the copy again",
		longest.on.brokers.List[longest.partition].Broker, longest.partition, end))
}

// replicasOf lists the replicas of the partitions that pass a test.
func replicasOf(target source.Target, copies []fetcher.Leaders, partitions int, wanted func(int32) bool) (all []replica) {
	for _, brokers := range copies {
		on := &replicas{target, brokers}
		for p := range int32(partitions) {
			if wanted(p) {
				all = append(all, replica{on, p})
			}
		}
	}
	return all
}

// replicaTest is the test of one replica at an offset.
type replicaTest struct {
	broker, partition int32
	offset            kafka.Offset
}

// failing returns the replicas that do not pass a test for fillers, or could not be tested. All pushes wait for it, so it does not wait long for a
// quota. The next call leaves out the replicas that have passed, unless one has failed. The caller clears live.passed after its last test.
func (j *job) failing(ctx context.Context, list []replica, isClean func(source.Partition, kafka.Offset) (bool, error),
	offsetOf func(partition int32) kafka.Offset) (dirty []replica, failure error) {
	testOf := func(one replica) replicaTest {
		return replicaTest{one.on.brokers.List[one.partition].Broker, one.partition, offsetOf(one.partition)}
	}
	list = slices.DeleteFunc(slices.Clone(list), func(one replica) bool { return j.live.passed[testOf(one)] })
	clean, errs := make([]bool, len(list)), make([]error, len(list))
	source.Waves{PatientUntil: time.Now().Add(writer.RoundTime)}.Run(ctx, len(list), func(i int, open source.Open) {
		remote, err := open(list[i].on, kafka.TopicPartition{Topic: j.Target.Name, Partition: list[i].partition}, j.Target.ID, true)
		if err == nil {
			clean[i], err = isClean(remote, offsetOf(list[i].partition))
		}
		errs[i] = err
	})
	if j.live.passed == nil {
		j.live.passed = map[replicaTest]bool{}
	}
	var throttled []replica
	var throttle error
	for i, one := range list {
		switch {
		case kafka.CodeOf(errs[i]) == kafka.ThrottlingQuotaExceeded:
			throttled = append(throttled, one)
			throttle = cmp.Or(throttle, errs[i])
		case errs[i] != nil || !clean[i]:
			dirty = append(dirty, one)
			failure = cmp.Or(failure, errs[i])
		default:
			j.live.passed[testOf(one)] = true
		}
	}
	if len(dirty) > 0 { // a replica that has passed could lose its disk, and copy the fillers of this one
		j.live.passed = nil
		return dirty, failure
	}
	return throttled, throttle
}
