package source

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// pipesKept is how many unused connections to one broker stay open, and pipeLife for how long a connection is used again. A pipe cannot
	// authenticate again, so it must be younger than the broker's connections.max.reauth.ms.
	pipesKept = 64
	pipeLife  = 30 * time.Second
	// A connection that has had busyUses users gets a successor renewBefore its end, so that no write waits for a new one.
	busyUses, renewBefore = 30, 5 * time.Second
	// pipeFresh is for how long after its last use a connection counts as open. No broker restarts that fast, and the check costs a millisecond.
	pipeFresh = 50 * time.Millisecond
)

// pipe is a connection whose requests are sent once, in order, without waiting for earlier responses. The client library cannot promise that: it
// repeats requests, and uses several connections. After an error, the pipe is closed.
type pipe struct {
	cluster        *Cluster
	address        string
	conn           net.Conn
	in             *bufio.Reader
	opened, used   time.Time
	uses           int
	isRenewed      bool
	patience       time.Duration // for a request or a response. A broker may wait for its replicas for as long as a request says
	format         *kmsg.RequestFormatter
	out            []byte
	fetched        []byte // the responses to the last fetches
	sent           int32  // correlation ID of the last request
	offered        []kmsg.ApiVersionsResponseApiKey
	probed, relays bool // it was asked whether an agent relays appends, and the answer
	err            error
	contact        *Contact                 // of its present user; nil for none
	muted          atomic.Pointer[Throttle] // the broker ignores the connection until this has ended
}

func (p *pipe) lastThrottle() Throttle {
	if t := p.muted.Load(); t != nil {
		return *t
	}
	return Throttle{}
}

// deadline is for a read or a write that begins now. The time of a throttle does not count.
func (p *pipe) deadline() time.Time {
	return time.Now().Add(max(time.Until(p.lastThrottle().Until), 0) + p.patience)
}

// pipe returns a connection to a broker. release gives it back.
func (c *Cluster) pipe(ctx context.Context, broker int32) (*pipe, error) {
	address, err := c.addressOf(ctx, broker)
	if err != nil {
		return nil, err
	}
	if p := c.openPipe(address); p != nil {
		return p, nil
	}
	return c.dialPipe(ctx, address)
}

func (c *Cluster) dialPipe(ctx context.Context, address string) (*pipe, error) {
	if err := c.gate(); err != nil {
		return nil, err
	}
	dedicated, err := c.dedicate(ctx, address)
	if err != nil {
		return nil, err
	}
	offered, err := offeredIn(dedicated.versions, nil)
	if err != nil {
		dedicated.Close()
		return nil, err
	}
	conn, err := dedicated.Take()
	if err != nil {
		return nil, c.classify(err, address)
	}
	p := c.newPipe(address, conn)
	p.offered = offered
	return p, nil
}

func (c *Cluster) newPipe(address string, conn net.Conn) *pipe {
	return &pipe{cluster: c, address: address, conn: conn, in: bufio.NewReader(conn), opened: time.Now(),
		format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.cfg.ClientID)), patience: 2 * c.cfg.RequestTimeout}
}

// openPipe returns an unused connection that still works, or nil.
func (c *Cluster) openPipe(address string) *pipe {
	for p := c.keptPipe(address); p != nil; p = c.keptPipe(address) {
		if time.Since(p.used) < pipeFresh || p.isOpen() {
			return p
		}
		p.conn.Close()
	}
	return nil
}

func (c *Cluster) keptPipe(address string) *pipe {
	c.mu.Lock()
	defer c.mu.Unlock()
	for kept := c.pipes[address]; len(kept) > 0; {
		p := kept[len(kept)-1]
		kept = kept[:len(kept)-1]
		c.pipes[address] = kept
		if time.Since(p.opened) < pipeLife {
			return p
		}
		p.conn.Close()
	}
	return nil
}

// isOpen reports whether an unused connection still works. Its broker may have restarted, and no request is sent twice.
func (p *pipe) isOpen() bool {
	if p.conn.SetReadDeadline(time.Now().Add(100*time.Microsecond)) != nil {
		return false
	}
	_, err := p.in.Peek(1)
	return isTimeout(err)
}

func (p *pipe) release() {
	c := p.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || p.err != nil || len(c.pipes[p.address]) >= pipesKept {
		p.conn.Close()
		return
	}
	p.contact = nil
	p.fetched = keptIfSmall(p.fetched)
	p.out = keptIfSmall(p.out)
	p.used = time.Now()
	p.uses++
	c.pipes[p.address] = append(c.pipes[p.address], p)
	if !p.isRenewed && p.uses >= busyUses && p.used.Sub(p.opened) >= pipeLife-renewBefore {
		p.isRenewed = true
		c.wg.Go(func() { c.renewPipe(p.address) })
	}
}

// renewPipe adds an unused connection, and closes those that are too old. After an error, the next user opens one, and gets the error itself.
func (c *Cluster) renewPipe(address string) {
	if p, err := c.dialPipe(c.ctx, address); err == nil {
		p.release()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.pipes[address] = slices.DeleteFunc(c.pipes[address], func(p *pipe) bool {
		if time.Since(p.opened) < pipeLife {
			return false
		}
		p.conn.Close()
		return true
	})
}

// Under steady traffic, a connection is taken and released for every few batches, and growing its buffers again each time would be most of a
// move's garbage. So an unused connection keeps buffers up to bufferKept bytes. The large ones of a first copy are freed.
const bufferKept = 256 << 10

func keptIfSmall(buffer []byte) []byte {
	if cap(buffer) > bufferKept {
		return nil
	}
	return buffer[:0]
}

// exchange sends requests in the versions that they have, and gives take the response to each, or the error of the connection. It reads while it
// writes, because a broker takes no further request until its last response is read.
func (p *pipe) exchange(requests []kmsg.Request, take func(i int, resp kmsg.Response, err error)) {
	first, responses := p.sent+1, make([]kmsg.Response, len(requests))
	for i, rq := range requests {
		responses[i] = rq.ResponseKind()
	}
	p.sent, p.fetched = p.sent+int32(len(requests)), p.fetched[:0]
	var writer sync.WaitGroup
	defer writer.Wait()
	switch {
	case p.err != nil:
	case len(requests) == 1:
		p.write(requests, first)
	case p.gather(requests, first):
	default:
		writer.Go(func() { p.write(requests, first) })
	}
	for i, resp := range responses {
		if p.err == nil {
			p.receive(resp, first+int32(i))
		}
		take(i, resp, p.err)
	}
}

// write closes the connection after an error, so the reader reports that.
func (p *pipe) write(requests []kmsg.Request, correlation int32) {
	for i, rq := range requests {
		if p.send(rq, correlation+int32(i)) != nil {
			p.conn.Close()
			return
		}
	}
}

// gatheredBytes fits into the buffer of any socket, so a write of that size does not wait for the broker.
const gatheredBytes = 4 << 10

// gather sends small requests with one write, and reports whether they were small. After an error, it closes the connection as write does.
func (p *pipe) gather(requests []kmsg.Request, correlation int32) bool {
	var all []byte
	for i, rq := range requests {
		if rq.Key() == kmsg.Produce.Int16() {
			return false
		}
		all = append(all, p.encode(rq, correlation+int32(i))[0]...)
		if len(all) > gatheredBytes {
			return false
		}
	}
	if p.transmit(net.Buffers{all}) != nil {
		p.conn.Close()
	}
	return true
}

func (p *pipe) transmit(pieces net.Buffers) error {
	if err := p.conn.SetWriteDeadline(p.deadline()); err != nil {
		return err
	}
	if conn, is := p.conn.(*vigilConn); is {
		return conn.writePieces(pieces)
	}
	_, err := pieces.WriteTo(p.conn)
	return err
}

func (p *pipe) send(rq kmsg.Request, correlation int32) error {
	if err := p.transmit(p.encode(rq, correlation)); err != nil {
		return p.broken(fmt.Errorf("send %s: %w", kmsg.NameForKey(rq.Key()), err))
	}
	return nil
}

// uncopiedBytes is the size from which a batch is written from where it is. With TLS, each piece costs a system call.
const uncopiedBytes = 32 << 10

// encode returns a request in pieces, which are valid until the next call.
func (p *pipe) encode(rq kmsg.Request, correlation int32) (pieces net.Buffers) {
	produce, is := rq.(*kmsg.ProduceRequest)
	if !is || rq.IsFlexible() {
		p.out = p.format.AppendRequest(p.out[:0], rq, correlation)
		return net.Buffers{p.out}
	}
	head := *produce
	head.Topics = nil
	out := p.format.AppendRequest(p.out[:0], &head, correlation)
	out = kbin.AppendArrayLen(out[:len(out)-4], len(produce.Topics)) // it ends with their number
	var large [][]byte
	var cuts []int // where they belong in out
	size := 0
	for _, t := range produce.Topics {
		out = kbin.AppendArrayLen(kbin.AppendString(out, t.Topic), len(t.Partitions))
		for _, part := range t.Partitions {
			out = kbin.AppendInt32(kbin.AppendInt32(out, part.Partition), int32(len(part.Records)))
			if len(part.Records) < uncopiedBytes {
				out = append(out, part.Records...)
			} else {
				large, cuts, size = append(large, part.Records), append(cuts, len(out)), size+len(part.Records)
			}
		}
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)+size-4))
	p.out = out
	from := 0
	for i, to := range cuts {
		pieces, from = append(pieces, out[from:to], large[i]), to
	}
	if from < len(out) {
		pieces = append(pieces, out[from:])
	}
	return pieces
}

func (p *pipe) broken(err error) error {
	if hung, ok := errors.AsType[*Error](err); ok {
		return hung
	}
	class := Refused
	if isTimeout(err) {
		class = Timeout
	}
	return &Error{Class: class, Address: p.address, Err: err}
}

func (p *pipe) receive(resp kmsg.Response, correlation int32) {
	err := p.read(resp, correlation)
	if errors.Is(err, io.EOF) {
		err = errors.New("the broker closed the connection")
	}
	if err != nil {
		p.conn.Close()
		p.err = p.broken(fmt.Errorf("read the response to %s: %w", kmsg.NameForKey(resp.Key()), err))
	}
}

func (p *pipe) read(resp kmsg.Response, correlation int32) error {
	if err := p.conn.SetReadDeadline(p.deadline()); err != nil {
		return err
	}
	var head [answerHead]byte
	if _, err := io.ReadFull(p.in, head[:]); err != nil {
		return err
	}
	size, most := int32(binary.BigEndian.Uint32(head[:])), int32(answerMost)
	if resp.Key() == kmsg.Fetch.Int16() {
		most = p.cluster.cfg.MaxReadBytes
	}
	if size < 4 || size > most || int32(binary.BigEndian.Uint32(head[4:])) != correlation {
		return errors.New("the response is damaged or too large")
	}
	var body []byte
	if resp.Key() == kmsg.Fetch.Int16() {
		p.contact.expect(int(size))
		used := len(p.fetched)
		p.fetched = slices.Grow(p.fetched, int(size-4))[:used+int(size-4)]
		body = p.fetched[used:]
	} else {
		body = make([]byte, size-4)
	}
	if _, err := io.ReadFull(p.in, body); err != nil {
		return err
	}
	if resp.IsFlexible() {
		tags := kbin.Reader{Src: body}
		kmsg.SkipTags(&tags)
		body = tags.Src
	}
	if err := resp.ReadFrom(body); err != nil {
		return err
	}
	if t, has := throttleIn(resp); has {
		p.muted.Store(&t)
		_ = p.conn.SetWriteDeadline(p.deadline()) // for a write that is under way, which reports a closed connection itself
	}
	return nil
}
