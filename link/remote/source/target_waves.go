package source

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

const (
	// wavesBytes is the memory for records that the partitions of one Run share. Those that have begun may use overdraft times as much, because
	// a batch cannot be read in parts.
	wavesBytes, overdraft = 32 << 20, 3
	// A partition's share of that is between these sizes.
	shareLeast, shareMost = 4 << 10, 8 << 20
	// fetchBytes is how much one fetch reads for all its partitions.
	fetchBytes = 4 << 20
	// waveMarkers is how many markers a wave has, unless that leaves a partition fewer than markersLeast. Each costs Kafka one append.
	waveMarkers, markersLeast = 4096, 8
	// Kafka serves one request of a connection at a time. So a broker gets up to lanesMax of them.
	lanesMax = 4
	// workers is how many partitions of a lane compute or wait for this cluster at the same time. Each can exceed the memory by one batch, whose
	// size is known only after it was read.
	workers = 8
	// lookupsAtOnce is how many topics are looked up at the same time. They share a request.
	lookupsAtOnce = topicsAsked
)

// Waves runs the code of many partitions so that they share their round trips. Each runs as a coroutine until it needs a response. When all
// partitions on a connection wait, their requests go out together: that is a wave.
type Waves struct {
	// InOrder runs one partition at a time.
	InOrder bool
	// AloneFor is how long one goroutine runs the partitions of a step before others help it. Starting those takes longer than a few small steps.
	AloneFor time.Duration
	// SeatsEach is how many partitions of a broker share a connection before they get another; 0 for 1.
	SeatsEach int
	// Beside is how many other runs share the memory and FetchMax with this one.
	Beside int
	// OtherBrokers is for a caller that gives each broker runs of its own. It is for how many other brokers they are under way, with the same sharing.
	OtherBrokers int
	// Landed may be nil. It tells the end of each batch as soon as the broker has confirmed it, because a quota can stretch a wave over minutes.
	Landed func(i int, end kafka.Offset)
	// Seated may be nil. It tells which connection a partition gets, before that is opened.
	Seated func(i int, c *Contact)
	// PatientUntil is for a caller that others wait for. A request fails if a quota would delay it beyond this time. Zero: it waits.
	PatientUntil time.Time
	// Over reports whether partitions that still wait for memory should give up. nil: never.
	Over func() bool
	// FetchMax is how many bytes all connections fetch at a time, unless single batches are larger; no limit if 0. Fetched may be nil. It gets the
	// size of each response, and the connection waits until it returns.
	FetchMax int
	Fetched  func(bytes int)
}

// Open is Target.Partition for code that Waves runs. That may call it once, and need not close the result.
type Open func(on Brokers, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (Partition, error)

// Run calls do with each number below n. Lower numbers get memory first.
func (w Waves) Run(ctx context.Context, n int, do func(i int, open Open)) {
	seats := make([]*seat, n)
	for i := range seats {
		seats[i] = newSeat(func(open Open) { do(i, open) })
		if w.Landed != nil {
			seats[i].onLanded = func(end kafka.Offset) { w.Landed(i, end) }
		}
	}
	opened := w.advance(seats)
	lanes := w.lanes(ctx, opened)
	for i, s := range seats {
		if s.lane != nil && w.Seated != nil {
			w.Seated(i, s.lane.contact)
		}
	}
	w.advance(slices.DeleteFunc(opened, func(s *seat) bool { return s.err == nil }))
	w.each(len(lanes), len(lanes), 0, func(i int) { w.serve(ctx, lanes[i]) })
}

func newSeat(do func(Open)) *seat {
	s := &seat{}
	// Each coroutine runs to its end, because errors are results too. So none needs to be stopped.
	next, _ := iter.Pull(func(yield func(struct{}) bool) {
		s.wait = func() { yield(struct{}{}) }
		do(func(on Brokers, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (Partition, error) {
			s.place = place{on, tp, id, refresh}
			s.wait()
			if s.err != nil {
				return nil, s.err
			}
			return s, nil
		})
	})
	s.next = func() bool {
		_, waits := next()
		return waits
	}
	return s
}

// each calls do with each number below n, for some at a time. It begins with one at a time, unless aloneFor is 0.
func (w Waves) each(n, atOnce int, aloneFor time.Duration, do func(int)) {
	var taken atomic.Int64
	work := func() {
		for i := taken.Add(1); i <= int64(n); i = taken.Add(1) {
			do(int(i - 1))
		}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	help := func() {
		for range min(n, atOnce) - 1 {
			wg.Go(work)
		}
	}
	switch {
	case n <= 1 || w.InOrder:
	case aloneFor == 0:
		help()
	default:
		wg.Add(1)
		timer := time.AfterFunc(aloneFor, func() {
			defer wg.Done()
			help()
		})
		defer func() {
			if timer.Stop() {
				wg.Done()
			}
		}()
	}
	work()
}

// advance lets partitions run until they wait, and returns those that have not ended.
func (w Waves) advance(seats []*seat) []*seat {
	waiting := make([]*seat, len(seats))
	w.each(len(seats), workers, w.AloneFor, func(i int) {
		if s := seats[i]; s.next() {
			waiting[i] = s
		} else if s.lane != nil {
			s.leave()
		}
	})
	return slices.DeleteFunc(waiting, func(s *seat) bool { return s == nil })
}

// grouped returns the items with the same key, in the order of their first ones.
func grouped[T any, K comparable](items []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		if _, is := index[k]; !is {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// brokerOf names a broker of a target.
type brokerOf struct {
	on Brokers
	id int32
}

// locate returns the leader of each partition, or sets its error.
func (w Waves) locate(ctx context.Context, seats []*seat) map[*seat]brokerOf {
	topics := grouped(seats, func(s *seat) place { return place{on: s.on, tp: kafka.TopicPartition{Topic: s.tp.Topic}, id: s.id} })
	found, errs := make([]fetcher.Leaders, len(topics)), make([]error, len(topics))
	w.each(len(topics), lookupsAtOnce, w.AloneFor, func(i int) {
		all := topics[i][0].place
		for _, s := range topics[i] {
			all.tp.Partition, all.refresh = max(all.tp.Partition, s.tp.Partition), all.refresh || s.refresh
		}
		found[i], errs[i] = all.lookUp(ctx)
	})
	leaders := map[*seat]brokerOf{}
	for i, topic := range topics {
		for _, s := range topic {
			id, err := s.leaderIn(found[i], errs[i])
			leaders[s], s.err = brokerOf{s.on, id}, err
		}
	}
	return leaders
}

func (w Waves) lanes(ctx context.Context, seats []*seat) (all []*lane) {
	leaders := w.locate(ctx, seats)
	seats = slices.DeleteFunc(slices.Clone(seats), func(s *seat) bool { return s.err != nil })
	for _, led := range grouped(seats, func(s *seat) brokerOf { return leaders[s] }) {
		n := min((len(led)-1)/max(w.SeatsEach, 1)+1, lanesMax)
		if w.InOrder {
			n = 1
		}
		for first := range n {
			to := leaders[led[0]]
			l := &lane{to: to, contact: &Contact{Broker: to.id}, over: w.Over, patientUntil: w.PatientUntil}
			for i := first; i < len(led); i += n {
				led[i].lane, l.seats = l, append(l.seats, led[i])
			}
			all = append(all, l)
		}
	}
	for _, l := range all {
		alike := len(all) * (w.OtherBrokers + 1)
		shares := alike * (w.Beside + 1)
		l.budget = wavesBytes / shares
		l.fetchMax = (w.FetchMax + shares - 1) / shares
		l.others = alike - 1
	}
	return all
}

// lane is a connection to a broker, and the partitions that use it. Lanes do not wait for each other.
type lane struct {
	to           brokerOf
	broker       Exchanger
	seats        []*seat // that have not ended. It changes only while they wait
	contact      *Contact
	over         func() bool
	patientUntil time.Time
	budget       int          // in bytes
	used         atomic.Int64 // of the budget

	fetchMax int           // in bytes, for one wave; 0 for no limit
	others   int           // lanes of its run, and of those for other brokers
	waited   time.Duration // for Partition.Waited
}

// share leaves room for a page of records, and for as much on its way.
func (l *lane) share() int {
	all := l.budget / 2
	if limit := l.contact.writeLimit(); limit > 0 {
		all = min(all, limit)
	}
	return min(max(all/len(l.seats), shareLeast), shareMost)
}

func (w Waves) serve(ctx context.Context, l *lane) {
	l.contact.expect(0)
	broker, err := l.to.on.Broker(ctx, l.to.id)
	l.contact.rest()
	if err == nil {
		defer broker.Close()
	}
	for _, s := range l.seats {
		s.err = err
	}
	l.broker = broker
	for l.seats = w.advance(l.seats); len(l.seats) > 0; l.seats = w.advance(l.seats) {
		fetched := l.wave()
		if fetched > 0 && w.Fetched != nil {
			w.Fetched(fetched)
		}
	}
}

// wave returns how many bytes of records it has fetched.
func (l *lane) wave() (fetched int) {
	var calls []*Call
	patientUntil := l.patientUntil
	for _, s := range l.seats {
		if s.patientUntil.After(patientUntil) {
			patientUntil = s.patientUntil
		}
	}
	for _, s := range l.seats {
		if s.call.Step != NoStep || len(s.call.Batches) > 0 {
			s.call.Partition, s.call.Landings = s.tp, make([]Landing, len(s.call.Batches))
			s.call.guard = s.guard
			s.call.onLanded = s.onLanded
			s.call.patientUntil = patientUntil
			s.call.contact = l.contact
			calls = append(calls, &s.call)
		}
	}
	if len(calls) > 0 {
		began := time.Now()
		l.broker.Exchange(calls)
		l.noteTime(calls, time.Since(began))
	}
	for _, s := range l.seats {
		fetched += len(s.call.Read)
		s.take()
	}
	return fetched
}

// noteTime leaves out waves with fetches. Their time is that of the bytes, and fewer batches would not shorten it.
func (l *lane) noteTime(calls []*Call, took time.Duration) {
	appends := 0
	for _, c := range calls {
		if c.Step == FetchRecords {
			return
		}
		appends += len(c.Batches) + c.Done + min(len(c.Markers), 1)
	}
	if appends > 0 {
		l.waited = took / time.Duration(appends*(l.others+1))
	}
}
