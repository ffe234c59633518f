package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/quota"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Metadata, key 3, versions 0-13.
//
//	Brokers have the addresses of the listener that the request came in on.
//	A missing topic that is requested by name is created if both the broker
//	(auto.create.topics.enable) and the request (v4 on; always before) allow it.
//	v0 an empty list means all topics. v1 null means all; a controller. v2 cluster id.
//	v7 leader epochs. v8 authorized operations. v9 flexible encoding. v10 topic ids in the response.
//	v12 topics may be asked for by id. v13 a code for the whole response (KIP-1102), always 0.
func metadata(ctx context.Context, c *call, rq *kmsg.MetadataRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID = &c.ClusterID
	if rq.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = c.authorizedClusterOps()
	}
	m := &describing{call: c, rq: rq}
	if rq.Topics == nil || c.version == 0 && len(rq.Topics) == 0 {
		return &allTopics{resp, m}, nil
	}
	m.listBrokers(resp)
	for i := range rq.Topics {
		resp.Topics = append(resp.Topics, m.topic(ctx, &rq.Topics[i]))
	}
	return resp, nil
}

// describing is the state of one Metadata request.
type describing struct {
	*call
	rq     *kmsg.MetadataRequest
	places *places
}

// listBrokers adds the brokers and the controller to a response. It must run just before the topics are described.
func (m *describing) listBrokers(resp *kmsg.MetadataResponse) {
	m.places = m.call.places()
	for _, n := range m.places.listed {
		broker := kmsg.NewMetadataResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = n.id, n.host, n.port, n.rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	resp.ControllerID = m.controllerAmong(m.places.listed)
}

func (m *describing) topic(ctx context.Context, in *kmsg.MetadataRequestTopic) kmsg.MetadataResponseTopic {
	t, err := m.find(ctx, in)
	if err == nil {
		return m.describe(t)
	}
	out := kmsg.NewMetadataResponseTopic()
	out.ErrorCode, out.Topic, out.TopicID = code(err), in.Topic, in.TopicID
	switch {
	case m.version >= 12 && !kafka.TopicID(in.TopicID).IsZero():
		out.Topic = nil // the client requested the topic by id
	case out.Topic == nil:
		out.Topic = text("") // null is not allowed before version 12
	case m.rq.IncludeTopicAuthorizedOperations && m.topicAllowed(kmsg.ACLOperationDescribe, *in.Topic):
		out.AuthorizedOperations = m.authorizedOps(topicOps, kmsg.ACLResourceTypeTopic, *in.Topic)
	}
	return out
}

// find returns the topic if the caller may see it, or creates it if that is allowed.
func (m *describing) find(ctx context.Context, in *kmsg.MetadataRequestTopic) (*meta.Topic, error) {
	id := kafka.TopicID(in.TopicID)
	switch {
	case m.version < 12 && (in.Topic == nil || !id.IsZero()):
		return nil, kafka.Errorf(kafka.InvalidRequest, "Requests with topic ids need Metadata version 12 or later.")
	case !id.IsZero():
		t := m.Topics.ByID(id)
		if t == nil {
			return nil, kafka.UnknownTopicID
		}
		if !m.topicAllowed(kmsg.ACLOperationDescribe, t.Name) {
			return nil, topicDenied("")
		}
		return t, nil
	case in.Topic == nil:
		return nil, kafka.Errorf(kafka.InvalidRequest, "A topic needs a name or an id.")
	}
	name := *in.Topic
	if !m.topicAllowed(kmsg.ACLOperationDescribe, name) {
		return nil, topicDenied(name)
	}
	if t := m.Topics.ByName(name); t != nil {
		return t, nil
	}
	if !m.TopicSettings().AutoCreateTopics || m.version >= 4 && !m.rq.AllowAutoTopicCreation || kafka.IsInternal(name) {
		if err := kafka.CheckTopicName(name); err != nil {
			return nil, err
		}
		return nil, kafka.UnknownTopicError(name)
	}
	return m.create(ctx, name)
}

func (m *describing) create(ctx context.Context, name string) (*meta.Topic, error) {
	if err := CheckNewTopicName(name); err != nil {
		return nil, err
	}
	if !m.clusterAllowed(kmsg.ACLOperationCreate) && !m.topicAllowed(kmsg.ACLOperationCreate, name) {
		return nil, topicDenied(name)
	}
	m.creating.Lock()
	defer m.creating.Unlock()
	if t := m.Topics.ByName(name); t != nil { // another request has created it meanwhile
		return t, nil
	}
	if err := m.mutate(int(m.TopicSettings().NumPartitions), quota.Permissive); err != nil {
		return nil, err
	}
	t, err := m.Topics.Create(ctx, NewTopic{
		Name: name, Partitions: m.TopicSettings().NumPartitions, ReplicationFactor: m.TopicSettings().ReplicationFactor, Implicit: true,
	})
	if kafka.CodeOf(err) == kafka.TopicAlreadyExists {
		if t := m.Topics.ByName(name); t != nil {
			return t, nil
		}
	}
	return t, err
}

func (m *describing) describe(t *meta.Topic) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.IsInternal = &t.Name, kafka.IsInternal(t.Name)
	m.showID(&out, t)
	if m.rq.IncludeTopicAuthorizedOperations {
		out.AuthorizedOperations = m.authorizedOps(topicOps, kmsg.ACLResourceTypeTopic, t.Name)
	}
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, t.Partitions)
	forgets := m.forgetsLeaderEpoch(t.ID)
	for i := range out.Partitions {
		p := &out.Partitions[i]
		*p = kmsg.NewMetadataResponseTopicPartition()
		at, code := m.places.of(t, int32(i))
		if m.version < 6 && code == int16(kafka.ListenerNotFound) {
			code = int16(kafka.LeaderNotAvailable) // older clients do not know the other code
		}
		if forgets {
			at.epoch = int32(kafka.NoEpoch)
		}
		p.Partition, p.ErrorCode, p.Leader, p.LeaderEpoch = int32(i), code, at.leader, at.epoch
		p.Replicas, p.ISR, p.OfflineReplicas = at.replicas, at.isr, at.offline
	}
	return out
}
