package handler

import (
	"encoding/binary"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka/wire"
	"github.com/hawserio/hawser/meta"
)

// metadataAtOnce is how many responses about all topics are built at a time.
const metadataAtOnce = 4

// allTopics is the response about all topics. It is built when it is sent, a few at a time, and then sent to every client that waits for the same one:
// with 10,000 topics each takes a megabyte, and after a restart all clients ask at once.
type allTopics struct {
	*kmsg.MetadataResponse
	m *describing
}

// listing is an encoded response that several connections send.
type listing struct {
	built chan struct{} // closed once bytes are there
	bytes []byte
	err   error
}

// listingKey is all that such a response depends on, except for the topics.
type listingKey struct {
	listener        *listener
	version         int16
	throttle        int32
	topics, cluster bool   // with the operations that the client may do
	principal, host string // only with ACLs
	isAnonymous     bool   // so closed topics are left out
	quarantine      visibility
	forgets         bool // without the leader epochs of topics that fail back
}

// listings are the responses that nobody has begun to build.
type listings struct {
	mu      sync.Mutex
	waiting map[listingKey]*listing
}

// join returns the response of a key that nobody has begun to build. The first client to join must build it.
func (l *listings) join(key listingKey) (one *listing, first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if one := l.waiting[key]; one != nil {
		return one, false
	}
	if l.waiting == nil {
		l.waiting = map[listingKey]*listing{}
	}
	one = &listing{built: make(chan struct{})}
	l.waiting[key] = one
	return one, true
}

// begin closes the listing for later clients, because the response may be older than their requests.
func (l *listings) begin(key listingKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.waiting, key)
}

func (a *allTopics) key() listingKey {
	key := listingKey{listener: a.m.listener, version: a.m.version, throttle: a.ThrottleMillis, quarantine: a.listsQuarantine(),
		topics: a.m.rq.IncludeTopicAuthorizedOperations, cluster: a.m.rq.IncludeClusterAuthorizedOperations}
	key.forgets = a.m.course.OneWay && a.m.software().MustForgetEarly()
	key.isAnonymous = a.m.isAnonymous
	if a.m.Authorizer != nil {
		key.principal, key.host = a.m.from.Principal, a.m.from.Host
	}
	return key
}

// visibility is how a client sees quarantine topics.
type visibility int8

const (
	unlisted visibility = iota
	listedAsInternal
	listedAsRegular
)

// listsQuarantine hides quarantine topics by default. Consumers match their patterns against this list, and librdkafka also subscribes to
// internal topics. But Kafka's tools describe and delete only the topics that their Admin client finds in it.
func (a *allTopics) listsQuarantine() visibility {
	for _, id := range a.m.Settings.QuarantineClients {
		if prefix, is := strings.CutSuffix(id, "*"); id == a.m.from.ID || is && strings.HasPrefix(a.m.from.ID, prefix) {
			return listedAsRegular
		}
	}
	if strings.HasPrefix(a.m.from.ID, "adminclient-") {
		return listedAsInternal
	}
	return unlisted
}

// writeTo implements streamed.
func (a *allTopics) writeTo(c *conn, correlationID int32) error {
	key := a.key()
	one, first := c.server.listings.join(key)
	if first {
		a.build(c.server, key, one)
	}
	<-one.built
	if one.err != nil {
		return one.err
	}
	// Only the correlation ID differs: it follows the length.
	var head [8]byte
	copy(head[:4], one.bytes)
	binary.BigEndian.PutUint32(head[4:], uint32(correlationID))
	if err := c.write(head[:]); err != nil {
		return err
	}
	return c.write(one.bytes[len(head):])
}

func (a *allTopics) build(s *Server, key listingKey, one *listing) {
	defer close(one.built)
	one.err = s.allTopics.Acquire(s.ctx, 1)
	s.listings.begin(key)
	if one.err == nil {
		defer s.allTopics.Release(1)
		one.bytes = a.encode()
	}
}

func (a *allTopics) encode() []byte {
	a.m.listBrokers(a.MetadataResponse)
	topics := a.m.Topics.All()
	a.Topics = make([]kmsg.MetadataResponseTopic, 0, len(topics))
	shown := a.listsQuarantine()
	for _, t := range topics {
		if quarantine := meta.IsQuarantine(t.Name); (!quarantine || shown != unlisted) && a.m.topicAllowed(kmsg.ACLOperationDescribe, t.Name) {
			one := a.m.describe(t)
			one.IsInternal = one.IsInternal || quarantine && shown == listedAsInternal
			a.Topics = append(a.Topics, one)
		}
	}
	out := wire.AppendResponse(nil, 0, a.MetadataResponse) // not of the pool: several connections read it
	a.Topics = nil
	return out
}
