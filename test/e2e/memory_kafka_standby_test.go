//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// A standby that is small, old or has other limits refuses what the live Kafka accepts. The simulators must refuse the same.
func TestKafkaInMemoryKeepsTheRulesOfAStandby(t *testing.T) {
	tier.Nightly(t, "it waits until group offsets expire")
	settings := map[string]string{"offsets.retention.minutes": "1", "message.max.bytes": "10000", "transaction.state.log.replication.factor": "3",
		"share.coordinator.state.topic.replication.factor": "3"}
	for version, libs := range map[string]string{"3.9": "HAWSER_KAFKA39_LIBS", "4.4": "HAWSER_KAFKA44_LIBS"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			options := KafkaOptions{Brokers: 1, Libs: tool(t, libs), Guarded: []plainUser{{"admin", "secret"}, {"app", "secret"}}, Properties: []string{
				"super.users=User:ANONYMOUS;User:admin", "offsets.topic.num.partitions=2", "offsets.retention.check.interval.ms=500"}}
			memory := stubtest.NewKafka(t, ports.Listen, 1)
			memory.Password("secret")
			memory.Authorize()
			for name, value := range settings {
				memory.SetBrokerConfig(name, value)
				options.Properties = append(options.Properties, name+"="+value)
			}
			if version == "3.9" {
				memory.Before4()
			} else {
				memory.SetBrokerConfig("streams.version", "1")
			}
			c := contract{t, memory, newParty(t, memory.Bootstrap()[0]), newParty(t, NewKafka(t, options).Logins()), time.Now().UnixMilli()}
			c.create("t", nil)
			c.group("none")
			for _, part := range []func(){c.smallCluster, c.largeCommit, c.allProducers, c.namelessFilter, c.groupProtocols, c.expiry} {
				part()
			}
			if version == "4.4" {
				c.newerGroups()
			}
		})
	}
}

// smallCluster asks one broker for three replicas.
func (c contract) smallCluster() {
	c.same("too many replicas", func(p *party) string {
		failed, err := p.TryTopics(p.ctx, map[string]configplan.NewTopic{"three": {Partitions: 1, Replicas: 3}, "default": {Partitions: 1, Replicas: -1}})
		return worded(failed["three"], failed["default"], err)
	})
	c.lacksCoordinator(1, "pay", kafka.TransactionStateTopic)
}

func (c contract) lacksCoordinator(kind int8, key, topic string) {
	for range 2 { // the first question makes Kafka try to create the topic
		c.same("the coordinator in "+topic, func(p *party) string {
			_, refusal := p.Coordinator(p.ctx, kind, key)
			found, err := p.Topics(p.ctx, []string{topic})
			c.succeed(err)
			return worded(refusal, found[0].Err)
		})
		time.Sleep(time.Second)
	}
}

// largeCommit sends offsets that fit into the log of offsets only in parts.
func (c contract) largeCommit() {
	const partitions = 5
	c.same("create wide", func(p *party) string { return worded(p.CreateTopic(p.ctx, "wide", partitions, 1, nil)) })
	c.log("wide")
	metadata := strings.Repeat("x", 4000)
	var list []offsetplan.Commit
	whole := kmsg.OffsetCommitRequestTopic{Topic: "wide"}
	for n := range int32(partitions) {
		list = append(list, offsetplan.Commit{TopicPartition: kafka.TopicPartition{Topic: "wide", Partition: n}, Metadata: metadata})
		whole.Partitions = append(whole.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: n, LeaderEpoch: -1, Metadata: &metadata})
	}
	c.same("a large commit", func(p *party) string {
		resp, err := (&kmsg.OffsetCommitRequest{Group: "large", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{whole}}).RequestWith(p.ctx, p.raw)
		c.succeed(err)
		code := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode)
		isTooLarge := code == kafka.UnknownServerError || code == kafka.InvalidCommitOffsetSize // the second before Kafka 4
		return worded(isTooLarge, p.Commit(p.ctx, "large", list, map[string]kafka.TopicID{"wide": p.idOf("wide")}), p.offsetCount("large"),
			p.DeleteGroup(p.ctx, "large"))
	})
}

func (p *party) offsetCount(group string) int {
	found, err := p.GroupOffsets(p.ctx, []string{group}, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	return len(found[group].List)
}

// allProducers shows that the list has each producer, also one that has written only a marker.
func (c contract) allProducers() {
	c.produce("t", batch.Spec{ProducerID: 7}, 0, "a=1")
	c.mark("t", pushplan.Marker{Producer: 8}, pushplan.Marker{Producer: 9})
	c.same("the producers", func(p *party) string {
		resp, err := p.raw.Broker(1).Request(p.ctx, &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
			{Topic: "t", Partitions: []int32{0}}}})
		c.succeed(err)
		tip := p.call(p.Cluster, "t", source.Call{Step: source.AskTip, Producer: kafka.NoProducerID})
		return worded(len(resp.(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers), tip.End, tip.Epoch, tip.Err)
	})
}

// namelessFilter removes the DENYs of one user from all topics.
func (c contract) namelessFilter() {
	var list []aclplan.ACL
	for _, pair := range [][2]string{{"app", "a"}, {"app", "b"}, {"web", "a"}} {
		list = append(list, aclplan.ACL{Permission: "DENY", Principal: "User:" + pair[0], Operation: "WRITE", ResourceType: "TOPIC", PatternType: "LITERAL",
			Resource: pair[1], Host: "*"})
	}
	c.same("a filter without a name", func(p *party) string {
		c.succeed(p.CreateACLs(p.ctx, list))
		resp, err := p.raw.Broker(1).Request(p.ctx, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: kmsg.ACLResourceTypeTopic,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: new("User:app"), Host: new("*"), Operation: kmsg.ACLOperationWrite,
			PermissionType: kmsg.ACLPermissionTypeDeny}}})
		c.succeed(err)
		return worded(len(resp.(*kmsg.DeleteACLsResponse).Results[0].MatchingACLs))
	})
	c.soon("what it leaves", func(p *party) string { return worded(p.ACLs(p.ctx)) })
}

// groupProtocols tries each one, also as a user without any permission.
func (c contract) groupProtocols() {
	for _, kind := range []string{source.ConsumerKind, source.ShareKind, source.StreamsKind} {
		c.same("lacks the protocol "+kind, func(p *party) string {
			return worded(p.LacksGroupProtocol(p.ctx, kind, "none")) + worded(p.app.LacksGroupProtocol(p.ctx, kind, "none"))
		})
	}
}

func (c contract) newerGroups() {
	c.lacksCoordinator(2, "none:"+kafka.TopicID{1}.String()+":0", kafka.ShareStateTopic)
	c.memory.JoinModern("modern", "t")
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "modern", "member", 60_000
	join.SubscribedTopicNames, join.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	_, err := c.apache.client().Broker(1).Request(c.Context(), join)
	c.succeed(err)
	c.soon("the groups of Kafka 4", func(p *party) string { return worded(p.NewerGroups(p.ctx)) })
}

// expiry has offsets that last for a minute. All groups get a commit at the start, and all but "once" get another after 40 s. That counts for a group
// that never had members, and for one that was deleted since its member left.
func (c contract) expiry() {
	for _, name := range []string{"left", "deleted"} {
		c.same("a commit that keeps the group", func(p *party) string { return worded(p.commit(p.Cluster, name, "t")) })
		member := c.apache.client(kgo.ConsumerGroup(name), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.Balancers(kgo.RangeBalancer()))
		c.memory.Join(name, false, "t")
		c.group(name)
		c.same("a commit beside a member", func(p *party) string { return worded(p.commit(p.Cluster, name, "t")) })
		member.Close()
		c.memory.Leave(name)
		c.same("a commit after it", func(p *party) string { return worded(p.commit(p.Cluster, name, "t")) })
	}
	c.same("first commits", func(p *party) string {
		return worded(p.commit(p.Cluster, "once", "t"), p.commit(p.Cluster, "twice", "t"))
	})
	began := time.Now()
	time.Sleep(40 * time.Second)
	c.same("second commits", func(p *party) string {
		return worded(p.commit(p.Cluster, "left", "t"), p.commit(p.Cluster, "twice", "t"), p.DeleteGroup(p.ctx, "deleted"), p.commit(p.Cluster, "deleted", "t"))
	})
	time.Sleep(time.Until(began.Add(62 * time.Second)))
	counts := func(p *party) string {
		return fmt.Sprint(p.offsetCount("once"), p.offsetCount("left"), p.offsetCount("twice"), p.offsetCount("deleted"))
	}
	c.soon("the offsets that are left", counts)
	if got := counts(c.apache); got != "0 0 1 1" {
		c.Errorf("the groups once, left, twice and deleted have %s offsets", got)
	}
}
