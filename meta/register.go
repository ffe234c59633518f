package meta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/backoff"
)

// registrations is where the brokers of an external etcd register, beside what the image is made of.
const registrations = "/hawser/reg/"

// lastSeen and a node ID has the last registration of a broker, until the broker is removed. membersPrefix covers both, for one watch.
const lastSeen, membersPrefix = "/hawser/registered/", "/hawser/reg"

const (
	// registrationTTL is how long a registration outlives a broker that was killed.
	registrationTTL = 8 * time.Second
	// renewalInterval is the time between two renewals of the lease.
	renewalInterval = 2 * time.Second
	// registrationRetry is the wait between two tries to register again.
	registrationRetry = 500 * time.Millisecond
	// registrationWait is how long a start waits for another broker's registration to expire.
	registrationWait = 30 * time.Second
)

// ErrTakenOver says that another broker has registered in the place of this one, which was out of reach for too long.
var ErrTakenOver = errors.New("another broker now uses this etcd")

// ErrLifeEnded says that other brokers have taken over the partitions of this one, which was out of reach for too long. It may start again.
var ErrLifeEnded = errors.New("this broker could not reach etcd for so long that other brokers have taken over its partitions")

// Registration is how a broker takes part in an external etcd. Its lease says that the broker is alive.
type Registration struct {
	m     *Meta
	epoch int64
	// revision is the one at which the broker registered first.
	revision int64
	lost     chan error
	stop     context.CancelFunc
	done     chan struct{}
	begun    time.Time
	stream   keepAlive
	until    atomic.Int64 // when the lease ends at the earliest, as time since begun. 0 if the registration is lost
	// currentLease is lease, for writers that must not wait for mu.
	currentLease atomic.Int64

	mu    sync.Mutex // guards what follows
	self  Member
	value string
	lease clientv3.LeaseID
}

// register says in the external etcd that this broker uses it. It refuses if a broker is registered that has the same ID or does not use the
// same bucket. The registration of such a process that has ended is replaced at once if that can be seen on this machine, and otherwise
// when its lease has expired.
func (m *Meta) register(ctx context.Context, self Member) (*Registration, error) {
	ctx, cancel := context.WithTimeout(ctx, registrationWait)
	defer cancel()
	self.Level = Level
	r := &Registration{m: m, self: self, lost: make(chan error, 1), done: make(chan struct{}), begun: time.Now(), stream: keepAlive{client: m.client}}
	if err := r.wait(ctx); err != nil {
		return nil, fmt.Errorf("register the broker: %w", err)
	}
	running, cancel := context.WithCancel(context.Background())
	r.stop = cancel
	go r.keep(running)
	return r, nil
}

// Epoch is the position of etcd at which the broker was registered first. It is higher than that of every broker before it.
func (r *Registration) Epoch() int64 { return r.epoch }

// Lost tells that this broker must stop, with ErrTakenOver, or must start again, with ErrLifeEnded.
func (r *Registration) Lost() <-chan error { return r.lost }

// Alive reports whether no other broker can have taken over the partitions of this one: it has renewed its lease in time.
func (r *Registration) Alive() bool { return int64(time.Since(r.begun)) < r.until.Load() }

// Registration is how this broker uses the external etcd; nil with an embedded one.
func (m *Meta) Registration() *Registration { return m.registration }

// close removes the registration.
func (r *Registration) close() {
	r.stop()
	<-r.done
}

// wait registers as soon as no other broker prevents it.
func (r *Registration) wait(ctx context.Context) error {
	var seen int64 // how long the other's lease had to live when it was last looked at, in seconds
	for {
		other, err := r.try(ctx)
		if err != nil || other == nil {
			return err
		}
		left, err := r.m.client.TimeToLive(ctx, other.lease)
		if err != nil {
			return r.m.storeError(err)
		}
		if seen > 0 && left.TTL > seen {
			return other.why
		}
		if seen == 0 {
			r.m.log.Info("waiting for the registration of another broker to expire", "broker", other.String(), "seconds", left.TTL)
		}
		seen = max(left.TTL, 1)
		if !backoff.Sleep(ctx, registrationRetry) {
			return fmt.Errorf("%s is still registered: %w", other.Process, ctx.Err())
		}
	}
}

// obstacle is a registered broker beside which this one cannot run.
type obstacle struct {
	Member
	lease clientv3.LeaseID
	why   error
}

// obstructs says why a broker cannot run beside a registered one; nil if it can.
func (m Member) obstructs(self Member) error {
	switch {
	case m.NodeID == NoBroker:
		return fmt.Errorf("%s already uses this etcd. Wait until it has finished", m.Process)
	case self.NodeID == NoBroker:
		return fmt.Errorf("%s already uses this etcd. Stop all brokers, and run the command again", m.Process)
	case m.Store == "" || self.Store == "":
		return fmt.Errorf("%s already uses this etcd. Brokers can share an etcd only if all of them keep their records in the same bucket "+
			"(hawser.store.url). Stop that broker, or give this one another etcd (hawser.metadata.endpoints)", m.Process)
	case m.Store != self.Store:
		return fmt.Errorf("%s uses this etcd with the bucket %s, and this broker has %s. Set hawser.store.url to the same bucket and prefix",
			m.Process, m.Store, self.Store)
	case m.NodeID == self.NodeID:
		return fmt.Errorf("the broker ID %d is in use by %s. Set another ID (node.id)", self.NodeID, m.Process)
	}
	return nil
}

func registrationKey(node int32) string { return registrations + fmt.Sprint(node) }

// try registers, or returns the broker that prevents it.
func (r *Registration) try(ctx context.Context) (*obstacle, error) {
	found, err := r.m.client.Get(ctx, registrations, clientv3.WithPrefix())
	if err != nil {
		return nil, r.m.storeError(err)
	}
	own := registrationKey(r.self.NodeID)
	var writes []clientv3.Op
	for _, kv := range found.Kvs {
		other, err := readMember(kv, r.m.base)
		isReadable := err == nil // a newer version may write it in another way
		why := other.obstructs(r.self)
		switch {
		case why == nil:
			continue
		case !isReadable || !other.HasEnded(r.self.Process):
			return &obstacle{Member: other, lease: clientv3.LeaseID(kv.Lease), why: why}, nil
		case string(kv.Key) != own: // one transaction changes a key once
			writes = append(writes, clientv3.OpDelete(string(kv.Key)))
		}
	}
	begun := time.Now()
	lease, err := r.m.client.Grant(ctx, int64(registrationTTL/time.Second))
	if err != nil {
		return nil, r.m.storeError(err)
	}
	r.self.Life = 0
	if err := r.encode(); err != nil {
		return nil, err
	}
	// The key must be created, as its create revision is the life. Two of these steps are not one, and another broker may come in between.
	if ended := findKey(found, own); ended != nil {
		if _, err := r.m.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(own), "=", ended.ModRevision)).
			Then(clientv3.OpDelete(own)).Commit(); err != nil {
			return nil, r.m.storeError(err)
		}
		return r.try(ctx)
	}
	answer, err := r.m.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(registrations), "<", found.Header.Revision+1).WithPrefix()).
		Then(append(writes, clientv3.OpPut(own, r.value, clientv3.WithLease(lease.ID)))...).Commit()
	if err != nil {
		return nil, r.m.storeError(err)
	}
	if !answer.Succeeded {
		return r.try(ctx) // another broker was faster
	}
	r.lease, r.revision = lease.ID, answer.Header.Revision
	if err := r.m.readBase(ctx); err != nil {
		return nil, err
	}
	r.epoch, r.self.Life = r.m.Position(r.revision), r.m.Position(r.revision)
	r.renewed(begun)
	return nil, r.encode()
}

func (r *Registration) encode() error {
	value, err := json.Marshal(r.self)
	r.value = string(value)
	return err
}

// renewed notes that the lease lasts at least its full time after begun. The time is taken before the request: a broker that is paused
// while the answer is under way must not believe that the lease is new.
func (r *Registration) renewed(begun time.Time) {
	r.currentLease.Store(int64(r.lease))
	r.until.Store(int64(begun.Sub(r.begun) + registrationTTL))
}

// Announce changes what this broker says about itself.
func (r *Registration) Announce(ctx context.Context, change func(*Member)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.self)
	if err := r.encode(); err != nil {
		return err
	}
	// Without a key the lease has expired: the broker registers again with the new value.
	own := registrationKey(r.self.NodeID)
	_, err := r.m.client.Txn(ctx).If(clientv3.Compare(clientv3.LeaseValue(own), "=", r.lease)).
		Then(clientv3.OpPut(own, r.value, clientv3.WithLease(r.lease)), clientv3.OpPut(fmt.Sprint(lastSeen, r.self.NodeID), r.value)).Commit()
	if err != nil {
		return fmt.Errorf("announce this broker: %w", r.m.storeError(err))
	}
	return nil
}

// keep renews the lease, and registers again after an outage in which it expired.
func (r *Registration) keep(ctx context.Context) {
	defer close(r.done)
	defer close(r.lost)
	defer r.stream.close()
	for {
		wait := renewalInterval
		if err := r.renew(ctx); err != nil && ctx.Err() == nil {
			wait = registrationRetry
			if errors.Is(err, ErrTakenOver) || errors.Is(err, ErrLifeEnded) {
				r.until.Store(0)
				r.lost <- err
				return
			}
		}
		if !backoff.Sleep(ctx, wait) {
			ending, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, _ = r.m.client.Revoke(ending, r.lease) // else it expires
			return
		}
	}
}

// renew renews the lease. If it has expired, the broker registers again.
func (r *Registration) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registrationTTL/2)
	defer cancel()
	begun := time.Now()
	alive, err := r.stream.renew(ctx, r.lease)
	switch {
	case err == nil && alive:
		r.renewed(begun)
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && !isLeaseGone(err):
		return err
	}
	return r.again(ctx)
}
