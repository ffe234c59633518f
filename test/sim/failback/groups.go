package failback

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/share/ranges"
)

// This Kafka has share groups, but neither streams groups nor group configs.

func (t target) GroupSupport(context.Context) (plan.GroupSupport, error) {
	return plan.GroupSupport{Shares: true}, t.ask("list versions", func() error { return nil })
}

func (t target) Shares(_ context.Context, groups, topics []string) (map[string]source.Shares, error) {
	found := map[string]source.Shares{}
	return found, t.ask("read share groups", func() error {
		for _, group := range groups {
			var g source.Shares
			for _, topic := range topics {
				for n := 0; t.kafka.topics[topic] != nil && n < len(t.kafka.topics[topic].logs); n++ {
					tp := kafka.TopicPartition{Topic: topic, Partition: int32(n)}
					if s, is := t.kafka.shares[group][tp]; is {
						g.List = append(g.List, plan.Share{TopicPartition: tp, Snapshot: s})
					}
				}
			}
			found[group] = g
		}
		return nil
	})
}

func (t target) SetShares(_ context.Context, group string, _ kafka.TopicID, list []plan.Share, _ bool) (int64, error) {
	switch {
	case t.kafka.others[group].Active:
		return 0, kafka.NonEmptyGroup
	case t.kafka.commits[group] != nil:
		return 0, kafka.GroupIDNotFound
	}
	return 0, t.change("set the state of "+group, func() {
		t.kafka.others[group] = plan.TargetGroup{Share: true}
		if t.kafka.shares[group] == nil {
			t.kafka.shares[group] = map[kafka.TopicPartition]ranges.Snapshot{}
		}
		for _, s := range list {
			t.kafka.shares[group][s.TopicPartition] = s.Snapshot
		}
	})
}

func (target) CreateStreamsGroup(context.Context, string, *kmsg.StreamsGroupHeartbeatRequestTopology) error {
	return kafka.UnsupportedVersion
}

func (target) GroupConfigs(context.Context, []string) (map[string]source.TopicConfigs, error) {
	return nil, kafka.InvalidRequest
}

func (target) ConfigureGroups(context.Context, map[string]map[string]*string, bool) (map[string]error, error) {
	return nil, kafka.InvalidRequest
}

func (target) Quotas(context.Context) (plan.Quotas, error) { return nil, kafka.UnsupportedVersion }

func (target) ScramUsers(context.Context) (map[string][]string, error) {
	return nil, kafka.UnsupportedVersion
}

func (target) AlterQuotas(context.Context, plan.Quotas) error { return kafka.UnsupportedVersion }

func (target) Probe(context.Context) (source.Probe, error) {
	return source.Probe{}, kafka.UnsupportedVersion
}
