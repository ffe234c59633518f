package handler

import (
	"context"

	"github.com/hawserio/hawser/cluster/nearby"
	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Nearby lets consumers read from a broker in their rack (KIP-392).
type Nearby struct {
	Leader *nearby.Leader
	Reader *nearby.Reader
}

// nearFetch is the part of a fetch that only consumers with a rack have.
type nearFetch struct {
	places *places
	// parts are read for other leaders. wants has the same order.
	parts   []*fetchPart
	wants   []nearby.Want
	changed <-chan struct{}
}

// route decides which broker serves a partition that a consumer with a rack may read.
func (f *fetching) route(t *meta.Topic, part *fetchPart) {
	switch {
	case f.rq.Rack != f.Rack && part.p != nil:
		part.replica, part.redirected = f.replicaInRack(t, part)
	case f.rq.Rack == f.Rack && kafka.CodeOf(part.err) == kafka.NotLeaderForPartition:
		w := part.want
		f.near.parts = append(f.near.parts, part)
		f.near.wants = append(f.near.wants, nearby.Want{ID: part.id, From: w.offset, MaxBytes: int(w.maxBytes), CurrentEpoch: w.currentEpoch,
			LastEpoch: w.lastEpoch})
	}
}

// replicaInRack chooses among the replicas in the metadata, because the Java client accepts no other broker.
func (f *fetching) replicaInRack(t *meta.Topic, part *fetchPart) (node int32, found bool) {
	if f.near.places == nil {
		f.near.places = f.places()
	}
	others := f.near.places.replicas(f.NodeID, t)[1:]
	for i := range others {
		id := others[(i+int(part.want.number))%len(others)]
		if f.near.places.racks[id] == f.rq.Rack {
			if _, listens := f.node(id); listens && f.Nearby.Leader.Redirect(part.p, id) {
				return id, true
			}
		}
	}
	return -1, false
}

// locate asks the other leaders what the consumer gets.
func (f *fetching) locate(ctx context.Context) {
	if len(f.near.parts) == 0 {
		return
	}
	var results []nearby.Result
	results, f.near.changed = f.Nearby.Reader.Read(ctx, f.near.wants, isolationOf(f.rq.IsolationLevel), f.maxBytes)
	for i, part := range f.near.parts {
		part.located = &results[i]
	}
}

// takeLocated is readOne for a partition of another leader. Each leader had the whole size limit, so its records may not fit.
func (f *fetching) takeLocated(part *fetchPart) {
	f.bytes -= part.size()
	part.ans, part.err, part.failed = part.located.Answer, part.located.Err, part.located.Err != nil
	if f.bytes > 0 && part.size() > min(int(part.want.maxBytes), f.maxBytes-f.bytes) {
		part.ans.Slice, part.ans.Aborted = commitlog.Slice{}, nil
	}
	f.bytes += part.size()
}
