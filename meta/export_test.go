package meta

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// UsedEndpoints lists the members of etcd that get requests.
func (m *Meta) UsedEndpoints() []string { return m.client.Endpoints() }

// errKilled is the answer to each request after the last write of OpenKilled.
var errKilled = errors.New("the process was killed")

// OpenKilled is Open for a process that is killed right after one of its transactions, before it gets the answer. It reports false if the
// start has ended without reaching that transaction.
func OpenKilled(ctx context.Context, cfg Config, transactions int) (killed bool, _ error) {
	m, err := prepare(cfg)
	if err != nil {
		return false, err
	}
	defer m.Close()
	if err := m.reach(ctx); err != nil {
		return false, err
	}
	m.client.KV = &mortalKV{m.client.KV, transactions}
	if err = m.start(ctx); errors.Is(err, errKilled) {
		return true, nil
	}
	return false, err
}

type mortalKV struct {
	clientv3.KV
	left int
}

func (kv *mortalKV) Txn(ctx context.Context) clientv3.Txn { return mortalTxn{kv.KV.Txn(ctx), kv} }

type mortalTxn struct {
	clientv3.Txn
	kv *mortalKV
}

func (t mortalTxn) If(c ...clientv3.Cmp) clientv3.Txn    { return mortalTxn{t.Txn.If(c...), t.kv} }
func (t mortalTxn) Then(ops ...clientv3.Op) clientv3.Txn { return mortalTxn{t.Txn.Then(ops...), t.kv} }
func (t mortalTxn) Else(ops ...clientv3.Op) clientv3.Txn { return mortalTxn{t.Txn.Else(ops...), t.kv} }

func (t mortalTxn) Commit() (*clientv3.TxnResponse, error) {
	if t.kv.left <= 0 {
		return nil, errKilled
	}
	answer, err := t.Txn.Commit()
	t.kv.left--
	if t.kv.left == 0 {
		return nil, errKilled
	}
	return answer, err
}
