package meta

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
)

// Member is the registration of a broker in an external etcd.
type Member struct {
	Process
	// Store is the bucket with the broker's records. It is "" for a broker with a disk.
	Store string `json:"store,omitempty"`
	// Life is the number of this run of the broker. Later runs have higher numbers.
	Life    int64  `json:"life,omitempty"`
	Rack    string `json:"rack,omitempty"`
	Version string `json:"version,omitempty"`
	// Level is the feature level of its version.
	Level int `json:"level,omitempty"`
	// Listeners are the addresses for clients. The list is empty until the broker is ready.
	Listeners []Listener `json:"listeners,omitempty"`
	// Leaving is true while the broker moves its partitions to others during a shutdown.
	Leaving bool `json:"leaving,omitempty"`
}

// Listener is an address of a broker for clients.
type Listener struct {
	Name string `json:"name"` // for example PLAINTEXT or INTERNAL
	Host string `json:"host"`
	Port int32  `json:"port"`
}

// readMember reads a registration. If there is an error, the member has the fields that could be read.
func readMember(kv *mvccpb.KeyValue, base int64) (Member, error) {
	var m Member
	if err := json.Unmarshal(kv.Value, &m); err != nil {
		return m, fmt.Errorf("read %s: %w", kv.Key, err)
	}
	if m.Life == 0 {
		m.Life = base + kv.CreateRevision
	}
	return m, nil
}

func findKey(found *clientv3.GetResponse, key string) *mvccpb.KeyValue {
	for _, kv := range found.Kvs {
		if string(kv.Key) == key {
			return kv
		}
	}
	return nil
}

// members are the registered brokers at one revision of etcd.
type members struct {
	list     []Member
	stopped  []Member // as they were last seen, by ID
	revision int64
}

// Members lists the registered brokers in the order of their registration. It is empty with the embedded etcd.
func (m *Meta) Members() []Member {
	list, _ := m.MembersAt()
	return list
}

// MembersAt returns Members, and a position of etcd at which no other broker was registered.
func (m *Meta) MembersAt() ([]Member, int64) {
	if now := m.members.Load(); now != nil {
		return now.list, m.Position(now.revision)
	}
	return nil, 0
}

// StoppedMembers lists the brokers that do not serve now and were not removed, as they were last seen, by ID.
func (m *Meta) StoppedMembers() []Member {
	if now := m.members.Load(); now != nil {
		return now.stopped
	}
	return nil
}

// ForgetMember removes a broker from StoppedMembers.
func (m *Meta) ForgetMember(ctx context.Context, node int32) error {
	if _, err := m.client.Delete(ctx, fmt.Sprint(lastSeen, node)); err != nil {
		return fmt.Errorf("forget broker %d: %w", node, m.storeError(err))
	}
	return nil
}

// Stored reads the members from etcd, and then all records. Members and Image can be older.
func (m *Meta) Stored(ctx context.Context) ([]Member, *Image, error) {
	now, err := m.listMembers(ctx)
	if err != nil {
		return nil, nil, err
	}
	img, err := m.load(ctx)
	if err == nil {
		err = m.archived(ctx, img) // the caller may delete what older records need
	}
	return now.list, img, err
}

// requiredLease returns the lease with which this life must be registered, or NoLease if the write does not need that. Otherwise, a late write could
// make an ended life the leader of a partition whose files the next life has dropped.
func (m *Meta) requiredLease(w *write) clientv3.LeaseID {
	if !w.leased || m.registration == nil || m.cfg.Store == "" || plant.On("write-without-registration") {
		return clientv3.NoLease
	}
	return clientv3.LeaseID(m.registration.currentLease.Load())
}

// Notify sends a value to wake after each change of the image or the members, until stop is called. wake needs room for one value.
func (m *Meta) Notify(wake chan struct{}) (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers[wake] = struct{}{}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.watchers, wake)
	}
}

// AwaitListed returns when Members has this broker with its listeners. Members follows Announce with a short delay.
func (m *Meta) AwaitListed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registrationWait)
	defer cancel()
	changed := make(chan struct{}, 1)
	defer m.Notify(changed)()
	listed := func(one Member) bool { return one.Life == m.registration.Epoch() && len(one.Listeners) > 0 }
	for !slices.ContainsFunc(m.Members(), listed) {
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("etcd does not list this broker: %w", ctx.Err())
		}
	}
	return nil
}

// followMembers updates the list of members until ctx ends.
func (m *Meta) followMembers(ctx context.Context) {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		revision, err := m.readMembers(ctx)
		if err == nil && m.watchMembers(ctx, revision+1) {
			attempt = 0
		}
		if m.pause(ctx, attempt) != nil {
			return
		}
	}
}

// readMembers updates the members, and returns their revision.
func (m *Meta) readMembers(ctx context.Context) (int64, error) {
	now, err := m.listMembers(ctx)
	if err != nil {
		return 0, err
	}
	m.members.Store(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wakeWatchers()
	return now.revision, nil
}

// listMembers reads the members at one revision.
func (m *Meta) listMembers(ctx context.Context) (*members, error) {
	found, err := m.client.Get(ctx, membersPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, m.storeError(err)
	}
	var list, seen []Member
	for _, kv := range found.Kvs {
		member, err := readMember(kv, m.base)
		if err != nil {
			m.log.Warn("a broker's registration cannot be read", "error", err)
			continue
		}
		if strings.HasPrefix(string(kv.Key), lastSeen) {
			seen = append(seen, member)
		} else {
			list = append(list, member)
		}
	}
	seen = slices.DeleteFunc(seen, func(last Member) bool {
		return slices.ContainsFunc(list, func(now Member) bool { return now.NodeID == last.NodeID && len(now.Listeners) > 0 })
	})
	slices.SortFunc(seen, func(a, b Member) int { return cmp.Compare(a.NodeID, b.NodeID) })
	slices.SortFunc(list, func(a, b Member) int { return cmp.Compare(a.Life, b.Life) })
	return &members{list, seen, found.Header.Revision}, nil
}

// awaitFirstBroker reads the members. In a new cluster, it waits until the first registered broker has created the identity of the
// cluster. Otherwise, brokers that start at the same time could each create a cluster.
func (m *Meta) awaitFirstBroker(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registrationWait)
	defer cancel()
	for {
		if _, err := m.readMembers(ctx); err != nil {
			return err
		}
		now, _, err := m.readCluster(ctx)
		list := m.Members()
		if err != nil || now.ID != "" || len(list) == 0 || list[0].Life == m.registration.epoch {
			return err
		}
		if !backoff.Sleep(ctx, registrationRetry/5) {
			return fmt.Errorf("%s has registered first and does not begin the cluster: %w", list[0].Process, ctx.Err())
		}
	}
}

// watchMembers updates the members after each change from a revision on, until that fails. It reports whether there was a change.
func (m *Meta) watchMembers(ctx context.Context, since int64) (changed bool) {
	changes, stop := m.watch(ctx, membersPrefix, since)
	defer stop()
	for answer := range changes {
		if answer.Err() != nil {
			break
		}
		if _, err := m.readMembers(ctx); err != nil {
			break
		}
		changed = true
	}
	return changed
}
