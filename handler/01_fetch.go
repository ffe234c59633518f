package handler

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/cluster/nearby"
	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch, key 1, versions 4-18. Returns the batches of the log unchanged.
//
//	Responds immediately when there are min bytes, when a read failed or found a
//	diverging history, or when nothing can be waited for; else at the first moment one of
//	these is so, at max wait at the latest.
//	The first batch found is sent even if it is larger than all limits (KIP-74).
//	v4 isolation, aborted transactions. v5 log start offset. v7 incremental sessions (KIP-227).
//	v9 leader epochs (KIP-320). v10 zstd. v11 rack: a broker in it serves the consumer (KIP-392).
//	v12 flexible encoding, diverging epochs (KIP-595). v13 topic ids. v15 replica state.
//	v16 the new leader's address. v17 directory ids, v18 a follower's high watermark: for followers only, ignored.
//	Followers are not supported. A request with a replica id gets NOT_LEADER_OR_FOLLOWER.
func fetch(ctx context.Context, c *call, rq *kmsg.FetchRequest) (kmsg.Response, error) {
	scratch := takeScratch()
	defer scratch.give()
	who := asker{principal: c.from.Principal, host: c.from.Host, rack: rq.Rack, version: c.version, isolation: isolationOf(rq.IsolationLevel),
		follower: rq.ReplicaID >= 0 || rq.ReplicaState.ID >= 0, away: c.away}
	plan, err := c.sessions.begin(rq, who, scratch)
	if err != nil {
		resp := kmsg.NewPtrFetchResponse()
		resp.ErrorCode = code(err)
		return &fetchAnswer{FetchResponse: resp}, nil
	}
	f := &fetching{call: c, rq: rq, plan: plan, parts: scratch.addParts(plan.parts)}
	f.resolve(f.parts)
	f.maxBytes = int(max(0, min(rq.MaxBytes, c.Settings.FetchMaxBytes, c.fetchMax())))
	f.minBytes = min(int(rq.MinBytes), f.maxBytes)
	defer f.unwatch()
	f.locate(ctx)
	f.read(f.parts)
	if f.awaitsJoin(ctx) {
		f.withhold(ctx)
	} else {
		f.wait(ctx)
	}
	if f.overQuota() {
		return f.nothing(), nil
	}
	defer func() { scratch.sent = plan.sent }() // it may have grown
	return f.finish(), nil
}

// fetching is the state of one Fetch request.
type fetching struct {
	*call
	rq       *kmsg.FetchRequest
	plan     *fetchPlan
	parts    []fetchPart
	maxBytes int
	minBytes int
	bytes    int               // found so far
	waiter   *partition.Waiter // nil until it waits
	near     nearFetch
}

// fetchPart is a requested partition with its result.
type fetchPart struct {
	want   fetchWant
	id     kafka.PartitionID
	p      *partition.Partition // nil if err has a reason
	err    error
	ans    partition.Answer
	failed bool // err came from the read, not from finding the partition
	// redirected says that the consumer is sent to replica, which is in its rack.
	redirected bool
	replica    int32
	located    *nearby.Result // if another broker leads the partition and this one serves it; p is nil then
}

func (part *fetchPart) size() int { return int(part.ans.Slice.Length) }

// sent returns what the session remembers of the response.
func (part *fetchPart) sent() fetchSent {
	if part.err != nil {
		return fetchSent{highWatermark: -1, logStart: -1, bytes: part.size(), telling: code(part.err) != 0}
	}
	o := part.ans.Offsets
	return fetchSent{highWatermark: o.HighWatermark, logStart: o.LogStart, bytes: part.size(), telling: part.ans.Diverging || part.redirected}
}

// resolve finds the partitions that the caller may read. Partitions of one topic are usually next to each other.
func (f *fetching) resolve(parts []fetchPart) {
	var t *meta.Topic
	var err error
	for i := range parts {
		part := &parts[i]
		if i == 0 || part.want.topic != parts[i-1].want.topic || part.want.id != parts[i-1].want.id {
			t, err = f.readableTopic(part.want)
		}
		part.err = err
		if err == nil {
			part.p, part.err = f.open(t, part.want.number)
		}
		if part.err != nil {
			// A client that asks the wrong broker gets its error immediately.
			part.p, part.failed = nil, f.Cluster != nil && kafka.CodeOf(part.err) == kafka.NotLeaderForPartition
		}
		if t != nil {
			part.id = kafka.PartitionID{Topic: t.ID, Partition: part.want.number}
			f.forgetLeaderEpoch(part)
			if f.Nearby != nil && f.rq.Rack != "" && !f.away {
				f.route(t, part)
			}
		}
	}
}

// readableTopic returns the topic if the caller may read it.
func (f *fetching) readableTopic(want fetchWant) (*meta.Topic, error) {
	mode := f.namingFrom(13)
	follower := f.plan.asker.follower
	may := func(topic string) bool {
		if follower { // brokers may read every topic
			return f.clusterAllowed(kmsg.ACLOperationClusterAction)
		}
		return f.topicAllowed(kmsg.ACLOperationRead, topic)
	}
	t, err := f.topicOf(want.topic, want.id, mode)
	switch {
	case mode == byName && !may(want.topic):
		return nil, topicDenied(want.topic)
	case err != nil:
		return nil, err
	case mode == byID && !may(t.Name):
		return nil, topicDenied(t.Name)
	case follower:
		return nil, kafka.Errorf(kafka.NotLeaderForPartition, "hawser does not replicate between brokers, so it does not accept fetches from replicas.")
	case f.version < 10 && t.Configs["compression.type"] == "zstd":
		return nil, kafka.Errorf(kafka.UnsupportedCompressionType, "Fetch version %d does not support zstd. Use a newer client.", f.version)
	}
	return t, nil
}

// read reads each of the partitions once.
func (f *fetching) read(parts []fetchPart) {
	for i := range parts {
		if part := &parts[i]; part.p != nil {
			f.readOne(part)
		} else if part.located != nil {
			f.takeLocated(part)
		}
	}
}

// readOne reads one partition, up to the remaining part of the maximum size.
func (f *fetching) readOne(part *fetchPart) {
	f.bytes -= part.size()
	part.ans.Slice.Close()
	part.ans = partition.Answer{}
	part.ans, part.err = part.p.Read(partition.Read{
		From:         part.want.offset,
		MaxBytes:     max(0, min(int(part.want.maxBytes), f.maxBytes-f.bytes)),
		AtLeastOne:   f.bytes == 0,
		Isolation:    isolationOf(f.rq.IsolationLevel),
		CurrentEpoch: part.want.currentEpoch,
		LastEpoch:    part.want.lastEpoch,
		Consumer:     !f.isLink(),
		Client:       true,
		ToEnd:        true,
		OnlyRecords:  f.mayMisreadMarkers(),
	})
	if part.redirected {
		part.ans.Slice.Close()
		part.ans.Slice, part.ans.Aborted = commitlog.Slice{}, nil
	}
	part.failed = part.err != nil
	f.bytes += part.size()
}

// mayMisreadMarkers reports whether the request looks like those of segmentio/kafka-go and kafka-python 2.0: old, and without a session. They
// deliver a transaction marker as a record. After a response with only an empty batch, kafka-go also reads its partition again from offset 1.
func (f *fetching) mayMisreadMarkers() bool { return f.version <= 10 && f.plan.session == nil }

// satisfied reports whether the response can be sent now.
func (f *fetching) satisfied() bool {
	waitable := f.plan.changed != nil
	for i := range f.parts {
		part := &f.parts[i]
		if part.failed || part.ans.Diverging || part.redirected {
			return true
		}
		waitable = waitable || part.p != nil || part.located != nil
	}
	return !waitable || f.bytes >= f.minBytes
}

// wait waits for min bytes, for max wait at most.
func (f *fetching) wait(ctx context.Context) {
	if f.rq.MaxWaitMillis <= 0 || f.satisfied() {
		return
	}
	limit := time.Duration(f.rq.MaxWaitMillis) * time.Millisecond
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer f.conn.watchGone(cancel)()
	defer f.waiting()()
	f.waiter = partition.NewWaiter()
	f.watch(f.parts)
	for {
		// Also before the first wait: something may have changed before the watch began.
		f.readChanged()
		if f.satisfied() {
			return
		}
		select {
		case <-f.waiter.C:
		case <-f.plan.changed:
			f.readWoken()
		case <-f.near.changed:
			f.locate(ctx) // the end of the wait must not make this fail
			for _, part := range f.near.parts {
				f.takeLocated(part)
			}
		case <-f.stopping:
			return
		case <-waiting.Done():
			return
		}
	}
}

func (f *fetching) watch(parts []fetchPart) {
	for i := range parts {
		if part := &parts[i]; part.p != nil {
			part.p.Watch(f.waiter)
		}
	}
}

func (f *fetching) unwatch() {
	if f.waiter == nil {
		return
	}
	for i := range f.parts {
		if part := &f.parts[i]; part.p != nil {
			part.p.Unwatch(f.waiter)
		}
	}
}

// readChanged reads partitions again if their offsets have changed.
func (f *fetching) readChanged() {
	for i := range f.parts {
		part := &f.parts[i]
		if part.p == nil {
			continue
		}
		now, err := part.p.Shown()
		now.LogEnd = part.ans.Offsets.LogEnd // not visible
		if now != part.ans.Offsets || err != nil {
			f.readOne(part)
		}
	}
}

// overQuota reports whether the response must not be sent, because the client is over its quota and must wait first.
func (f *fetching) overQuota() bool {
	bytes := 0
	for i := range f.parts {
		if part := &f.parts[i]; part.size() > 0 || part.err != nil {
			bytes += part.size() + fetchPartHead
		}
	}
	return f.chargeFetch(bytes)
}

// fetchPartHead is the approximate size of a partition in a response without its records.
const fetchPartHead = 48

// nothing returns the response for a client that is over its quota: it has no partitions (KIP-219). A session continues as if there
// had been no request. A new session is not created.
func (f *fetching) nothing() *fetchAnswer {
	for i := range f.parts {
		f.parts[i].ans.Slice.Close()
	}
	answer := &fetchAnswer{FetchResponse: kmsg.NewPtrFetchResponse()}
	if s := f.plan.session; s != nil {
		answer.SessionID = s.id
	}
	return answer
}

// finish builds the response and stores it in the session.
func (f *fetching) finish() *fetchAnswer {
	plan, answer := f.plan, &fetchAnswer{FetchResponse: kmsg.NewPtrFetchResponse()}
	for i := range f.parts {
		part := &f.parts[i]
		if i == 0 || part.id.Topic != f.parts[i-1].id.Topic {
			f.noteBlind(part.id.Topic)
		}
		sent := part.sent()
		plan.sent = append(plan.sent, sent)
		if plan.session != nil && f.bytes > 0 && f.isQuiet(part) {
			plan.quiet = append(plan.quiet, fetchQuiet{i, part.p, part.ans.Offsets})
		}
		if plan.omits(i, sent) {
			part.ans.Slice.Close()
			continue
		}
		out := f.partitionAnswer(part)
		if out.CurrentLeader.LeaderID != -1 && f.version >= 16 {
			f.tellBroker(answer, out.CurrentLeader.LeaderID)
		}
		if part.size() > 0 && f.hidesEpochs(part.id.Topic) {
			part.ans.Slice = withoutEpochs(part.ans.Slice)
		}
		answer.add(part.want, out, part.ans.Slice)
	}
	answer.SessionID = f.sessions.end(plan)
	return answer
}

func (f *fetching) partitionAnswer(part *fetchPart) kmsg.FetchResponseTopicPartition {
	out := kmsg.NewFetchResponseTopicPartition()
	out.Partition = part.want.number
	if part.err != nil {
		out.ErrorCode, out.HighWatermark = code(part.err), -1
		if f.version >= 12 && !f.forgetsLeaderEpoch(part.id.Topic) {
			f.leaderIfNeeded(part, &out)
		}
		if kafka.CodeOf(part.err) == kafka.UnknownServerError {
			f.Logger.Error("read failed", "topic", part.want.topic, "partition", part.want.number, "err", part.err)
		}
		return out
	}
	o := part.ans.Offsets
	out.HighWatermark, out.LastStableOffset, out.LogStartOffset = int64(o.HighWatermark), int64(o.LastStable), int64(o.LogStart)
	if part.redirected {
		out.PreferredReadReplica = part.replica
	}
	if part.ans.Diverging && f.version >= 12 {
		out.DivergingEpoch.Epoch, out.DivergingEpoch.EndOffset = int32(part.ans.DivergingEpoch), int64(part.ans.DivergingEnd)
	}
	if isolationOf(f.rq.IsolationLevel) == kafka.ReadCommitted {
		out.AbortedTransactions = make([]kmsg.FetchResponseTopicPartitionAbortedTransaction, len(part.ans.Aborted))
		for i, a := range part.ans.Aborted {
			out.AbortedTransactions[i].ProducerID, out.AbortedTransactions[i].FirstOffset = int64(a.Producer), int64(a.FirstOffset)
		}
	}
	return out
}

// leaderIfNeeded tells a client with an outdated leader epoch the current one.
func (f *fetching) leaderIfNeeded(part *fetchPart, out *kmsg.FetchResponseTopicPartition) {
	switch kafka.CodeOf(part.err) {
	case kafka.NotLeaderForPartition, kafka.FencedLeaderEpoch:
		if leader, epoch, ok := f.leader(part.id, part.p); ok {
			out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = leader.id, epoch
		}
	}
}

// tellBroker adds the address of a broker that the answer names (KIP-951).
func (f *fetching) tellBroker(answer *fetchAnswer, id int32) {
	n, ok := f.node(id)
	if !ok || slices.ContainsFunc(answer.Brokers, func(b kmsg.FetchResponseBroker) bool { return b.NodeID == id }) {
		return
	}
	b := kmsg.NewFetchResponseBroker()
	b.NodeID, b.Host, b.Port, b.Rack = n.id, n.host, n.port, n.rack
	answer.Brokers = append(answer.Brokers, b)
}
