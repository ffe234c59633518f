package source

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Permissions has the operations that the principal of the link can perform on a topic.
type Permissions struct {
	operations int32
	known      bool
}

// Permission is an operation on a topic, with the name that it has in Kafka.
type Permission string

// The permissions that links need.
const (
	Read            Permission = "READ"
	DescribeConfigs Permission = "DESCRIBE_CONFIGS"
	Alter           Permission = "ALTER"
	Write           Permission = "WRITE"
	AlterConfigs    Permission = "ALTER_CONFIGS"
)

var rightBits = map[Permission]kmsg.ACLOperation{Read: kmsg.ACLOperationRead, DescribeConfigs: kmsg.ACLOperationDescribeConfigs,
	Alter: kmsg.ACLOperationAlter, Write: kmsg.ACLOperationWrite, AlterConfigs: kmsg.ACLOperationAlterConfigs}

// Missing returns the wanted permissions that are missing. If the source does not report permissions (before Kafka 2.3, KIP-430)
// or does not have the topic, all are assumed.
func (r Permissions) Missing(wanted ...Permission) []Permission {
	return slices.DeleteFunc(slices.Clone(wanted), func(right Permission) bool { return !r.known || r.operations&(1<<uint(rightBits[right])) != 0 })
}

// Permissions returns the permissions of the link's principal for topics, by name.
func (c *Cluster) Permissions(ctx context.Context, topics []string) (map[string]Permissions, error) {
	all := make(map[string]Permissions, len(topics))
	for some := range slices.Chunk(topics, topicsAsked) {
		resp, err := c.askAny(ctx, func() kmsg.Request { return metadataWithOperations(some) })
		if err != nil {
			return nil, err
		}
		for _, t := range resp.(*kmsg.MetadataResponse).Topics {
			switch {
			case t.Topic == nil:
			case t.ErrorCode == int16(kafka.TopicAuthorizationFailed):
				all[*t.Topic] = Permissions{known: true}
			case t.ErrorCode == 0 && t.AuthorizedOperations != math.MinInt32:
				all[*t.Topic] = Permissions{operations: t.AuthorizedOperations, known: true}
			default:
				all[*t.Topic] = Permissions{}
			}
		}
	}
	return all, nil
}

func metadataWithOperations(topics []string) kmsg.Request {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	return req
}
