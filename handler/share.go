package handler

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/share/ranges"
)

// What the requests of share consumers have in common. Package share has their sessions.

// Shares delivers records to share groups, and has their states.
type Shares struct {
	Leader *share.Leader
	States *share.States
	// Lags returns the number of unfinished records for each position, or -1 if it is unknown.
	Lags func(context.Context, []share.Position) []int64
}

// shareMemberMax is the length of a UUID as text.
const shareMemberMax = 36

// shareRequest collects the partitions of a request.
type shareRequest struct {
	share.Request
	renews bool
	named  map[kafka.PartitionID]*share.Part
}

// newShareRequest checks who asks.
func (c *call) newShareRequest(group, member *string, epoch int32, renews bool) (*shareRequest, error) {
	switch {
	case group == nil || *group == "" || len(*group) > 1<<15-1:
		return nil, kafka.Errorf(kafka.InvalidRequest, "The request has no valid group ID.")
	case !c.hasACL(kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, *group): // sharedPartition refuses closed topics, which costs less
		return nil, errGroupDenied
	case member == nil || *member == "" || len(*member) > shareMemberMax:
		return nil, kafka.Errorf(kafka.InvalidRequest, "The member ID must have 1 to %d characters.", shareMemberMax)
	}
	return &shareRequest{Request: share.Request{Group: *group, Member: *member, Epoch: epoch, Connection: c.conn, Find: c.sharedPartition},
		renews: renews, named: map[kafka.PartitionID]*share.Part{}}, nil
}

func (c *call) sharedPartition(id kafka.PartitionID) (*partition.Partition, error) {
	t, err := c.topicOf("", id.Topic, byID)
	if err != nil {
		return nil, err
	}
	if !c.topicAllowed(kmsg.ACLOperationRead, t.Name) {
		return nil, topicDenied(t.Name)
	}
	return c.open(t, id.Partition)
}

// part returns the entry of a partition, and adds it if it is new.
func (r *shareRequest) part(topic kafka.TopicID, number int32) *share.Part {
	id := kafka.PartitionID{Topic: topic, Partition: number}
	part := r.named[id]
	if part == nil {
		part = &share.Part{ID: id}
		r.named[id], r.Parts = part, append(r.Parts, part)
	}
	return part
}

// acknowledge adds a batch of acknowledgements. It has one type for all offsets, or one for each.
func (r *shareRequest) acknowledge(part *share.Part, first, last int64, types []int8) {
	most := ranges.Reject
	if r.renews {
		most = ranges.Renew
	}
	n := len(part.Acks)
	switch {
	case first < 0 || last < first || n > 0 && kafka.Offset(first) <= part.Acks[n-1].Last:
		part.AckErr = kafka.Errorf(kafka.InvalidRequest, "The offsets of acknowledgements must rise, and must not overlap.")
	case len(types) != 1 && int64(len(types))-1 != last-first:
		part.AckErr = kafka.Errorf(kafka.InvalidRequest, "A batch of acknowledgements needs one type, or one for each offset.")
	case slices.ContainsFunc(types, func(t int8) bool { return t < 0 || ranges.Verdict(t) > most }):
		part.AckErr = kafka.Errorf(kafka.InvalidRequest, "An acknowledgement has a type that is not valid in this request.")
	case len(types) == 1:
		part.Acks = append(part.Acks, ranges.Ack{First: kafka.Offset(first), Last: kafka.Offset(last), Verdict: ranges.Verdict(types[0])})
	default:
		for i, t := range types {
			if at := kafka.Offset(first + int64(i)); i > 0 && t == types[i-1] {
				part.Acks[len(part.Acks)-1].Last = at
			} else {
				part.Acks = append(part.Acks, ranges.Ack{First: at, Last: at, Verdict: ranges.Verdict(t)})
			}
		}
	}
}

// serveShare returns the results with the partitions of each topic next to each other.
func (c *call) serveShare(ctx context.Context, r *shareRequest) (share.Response, error) {
	resp, err := c.Shares.Leader.Serve(ctx, &r.Request)
	c.waited += resp.Waited
	slices.SortFunc(resp.Parts, func(a, b *share.Part) int {
		if a.ID.Topic == b.ID.Topic {
			return int(int64(a.ID.Partition) - int64(b.ID.Partition))
		}
		return slices.Compare(a.ID.Topic[:], b.ID.Topic[:])
	})
	return resp, err
}

// shareWaiting implements share.Fetch.Waiting.
func (c *call) shareWaiting(stop func()) (done func()) {
	unwatch, counted, over := c.conn.watchGone(stop), c.waiting(), make(chan struct{})
	go func() {
		select {
		case <-c.stopping:
			stop()
		case <-over:
		}
	}()
	return func() {
		close(over)
		unwatch()
		counted()
	}
}

// shareLeader returns the leader of a partition that a client has looked for here, and adds its address to a list (KIP-951).
func (c *call) shareLeader(part *share.Part, nodes *[]node) (id, epoch int32) {
	t := c.Topics.ByID(part.ID.Topic)
	if t == nil || kafka.CodeOf(part.Err) != kafka.NotLeaderForPartition && kafka.CodeOf(part.AckErr) != kafka.NotLeaderForPartition {
		return -1, -1
	}
	leader, epoch, ok := c.leader(kafka.PartitionID{Topic: t.ID, Partition: part.ID.Partition}, nil)
	if !ok {
		return -1, -1
	}
	if !slices.ContainsFunc(*nodes, func(n node) bool { return n.id == leader.id }) {
		*nodes = append(*nodes, leader)
	}
	return leader.id, epoch
}

func millis(d time.Duration) int32 { return int32(d.Milliseconds()) }

// endShares releases the records of the sessions that the connection has opened.
func (c *conn) endShares() {
	if c.shares {
		c.server.Shares.Leader.Disconnected(c)
	}
}
