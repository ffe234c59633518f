package handler

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
)

// sightEvery is how often the response to one kind of request is examined on a connection. A client that is refused asks again.
const sightEvery = time.Second

// refusals are the errors that an operator must correct before an application can work.
var refusals = []kafka.ErrorCode{kafka.SaslAuthenticationFailed, kafka.UnsupportedSaslMechanism, kafka.TopicAuthorizationFailed,
	kafka.GroupAuthorizationFailed, kafka.TransactionalIDAuthorizationFailed, kafka.ClusterAuthorizationFailed}

// isSighted reports whether links want to know of a request, to show where their applications are. Requests of admin tools do not count.
func (c *call) isSighted(key kmsg.Key) bool {
	if !c.follows() || c.away || !c.Clients.Watches() {
		return false
	}
	switch key {
	case kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Metadata, kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.JoinGroup:
		return true
	case kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.AddPartitionsToTxn, kmsg.ConsumerGroupHeartbeat,
		kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat:
		if c.begun.Sub(c.conn.sighted[key]) < sightEvery {
			return false
		}
		if c.conn.sighted == nil {
			c.conn.sighted = map[kmsg.Key]time.Time{}
		}
		c.conn.sighted[key] = c.begun
		return true
	}
	return false
}

// sight tells links what a request has done.
func (c *call) sight(rq kmsg.Request, o Observed) {
	act := apps.Act{
		Client:  apps.Client{Principal: c.from.Principal, ID: c.from.ID, Host: c.conn.ip(), Software: c.software(), Link: c.course.Link},
		Streams: group.IsStreamsThread(c.from.ID),
	}
	if produce, is := rq.(*kmsg.ProduceRequest); is {
		act.Writes = true
		if produce.TransactionID != nil {
			act.TransactionalID = *produce.TransactionID
		}
		if produce.Acks == 0 && len(produce.Topics) > 0 { // it has no response
			o.Wrote = []string{c.nameOf(produce.Topics[0].Topic, produce.Topics[0].TopicID)}
		}
	}
	if topics := slices.Concat(o.Wrote, o.Read); len(topics) > 0 {
		c.Clients.Sight(act, topics[0])
	}
	for _, e := range o.Errors {
		readOnly := act.Writes && e.Code == kafka.InvalidRequest
		if readOnly || slices.Contains(refusals, e.Code) {
			act.Refusal = e.Code
			c.Clients.Sight(act, e.Resource)
			return
		}
	}
}
