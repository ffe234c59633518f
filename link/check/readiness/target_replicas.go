package readiness

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/source"
)

// A copy can have fewer replicas than its original, because the target had fewer brokers at first, or because the original has got more since. More
// replicas move data between the target's brokers, so hawser does not add them. It prints the reassignment.

// reassignedMax limits the partitions whose reassignment one check prints, because its findings are stored.
const reassignedMax = 500

// FewerReplicas is a copy on the target that has fewer replicas than it could have.
type FewerReplicas struct {
	Has, Original int16
	// Reassignment is the file for kafka-reassign-partitions.sh. It is empty beyond reassignedMax.
	Reassignment string
}

// readReplicas compares the copies that have not opened. It leaves out the first Kafka of a pair, whose replicas are its owner's choice.
func readReplicas(ctx context.Context, target Source, here Here, originals map[string]source.Topic) (map[string]FewerReplicas, error) {
	var names []string
	for _, t := range here.Target.Topics() {
		if !t.Opened && originals[t.Name].Replicas > 1 {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 || here.hasStandby() && here.Target.Standby.IsSwapped {
		return nil, nil
	}
	answer, err := target.ClientMetadata(ctx, names)
	if err != nil {
		return nil, err
	}
	return fewerReplicas(answer, originals), nil
}

func fewerReplicas(target *kmsg.MetadataResponse, originals map[string]source.Topic) map[string]FewerReplicas {
	found, left := map[string]FewerReplicas{}, reassignedMax
	for _, t := range target.Topics {
		if t.Topic == nil {
			continue
		}
		one := FewerReplicas{Has: source.ReplicasOf(t.Partitions), Original: originals[*t.Topic].Replicas}
		possible := min(int(one.Original), len(target.Brokers))
		if one.Has == 0 || int(one.Has) >= possible {
			continue
		}
		if len(t.Partitions) <= left {
			left -= len(t.Partitions)
			one.Reassignment = reassignment(t, target.Brokers, possible)
		}
		found[*t.Topic] = one
	}
	return found
}

// reassignment keeps the replicas of each partition, and adds the next brokers. It prefers a rack that the partition does not use yet.
func reassignment(t kmsg.MetadataResponseTopic, brokers []kmsg.MetadataResponseBroker, count int) string {
	type assignment struct {
		Topic     string  `json:"topic"`
		Partition int32   `json:"partition"`
		Replicas  []int32 `json:"replicas"`
	}
	racks := map[int32]string{}
	for _, b := range brokers {
		racks[b.NodeID] = ""
		if b.Rack != nil {
			racks[b.NodeID] = *b.Rack
		}
	}
	ids := slices.Sorted(maps.Keys(racks))
	var list []assignment
	for _, p := range t.Partitions {
		replicas := slices.Clone(p.Replicas)
		isInUsedRack := func(id int32) bool {
			return slices.ContainsFunc(replicas, func(other int32) bool { return racks[other] == racks[id] })
		}
		for len(replicas) > 0 && len(replicas) < count {
			next, _ := slices.BinarySearch(ids, replicas[len(replicas)-1])
			free := slices.DeleteFunc(slices.Concat(ids[next:], ids[:next]), func(id int32) bool { return slices.Contains(replicas, id) })
			best := slices.IndexFunc(free, func(id int32) bool { return !isInUsedRack(id) })
			replicas = append(replicas, free[max(best, 0)])
		}
		list = append(list, assignment{*t.Topic, p.Partition, replicas})
	}
	slices.SortFunc(list, func(a, b assignment) int { return int(a.Partition - b.Partition) })
	file, err := json.Marshal(map[string]any{"version": 1, "partitions": list})
	if err != nil {
		return ""
	}
	return string(file)
}

// targetReplicas only warns about a copy with three replicas, because its original also shows more while a partition moves between brokers.
func (f *findings) targetReplicas(target There) {
	for topic, one := range target.FewerReplicas {
		severity, fix := Error, "add replicas on the target with kafka-reassign-partitions.sh, or acknowledge this"
		if one.Has >= source.SafeReplicas {
			severity = Warning
		}
		if one.Reassignment != "" {
			fix = "echo " + shellword.Quote(one.Reassignment) + " | kafka-reassign-partitions.sh --bootstrap-server " +
				shellword.Quote(target.Brokers.Addresses[0]) + " --reassignment-json-file /dev/stdin --execute"
		}
		f.add(severity, "FEWER_REPLICAS", topic, fix, "Its replication factor is %d on the source, but %d on the target, which has brokers for more.",
			one.Original, one.Has)
	}
}
