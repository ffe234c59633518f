package handler

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

// emptied waits until the server has no connection any more.
func (w *world) emptied(within time.Duration) {
	w.t.Helper()
	eventually.Within(w.t, within, "the connection of a client that has gone has ended", func() (bool, int) { return w.Connections() == 0, w.Connections() })
}

func TestJoinEndsWhenTheClientHangsUp(t *testing.T) {
	w := newFullWorld(t).serve()
	join := func(member string) *kmsg.JoinGroupRequest {
		rq := kmsg.NewPtrJoinGroupRequest()
		rq.Group, rq.MemberID, rq.SessionTimeoutMillis, rq.RebalanceTimeoutMillis, rq.ProtocolType = "g", member, 60_000, 60_000, "consumer"
		rq.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{0}}}
		return rq
	}
	first := ask[*kmsg.JoinGroupResponse](w.dial(), 3, join(""))
	if first.ErrorCode != 0 {
		t.Fatalf("the first member: %+v", first)
	}
	// A second member waits for the first to join again, which it does not.
	second := w.dial()
	rq := join("")
	rq.SetVersion(3)
	second.write(rq)
	begun := time.Now()
	eventually.True(t, "the second connection is accepted", func() bool { return w.Stats().Connections >= 2 })
	_ = second.nc.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := second.read(rq); err == nil {
		t.Fatal("the second member was answered although the first had not joined again")
	}
	_ = second.nc.Close()
	eventually.Within(t, 10*time.Second, "the request of a client that has gone has ended", func() (bool, time.Duration) { return w.Connections() <= 1, time.Since(begun) })
}

func TestProduceEndsWhenTheClientHangsUp(t *testing.T) {
	w := newWorld(t, nil)
	waiting := make(chan struct{}, 1)
	w.table[0] = &api{key: 0, name: "Produce", min: 0, max: 13, handle: func(_ context.Context, c *call, _ kmsg.Request) (kmsg.Response, error) {
		c.finish = func(ctx context.Context) {
			waiting <- struct{}{}
			<-ctx.Done()
		}
		return kmsg.NewPtrProduceResponse(), nil
	}}
	w.serve()
	c := w.dial()
	rq := kmsg.NewPtrProduceRequest()
	rq.SetVersion(9)
	c.write(rq)
	<-waiting
	_ = c.nc.Close()
	w.emptied(10 * time.Second)
}
