package meta

import (
	"context"

	"github.com/hawserio/hawser/store/object/layout"
)

// Snapshot reads the ledger and all records, as they are stored, at one revision. That is the state after a crash of all brokers at that
// moment. Brokers can be running, if the store was opened without a process that registers.
func (t *Transfer) Snapshot(ctx context.Context) (map[string][]byte, layout.References, error) {
	if err := t.m.readBase(ctx); err != nil {
		return nil, layout.References{}, err
	}
	refs, err := t.m.Ledger().References(ctx)
	if err != nil {
		return nil, refs, err
	}
	records, err := t.m.readAllAt(ctx, refs.Position-t.m.base)
	return records, refs, err
}
