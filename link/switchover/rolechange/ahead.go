package rolechange

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// Both clusters refuse writes from the freeze of the source topic to the end of a reversal, and each question takes a round trip. So a reversal
// asks what it can before the freeze, or while it waits anyway. What it does not know then it asks later, as after a restart.

// peeksAt is when the source's logs are asked for after it has called back: it freezes then, within some milliseconds. Each answer
// that was given after the freeze will do.
var peeksAt = []time.Duration{5 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond}

// lookahead sends the early requests of a link's reversals, and keeps their results.
type lookahead struct {
	other   *otherCluster
	running *sync.WaitGroup // Runner.Run waits for it

	mu    sync.Mutex
	found map[kafka.TopicID]*ahead // guarded by mu
}

// ahead is what one reversal has found out early. lookahead.mu guards it.
type ahead struct {
	roleChange string
	groups     []string             // of the source, that have committed offsets for the topic
	known      bool                 // groups was read
	search     chan struct{}        // closed when the search for groups has ended; nil for none
	logs       []fetchplan.LogFacts // the source's, as last told
	peeks      int                  // questions for them that are under way, or about to be
	news       chan struct{}        // room for one: logs or peeks have changed
	called     chan struct{}        // room for one: the source has called back
	end        context.CancelFunc
}

// of is what was found for the role change that m is in; nil for nothing.
func (l *lookahead) of(m stored.Mirror) *ahead {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.found[m.Topic.ID]; a != nil && a.roleChange == m.Rec.RoleChange.ID {
		return a
	}
	return nil
}

// begin starts to keep results for a reversal. With peeks, it requests the source's logs now, to open the connections, and whenever the
// source calls back.
func (l *lookahead) begin(ctx context.Context, m stored.Mirror, peeks bool) {
	l.forget(m.Topic.ID) // an earlier reversal, if this one has followed without a pause
	ctx, end := context.WithCancel(ctx)
	a := &ahead{roleChange: m.Rec.RoleChange.ID, news: make(chan struct{}, 1), called: make(chan struct{}, 1), end: end}
	l.mu.Lock()
	l.found[m.Topic.ID] = a
	l.mu.Unlock()
	if !peeks {
		return
	}
	l.running.Go(func() {
		l.peek(ctx, m, a, make([]time.Duration, len(peeksAt)))
		for {
			select {
			case <-a.called:
				l.peek(ctx, m, a, peeksAt)
			case <-ctx.Done():
				return
			}
		}
	})
}

// forget ends the requests for a topic, and drops their results.
func (l *lookahead) forget(id kafka.TopicID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.found[id]; a != nil {
		a.end()
		delete(l.found, id)
	}
}

// searchGroups finds out which groups have offsets for the topic, while the source is being frozen. Only these are read again at the end.
func (l *lookahead) searchGroups(ctx context.Context, m stored.Mirror) {
	a := l.of(m)
	if a == nil {
		return
	}
	l.mu.Lock()
	busy := a.search != nil && !closed(a.search)
	if !busy {
		a.search = make(chan struct{})
	}
	done := a.search
	l.mu.Unlock()
	if busy {
		return
	}
	l.running.Go(func() {
		defer close(done)
		groups, err := l.other.link.FindGroups(ctx, m.Rec.SourceTopic)
		l.mu.Lock()
		defer l.mu.Unlock()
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
func (l *lookahead) finalOffsets(ctx context.Context, m stored.Mirror) []mirror.Problem {
	a := l.of(m)
	if a == nil {
		return l.other.link.SyncOffsets(ctx, m)
	}
	l.mu.Lock()
	search := a.search
	l.mu.Unlock()
	if search != nil {
		select {
		case <-search:
		case <-ctx.Done():
		}
	}
	return l.other.link.SyncGroups(ctx, m)
}

func (l *lookahead) groups(m stored.Mirror) (groups []string, known bool) {
	a := l.of(m)
	if a == nil {
		return nil, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return a.groups, a.known
}

// calledBack is called when the source has asked whether the reversal is active. It freezes the topic next.
func (l *lookahead) calledBack(m stored.Mirror) {
	if m.State != mirror.PendingSynchronize || m.Rec.RoleChange == nil || m.Rec.RoleChange.Ends != nil {
		return
	}
	if a := l.of(m); a != nil {
		wakeup.Send(a.called)
	}
}

// peek asks for the source's logs at several moments, and waits for the answers.
func (l *lookahead) peek(ctx context.Context, m stored.Mirror, a *ahead, at []time.Duration) {
	below := slices.Repeat([]kafka.Offset{math.MaxInt64}, int(m.Topic.Partitions))
	l.mu.Lock()
	a.peeks += len(at)
	l.mu.Unlock()
	var all sync.WaitGroup
	for _, after := range at {
		all.Go(func() {
			backoff.Sleep(ctx, after)
			var logs []fetchplan.LogFacts
			err := ctx.Err()
			if err == nil {
				logs, err = l.other.logs(ctx, m, len(below), below)
			}
			l.mu.Lock()
			a.peeks--
			if err == nil && (a.logs == nil || ended(logs) >= ended(a.logs)) {
				a.logs = logs
			}
			l.mu.Unlock()
			wakeup.Send(a.news)
		})
	}
	all.Wait()
}

// ended is how many offsets logs have together.
func ended(logs []fetchplan.LogFacts) (sum kafka.Offset) {
	for _, l := range logs {
		sum += l.End
	}
	return sum
}

// frozenLogs describes the source's logs up to the frozen ends. An earlier response with these ends is still valid, because a writable
// log is never truncated.
func (l *lookahead) frozenLogs(ctx context.Context, m stored.Mirror, ends []kafka.Offset) ([]fetchplan.LogFacts, error) {
	for a := l.of(m); a != nil; {
		l.mu.Lock()
		logs, peeks := a.logs, a.peeks
		l.mu.Unlock()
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
	return l.other.logs(ctx, m, len(ends), ends)
}

func endAt(logs []fetchplan.LogFacts, ends []kafka.Offset) bool {
	for p, l := range logs {
		if l.End != ends[p] {
			return false
		}
	}
	return true
}
