package replay

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/recovery/waiting"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// After a switch of a pair, the live Kafka can still have a topic that was deleted on the other one. It is complete, and only locked (rule B3).
// So its repair writes no record.

// unlockWaiting opens those topics, and returns the other debts.
func (r *repairRun) unlockWaiting(ctx context.Context, debts []*debt) (others []*debt, _ error) {
	var opening []stored.Aside
	for _, d := range debts {
		if d.kind != deletedTopic || !d.aside.WaitsOnLive(r.img) {
			others = append(others, d)
			continue
		}
		r.line("Open", "topic %s, which the live Kafka still has with its records and group offsets", d.aside.Name)
		opening = append(opening, *d.aside)
	}
	if r.ValidateOnly || len(opening) == 0 {
		return others, nil
	}
	for _, a := range opening {
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return a.EndWaiting(img, meta.WaitReturns), nil })
		if err != nil {
			return nil, fmt.Errorf("open topic '%s': %w", a.Name, err)
		}
	}
	if !waiting.AwaitEnds(ctx, r.Broker, r.link.ID) {
		r.warn("Some of these topics are still locked. Hawser goes on opening them.")
	}
	return others, nil
}
