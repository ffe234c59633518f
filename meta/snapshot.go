package meta

import (
	"context"
	"encoding/hex"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/store/object/layout"
)

// Snapshot reads the ledger and all records, as they are stored, at one revision. That is the state after a crash of all brokers at that
// moment. Brokers can be running, if the store was opened without a process that registers. key is that of secret.key, in hex.
func (t *Transfer) Snapshot(ctx context.Context, key string) (map[string][]byte, layout.References, error) {
	if err := t.m.readBase(ctx); err != nil {
		return nil, layout.References{}, err
	}
	refs, err := t.m.Ledger().References(ctx)
	if err != nil {
		return nil, refs, err
	}
	revision := refs.Position - t.m.base
	records, err := t.m.readAllAt(ctx, revision)
	if err != nil {
		return nil, refs, err
	}
	return records, refs, t.addNotes(ctx, refs, revision, key)
}

func (t *Transfer) addNotes(ctx context.Context, refs layout.References, revision int64, key string) error {
	raw, err := hex.DecodeString(key)
	if err != nil {
		return fmt.Errorf("read the copy of %s: %w", keyFile, err)
	}
	aead, err := noteCipher(raw)
	if err != nil {
		return err
	}
	for stream, at := range refs.Streams {
		resp, err := t.m.client.Get(ctx, notesPrefix(layout.Writer{Stream: stream, Life: at.Life}), clientv3.WithPrefix(), clientv3.WithRev(revision))
		if err == nil {
			at.Notes, err = openNotes(aead, resp.Kvs)
		}
		if err != nil {
			return fmt.Errorf("read the records of broker %s in etcd: %w", stream, err)
		}
		refs.Streams[stream] = at
	}
	return nil
}
