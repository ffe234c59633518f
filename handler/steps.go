package handler

import (
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// stepsAtOnce limits how many topics or partitions of one request are changed at the same time.
const stepsAtOnce = 64

// steps runs the independent changes of one request. In a bucket, each waits for an upload, so they run at the same time and share it.
// On a disk, they run in order.
type steps struct {
	call    *call
	inOrder bool
	running errgroup.Group

	mu      sync.Mutex // guards the following fields
	resting time.Duration
	failure any // a panic
}

func (c *call) steps() *steps {
	s := &steps{call: c, inOrder: !c.CommitFirst}
	s.running.SetLimit(stepsAtOnce)
	return s
}

// do starts a step, which must use only the call that it gets.
func (s *steps) do(step func(*call)) {
	if s.inOrder {
		step(s.call)
		return
	}
	own := *s.call
	s.running.Go(func() error {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.resting = max(s.resting, own.resting)
			if r := recover(); r != nil {
				s.failure = r
			}
		}()
		step(&own)
		return nil
	})
}

// wait returns when all steps are done. A panic continues in the caller, where it only closes the connection.
func (s *steps) wait() {
	_ = s.running.Wait() // the errors are in the response
	s.call.resting = max(s.call.resting, s.resting)
	if s.failure != nil {
		panic(s.failure)
	}
}

// nextOf extends a list by one element, and returns it. The list must have the capacity, so that running steps keep their elements.
func nextOf[T any](list *[]T) *T {
	*list = (*list)[:len(*list)+1]
	return &(*list)[len(*list)-1]
}
