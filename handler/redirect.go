package handler

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
)

// Clients is what links know about clients that change between two clusters. The broker implements it with package link.
type Clients interface {
	// Course returns what a link does with a client. before is the last course on its connection.
	Course(listener, principal, clientID string, before clients.Course) clients.Course
	// Enter notes a client that has come through the bootstrap address of a link.
	Enter(link kafka.TopicID, principal, clientID string)
	// Delays reports whether a topic belongs to a link, and does not accept writes on this cluster.
	Delays(link, topic kafka.TopicID) bool
	// HidesEpochs reports whether consumers get a topic without leader epochs, and Returns whether the topic is failing back.
	HidesEpochs(topic kafka.TopicID) bool
	Returns(topic kafka.TopicID) bool
	// Metadata and Coordinator ask the cluster that a client is sent to. nil means all topics.
	Metadata(ctx context.Context, course clients.Course, topics []string) (*kmsg.MetadataResponse, error)
	Coordinator(ctx context.Context, course clients.Course, kind int8, key string) (kmsg.MetadataResponseBroker, error)
	// Watches reports whether a link wants to be told what clients do, and Sight tells it.
	Watches() bool
	Sight(act apps.Act, resource string)
	// Arrived reports whether a mirror topic has become writable lately, so that running clients of another cluster may be arriving.
	Arrived() bool
	// Arrivals knows which of those must join their groups before they read.
	Arrivals() *clients.Arrivals
	// Linked reports whether this cluster has a link.
	Linked() bool
	// NameLostCommit stores a refused commit, and reports whether the status of a link shows it.
	NameLostCommit(ctx context.Context, lost meta.LostCommit) (bool, error)
	// InTransaction reports whether a transactional ID has an open transaction.
	InTransaction(ctx context.Context, transactionalID string) bool
	// Forwards reports whether writes to a topic go to its source, or wait. Forward sends such batches on their way.
	Forwards(topic kafka.TopicID) bool
	Forward(ctx context.Context, w forward.Write, batches []*forward.Batch)
}

// leaveWithin is how long a connection stays open after its first request that belongs to the other cluster. A Java client keeps its connection
// to a broker ID whose address has changed, so it must be closed. Until then, the client gets errors that make it ask for metadata.
const leaveWithin = 200 * time.Millisecond

var errMoved = errors.New("the client belongs to the other cluster of a link")

// isLink reports whether the request is from the link of another cluster.
func (c *call) isLink() bool { return strings.HasPrefix(c.from.ID, protocol.LinkClientPrefix) }

// follows reports whether the client may be sent to another cluster. Links, brokers and the command line mean this one.
func (c *call) follows() bool {
	return c.Clients != nil && !c.isLink() && c.from.ID != peers.ClientID && c.from.ID != "hawser-cli"
}

// idOf returns the ID of a topic as the client sees it.
func (c *call) idOf(t *meta.Topic) kafka.TopicID {
	if c.isLink() {
		return t.ID
	}
	return t.Shown()
}

// showID sets the ID of a topic in a Metadata response.
func (c *call) showID(out *kmsg.MetadataResponseTopic, t *meta.Topic) {
	out.TopicID = c.idOf(t)
	if out.TopicID != t.Shown() {
		out.UnknownTags.Set(protocol.ShownIDTag, t.ShownID[:])
	}
}

// findCourse asks what links do with the client now.
func (c *call) findCourse() {
	if !c.follows() || c.conn == nil || c.from.Principal == "" {
		return
	}
	if link := entranceOf(c.conn.net); !link.IsZero() && !c.conn.entered {
		c.conn.entered = true
		c.Clients.Enter(link, c.from.Principal, c.from.ID)
	}
	c.course = c.Clients.Course(c.listener.Name, c.from.Principal, c.from.ID, c.conn.course)
	c.conn.course = c.course
	c.away = c.course.Away
	c.from.Link = c.course.Link
	c.from.Leaving = c.course.Leaving
}

// handle runs the handler of a request, unless its client belongs to another cluster.
func (c *call) handle(ctx context.Context, row *api, rq kmsg.Request) (kmsg.Response, error) {
	c.findCourse()
	if !c.away {
		c.conn.served = c.conn.served || !c.course.Link.IsZero()
		return row.handle(ctx, c, rq)
	}
	switch rq := rq.(type) {
	case *kmsg.ApiVersionsRequest, *kmsg.SASLHandshakeRequest, *kmsg.SASLAuthenticateRequest:
		return row.handle(ctx, c, rq)
	case *kmsg.MetadataRequest:
		if c.conn.returning.isKept() {
			c.away = false
			return row.handle(ctx, c, rq)
		}
		return c.remoteMetadata(ctx, rq)
	case *kmsg.StreamsGroupHeartbeatRequest:
		if c.mustRelease(rq) {
			return releaseTasks(rq), nil
		}
	case *kmsg.TxnOffsetCommitRequest:
		if c.isMovableStreams() { // Kafka's error for an unknown producer is fatal in this response
			return txnCommitAnswer(rq, func(int, int32) int16 { return int16(kafka.ProducerFenced) }), nil
		}
	}
	if since := time.Since(c.conn.refused); since > leaveWithin && !c.conn.refused.IsZero() {
		return nil, errMoved
	} else if c.conn.refused.IsZero() {
		c.conn.refused = time.Now()
	}
	return c.refuse(ctx, row, rq)
}

// refuse returns the error after which a client looks for another leader or coordinator.
func (c *call) refuse(ctx context.Context, row *api, rq kmsg.Request) (kmsg.Response, error) {
	const moved = int16(kafka.NotCoordinator)
	switch rq := rq.(type) {
	case *kmsg.ProduceRequest, *kmsg.FetchRequest, *kmsg.ListOffsetsRequest, *kmsg.OffsetForLeaderEpochRequest, *kmsg.FindCoordinatorRequest,
		*kmsg.ShareFetchRequest, *kmsg.ShareAcknowledgeRequest:
		return row.handle(ctx, c, rq) // see open and coordinator
	case *kmsg.OffsetCommitRequest:
		n := 0
		for _, topic := range rq.Topics {
			n += len(topic.Partitions)
		}
		return commitAnswer(rq, slices.Repeat([]int16{moved}, n)), nil
	case *kmsg.AddPartitionsToTxnRequest:
		resp := addedAnswer(rq, func(string, int32) error { return kafka.NotCoordinator })
		resp.ErrorCode = moved
		return resp, nil
	case *kmsg.HeartbeatRequest:
		return &kmsg.HeartbeatResponse{ErrorCode: moved}, nil
	case *kmsg.JoinGroupRequest:
		return joinElsewhere(rq), nil
	case *kmsg.SyncGroupRequest:
		return &kmsg.SyncGroupResponse{ErrorCode: moved}, nil
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: moved}, nil
	case *kmsg.ShareGroupHeartbeatRequest:
		return &kmsg.ShareGroupHeartbeatResponse{ErrorCode: moved}, nil
	case *kmsg.StreamsGroupHeartbeatRequest:
		return &kmsg.StreamsGroupHeartbeatResponse{ErrorCode: moved}, nil
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{ErrorCode: moved, ProducerID: -1, ProducerEpoch: -1}, nil
	case *kmsg.AddOffsetsToTxnRequest:
		return &kmsg.AddOffsetsToTxnResponse{ErrorCode: moved}, nil
	case *kmsg.EndTxnRequest:
		return &kmsg.EndTxnResponse{ErrorCode: moved, ProducerID: -1, ProducerEpoch: -1}, nil
	}
	return nil, errMoved
}

// remoteMetadata answers with the brokers, leaders and cluster ID of the other cluster. The ACLs of this cluster decide which topics the client sees.
func (c *call) remoteMetadata(ctx context.Context, rq *kmsg.MetadataRequest) (kmsg.Response, error) {
	names, refused := c.askedTopics(rq)
	theirs, err := c.Clients.Metadata(ctx, c.course, names)
	if err == nil && len(theirs.Brokers) == 0 {
		err = errors.New("it lists no brokers") // librdkafka would stay offline
	}
	if err != nil {
		return nil, fmt.Errorf("%w, whose metadata cannot be read: %w", errMoved, err)
	}
	resp := kmsg.NewPtrMetadataResponse()
	resp.Brokers, resp.ClusterID, resp.ControllerID, resp.Topics = theirs.Brokers, theirs.ClusterID, theirs.ControllerID, refused
	for _, t := range theirs.Topics {
		if t.Topic == nil || !c.topicAllowed(kmsg.ACLOperationDescribe, *t.Topic) {
			continue
		}
		if t.ErrorCode == int16(kafka.TopicAuthorizationFailed) {
			t.ErrorCode = int16(kafka.LeaderNotAvailable) // only the link may not see it, so the client must ask there
		}
		c.hideLowerEpochs(&t)
		resp.Topics = append(resp.Topics, t)
	}
	if c.conn.served && c.course.OneWay && c.software().DropsUnlistedBrokers() {
		clients.AsSignpost(resp) // for the members that have missed the switch; see dropsCoordinator
	}
	return resp, nil
}

// askedTopics returns the names in a request, or nil for all topics, and the responses for those that the other cluster is not asked about.
func (c *call) askedTopics(rq *kmsg.MetadataRequest) (names []string, refused []kmsg.MetadataResponseTopic) {
	if rq.Topics == nil || c.version == 0 && len(rq.Topics) == 0 {
		return nil, nil
	}
	names = []string{}
	for _, in := range rq.Topics {
		out := kmsg.NewMetadataResponseTopic()
		out.Topic, out.TopicID, out.ErrorCode = in.Topic, in.TopicID, int16(kafka.TopicAuthorizationFailed)
		name := in.Topic
		if t := c.Topics.ByID(in.TopicID); t != nil {
			name = &t.Name
		}
		switch {
		case name != nil && c.topicAllowed(kmsg.ACLOperationDescribe, *name):
			names = append(names, *name)
			continue
		case name == nil:
			out.ErrorCode = int16(kafka.UnknownTopicID)
		}
		if out.Topic == nil && c.version < 12 {
			out.Topic = text("")
		}
		refused = append(refused, out)
	}
	return names, refused
}

// hideLowerEpochs removes leader epochs that are below those of this cluster, as Kafka's are after a failback. Clients ignore a leader with a
// lower epoch than they have seen, but forget what they have seen if there is none.
func (c *call) hideLowerEpochs(t *kmsg.MetadataResponseTopic) {
	own := c.Topics.ByName(*t.Topic)
	places := c.places()
	for i := range t.Partitions {
		if p := &t.Partitions[i]; has(own, p.Partition) {
			if at, code := places.find(own, p.Partition); code != 0 || p.LeaderEpoch < at.epoch {
				p.LeaderEpoch = -1
			}
		}
	}
}

// remoteCoordinator names a broker of the other cluster. After an error, Sarama would ask here for good, without reading the metadata.
func (c *call) remoteCoordinator(ctx context.Context, kind int8, key string) (node, error) {
	b, err := c.Clients.Coordinator(ctx, c.course, kind, key)
	if err != nil {
		return node{}, kafka.Errorf(kafka.CoordinatorNotAvailable, "The coordinator is on the other cluster of a link: %v", err)
	}
	return node{id: b.NodeID, host: b.Host, port: b.Port}, nil
}

// mayKeepOldAddress reports whether this is the first search of a connection for a coordinator on this side, while clients may be arriving.
// The new coordinator can have the broker ID of the old one, and some clients would then stay with the old address.
func (c *call) mayKeepOldAddress(kind int8) bool {
	if c.conn == nil || kind < 0 || int(kind) >= len(c.conn.searched) || c.conn.searched[kind] == (search{true, c.away}) {
		return false
	}
	c.conn.searched[kind] = search{true, c.away}
	affected := c.conn.software.IsLibrdkafka() || c.conn.software.IsFranzGo() && (kind == coordinatorTransaction || c.away)
	return affected && c.follows() && (c.away || c.Clients.Arrived())
}

// search is the last time that a connection asked for a kind of coordinator.
type search struct{ done, away bool }

// After this error, librdkafka forgets the old coordinator of a group.
var errAskAgain = kafka.Errorf(kafka.CoordinatorNotAvailable, "The coordinator may have moved from another cluster. Ask again.")

// unknownBroker is an ID that makes a transactional producer of franz-go or librdkafka read the metadata, and ask again. Both ignore the
// address in the response, and nothing else makes a producer read the metadata while it ends a transaction. The same holds for a
// member of franz-go without partitions, which would try to join on this cluster for its whole session timeout.
const unknownBroker = math.MaxInt32

func (c *call) software() apps.Software {
	if c.conn == nil {
		return apps.Software{}
	}
	return c.conn.software
}

// entranceOf returns the link through whose bootstrap address a connection has come, or zero.
func entranceOf(nc net.Conn) kafka.TopicID {
	if secure, is := nc.(*tls.Conn); is {
		nc = secure.NetConn()
	}
	entrant, _ := nc.(clients.Entrant)
	return entrant.Link
}

// Adopt serves a connection that was accepted elsewhere, as one of a listener.
func (s *Server) Adopt(name string, nc net.Conn) error {
	s.mu.Lock()
	at := slices.IndexFunc(s.listeners, func(l *listener) bool { return strings.EqualFold(l.Name, name) })
	listeners := s.listeners
	s.mu.Unlock()
	if at < 0 {
		return fmt.Errorf("this broker has no listener %s", name)
	}
	s.pace(listeners[at])
	s.start(listeners[at], nc)
	return nil
}
