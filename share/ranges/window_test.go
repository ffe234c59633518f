package ranges

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

// job is an offset in the model.
type job struct {
	real       bool // the log has a record for the group there
	state      State
	deliveries int16
	holder     string
	until      time.Time
	passed     bool // it was archived without a delivery, since the last restart
}

// model keeps every offset on its own. It does not choose what a fetch gets, but checks that the choice is allowed.
type model struct {
	*testing.T
	rand   *rand.Rand
	w      *Window
	limits Limits
	log    []Batch
	jobs   []job
	floor  kafka.Offset // the log start
	now    time.Time
}

func newModel(t *testing.T, r *rand.Rand) *model {
	m := &model{T: t, rand: r, limits: Limits{int16(2 + r.IntN(7)), int64(1 + r.IntN(60))}, now: time.Unix(0, 0)}
	m.w = NewWindow(Snapshot{}, m.limits)
	for range 60 {
		if r.IntN(8) == 0 {
			m.jobs = append(m.jobs, make([]job, r.IntN(100))...)
		}
		b := Batch{First: kafka.Offset(len(m.jobs)), Void: r.IntN(6) == 0}
		m.jobs = append(m.jobs, slices.Repeat([]job{{real: !b.Void}}, 1+r.IntN(12))...)
		b.Last = kafka.Offset(len(m.jobs) - 1)
		m.log = append(m.log, b)
	}
	return m
}

func (m *model) start() kafka.Offset {
	at := m.floor
	for int(at) < len(m.jobs) && m.jobs[at].state.Finished() {
		at++
	}
	return at
}

// depth counts the offsets of the window below one.
func (m *model) depth(at kafka.Offset) (n int64) {
	for _, j := range m.jobs[m.start():at] {
		if !j.passed {
			n++
		}
	}
	return n
}

func (m *model) fetch(member string) int64 {
	take := &Take{Member: member, Until: m.now.Add(30 * time.Second), Records: 1 + m.rand.Int64N(30), Exact: m.rand.IntN(2) == 0, Portion: m.rand.Int64N(9)}
	most, exact := take.Records, take.Exact
	var ok bool
	take.From, ok = m.w.Next(0)
	for _, b := range m.log {
		if !ok || take.Done || b.Last < take.From {
			continue
		}
		for at := max(take.From, m.start()); at <= b.Last; at++ {
			if j := &m.jobs[at]; !j.real && j.state == Available {
				j.state, j.passed = Archived, true
			}
		}
		m.w.Offer(take, b)
	}
	var count int64
	for _, r := range take.Acquired {
		for at := r.First; at <= r.Last; at++ {
			j := &m.jobs[at]
			if !j.real || j.state != Available || at < m.floor || r.Deliveries != j.deliveries+1 {
				m.Fatalf("offset %d is delivered in %+v, but it is %+v", at, r, *j)
			}
			if over := m.depth(at) - m.limits.Records; j.deliveries == 0 && (over >= 12 || exact && over >= 0) {
				m.Fatalf("offset %d is %d beyond the window", at, over)
			}
			if r.Deliveries == m.limits.Deliveries && r.Deliveries > 2 && take.Count > 1 {
				m.Fatalf("the last attempt of offset %d is not alone: %+v", at, take.Acquired)
			}
			*j = job{true, Acquired, r.Deliveries, member, take.Until, false}
			count++
		}
	}
	if count != take.Count || exact && count > most || count >= most+12 {
		m.Fatalf("%d offsets, counted as %d, for a fetch of %d", count, take.Count, most)
	}
	return count
}

func (m *model) release(j *job) {
	j.state, j.holder = Available, ""
	if j.deliveries >= m.limits.Deliveries {
		j.state = Archived
	}
}

// acknowledge gives verdicts on some of the member's offsets, and sometimes on one that it does not have.
func (m *model) acknowledge(member string, verdict func() Verdict, mistakes bool) {
	var acks []Ack
	valid, start, until := true, m.start(), m.now.Add(30*time.Second)
	for i, j := range m.jobs {
		at, has := kafka.Offset(i), j.state == Acquired && j.holder == member
		if mistakes && (has && m.rand.IntN(4) == 0 || !has && (!j.real || m.rand.IntN(4000) > 0)) || !mistakes && !has {
			continue
		}
		valid = valid && (has || at < start)
		if v, n := verdict(), len(acks)-1; n >= 0 && acks[n].Last+1 == at && acks[n].Verdict == v {
			acks[n].Last = at
		} else {
			acks = append(acks, Ack{at, at, v})
		}
	}
	if err := m.w.Acknowledge(member, acks, until); (err == nil) != valid {
		m.Fatalf("%v: %v, but valid is %v", acks, err, valid)
	}
	for _, a := range acks {
		for at := max(a.First, start); at <= a.Last && valid; at++ {
			switch j := &m.jobs[at]; a.Verdict {
			case Accept:
				j.state = Acknowledged
			case Gap, Reject:
				j.state = Archived
			case Release:
				m.release(j)
			case Renew:
				j.until = until
			}
		}
	}
}

func (m *model) takeBack(matches func(job) bool) {
	for i := range m.jobs {
		if j := &m.jobs[i]; j.state == Acquired && matches(*j) {
			m.release(j)
		}
	}
}

// restart goes through the stored form, and forgets everything from end on.
func (m *model) restart(end kafka.Offset) {
	stored := Record{Snapshot: m.w.Snapshot().Cut(end)}
	read, known, err := ParseRecord(stored.Encode(0))
	if err != nil || !known || !read.Snapshot.Equal(stored.Snapshot) {
		m.Fatalf("%+v is read as %+v: %v", stored, read, err)
	}
	m.w = NewWindow(read.Snapshot, m.limits)
	for i := range m.jobs {
		j := &m.jobs[i]
		j.passed = false
		if kafka.Offset(i) >= end {
			*j = job{real: j.real}
		} else if j.state == Acquired {
			j.state, j.deliveries = Available, j.deliveries-1
		}
	}
}

func (m *model) step() {
	member := string(rune('a' + m.rand.IntN(3)))
	switch n := m.rand.IntN(100); {
	case n < 45:
		m.fetch(member)
	case n < 85:
		usual := Verdict(1 + m.rand.IntN(2))
		m.acknowledge(member, func() Verdict {
			if m.rand.IntN(5) > 0 {
				return usual
			}
			return Verdict(m.rand.IntN(5))
		}, true)
	case n < 93:
		m.now = m.now.Add(time.Duration(m.rand.IntN(25)) * time.Second)
		m.w.Expire(m.now)
		m.takeBack(func(j job) bool { return !j.until.After(m.now) })
	case n < 96:
		m.w.Leave(member)
		m.takeBack(func(j job) bool { return j.holder == member })
	case n < 98:
		m.restart(endless)
	case n < 99:
		m.restart(max(m.floor, m.start()-20+kafka.Offset(m.rand.IntN(60))))
	default:
		m.floor = min(m.floor+kafka.Offset(m.rand.IntN(100)), kafka.Offset(len(m.jobs)))
		m.w.Follow(m.floor)
	}
}

func (m *model) compare() {
	want, locked := Snapshot{Start: m.start()}, int64(0)
	for at := want.Start; int(at) < len(m.jobs); at++ {
		r := Range{at, at, m.jobs[at].state, m.jobs[at].deliveries}
		if r.State == Acquired {
			r.State, r.Deliveries = Available, r.Deliveries-1
			locked++
		}
		want.Ranges = appendRange(want.Ranges, r)
	}
	if n, _ := m.w.Locked(); !m.w.Snapshot().Equal(want) || n != locked {
		m.Fatalf("the window has %d locks and %+v, the model %d and %+v", n, m.w.Snapshot(), locked, want)
	}
}

func TestWindowAgreesWithAModelOfEachRecord(t *testing.T) {
	r := rand.New(rand.NewPCG(tier.Seed(t), 0))
	for range tier.Rounds(t, "HAWSER_WINDOWS", 200, 20_000) {
		m := newModel(t, r)
		for range 200 {
			w, changes, before := m.w, m.w.Changes, m.w.Snapshot()
			m.step()
			m.compare()
			if w == m.w && w.Changes == changes && !w.Snapshot().Equal(before) {
				t.Fatalf("%+v became %+v, which would not be stored", before, w.Snapshot())
			}
		}
		// A healthy member finishes everything.
		m.restart(endless)
		for range m.jobs {
			if m.fetch("z") == 0 {
				break
			}
			m.acknowledge("z", func() Verdict { return Accept }, false)
		}
		m.compare()
		if int(m.w.Start()) != len(m.jobs) {
			t.Fatalf("delivery stops at offset %d of %d: %+v", m.w.Start(), len(m.jobs), m.w.Snapshot())
		}
	}
}

func TestRecordThatKillsItsConsumerIsArchivedAlone(t *testing.T) {
	const poison = 77
	w := NewWindow(Snapshot{}, Limits{5, 2000})
	for w.Start() < 500 {
		take := &Take{Member: "a", Records: 500}
		take.From, _ = w.Next(0)
		w.Offer(take, Batch{First: 0, Last: 499})
		var acks []Ack
		for _, r := range take.Acquired {
			acks = append(acks, Ack{r.First, r.Last, Accept})
		}
		if slices.ContainsFunc(acks, func(a Ack) bool { return a.First <= poison && poison <= a.Last }) {
			w.Leave("a")
		} else if err := w.Acknowledge("a", acks, time.Time{}); err != nil || len(acks) == 0 {
			t.Fatal(acks, err)
		}
	}
	if w.Counts.Accepted != 499 || w.Counts.Exhausted != 1 {
		t.Errorf("%+v", w.Counts)
	}
}

func TestGapDoesNotFillTheWindow(t *testing.T) {
	w, take := NewWindow(Snapshot{}, Limits{5, 100}), &Take{Member: "a", Records: 500}
	for _, first := range []kafka.Offset{0, 1_000_000, 1_000_040, 1_000_080} {
		w.Offer(take, Batch{First: first, Last: first + 39})
	}
	if want := []Range{{0, 39, Acquired, 1}, {1_000_000, 1_000_079, Acquired, 1}}; !slices.Equal(take.Acquired, want) {
		t.Errorf("acquired %+v", take.Acquired)
	}
	s := w.Snapshot().Cut(1_000_120)
	if lag := int64(1_000_120-s.Start) - s.Finished(); lag != 160 {
		t.Errorf("lag %d", lag)
	}
}

func TestMergeKeepsTheHigherCountThenTheHigherState(t *testing.T) {
	r := rand.New(rand.NewPCG(tier.Seed(t), 0))
	for range 2000 {
		replay, each, start := Replay{}, map[kafka.Offset]Range{}, kafka.NoOffset
		replay.Apply(Record{Snapshot: Snapshot{Start: start}})
		for range 1 + r.IntN(4) {
			delta := Snapshot{Start: kafka.Offset(r.IntN(12) - 1)}
			start = max(start, delta.Start)
			for range r.IntN(5) {
				first := kafka.Offset(r.IntN(40))
				one := Range{first, first + kafka.Offset(r.IntN(15)), State(2 * r.IntN(3)), int16(1 + r.IntN(3))}
				delta.Ranges = append(delta.Ranges, one)
				for at := one.First; at <= one.Last; at++ {
					if had := each[at]; one.Deliveries > had.Deliveries || one.Deliveries == had.Deliveries && one.State > had.State {
						each[at] = Range{at, at, one.State, one.Deliveries}
					}
				}
			}
			replay.Apply(Record{Delta: true, Snapshot: delta})
		}
		want := Snapshot{Start: kafka.NoOffset}
		for _, at := range slices.Sorted(maps.Keys(each)) {
			want.Ranges = appendRange(want.Ranges, each[at])
		}
		if got := replay[Key{}]; !got.Equal(want.From(start)) {
			t.Fatalf("merged %+v, want %+v", got, want.From(start))
		}
	}
}

func FuzzParseRecord(f *testing.F) {
	seed := Record{Key: Key{Group: "g"}, Snapshot: Snapshot{3, []Range{{5, 9, Acknowledged, 1}}}, Truncations: 2, Assigned: true}
	key, value := seed.Encode(0)
	f.Add(key, value)
	f.Add(key, value[:len(value)-4])
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r, known, _ := ParseRecord(key, value)
		if !known || r.Deleted {
			return
		}
		NewWindow(r.Snapshot, Limits{5, 2000}).Next(0)
		again, _, err := ParseRecord(r.Encode(0))
		if err != nil || again.Key != r.Key || !again.Snapshot.Equal(r.Snapshot) || again.Truncations != r.Truncations || again.Assigned != r.Assigned {
			t.Errorf("%+v is read again as %+v: %v", r, again, err)
		}
	})
}
