package handler

import (
	"context"
	"strings"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/link/clients"
)

// This file has the part of Fetch for members that have followed a failover with their old partitions. They could not commit what they read
// before they join, and would read it again (rule G5).

// heldPause limits the wait of one fetch that gets no records. The member's first fetch after its join can wait behind it.
const heldPause = 200 * time.Millisecond

// absentAfter is the time without a fetch after which a consumer may have been on the source. Java keeps its connection from the last outage
// to a broker whose ID the source lacks.
const absentAfter = 10 * time.Second

// arrivingConsumer is what a connection knows of such a member.
type arrivingConsumer struct {
	examined bool // a fetch has shown its positions
	fetched  time.Time
	hold     clients.Hold
	blind    clients.Blind
}

func (c *call) consumer() clients.Consumer {
	return clients.Consumer{Principal: c.from.Principal, ClientID: c.from.ID, Host: c.from.Host}
}

// noteJoin is called when a member joins without partitions.
func (c *call) noteJoin() {
	if c.follows() && c.Clients.Linked() {
		c.Clients.Arrivals().Join(c.consumer())
	}
}

// hasNoGroup recognizes the client IDs that Java and Kafka Streams give to such consumers.
func hasNoGroup(clientID string) bool {
	return strings.HasPrefix(clientID, "consumer-null-") || strings.HasSuffix(clientID, "-restore-consumer") ||
		strings.HasSuffix(clientID, "-global-consumer")
}

// awaitsJoin reports whether the consumer gets no records yet. The partitions must have been read.
func (f *fetching) awaitsJoin(ctx context.Context) bool {
	if f.conn == nil || !f.follows() {
		return false
	}
	a := &f.conn.arriving
	a.examined = a.examined && f.begun.Sub(a.fetched) < absentAfter
	a.fetched = f.begun
	if !a.examined && !hasNoGroup(f.from.ID) {
		positions := f.positions()
		a.examined = len(positions) > 0
		a.hold = f.Clients.Arrivals().Begin(f.consumer(), positions)
	}
	if a.hold != (clients.Hold{}) && f.Clients.Arrivals().Lasts(ctx, a.hold) {
		return true
	}
	a.hold = clients.Hold{}
	return false
}

func (f *fetching) positions() (list []clients.Position) {
	for i := range f.parts {
		if part := &f.parts[i]; part.err == nil {
			list = append(list, clients.Position{Partition: part.id, Offset: part.want.offset, LogStart: part.ans.Offsets.LogStart})
		}
	}
	return list
}

// withhold removes the records from the response. An error would reach some applications.
func (f *fetching) withhold(ctx context.Context) {
	for i := range f.parts {
		ans := &f.parts[i].ans
		ans.Slice.Close()
		ans.Slice = commitlog.Slice{}
		ans.Aborted = nil
	}
	f.bytes = 0
	f.pause(ctx, min(heldPause, time.Duration(f.rq.MaxWaitMillis)*time.Millisecond))
}
