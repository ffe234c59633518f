package rolechange

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirror"
	"github.com/hawserio/hawser/link/plan"
	"github.com/hawserio/hawser/link/stored"
)

// Both clusters refuse writes from the freeze of the source topic to the end of a reversal, and each question takes a round trip. So a reversal
// asks what it can before the freeze, or while it waits anyway. What it does not know then it asks later, as after a restart.

// peeksAt is when the source's logs are asked for after it has called back: it freezes then, within some milliseconds. Each answer
// that was given after the freeze will do.
var peeksAt = []time.Duration{5 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond}

// ahead is what one reversal has found out early. Runner.mu guards it.
type ahead struct {
	roleChange string
	groups     []string        // of the source, that have committed offsets for the topic
	known      bool            // groups was read
	search     chan struct{}   // closed when the search for groups has ended; nil for none
	logs       []plan.LogFacts // the source's, as last told
	peeks      int             // questions for them that are under way, or about to be
	news       chan struct{}   // room for one: logs or peeks have changed
	called     chan struct{}   // room for one: the source has called back
	end        context.CancelFunc
}

// aheadOf is what was found for the role change that m is in; nil for nothing.
func (r *Runner) aheadOf(m stored.Mirror) *ahead {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a := r.ahead[m.Topic.ID]; a != nil && a.roleChange == m.Rec.RoleChange.ID {
		return a
	}
	return nil
}

// prepare syncs configs and group offsets before the source is frozen, and returns the problems. It also opens the connections for the
// requests after the freeze.
func (r *Runner) prepare(ctx context.Context, m stored.Mirror) []plan.Problem {
	if !r.broker.Ahead || r.aheadOf(m) != nil {
		return nil
	}
	if problems := r.lastMetadata(ctx, m); len(problems) > 0 {
		return problems
	}
	r.forgetAhead(m.Topic.ID) // that of an earlier reversal, if this one has followed without a pause
	ctx, end := context.WithCancel(ctx)
	a := &ahead{roleChange: m.Rec.RoleChange.ID, news: make(chan struct{}, 1), called: make(chan struct{}, 1), end: end}
	r.mu.Lock()
	r.ahead[m.Topic.ID] = a
	crowded := len(r.busy) > freezesAtOnce
	r.mu.Unlock()
	if crowded {
		return nil // peeks would delay the requests of topics that are already read-only
	}
	r.running.Go(func() {
		r.peek(ctx, m, a, make([]time.Duration, len(peeksAt)))
		for {
			select {
			case <-a.called:
				r.peek(ctx, m, a, peeksAt)
			case <-ctx.Done():
				return
			}
		}
	})
	return nil
}

// forgetAhead ends it with the role change.
func (r *Runner) forgetAhead(id kafka.TopicID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a := r.ahead[id]; a != nil {
		a.end()
		delete(r.ahead, id)
	}
}

// searchGroups finds out which groups have offsets for the topic, while the source is being frozen. Only these are read again at the end.
func (r *Runner) searchGroups(ctx context.Context, m stored.Mirror) {
	a := r.aheadOf(m)
	if a == nil {
		return
	}
	r.mu.Lock()
	busy := a.search != nil && !closed(a.search)
	if !busy {
		a.search = make(chan struct{})
	}
	done := a.search
	r.mu.Unlock()
	if busy {
		return
	}
	r.running.Go(func() {
		defer close(done)
		groups, err := r.link.FindGroups(ctx, m.Rec.SourceTopic)
		r.mu.Lock()
		defer r.mu.Unlock()
		a.groups, a.known = groups, err == nil
	})
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// finalOffsets copies what the groups have committed until the hand-over.
func (r *Runner) finalOffsets(ctx context.Context, m stored.Mirror) []plan.Problem {
	a := r.aheadOf(m)
	if a == nil {
		return r.link.SyncOffsets(ctx, m)
	}
	r.mu.Lock()
	search := a.search
	r.mu.Unlock()
	if search != nil {
		select {
		case <-search:
		case <-ctx.Done():
		}
	}
	return r.link.SyncGroups(ctx, m)
}

// Groups are the source's groups that have committed offsets for a topic that is being reversed, if that is known.
func (r *Runner) Groups(m stored.Mirror) (groups []string, known bool) {
	a := r.aheadOf(m)
	if a == nil {
		return nil, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return a.groups, a.known
}

// lastMetadata syncs configs and group offsets once more, and returns the problems.
func (r *Runner) lastMetadata(ctx context.Context, m stored.Mirror) []plan.Problem {
	if problems := r.link.SyncConfigs(ctx, m); len(problems) > 0 {
		return problems
	}
	return r.link.SyncOffsets(ctx, m)
}

// calledBack is called when the source has asked whether the reversal is active. It freezes the topic next.
func (r *Runner) calledBack(m stored.Mirror) {
	if m.State != mirror.PendingSynchronize || m.Rec.RoleChange == nil || m.Rec.RoleChange.Ends != nil {
		return
	}
	if a := r.aheadOf(m); a != nil {
		wake(a.called)
	}
}

// peek asks for the source's logs at several moments, and waits for the answers.
func (r *Runner) peek(ctx context.Context, m stored.Mirror, a *ahead, at []time.Duration) {
	below := slices.Repeat([]kafka.Offset{math.MaxInt64}, int(m.Topic.Partitions))
	r.mu.Lock()
	a.peeks += len(at)
	r.mu.Unlock()
	var all sync.WaitGroup
	for _, after := range at {
		all.Go(func() {
			t := time.NewTimer(after)
			defer t.Stop()
			select {
			case <-ctx.Done():
			case <-t.C:
			}
			var logs []plan.LogFacts
			err := ctx.Err()
			if err == nil {
				logs, err = r.remoteLogs(ctx, m, len(below), below)
			}
			r.mu.Lock()
			a.peeks--
			if err == nil && (a.logs == nil || ended(logs) >= ended(a.logs)) {
				a.logs = logs
			}
			r.mu.Unlock()
			wake(a.news)
		})
	}
	all.Wait()
}

// ended is how many offsets logs have together.
func ended(logs []plan.LogFacts) (sum kafka.Offset) {
	for _, l := range logs {
		sum += l.End
	}
	return sum
}

// frozenLogs describes the source's logs up to the frozen ends. An earlier response with these ends is still valid, because a writable
// log is never truncated.
func (r *Runner) frozenLogs(ctx context.Context, m stored.Mirror, ends []kafka.Offset) ([]plan.LogFacts, error) {
	for a := r.aheadOf(m); a != nil; {
		r.mu.Lock()
		logs, peeks := a.logs, a.peeks
		r.mu.Unlock()
		if len(logs) == len(ends) && endAt(logs, ends) {
			return logs, nil
		}
		if peeks == 0 {
			break
		}
		select {
		case <-a.news:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return r.remoteLogs(ctx, m, len(ends), ends)
}

func endAt(logs []plan.LogFacts, ends []kafka.Offset) bool {
	for p, l := range logs {
		if l.End != ends[p] {
			return false
		}
	}
	return true
}

// Busy reports whether any topic of the link is changing its role.
func (r *Runner) Busy() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.busy) > 0
}
