package txn

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// After a failover or a reversal, running producers arrive with the producer ID and epoch of another cluster. Their transaction cannot continue.
// They get an error after which they abort it, and then take their transactional ID over (rules P7, P8). Only the mirrored logs tell which
// producer may do that, because the state of the other coordinator is not mirrored.

// Mirrored is what the coordinator asks about the links of this cluster.
type Mirrored interface {
	// Linked reports whether producers of another cluster can arrive.
	Linked() bool
	// Trace reads all partitions that are or were mirrors.
	Trace(ctx context.Context, id kafka.ProducerID, epoch int16) (Trace, error)
	// Drained reports whether this cluster has all that the source of a link has ever accepted. It can ask that source.
	Drained(ctx context.Context, link kafka.TopicID) bool
	// Confirms reports whether a transactional ID is in transaction.confirm.ids.
	Confirms(transactionalID string) bool
}

// Trace is what logs show of one epoch of a producer.
type Trace struct {
	Superseded bool `json:",omitempty"` // a later epoch has been in use
	// Unfinished means that its last transaction in some partition is open or aborted, or that a partition cannot be read.
	Unfinished bool `json:",omitempty"`
	// Committed means that a COMMIT marker with the next epoch has ended it. With KIP-890, an epoch has only one transaction.
	Committed bool `json:",omitempty"`
	// SomeCommitted means that a COMMIT marker has the same epoch. Before KIP-890, that may be the marker of an earlier transaction.
	SomeCommitted bool `json:",omitempty"`
	// Link has mirrored such a marker.
	Link kafka.TopicID `json:",omitzero"`
	// Mirroring means that the producer has written to a topic that is still a mirror topic, so its commit can still succeed on the source.
	Mirroring bool  `json:",omitempty"`
	LastMs    int64 `json:",omitempty"` // when the producer wrote last, in Unix ms
}

// TraceOf returns what one partition shows of an epoch.
func TraceOf(epoch int16, last partition.LastWrite) Trace {
	t := Trace{LastMs: last.AtMs}
	switch ahead := int(last.Epoch) - int(epoch); {
	case ahead > 1, ahead == 1 && last.Records:
		t.Superseded = true
	case ahead == 1:
		t.Committed, t.Unfinished = last.Committed, !last.Committed
	case ahead == 0 && last.Records:
		t.SomeCommitted, t.Unfinished = last.Committed, !last.Committed
	}
	return t
}

// And combines the traces of two sets of partitions.
func (t Trace) And(other Trace) Trace {
	return Trace{t.Superseded || other.Superseded, t.Unfinished || other.Unfinished, t.Committed || other.Committed,
		t.SomeCommitted || other.SomeCommitted, cmp.Or(t.Link, other.Link), t.Mirroring || other.Mirroring, max(t.LastMs, other.LastMs)}
}

// arrival is the producer of another cluster that has taken a transactional ID over. It is not stored.
type arrival struct {
	from *identity
	as   *identity // what it continues with; nil while an older transaction of the ID is being aborted
}

// mayTakeOver decides whether a producer of another cluster is the newest user of a transactional ID.
func (t transaction) mayTakeOver(who identity, before arrival, trace Trace) bool {
	switch {
	case plant.On("zombie-takes-over"):
		return true
	case trace.Superseded:
		return false
	case t.state == Dead:
		return true
	case before.from != nil && before.from.producer == who.producer:
		return who.epoch > before.from.epoch || who.epoch == before.from.epoch && (before.as == nil || t.repeats(who, before))
	}
	return trace.LastMs > t.updatedMs // it has used the ID elsewhere since this cluster did
}

// repeats reports whether a producer asks again because it has missed the response.
func (t transaction) repeats(who identity, before arrival) bool {
	return before.as != nil && *before.from == who && t.state == Empty && *before.as == identity{t.producer, t.epoch}
}

func (c *Coordinator) isForeign(who identity) bool {
	return who.producer >= 0 && uint32(who.producer>>32) != c.env.IDPrefix && c.env.Mirrored != nil && c.env.Mirrored.Linked()
}

// abortable replaces the fatal error for an unknown producer, if that may come from another cluster. After UNKNOWN_PRODUCER_ID, clients abort
// their transaction and ask for a new epoch (KIP-360).
func (c *Coordinator) abortable(code kafka.ErrorCode, who identity) kafka.ErrorCode {
	if code == kafka.InvalidProducerIDMapping && c.isForeign(who) {
		return kafka.UnknownProducerID
	}
	return code
}

// arrives reports whether a producer comes from another cluster. IDs that this cluster gave out before a restore have another prefix too.
func (c *Coordinator) arrives(id string, who identity) bool {
	if !c.isForeign(who) {
		return false
	}
	e, code := c.find(id)
	if code != kafka.None {
		return code == kafka.InvalidProducerIDMapping
	}
	defer c.leave(e)
	return e.t.producer != who.producer && e.t.previous != who.producer
}

func (c *Coordinator) trace(ctx context.Context, id string, who identity) (Trace, kafka.ErrorCode) {
	trace, err := c.env.Mirrored.Trace(ctx, who.producer, who.epoch)
	if err != nil {
		c.log.Warn("cannot read yet what a producer of another cluster has written", "transactional_id", id, "error", err)
		return trace, kafka.CoordinatorLoadInProgress
	}
	return trace, kafka.None
}

// initArrived handles InitProducerId for a producer of another cluster.
func (c *Coordinator) initArrived(ctx context.Context, id string, who identity, timeoutMs int32) (identity, kafka.ErrorCode) {
	trace, code := c.trace(ctx, id, who)
	if code != kafka.None {
		return identity{}, code
	}
	return c.takeOver(ctx, id, who, trace, timeoutMs)
}

// endArrived handles EndTxn for a producer of another cluster.
func (c *Coordinator) endArrived(ctx context.Context, id string, who identity, commit bool, version int16) (identity, kafka.ErrorCode) {
	trace, code := c.trace(ctx, id, who)
	if code != kafka.None {
		return identity{}, code
	}
	finished := !trace.Superseded && (!trace.Unfinished || plant.On("aborted-transaction-confirmed"))
	switch {
	case commit && finished && trace.Committed:
		return identity{who.producer, who.epoch + 1}, kafka.None // as the other coordinator has answered
	case commit && finished && trace.SomeCommitted && (c.env.Mirrored.Confirms(id) || c.env.Mirrored.Drained(ctx, trace.Link)):
		return who, kafka.None
	case !commit && version >= 2:
		return c.takeOver(ctx, id, who, trace, 0) // such a client expects its next identity in the response
	}
	e, code := c.table.Enter(id)
	if code != kafka.None {
		return identity{}, code
	}
	defer c.leave(e)
	switch {
	case !e.t.mayTakeOver(who, e.arrival, trace):
		return identity{}, kafka.ProducerFenced
	case commit:
		return identity{}, kafka.UnknownProducerID
	}
	return who, kafka.None // the stop has aborted what was open
}

// takeOver gives a producer of another cluster an identity of this one. timeoutMs is 0 if its request has none.
func (c *Coordinator) takeOver(ctx context.Context, id string, who identity, trace Trace, timeoutMs int32) (identity, kafka.ErrorCode) {
	fresh, err := c.freshFor(ctx, id)
	if err != nil {
		return identity{}, kafka.CoordinatorNotAvailable
	}
	e, code := c.table.Enter(id)
	if code != kafka.None {
		return identity{}, code
	}
	if timeoutMs == 0 {
		timeoutMs = int32(c.config().MaxTimeout.Milliseconds()) // a shorter one could abort all of its transactions
	}
	got, end := identity{e.t.producer, e.t.epoch}, e.End
	switch {
	case !e.t.mayTakeOver(who, e.arrival, trace):
		code = kafka.ProducerFenced
	case !e.t.repeats(who, e.arrival):
		e.arrival = arrival{from: &who}
		got, end, code = c.initEntry(ctx, e, timeoutMs, nil, fresh)
		if code == kafka.None {
			e.arrival.as = &got
		}
	}
	c.leave(e)
	if code != kafka.None {
		return identity{}, code
	}
	return got, c.whenSynced(ctx, e, end)
}
