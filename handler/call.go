package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// call is one request with its server, client and listener.
type call struct {
	*Server
	listener *listener
	conn     *conn
	version  int16
	from     group.Client
	size     int           // bytes of the request
	arrived  time.Time     // when its first bytes arrived
	begun    time.Time     // when it began to be handled
	waited   time.Duration // time in it that was only waiting
	resting  time.Duration // how long the client must wait before its next request, because of quotas
	away     bool          // its client belongs to the other cluster of a link, so this broker leads and coordinates nothing for it
	// isAnonymous says that the client has neither a login nor a pass, so that Deps.Closed applies to it.
	isAnonymous bool
	// course is what a link does with the client.
	course clients.Course
	// finish is set by a handler whose response must wait for a sync. It waits, and adds errors to the response.
	finish func(context.Context)
}

// allowed checks a permission of the caller.
func (c *call) allowed(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.hasACL(op, kind, name) && !c.isClosed(op, kind, name)
}

func (c *call) hasACL(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.Authorizer == nil || c.Authorizer.Allowed(c.from.Principal, c.from.Host, op, kind, name)
}

// allowedSomewhere checks whether op is allowed on any resource of the type (KIP-679).
func (c *call) allowedSomewhere(op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	return c.Authorizer == nil || c.Authorizer.AllowedSomewhere(c.from.Principal, c.from.Host, op, kind)
}

// clusterResource is the name of the cluster as a resource (Kafka's Resource.CLUSTER_NAME).
const clusterResource = "kafka-cluster"

func (c *call) topicAllowed(op kmsg.ACLOperation, topic string) bool {
	return c.allowed(op, kmsg.ACLResourceTypeTopic, topic)
}

func (c *call) groupAllowed(op kmsg.ACLOperation, group string) bool {
	return c.allowed(op, kmsg.ACLResourceTypeGroup, group)
}

func (c *call) clusterAllowed(op kmsg.ACLOperation) bool {
	return c.allowed(op, kmsg.ACLResourceTypeCluster, clusterResource)
}

// Operations in the bit fields of authorized operations, by resource type (Kafka's AclEntry.supportedOperations).
var (
	topicOps = []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete,
		kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs}
	groupOps = []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribe,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs}
	clusterOps = []kmsg.ACLOperation{kmsg.ACLOperationCreate, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe,
		kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationIdempotentWrite}
)

// noAuthorizedOps means that the client did not request the bit field.
const noAuthorizedOps = -2147483648

// authorizedOps returns the bit field of operations that the caller may do (KIP-430).
func (c *call) authorizedOps(ops []kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) int32 {
	var bits int32
	for _, op := range ops {
		if c.allowed(op, kind, name) {
			bits |= 1 << uint(op)
		}
	}
	return bits
}

// authorizedClusterOps returns those on the cluster. Without DESCRIBE, there are none.
func (c *call) authorizedClusterOps() int32 {
	if !c.clusterAllowed(kmsg.ACLOperationDescribe) {
		return 0
	}
	return c.authorizedOps(clusterOps, kmsg.ACLResourceTypeCluster, clusterResource)
}

// topicOf returns a topic by name, or by id with byID. The version of a request decides which of them it has. With an error, the
// name is set if the caller sent it.
func (c *call) topicOf(name string, id kafka.TopicID, mode naming) (*meta.Topic, error) {
	if mode == byID {
		if t := c.Topics.ByID(id); t != nil {
			return t, nil
		}
		return nil, kafka.Errorf(kafka.UnknownTopicID, "Topic id %s does not exist.", id)
	}
	if t := c.Topics.ByName(name); t != nil {
		return t, nil
	}
	return nil, kafka.UnknownTopicError(name)
}

// naming says how a request identifies its topics.
type naming int8

const (
	byName naming = iota
	byID
)

// namingFrom returns byID from version first on.
func (c *call) namingFrom(first int16) naming {
	if c.version >= first {
		return byID
	}
	return byName
}

// open returns the partition of the topic, or an error if clients cannot use it.
func (c *call) open(t *meta.Topic, number int32) (*partition.Partition, error) {
	if !has(t, number) {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' has no partition %d.", t.Name, number)
	}
	if c.away {
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s-%d is led by another cluster.", t.Name, number)
	}
	p := c.Partition(kafka.PartitionID{Topic: t.ID, Partition: number})
	if p == nil {
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s-%d is not open on this broker.", t.Name, number)
	}
	return p, p.Err()
}

// topicDenied is the error for a topic that the caller may not use, whether it exists or not.
func topicDenied(topic string) error {
	return kafka.Errorf(kafka.TopicAuthorizationFailed, "Not authorized to access topics: [%s]", topic)
}

// errNoAuthorizer is Kafka's error for requests about ACLs without an authorizer.
var errNoAuthorizer = kafka.Errorf(kafka.SecurityDisabled, "No Authorizer is configured on the broker")

var errClusterDenied = kafka.Errorf(kafka.ClusterAuthorizationFailed, "Cluster authorization failed.")

func code(err error) int16 { return int16(kafka.CodeOf(err)) }

func text(s string) *string { return &s }
