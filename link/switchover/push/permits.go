package push

import (
	"context"
	"time"

	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/writer"
)

// Between two rounds, a step syncs groups and ACLs, with many requests in a row. If one broker of the target is slow, that can take longer than the
// permits of the leaders last, and the partitions of all other brokers would stop. So the runner renews the permits while it is on its way to the
// next round. A push that a whole step has left out gets no renewal, and a failback cannot use one.

// renewedFor is for how long after a round its permits are renewed. They must end well before hawser counts as having been away (rule F26).
const renewedFor = fence.AwayAfter / 3

// lastRound says when a push has had its last round.
type lastRound struct {
	at   time.Time // by the wall clock, because the monotonic one stops with a suspended machine
	step int64
}

func (r *Runner) renewPermits(ctx context.Context, jobs []*job) {
	now := r.broker.Now()
	r.mu.Lock()
	jobs = where(jobs, func(j *job) bool {
		last := j.live.lastRound
		wasLeftOut := r.stepsEnded > last.step+1
		return !j.Failback && !wasLeftOut && now.Sub(last.at) < renewedFor
	})
	r.mu.Unlock()
	if byTopic, _ := steps(jobs); len(byTopic) > 0 {
		_, _ = writer.RenewCall.All(ctx, r.leader, byTopic) // without it, the partitions wait for the next round
	}
}
