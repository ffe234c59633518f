package configplan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// NewTopic is a topic that a push creates.
type NewTopic struct {
	Partitions int32
	Replicas   int16 // -1: the default of the target
	Configs    map[string]string
}

// Topic configs that decide how safe an acknowledged record is.
const (
	MinInSync       = "min.insync.replicas"
	UncleanElection = "unclean.leader.election.enable"
)

// ReplicasFor returns those of a copy. For a single replica, the target's default is at least as safe, and fits its min.insync.replicas.
func ReplicasFor(original int16) int16 {
	if original < 2 {
		return -1
	}
	return original
}

// CopyOf returns the configs of a new topic that takes the place of a topic of this cluster, and the names of those that depend on the machines
// of a cluster. original has the configs that are set on the topic that it has mirrored.
func CopyOf(original, own map[string]string) (configs map[string]string, left []string) {
	configs = map[string]string{}
	maps.Copy(configs, original)
	maps.Copy(configs, own)
	for name := range configs {
		if never(name) && name != MinInSync && name != UncleanElection {
			delete(configs, name)
			left = append(left, name)
		}
	}
	slices.Sort(left)
	return configs, left
}

// Fit returns as much of a topic as a target accepts, and what it has left out. try asks the target. The error is a refusal of something that
// the topic cannot do without: the configs that decide which records it keeps, or replicas that the user has asked for. It can also be one that
// ends by itself, such as a quota, because that says nothing about the topic.
func Fit(want NewTopic, askedReplicas bool, try func(NewTopic) error) (got NewTopic, left []string, _ error) {
	got = NewTopic{Partitions: want.Partitions, Replicas: want.Replicas, Configs: maps.Clone(want.Configs)}
	vital := Synced(nil)
	maps.DeleteFunc(got.Configs, func(name, _ string) bool {
		return !slices.Contains(vital, name) || name == TimestampBefore || name == TimestampAfter
	})
	err := try(got)
	for err != nil && !isTemporary(err) && !askedReplicas && got.Replicas > 0 {
		got.Replicas = ReplicasFor(got.Replicas - 1)
		err = try(got)
	}
	if err != nil {
		return want, nil, err
	}
	if got.Replicas != want.Replicas {
		left = append(left, fmt.Sprintf("%d replicas", want.Replicas))
	}
	for _, name := range slices.Sorted(maps.Keys(want.Configs)) {
		if _, has := got.Configs[name]; has {
			continue
		}
		got.Configs[name] = want.Configs[name]
		if !got.MayRefuseWrites() {
			if err = try(got); err == nil {
				continue
			} else if isTemporary(err) {
				return want, nil, err
			}
		}
		delete(got.Configs, name)
		left = append(left, name+"="+want.Configs[name])
	}
	return got, left, nil
}

func isTemporary(err error) bool { return kafka.CodeOf(err).Retriable() }

// MayRefuseWrites reports whether the topic may have fewer replicas than acks=all needs. Kafka creates such a topic without an error.
func (t NewTopic) MayRefuseWrites() bool {
	needed, _ := strconv.Atoi(t.Configs[MinInSync]) // 0 if it is not set
	return needed > max(int(t.Replicas), 1)
}

// SameValue reports whether two values of a config mean the same. Kafka shows numbers and lists in its own way.
func SameValue(a, b string) bool {
	x, notX := strconv.ParseFloat(a, 64)
	y, notY := strconv.ParseFloat(b, 64)
	return notX == nil && notY == nil && x == y || strings.EqualFold(strings.ReplaceAll(a, " ", ""), strings.ReplaceAll(b, " ", ""))
}
