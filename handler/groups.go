package handler

import (
	"context"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Checks that several group APIs share. Package group handles the requests.

var (
	errGroupDenied       = kafka.Errorf(kafka.GroupAuthorizationFailed, "Group authorization failed.")
	errGroupTopicsDenied = kafka.Errorf(kafka.TopicAuthorizationFailed, "The group has described topic(s) that the client is not authorized to describe.")
	errNoSuchNumber      = kafka.Errorf(kafka.UnknownTopicOrPartition, "The topic has no such partition.")
)

// groupTopic returns the name of a topic in a group request, by name or by id, if the caller may do op on it.
func (c *call) groupTopic(name string, id kafka.TopicID, mode naming, op kmsg.ACLOperation) (string, error) {
	t, err := c.topicOf(name, id, mode)
	if t != nil {
		name = t.Name
	}
	if name != "" && !c.topicAllowed(op, name) {
		return name, topicDenied(name)
	}
	return name, err
}

// groupPartition returns an error if offsets cannot be committed for a partition.
func (c *call) groupPartition(topic string, number int32) error {
	if !has(c.Topics.ByName(topic), number) {
		return errNoSuchNumber
	}
	return nil
}

// mayJoin returns an error if the caller may not be a member of a group that has these topics.
func (c *call) mayJoin(group string, topics []string) error {
	if !c.groupAllowed(kmsg.ACLOperationRead, group) {
		return errGroupDenied
	}
	for _, topic := range topics {
		if !c.topicAllowed(kmsg.ACLOperationDescribe, topic) {
			return topicDenied(topic)
		}
	}
	return nil
}

// mayEnter returns an error if a new member, or a consumer that assigns its own partitions, would run a group on this cluster while that stands by for
// the group. A client that a link leads is sent to the live cluster instead, and must not get an error that ends it.
func (c *call) mayEnter(ctx context.Context, group string, isShare bool) error {
	if c.StandsByFor == nil || !c.course.Link.IsZero() {
		return nil
	}
	if link := c.StandsByFor(ctx, group, isShare); link != "" {
		return kafka.Errorf(kafka.GroupAuthorizationFailed, "This cluster is the standby of link '%s', which copies the offsets of this group. "+
			"Connect to the live cluster, or use another group ID.", link)
	}
	return nil
}

// splitGroups separates the groups that the caller may describe from the others.
func (c *call) splitGroups(names []string) (allowed, denied []string) {
	for _, name := range names {
		if c.groupAllowed(kmsg.ACLOperationDescribe, name) {
			allowed = append(allowed, name)
		} else {
			denied = append(denied, name)
		}
	}
	return allowed, denied
}

// mayDescribeTopics returns an error if the caller may not see a group that has these topics.
func (c *call) mayDescribeTopics(topics []string) error {
	for _, topic := range topics {
		if !c.topicAllowed(kmsg.ACLOperationDescribe, topic) {
			return errGroupTopicsDenied
		}
	}
	return nil
}

// groupOperations returns the bit field of what the caller may do with a group, if it is wanted.
func (c *call) groupOperations(group string, wanted bool) int32 {
	if !wanted {
		return noAuthorizedOps
	}
	return c.authorizedOps(groupOps, kmsg.ACLResourceTypeGroup, group)
}
