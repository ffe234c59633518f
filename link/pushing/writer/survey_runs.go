package writer

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
)

// Under a read quota, a survey can take longer than a request may last, and the runner has other pushes to look after. So a survey runs by itself.
// Its call waits for it, but returns early if only throttled partitions are left. The caller then asks for those again, with the same
// Surveyed.Attempt, and gets the results of the survey that has gone on meanwhile.

const (
	// SurveyKept is how long a survey goes on, or its result is kept, while nobody asks for it.
	SurveyKept = 2 * time.Minute
	// throttlePoll is how often a call whose patience has ended looks for throttles.
	throttlePoll = 250 * time.Millisecond
)

type surveyID struct {
	partition kafka.PartitionID
	attempt   uint64
}

// partSurvey is the survey of one partition. surveys.mu guards the fields after cancel.
type partSurvey struct {
	leaders.Led
	id     surveyID
	ctx    context.Context
	cancel context.CancelFunc

	lane      *source.Contact // nil until it has a connection
	result    *SurveyResult   // nil until it has ended
	throttle  string          // the last quota that a call has found
	abandoned *time.Timer     // nil while a call waits for it
	// awaitsRetry says that its first try has failed. The second begins when all that have begun with it have had theirs, so it waits for their quota.
	awaitsRetry bool
	sharedQuota *string // the last quota that has throttled any of those
}

// newPartSurvey returns a survey that outlives ctx.
func newPartSurvey(ctx context.Context, part leaders.Led, id surveyID, sharedQuota *string) *partSurvey {
	s := &partSurvey{Led: part, id: id, sharedQuota: sharedQuota}
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return s
}

// surveys has those of a leader whose results nobody has taken yet.
type surveys struct {
	running sync.WaitGroup
	ends    signal // all surveys that have begun together have ended

	mu     sync.Mutex // guards the fields below
	parts  map[surveyID]*partSurvey
	closed bool
}

// join returns the survey of each partition. It calls run in a new goroutine for those that have not begun yet.
func (ss *surveys) join(ctx context.Context, led []leaders.Led, in SurveyAsked, run func(context.Context, []*partSurvey)) (all []*partSurvey) {
	var begun []*partSurvey
	sharedQuota := new(string)
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.parts == nil {
		ss.parts = map[surveyID]*partSurvey{}
	}
	for _, part := range led {
		topic := in.Topics[part.ID.Topic]
		ss.dropLocked(ss.parts[surveyID{part.ID, topic.Replaces}])
		id := surveyID{part.ID, cmp.Or(topic.Attempt, rand.Uint64())}
		s := ss.parts[id]
		if s == nil {
			s = newPartSurvey(ctx, part, id, sharedQuota)
			ss.parts[id] = s
			begun = append(begun, s)
		} else if s.abandoned != nil {
			s.abandoned.Stop()
			s.abandoned = nil
		}
		all = append(all, s)
	}
	if ss.closed {
		for _, s := range begun {
			ss.dropLocked(s)
		}
	} else if len(begun) > 0 {
		ss.start(ctx, begun, run)
	}
	return all
}

// start runs surveys together. They share their connections, so these close only when all of them were dropped.
func (ss *surveys) start(ctx context.Context, list []*partSurvey, run func(context.Context, []*partSurvey)) {
	shared, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ss.running.Go(func() {
		defer cancel()
		for _, s := range list {
			<-s.ctx.Done()
		}
	})
	ss.running.Go(func() {
		run(shared, list)
		ss.ends.send()
	})
}

func (ss *surveys) noteSeated(s *partSurvey, lane *source.Contact) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s.lane = lane
}

func (ss *surveys) noteAwaitsRetry(s *partSurvey, awaits bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s.awaitsRetry = awaits
}

func (ss *surveys) noteEnded(s *partSurvey, result SurveyResult) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s.result = &result
}

// await waits until the surveys have ended. After patience, it no longer waits for those that a quota throttles, unless patience is 0.
func (ss *surveys) await(ctx context.Context, list []*partSurvey, patience time.Duration) error {
	poll := time.NewTimer(patience)
	defer poll.Stop()
	if patience == 0 {
		poll.Stop()
	}
	for isPatient := true; ; {
		nextEnd := ss.ends.next()
		list = ss.awaited(list, isPatient)
		if len(list) == 0 {
			return nil
		}
		select {
		case <-nextEnd:
		case <-poll.C:
			isPatient = false
			poll.Reset(throttlePoll)
		case <-list[0].ctx.Done():
			return kafka.Errorf(kafka.FencedStateEpoch, "it was canceled")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaited returns the list from the first survey on that a call must still wait for.
func (ss *surveys) awaited(list []*partSurvey, isPatient bool) []*partSurvey {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range list {
		s.throttle = cmp.Or(s.lane.RecentQuota(), s.throttle)
		*s.sharedQuota = cmp.Or(s.throttle, *s.sharedQuota)
	}
	first := slices.IndexFunc(list, func(s *partSurvey) bool {
		if s.awaitsRetry {
			s.throttle = *s.sharedQuota
		}
		return s.result == nil && (isPatient || s.throttle == "")
	})
	if first < 0 {
		return nil
	}
	return list[first:]
}

// take returns the results, and forgets the surveys that have one. The others go on and name their quota, unless the wait for them has failed.
func (ss *surveys) take(list []*partSurvey, failure error) []SurveyResult {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	results := make([]SurveyResult, len(list))
	for i, s := range list {
		switch {
		case s.result != nil:
			results[i] = *s.result
			ss.dropLocked(s)
		case failure != nil:
			results[i].Problem = errcode.Problem(fmt.Errorf("wait for the comparison: %w", failure))
			ss.dropLocked(s)
		default:
			results[i].Throttle = s.throttle
			if s.abandoned == nil {
				s.abandoned = time.AfterFunc(SurveyKept, func() { ss.drop(s) })
			}
		}
	}
	return results
}

func (ss *surveys) drop(s *partSurvey) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.dropLocked(s)
}

// dropLocked ends a survey and forgets it. It does nothing for nil.
func (ss *surveys) dropLocked(s *partSurvey) {
	if s == nil || ss.parts[s.id] != s {
		return
	}
	s.cancel()
	if s.abandoned != nil {
		s.abandoned.Stop()
	}
	delete(ss.parts, s.id)
}

// stop ends all surveys, and allows no more.
func (ss *surveys) stop() {
	ss.mu.Lock()
	ss.closed = true
	for _, s := range ss.parts {
		ss.dropLocked(s)
	}
	ss.mu.Unlock()
	ss.running.Wait()
}
