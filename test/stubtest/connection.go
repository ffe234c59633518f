package stubtest

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// requestMax limits the size of a request, in bytes.
const requestMax = 100 << 20

// Request is a request that has reached a broker.
type Request struct {
	kmsg.Request
	Broker int32
	User   string
}

// Fate is what happens to a request. With the zero value, it is answered at once.
type Fate struct {
	Delay time.Duration // before it is carried out
	// Lose closes the connection instead of carrying it out, and LoseResponse afterwards.
	Lose, LoseResponse bool
	// Late closes the connection before the delay. The request is still carried out, and so are those that the client has sent behind it.
	Late   bool
	Refuse kafka.ErrorCode // for all batches of a Produce request, or all parts of one that goes to the controller
}

// connection is the state of a connection.
type connection struct {
	*Cluster
	broker       *Broker
	conn         net.Conn
	in           io.Reader
	stop         chan struct{}
	user         string
	authed, late bool
	mutedUntil   time.Time                   // because of a quota
	fate         Fate                        // of the present request
	acquired     map[ranges.Key]kafka.Offset // how far its share session has read

	id      int32 // fetch session, 0 for none
	since   int   // Broker.forgotten when the session was opened
	epoch   int32
	session []sessionPart
}

func (c *connection) serve() {
	for c.pause(time.Until(c.mutedUntil)) {
		req, correlation := c.receive()
		if req == nil || !c.handle(Request{req, c.broker.id, c.user}, correlation) {
			break
		}
	}
	c.conn.Close()
	defer c.lock()()
	c.broker.conns = slices.DeleteFunc(c.broker.conns, func(conn net.Conn) bool { return conn == c.conn })
}

// receive returns nil if no more requests come.
func (c *connection) receive() (_ kmsg.Request, correlation int32) {
	var size uint32
	if binary.Read(c.in, binary.BigEndian, &size) != nil || size > requestMax {
		return nil, 0
	}
	in := kbin.Reader{Src: make([]byte, size)}
	if _, err := io.ReadFull(c.in, in.Src); err != nil {
		return nil, 0
	}
	req := kmsg.RequestForKey(in.Int16())
	if req == nil {
		return nil, 0
	}
	req.SetVersion(in.Int16())
	correlation = in.Int32()
	in.NullableString() // the client ID
	if req.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if !in.Ok() || req.ReadFrom(in.Src) != nil {
		return nil, 0
	}
	return req, correlation
}

// handle reports whether the connection goes on.
func (c *connection) handle(r Request, correlation int32) bool {
	if !c.arrives(r) || !c.awaitResume() {
		return false
	}
	c.mu.Lock()
	resp := c.answer(r.Request)
	lie, observe, b := c.lie, c.observe, *c.broker
	c.mu.Unlock()
	if resp == nil || !c.pause(0) {
		return false
	}
	if lie != nil {
		lie(resp)
	}
	if observe != nil {
		observe(r, resp)
	}
	if c.late || c.fate.LoseResponse {
		return c.late
	}
	out := kbin.AppendInt32(make([]byte, 4, 256), correlation)
	if resp.IsFlexible() && r.Key() != kmsg.ApiVersions.Int16() {
		out = append(out, 0)
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	if !c.pause(b.travelTime(len(out))) || !c.awaitResume() {
		return false
	}
	_, err := c.conn.Write(out)
	return err == nil
}

// arrives waits until a request is due. It reports false if that is lost.
func (c *connection) arrives(r Request) bool {
	c.mu.Lock()
	intercept := c.intercept
	c.requests[r.Key()]++
	c.mu.Unlock()
	c.fate = Fate{}
	if intercept != nil {
		c.fate = intercept(r)
	}
	if c.fate.Late && !c.late {
		_ = c.conn.SetReadDeadline(time.Now().Add(time.Millisecond)) // if it is closed, the read ends too
		behind, _ := io.ReadAll(c.conn)                              // until the deadline
		c.conn.Close()
		c.in = bytes.NewReader(behind)
		c.late = true
	}
	return c.pause(c.fate.Delay) && !c.fate.Lose
}

func (b *Broker) travelTime(size int) time.Duration {
	switch {
	case b.swallow > 0 && size > b.swallow:
		return 24 * time.Hour
	case b.pace > 0:
		return b.delay + time.Duration(size)*time.Second/time.Duration(b.pace)
	}
	return b.delay
}

// pause waits. It reports false if the broker has stopped.
func (c *connection) pause(d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-c.stop:
		}
	}
	select {
	case <-c.stop:
		return false
	default:
		return true
	}
}
