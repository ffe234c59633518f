//go:build e2e

package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/test/permits"
)

// segments compares where timestamps begin segments. No request lists them, but a fetch from Apache Kafka ends with its segment.
func (c contract) segments() {
	const topic = "segments"
	c.create(topic, map[string]string{"segment.ms": "600000"})
	write := func(minutesAgo ...time.Duration) {
		for _, age := range minutesAgo {
			c.produce(topic, withoutProducer, age*time.Minute, "a=1")
		}
	}
	write(300, 290, 289, 400, 280, 200)
	c.configure(topic, "segment.ms", configplan.Unlimited)
	write(150, 100)
	c.configure(topic, "segment.ms", "600000")
	write(99, 98)
	c.same("the segments", func(p *party) string {
		if p == c.ours {
			return worded(c.memory.Segments(kafka.TopicPartition{Topic: topic}))
		}
		var bases []kafka.Offset
		for at := kafka.Offset(0); at < 10; at++ {
			bases = append(bases, at)
			for b := range p.call(p.Cluster, topic, source.Call{Step: source.FetchRecords, Offset: at}).Read.All() {
				at = b.LastOffset()
			}
		}
		return worded(bases)
	})
}

// sizes shows that a lower limit refuses new batches, and keeps the old ones.
func (c contract) sizes() {
	const topic = "sizes"
	c.create(topic, map[string]string{"max.message.bytes": "2000000", "segment.bytes": "1048576"})
	c.produce(topic, withoutProducer, 0, "a="+strings.Repeat("x", 1<<20))
	large := "a=" + strings.Repeat("x", 100)
	size := len(c.batchOf(withoutProducer, 0, large)[0])
	for _, limit := range []int{size, size - 1} {
		c.configure(topic, "max.message.bytes", strconv.Itoa(limit))
		c.produce(topic, withoutProducer, 0, large)
	}
	c.log(topic)
}

// networks sends its ACLs as an administrator would, because the client of links gives an older Kafka none.
func (c contract) networks() {
	for i, host := range []string{"127.0.0.0/8", "127.9.9.9/8", "127.0.0.1/32", "0.0.0.0/0", "192.0.2.0/24", "::/0", "127.0.0.0/33", "unmatched-127.0.0.0-8"} {
		topic := fmt.Sprint("network", i)
		c.same("an ACL from "+host, func(p *party) string {
			resp, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic,
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:app", Host: host, Operation: kmsg.ACLOperationRead,
				PermissionType: kmsg.ACLPermissionTypeAllow}}}).RequestWith(p.ctx, p.raw)
			c.succeed(err)
			return worded(resp.Results[0].ErrorCode) + worded(p.LacksNetworks(p.ctx, []aclplan.ACL{{Host: host}}))
		})
		c.soon("ACLs", func(p *party) string { return worded(p.ACLs(p.ctx)) })
		c.describe(topic)
	}
}

// hiddenTopics describes a group with group.protocol=consumer as a user who sees the group, and then its topic too.
func (c contract) hiddenTopics() {
	const group, topic = "modern", "hidden"
	c.create(topic, nil)
	member := c.apache.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.ServerSideBalancer())
	c.memory.JoinModern(group, topic)
	describe := func() {
		c.soon("group "+group, func(p *party) string {
			return worded(p.DescribeGroups(p.ctx, []string{group})) + worded(p.app.DescribeGroups(p.ctx, []string{group}))
		})
	}
	describe()
	for _, a := range []aclplan.ACL{permits.Entry("ALLOW", "app", "DESCRIBE", "GROUP", group), permits.Entry("ALLOW", "app", "DESCRIBE", "TOPIC", topic)} {
		c.same(a.String(), func(p *party) string { return worded(p.CreateACLs(p.ctx, []aclplan.ACL{a})) })
		describe()
	}
	member.Close()
	c.memory.Leave(group)
	describe()
}
