package source

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka keeps a fetch session in its cache after the connection has ended, and consumers then get none. That connection is usually in a long poll,
// which a failover must not wait for. So another connection frees the sessions of a broker afterwards.

const (
	// freeGather lets the sessions of a pool share that connection, and freeMax limits its time.
	freeGather, freeMax = 50 * time.Millisecond, 2 * time.Second
	// unusedMost limits the sessions of one broker that wait. Kafka evicts the others when it needs room.
	unusedMost = 256
)

// unusedSessions has the IDs of closed sessions, by the address of their broker. An address has an entry while a goroutine works for it.
type unusedSessions struct {
	mu      sync.Mutex
	ids     map[string][]int32
	ended   bool
	freeing sync.WaitGroup
}

// finalFetch returns a fetch of nothing that ends a session. With the ID 0, it has no effect.
func finalFetch(id int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.SessionID, req.SessionEpoch = id, noSession
	return req
}

// free ends a session on its broker soon.
func (c *Cluster) free(address string, id int32) {
	u := &c.unused
	u.mu.Lock()
	defer u.mu.Unlock()
	waiting, running := u.ids[address]
	if id == 0 || u.ended || len(waiting) >= unusedMost {
		return
	}
	if u.ids == nil {
		u.ids = map[string][]int32{}
	}
	u.ids[address] = append(waiting, id)
	if !running {
		u.freeing.Go(func() { c.freeAll(address) })
	}
}

// freeAll gives up at the first error.
func (c *Cluster) freeAll(address string) {
	time.Sleep(freeGather)
	ctx, cancel := context.WithTimeout(c.ctx, freeMax)
	defer cancel()
	client, err := c.newClient([]string{address})
	if err == nil {
		defer client.Close()
		err = c.gate()
	}
	for id := c.unused.next(address, err); id != 0; id = c.unused.next(address, err) {
		_, err = client.SeedBrokers()[0].Request(ctx, finalFetch(id))
	}
}

// next returns 0 if there is none, or after an error.
func (u *unusedSessions) next(address string, err error) int32 {
	u.mu.Lock()
	defer u.mu.Unlock()
	waiting := u.ids[address]
	if err != nil || len(waiting) == 0 {
		delete(u.ids, address)
		return 0
	}
	u.ids[address] = waiting[1:]
	return waiting[0]
}

// finish waits for the sessions that were closed before.
func (u *unusedSessions) finish() {
	u.mu.Lock()
	u.ended = true
	u.mu.Unlock()
	u.freeing.Wait()
}
