package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// Schemas is what failbacks use of schemas.Syncer.
type Schemas interface {
	Preview(ctx context.Context) ([]api.PlanLine, error)
	Returned(sinceMs int64) (bool, error)
}

// hasSchemas holds a failback until the source registry has the schemas of its records: before it changes the source, and again when the
// topic is read-only.
func (r *Runner) hasSchemas(ctx context.Context, j *job) bool {
	if r.Schemas == nil || !j.Failback || j.method() == pushplan.DiscardWrites || j.stage() != pushplan.Locking && j.stage() != pushplan.HandingOver ||
		stored.Handed(j.Push) {
		return true
	}
	returned, err := r.Schemas.Returned(j.StageMs)
	r.failed(ctx, j, err)
	return returned
}

// nameSchemas adds the changes of the source registry to the first topic that returns, or refuses all that would begin to.
func (e *execution) nameSchemas(ctx context.Context, outcomes []Outcome) {
	needs := func(out Outcome) bool { return out.Code == 0 && out.Method != pushplan.DiscardWrites }
	first := slices.IndexFunc(outcomes, needs)
	if e.Schemas == nil || first < 0 {
		return
	}
	lines, err := e.Schemas.Preview(ctx)
	for _, line := range lines {
		outcomes[first].Changes = append(outcomes[first].Changes, line.Verb+" "+line.Text+".")
	}
	for i := range outcomes {
		if out := &outcomes[i]; err != nil && needs(*out) {
			out.refuse(obstacle.New(obstacle.TopicRefused, "The schemas must return before the records, but %v. To fail back without them, set schema.sync.enable=false.", err))
			delete(e.changes, out)
		}
	}
}
