package txn

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
)

// Sinks sums up the transactional IDs of this coordinator that have the form of Flink's.
func (c *Coordinator) Sinks() (apps.Sinks, error) {
	if code := c.table.Listable(); code != kafka.None {
		return nil, kafka.Errorf(code, "A transaction coordinator is not ready.")
	}
	sinks := apps.Sinks{}
	for _, e := range c.table.All() {
		e.Lock()
		t, gone := e.t, e.Gone
		e.Unlock()
		id, is := apps.ParseSinkID(t.id)
		if gone || !is {
			continue
		}
		use := apps.SinkUse{Checkpoint: id.Checkpoint, AtMs: t.updatedMs, Producer: t.producer, Open: t.state == Ongoing}
		switch t.state {
		case Empty:
			sinks.Add(id.Prefix, id.Subtask, apps.Subtask{Unused: use})
		case Ongoing, PrepareCommit, CompleteCommit:
			sinks.Add(id.Prefix, id.Subtask, apps.Subtask{Written: use})
		}
	}
	return sinks, nil
}
