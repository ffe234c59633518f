package meta

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/kafka"
)

func openEmbedded(t *testing.T) (*Meta, context.Context) {
	t.Helper()
	m, err := Open(t.Context(), Config{Dir: t.TempDir(), UnsafeNoFsync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return m, ctx
}

func mustUpdate(ctx context.Context, t *testing.T, m *Meta, changes ...Change) {
	t.Helper()
	if err := m.Update(ctx, func(*Image) ([]Change, error) { return changes, nil }); err != nil {
		t.Fatal(err)
	}
}

// lossyKV loses the response to its first transaction. Meanwhile, a journal commits a flush.
type lossyKV struct {
	clientv3.KV
	lost bool
}

type lossyTxn struct {
	clientv3.Txn
	after func() error
}

func (kv *lossyKV) Txn(ctx context.Context) clientv3.Txn {
	if kv.lost {
		return kv.KV.Txn(ctx)
	}
	kv.lost = true
	return lossyTxn{kv.KV.Txn(ctx), func() error {
		_, err := kv.Put(ctx, ledgerHead+"1", "")
		return err
	}}
}

func (x lossyTxn) If(cs ...clientv3.Cmp) clientv3.Txn   { x.Txn.If(cs...); return x }
func (x lossyTxn) Then(ops ...clientv3.Op) clientv3.Txn { x.Txn.Then(ops...); return x }
func (x lossyTxn) Else(ops ...clientv3.Op) clientv3.Txn { x.Txn.Else(ops...); return x }

func (x lossyTxn) Commit() (*clientv3.TxnResponse, error) {
	_, err := x.Txn.Commit()
	return nil, errors.Join(errors.New("connection reset"), err, x.after())
}

func TestADeletionReturnsAfterItsResponseWasLost(t *testing.T) {
	m, ctx := openEmbedded(t)
	link, topic := &Link{ID: kafka.NewTopicID(), Name: "l"}, kafka.NewTopicID()
	mustUpdate(ctx, t, m, PutLink(link), PutMirror(&Mirror{Topic: topic}))
	m.client.KV = &lossyKV{KV: m.client.KV}
	mustUpdate(ctx, t, m, DeleteMirror(topic), KeepLink(link.ID))
	if m.Image().Mirrors[topic] != nil {
		t.Error("the image still has the record")
	}
}

func TestAnUnknownRecordStopsAStoreWhoseWatchWasCompacted(t *testing.T) {
	m, ctx := openEmbedded(t)
	m.cancel()
	m.tasks.Wait()
	for range 2 {
		put, err := m.client.Put(ctx, prefix+"newer/1", "{}")
		if err == nil {
			_, err = m.client.Compact(ctx, put.Header.Revision)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	m.follow(ctx)
	if err := m.Err(); err == nil || !strings.Contains(err.Error(), "this version does not know") {
		t.Errorf("the store has stopped with %v", err)
	}
}

// Each change of one partition writes the states of all partitions of its topic.
func TestOldWritesDoNotStayInMemory(t *testing.T) {
	m, ctx := openEmbedded(t)
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	const writes, size = 64, 256 << 10
	before := heap()
	for n := range writes + 250 {
		value := strconv.Itoa(n)
		if n < writes {
			value += strings.Repeat("x", size)
		}
		if _, err := m.client.Put(ctx, "/test", value); err != nil {
			t.Fatal(err)
		}
		if n < writes { // the buffer of a batch keeps its values until later ones replace them
			m.embedded.server.Server.Backend().ForceCommit()
		}
	}
	m.embedded.server.Server.Backend().ForceCommit()
	if grown := heap() - before; grown > writes*size*3/4 {
		t.Errorf("%d bytes stay in memory after %d were written", grown, writes*size)
	}
}
