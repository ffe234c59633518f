package life

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// ownerVerbs are what the owner of a move's target does, with policies and tools.
func ownerVerbs(w *world) {
	w.verbs["target define"] = func(args []string) (string, error) { // TOPIC CONFIG…
		return "", toolsOf(w.target.Load().Cluster).Define(args[0], pairs(args[1:]))
	}
	w.act("kafka half-table", func(args []string) { // TOPIC: a compacted topic with a record at each second offset below 1600
		w.must(w.kafka.CreateTopic(args[0], 1, map[string]string{"cleanup.policy": "compact"}))
		for base := kafka.Offset(0); base < 1600; base += 40 {
			var records []batch.Record
			for at := base; at < base+40; at += 2 {
				records = append(records, batch.Record{Offset: at, Key: fmt.Append(nil, at), Value: []byte("v"), Timestamp: time.Now().UnixMilli() - 9000 + int64(base)})
			}
			b, err := batch.Build(batch.Spec{BaseOffset: base, ProducerID: kafka.NoProducerID}, records)
			w.must(err)
			w.kafka.Partition(w.partition(args[0])).Append(b)
		}
	})
	w.act("target policy", func(args []string) { w.target.Load().Policy(policyOf(args[0])) })
	w.act("target stale", func(args []string) { // CONFIG…: the brokers show overrides that the controller does not know
		k := w.target.Load()
		k.Configs(func(topic string) (map[string]string, kafka.ErrorCode) {
			set := pairs(args)
			maps.Copy(set, k.Topic(topic).Set)
			return set, kafka.None
		})
	})
}

func policyOf(rule string) func(topic string, configs map[string]string) error {
	return func(topic string, configs map[string]string) error {
		ms, _ := strconv.ParseInt(configs["retention.ms"], 10, 64)
		refuses := map[string]bool{
			"finite-retention": ms < 0,
			"year-at-most":     ms < 0 || ms > 365*86_400_000,
			"few-configs":      slices.ContainsFunc(slices.Collect(maps.Keys(configs)), func(name string) bool { return !fewConfigs.MatchString(name) }),
			"team-names":       !isOwners(topic),
		}
		if refuses[rule] {
			return errors.New("the policy refuses it")
		}
		return nil
	}
}
