package task

import "context"

// The task SchemaSync does not need the source cluster, and also has work after a failover. So the state of the link does not block it.
func (t *Tasks) schemaConditions() Conditions {
	period, paused := t.schemas.Pace()
	now := Conditions{Enabled: t.schemas.Wanted(), Period: period}
	if paused {
		now.Blocked = StateLinkPaused
	}
	return now
}

func (t *Tasks) syncSchemas(ctx context.Context) Result { return Result{Problems: t.schemas.Run(ctx)} }

// PokeSchemas starts a run of schema sync.
func (t *Tasks) PokeSchemas() { t.runners.schemas.Poke() }
