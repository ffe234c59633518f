package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/wakeup"
)

// loadPage is how many records one request reads at the start.
const loadPage = 10_000

// drainMax limits how many responses of the watch are combined in one image.
const drainMax = 256

// load reads all records at one revision.
func (m *Meta) load(ctx context.Context) (*Image, error) {
	list, revision, err := m.readRecords(ctx, prefix, 0)
	if err != nil {
		return nil, err
	}
	return m.imageOf(list, revision)
}

// readRecords reads all keys with a prefix, in order, at a revision or at the newest one if that is 0. It returns the revision too.
func (m *Meta) readRecords(ctx context.Context, prefix string, revision int64) (list []record, _ int64, _ error) {
	for from := prefix; ; from = list[len(list)-1].key + "\x00" {
		resp, err := m.client.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)), clientv3.WithLimit(loadPage),
			clientv3.WithRev(revision))
		if err != nil {
			return nil, 0, fmt.Errorf("read metadata: %w", err)
		}
		revision = cmp.Or(revision, resp.Header.Revision)
		for _, kv := range resp.Kvs {
			list = append(list, record{string(kv.Key), kv.Value, kv.ModRevision})
		}
		if !resp.More || len(resp.Kvs) == 0 {
			return list, revision, nil
		}
	}
}

// valuesOf returns the values of records by key.
func valuesOf(list []record) map[string][]byte {
	values := make(map[string][]byte, len(list))
	for _, r := range list {
		values[r.key] = r.value
	}
	return values
}

func (m *Meta) imageOf(list []record, revision int64) (*Image, error) {
	d := newDraft(m.schema, emptyImage())
	for _, r := range list {
		if err := d.apply(r); err != nil {
			return nil, fmt.Errorf("%w: %w", errUnreadable, err)
		}
	}
	d.img.Revision = revision
	return &d.img, nil
}

// imageOfCopy decodes the records of a backup or of a stopped broker, which can have the forms of any release.
func imageOfCopy(s schema, records map[string][]byte) (*Image, error) {
	records, err := upgraded(records)
	if err != nil {
		return nil, err
	}
	d := newDraft(s, emptyImage())
	for path, value := range records {
		if err := d.apply(record{path, value, 1}); err != nil {
			return nil, err
		}
	}
	return &d.img, nil
}

// follow updates the image until ctx ends.
func (m *Meta) follow(ctx context.Context) {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		before := m.Image().Revision
		err := m.followOnce(ctx)
		if m.Image().Revision > before {
			attempt = 0
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			err = m.reload(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errUnreadable):
			m.log.Error("cannot read the metadata", "err", err)
			m.fail(err)
			return
		case err != nil:
			m.log.Warn("the metadata watch was interrupted and is started again", "err", err)
		}
		if m.pause(ctx, attempt) != nil {
			return
		}
	}
}

// errUnreadable marks records that this version does not understand.
var errUnreadable = errors.New("metadata cannot be read")

// followOnce watches changes after the revision of the image until the watch ends.
func (m *Meta) followOnce(ctx context.Context) error {
	ch, stop := m.watch(ctx, prefix, m.Image().Revision+1)
	defer stop()
	for resp := range ch {
		d := newDraft(m.schema, m.Image())
		if err := d.applyAnswer(resp); err != nil {
			return err
		}
		// Waiting responses are combined in one image, so that the maps are cloned only once.
		for range drainMax {
			select {
			case more, ok := <-ch:
				if !ok {
					m.publish(&d.img)
					return errWatchEnded
				}
				if err := d.applyAnswer(more); err != nil {
					return err
				}
				continue
			default:
			}
			break
		}
		m.publish(&d.img)
	}
	return errWatchEnded
}

var errWatchEnded = errors.New("watch ended")

func (d *draft) applyAnswer(resp clientv3.WatchResponse) error {
	if err := resp.Err(); err != nil {
		return err
	}
	for _, ev := range resp.Events {
		r := record{key: string(ev.Kv.Key), revision: ev.Kv.ModRevision}
		if ev.Type == mvccpb.PUT {
			r.value = ev.Kv.Value
		}
		if err := d.apply(r); err != nil {
			return fmt.Errorf("%w: %w", errUnreadable, err)
		}
	}
	return nil
}

// reload reads all records again, when the old revisions that the watch needed were removed.
func (m *Meta) reload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	img, err := m.load(ctx)
	if err != nil {
		return err
	}
	m.publish(img)
	return nil
}

// waiter waits for an image that meets a condition.
type waiter struct {
	likes func(*Image) bool
	done  chan struct{}
}

// publish makes img the current image and notifies those who wait for it.
func (m *Meta) publish(img *Image) {
	if m.backed != nil && m.backed.await(context.Background(), img.Revision) != nil {
		return // the store has stopped
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if img.Revision <= m.image.Load().Revision {
		return
	}
	m.image.Store(img)
	for w := range m.waiters {
		if w.likes(img) {
			close(w.done)
			delete(m.waiters, w)
		}
	}
	m.wakeWatchers()
}

// wakeWatchers notifies all watchers of a change. The caller must hold mu.
func (m *Meta) wakeWatchers() {
	for ch := range m.watchers {
		wakeup.Send(ch)
	}
}

// waitFor waits for an image that meets a condition. likes is called under a lock and must be fast.
func (m *Meta) waitFor(ctx context.Context, likes func(*Image) bool) error {
	m.mu.Lock()
	if likes(m.image.Load()) {
		m.mu.Unlock()
		return nil
	}
	w := &waiter{likes: likes, done: make(chan struct{})}
	m.waiters[w] = struct{}{}
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.waiters, w)
	}()
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-m.stopped:
		return m.Err()
	}
}

func (m *Meta) waitRevision(ctx context.Context, revision int64) error {
	if m.Image().Revision >= revision {
		return nil
	}
	return m.waitFor(ctx, func(img *Image) bool { return img.Revision >= revision })
}

// Watch calls fn with each pair of successive images. The calls are sequential and in the order of the revisions, and some images
// can be skipped. The first call comes immediately, with old == nil. Watch returns when ctx ends or the store has stopped.
func (m *Meta) Watch(ctx context.Context, fn func(old, new *Image)) {
	wake := make(chan struct{}, 1)
	m.mu.Lock()
	m.watchers[wake] = struct{}{}
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.watchers, wake)
	}()
	var old *Image
	for {
		if img := m.Image(); img != old && ctx.Err() == nil {
			fn(old, img)
			old = img
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return
		case <-m.stopped:
			return
		}
	}
}
