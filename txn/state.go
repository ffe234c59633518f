package txn

import (
	"maps"
	"math"

	"github.com/hawserio/hawser/kafka"
)

// State is the state of a transactional id.
type State int8

// The states, with the numbers that Kafka stores.
const (
	Empty          State = 0 // no transaction since the id was initialized
	Ongoing        State = 1
	PrepareCommit  State = 2 // decided; markers are being written
	PrepareAbort   State = 3
	CompleteCommit State = 4 // all markers are written
	CompleteAbort  State = 5
	Dead           State = 6 // the id has expired
)

var stateNames = map[State]string{Empty: "Empty", Ongoing: "Ongoing", PrepareCommit: "PrepareCommit", PrepareAbort: "PrepareAbort",
	CompleteCommit: "CompleteCommit", CompleteAbort: "CompleteAbort", Dead: "Dead"}

// String is Kafka's name.
func (s State) String() string { return stateNames[s] }

func (s State) preparing() bool { return s == PrepareCommit || s == PrepareAbort }

const (
	noEpoch = -1
	// lastEpoch is the highest epoch for a client. The next one only fences it.
	lastEpoch = math.MaxInt16 - 1
)

// transaction is the state of a transactional id. It is a value: a decision returns a new one, and partitions is never changed in
// place.
type transaction struct {
	id       string // the transactional id
	producer kafka.ProducerID
	epoch    int16 // noEpoch for an id that is not initialized
	// lastEpoch is the epoch before the last increase that the client requested, to detect a repeated request; noEpoch if there is
	// none. It is not stored.
	lastEpoch int16
	previous  kafka.ProducerID // previous producer id
	next      kafka.ProducerID // producer id after this transaction, if all epochs of this one are used
	timeoutMs int32
	state     State
	// partitions of the transaction, each with the exclusive end in the state log of the record that added it.
	partitions map[kafka.TopicPartition]kafka.Offset
	startMs    int64 // Unix ms; -1 without a transaction
	updatedMs  int64 // Unix ms
	version    int16 // version of the client's transaction protocol: with 2, the epoch rises with each transaction (KIP-890)
}

func newTransaction(id string, producer kafka.ProducerID) transaction {
	return transaction{id: id, producer: producer, epoch: noEpoch, lastEpoch: noEpoch, previous: kafka.NoProducerID,
		next: kafka.NoProducerID, startMs: -1}
}

func (t transaction) exhausted() bool { return t.epoch >= lastEpoch }

// identity is the producer that a client claims to be.
type identity struct {
	producer kafka.ProducerID
	epoch    int16
}

// decideInit handles InitProducerId. The id gets a new epoch, or the new producer id fresh if all epochs are used (otherwise, fresh
// can be NoProducerID). expected is the current producer according to a client with KIP-360, nil for a new one. An ongoing
// transaction is first aborted with a higher epoch. fenced is then true.
func (t transaction) decideInit(timeoutMs int32, expected *identity, fresh kafka.ProducerID,
	nowMs int64) (next transaction, fenced bool, code kafka.ErrorCode) {
	if expected != nil && t.epoch != noEpoch && expected.producer != t.producer &&
		!(expected.producer == t.previous && expected.epoch >= lastEpoch) {
		return t, false, kafka.ProducerFenced
	}
	switch {
	case t.state.preparing():
		return t, false, kafka.ConcurrentTransactions
	case t.state == Ongoing:
		return t.fence(nowMs), true, kafka.None
	case t.exhausted() && (expected == nil || expected.epoch == t.epoch):
		if fresh == kafka.NoProducerID {
			return t, false, kafka.ConcurrentTransactions // all epochs were used meanwhile, so the caller must retry
		}
		next = t.empty(timeoutMs, nowMs)
		next.producer, next.previous, next.epoch, next.lastEpoch = fresh, t.producer, 0, noEpoch
		if expected != nil {
			next.lastEpoch = t.epoch
		}
		return next, false, kafka.None
	}
	next, code = t.bump(timeoutMs, expected, nowMs)
	return next, false, code
}

// empty returns the state without a transaction.
func (t transaction) empty(timeoutMs int32, nowMs int64) transaction {
	t.state, t.partitions, t.startMs, t.updatedMs, t.timeoutMs = Empty, nil, -1, nowMs, timeoutMs
	t.next = kafka.NoProducerID
	return t
}

func (t transaction) bump(timeoutMs int32, expected *identity, nowMs int64) (transaction, kafka.ErrorCode) {
	next := t.empty(timeoutMs, nowMs)
	switch {
	case expected == nil:
		next.epoch, next.lastEpoch = t.epoch+1, noEpoch
	case t.epoch == noEpoch || expected.epoch == t.epoch:
		next.epoch, next.lastEpoch = t.epoch+1, t.epoch
	case t.lastEpoch != noEpoch && expected.epoch == t.lastEpoch:
		// The response to the same request was lost, so it is repeated. This works only while no other producer has used the id and
		// the coordinator was not restarted, because only lastEpoch distinguishes the client from an old producer.
	default:
		return t, kafka.ProducerFenced
	}
	return next, kafka.None
}

// fence aborts an ongoing transaction with an epoch that no client has. It resets the version, so that the higher epoch does not
// look like one that the client requested.
func (t transaction) fence(nowMs int64) transaction {
	if t.epoch < math.MaxInt16 {
		t.epoch++
	}
	t.lastEpoch, t.version = noEpoch, 0
	t.state, t.updatedMs, t.next = PrepareAbort, nowMs, kafka.NoProducerID
	return t
}

// check returns an error code if the client is not the current producer of the id.
func (t transaction) check(who identity) kafka.ErrorCode {
	switch {
	case t.producer != who.producer:
		return kafka.InvalidProducerIDMapping
	case t.epoch != who.epoch:
		return kafka.ProducerFenced
	}
	return kafka.None
}

// decideAdd adds partitions to the transaction, and starts one if necessary. changed is false if it has them already.
func (t transaction) decideAdd(who identity, add []kafka.TopicPartition, version int16,
	nowMs int64) (next transaction, changed bool, code kafka.ErrorCode) {
	if code := t.check(who); code != kafka.None {
		return t, false, code
	}
	if t.state.preparing() {
		return t, false, kafka.ConcurrentTransactions
	}
	next = t
	if t.state != Ongoing {
		next.state, next.startMs, next.partitions = Ongoing, nowMs, nil
	}
	next.partitions = maps.Clone(next.partitions)
	if next.partitions == nil {
		next.partitions = map[kafka.TopicPartition]kafka.Offset{}
	}
	for _, tp := range add {
		if _, ok := next.partitions[tp]; !ok {
			next.partitions[tp] = 0 // replay fills in where
		}
	}
	if t.state == Ongoing && len(next.partitions) == len(t.partitions) {
		return t, false, kafka.None
	}
	next.updatedMs, next.version = nowMs, version
	return next, true, kafka.None
}

// decideEnd handles EndTxn. changed means that the transaction is now decided, and markers must be written. Otherwise, only the
// response counts. With version 2, the epoch rises with the decision, and the client continues with the new one. fresh is the
// producer id to use if there is no higher epoch.
func (t transaction) decideEnd(who identity, commit bool, version int16, fresh kafka.ProducerID,
	nowMs int64) (next transaction, changed bool, code kafka.ErrorCode) {
	if version >= 2 {
		return t.decideEndBumping(who, commit, version, fresh, nowMs)
	}
	if code := t.check(who); code != kafka.None {
		return t, false, code
	}
	done, prepared := CompleteAbort, PrepareAbort
	if commit {
		done, prepared = CompleteCommit, PrepareCommit
	}
	switch t.state {
	case Ongoing:
		next = t
		next.state, next.updatedMs, next.version, next.next = prepared, nowMs, version, kafka.NoProducerID
		return next, true, kafka.None
	case done:
		return t, false, kafka.None // a repeated request
	case prepared:
		return t, false, kafka.ConcurrentTransactions
	}
	return t, false, kafka.InvalidTxnState
}

func (t transaction) decideEndBumping(who identity, commit bool, version int16, fresh kafka.ProducerID,
	nowMs int64) (next transaction, changed bool, code kafka.ErrorCode) {
	bumped := t.version >= 2 && t.producer == who.producer && who.epoch >= 0 && t.epoch == who.epoch+1
	rotated := t.version >= 2 && t.previous == who.producer && who.epoch == lastEpoch && t.epoch == 0
	again := bumped || rotated
	if t.producer != who.producer && !rotated {
		return t, false, kafka.InvalidProducerIDMapping
	}
	valid := t.epoch == who.epoch
	switch {
	case t.state.preparing() && valid && !commit && t.version >= 2:
		return t, false, kafka.ConcurrentTransactions // it has the epoch of its next transaction, which cannot begin while markers hang
	case t.state.preparing():
		valid = bumped
	case t.state == CompleteCommit || t.state == CompleteAbort:
		valid = valid || again
	}
	if !valid {
		return t, false, kafka.ProducerFenced
	}
	switch {
	case t.state == Ongoing:
		return t.prepare(commit, version, fresh, nowMs), true, kafka.None
	case t.state == PrepareCommit && commit, t.state == PrepareAbort && !commit:
		return t, false, kafka.ConcurrentTransactions
	case again && (t.state == CompleteCommit && commit || t.state == CompleteAbort && !commit):
		return t, false, kafka.None
	case !commit && !again && !t.state.preparing():
		// An abort without a transaction only raises the epoch.
		next = t.prepare(false, version, fresh, nowMs)
		next.partitions, next.startMs = nil, nowMs
		return next, true, kafka.None
	}
	return t, false, kafka.InvalidTxnState
}

// prepare decides the transaction and raises the epoch.
func (t transaction) prepare(commit bool, version int16, fresh kafka.ProducerID, nowMs int64) transaction {
	next := t
	next.state = PrepareAbort
	if commit {
		next.state = PrepareCommit
	}
	next.next = kafka.NoProducerID
	if t.exhausted() {
		next.next = fresh
	}
	next.epoch, next.lastEpoch, next.updatedMs, next.version = t.epoch+1, t.epoch, nowMs, version
	return next
}

// answer returns the identity with which the client continues after EndTxn.
func (t transaction) answer() identity {
	if t.state.preparing() && t.next != kafka.NoProducerID {
		return identity{t.next, 0}
	}
	return identity{t.producer, t.epoch}
}

// complete returns the state after all markers are written.
func (t transaction) complete(nowMs int64) transaction {
	next := t
	next.state = CompleteAbort
	if t.state == PrepareCommit {
		next.state = CompleteCommit
	}
	next.partitions, next.updatedMs = nil, nowMs
	if t.next != kafka.NoProducerID {
		next.previous, next.producer, next.epoch, next.next = t.producer, t.next, 0, kafka.NoProducerID
	}
	return next
}

// confirm returns whether the producer can append to the partition in its transaction, and the offset in the state log from which on
// that is durable.
func (t transaction) confirm(who identity, tp kafka.TopicPartition) (kafka.Offset, kafka.ErrorCode) {
	if code := t.check(who); code != kafka.None {
		return 0, code
	}
	if t.state.preparing() {
		return 0, kafka.ConcurrentTransactions
	}
	end, ok := t.partitions[tp]
	if !ok || t.state != Ongoing {
		return 0, kafka.InvalidTxnState
	}
	return end, kafka.None
}
