package handler

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// The buffers of large requests count toward the memory limit of all requests.
func TestLargeRequestsTakeWhatIsReserved(t *testing.T) {
	c := &conn{server: &Server{memory: newRequestMemory(4 << 20)}, held: &requestShare{}}
	frame := []byte("begun")
	if got := c.larger(kmsg.JoinGroup.Int16(), frame, 2<<20); got != nil {
		t.Error("memory to be used again for a request that others keep parts of")
	}
	for _, n := range []int{keepBuffer, keepLarge + 1, 9 << 20} {
		if got := c.larger(kmsg.Produce.Int16(), frame, n); got != nil {
			t.Errorf("%d bytes were given", cap(got))
		}
	}
	if c.held.bytes != 0 {
		t.Errorf("%d bytes are counted and were not given", c.held.bytes)
	}
	got := c.larger(kmsg.Produce.Int16(), frame, 3<<20)
	if string(got) != "begun" || cap(got) < 3<<20 || cap(got) > 4<<20 {
		t.Fatalf("%q in %d bytes", got, cap(got))
	}
	if want := int64(cap(got) - 3<<20); c.held.bytes != want {
		t.Errorf("%d bytes are counted beyond those asked for, want %d", c.held.bytes, want)
	}
	c.in = got
	c.release()
	if !c.server.memory.TryAcquire(4 << 20) {
		t.Error("what was taken was not given back")
	}
}

// After version 0 of the handshake, tokens have no request header. Large ones reserve memory like requests.
func TestATokenReturnsItsMemory(t *testing.T) {
	w := saslWorld(t, plainUsers{password: "secret"})
	c := dial(t, w.Addr("SASL"))
	handshake(c, 0, "PLAIN")
	const size = 200 << 10
	if _, err := c.nc.Write(append(binary.BigEndian.AppendUint32(nil, size), make([]byte, size)...)); err != nil {
		t.Fatal(err)
	}
	c.closed("a wrong token")
	w.emptied(10 * time.Second)
	if !w.memory.TryAcquire(w.Settings.QueuedMaxBytes) {
		t.Error("memory is still reserved after the connection has ended")
	}
}

// TestStalledRequestsDoNotBlockOthers: ten clients announce 100 MB, send a part of it and stop. Others get their memory.
func TestStalledRequestsDoNotBlockOthers(t *testing.T) {
	w := newFullWorld(t, func(_ *world, d *Deps) { d.Settings.RequestMaxBytes, d.Settings.QueuedMaxBytes = 2<<20, 8<<20 }).serve()
	w.make("t", 1, nil)
	head := binary.BigEndian.AppendUint32(nil, 2<<20)
	for range 10 {
		if _, err := w.dial().nc.Write(append(head, make([]byte, 1500<<10)...)); err != nil {
			t.Fatal(err)
		}
	}
	eventually.True(t, "the request has taken its memory", func() bool {
		free := w.memory.TryAcquire(1 << 20)
		if free {
			w.memory.Release(1 << 20)
		}
		return !free
	})
	begun := time.Now()
	if got := produced(t, w.dial(), 9, produceRequest(t, "t", 1, make([]byte, 1<<20))); got.ErrorCode == 0 {
		t.Fatal("zeros are no batch")
	}
	if took := time.Since(begun); took > reserveTimeout/2 {
		tier.TooSlow(t, "a request waited %v for clients that send nothing", took)
	}
}
