package position

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

// model is a partition that knows which records each group has read. Each step takes 3 s, which is more than aheadMs.
type model struct {
	*rand.Rand
	nowMs, clockMs int64 // clockMs is how wrong the producer is
	epoch          kafka.LeaderEpoch
	log            []record
	losses         []Loss
	lost, unseen   bool
	groups         [3]group
}

const beginMs = 1e9

type record struct {
	epoch      kafka.LeaderEpoch
	ms, seenMs int64
}

// The groups, by the epoch that they commit.
const (
	noEpoch = iota
	rightEpoch
	fixedEpoch
)

type group struct {
	Commit
	got map[int64]bool // by seenMs, which is unique
}

func (m *model) present() Log {
	var epochs []Epoch
	for i, r := range m.log {
		if i == 0 || r.epoch != m.log[i-1].epoch {
			epochs = append(epochs, Epoch{kafka.EpochStart{Epoch: r.epoch, Start: kafka.Offset(i)}, r.ms, r.seenMs})
		}
	}
	log := NewLog(m.losses, epochs)
	log.MirroredMs, log.SawFirstEpoch = beginMs, true
	return log
}

// next is where a group continues on Kafka.
func (m *model) next(kind int) int {
	g := m.groups[kind]
	at := min(int(g.Offset), len(m.log))
	if end := slices.IndexFunc(m.log, func(r record) bool { return r.epoch > g.Epoch }); kind == rightEpoch && end >= 0 {
		return min(at, end)
	}
	return at
}

func (m *model) consume(kind int) {
	g, from := &m.groups[kind], m.next(kind)
	to := min(from+1+m.IntN(3), len(m.log))
	if from == to {
		return
	}
	for _, r := range m.log[from:to] {
		g.got[r.seenMs] = true
	}
	g.Commit = g.Then(kafka.Offset(to), []kafka.LeaderEpoch{kafka.NoEpoch, m.log[to-1].epoch, 0}[kind], m.nowMs, m.nowMs)
}

// lose takes a log end, of which the mirror may have had only a part, or nothing.
func (m *model) lose() {
	cut := m.IntN(len(m.log))
	if mirrored := cut + m.IntN(len(m.log)-cut+1); mirrored > cut {
		m.losses = append(m.losses, Loss{Offset: kafka.Offset(cut), LastEpoch: m.log[mirrored-1].epoch, FromMs: m.nowMs, ToMs: m.nowMs + m.Int64N(20_000)})
	} else {
		m.unseen = true
	}
	m.log, m.lost = m.log[:cut], true
	m.epoch++
}

func newModel(seed uint64) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 93)), nowMs: beginMs}
	m.clockMs = []int64{0, 0, 3600_000, -3600_000}[m.IntN(4)]
	for kind := range m.groups {
		m.groups[kind].got = map[int64]bool{}
	}
	losses := m.IntN(3)
	for range 10 + m.IntN(50) {
		m.nowMs += 3000
		switch n := m.IntN(20); {
		case n < 8:
			m.log = append(m.log, record{m.epoch, m.nowMs + m.clockMs, m.nowMs})
		case n < 17:
			m.consume(m.IntN(len(m.groups)))
		case n < 18:
			m.epoch++
		case losses > 0 && len(m.log) > 0:
			losses--
			m.lose()
		}
	}
	return m
}

func TestNoGroupSkipsWhatItWouldGetOnKafka(t *testing.T) {
	var positions, repeats int
	for seed := range uint64(20_000) {
		m := newModel(seed)
		for kind, g := range m.groups {
			dated := m.IntN(4) > 0
			if !dated {
				g.Dates = Dates{}
			}
			r, there := m.present().Locate(g.Commit), m.next(kind)
			here := min(int(r.Sure), len(m.log))
			skips := here > there && slices.ContainsFunc(m.log[there:here], func(r record) bool { return !g.got[r.seenMs] })
			positions++
			switch {
			case r.Proven > r.Sure || r.Sure > r.Maybe || r.Maybe > g.Offset:
				t.Fatalf("seed %d: %+v gives %+v", seed, g.Commit, r)
			case !m.lost && r.Sure != g.Offset && kind != fixedEpoch && (kind == rightEpoch || m.clockMs <= 0):
				t.Fatalf("seed %d: without a loss, %+v gives %+v", seed, g.Commit, r)
			case skips:
				t.Fatalf("seed %d: %+v gives %+v in %+v, but Kafka continues at %d", seed, g.Commit, r, m.present(), there)
			case here < there && slices.ContainsFunc(m.log[here:there], func(r record) bool { return g.got[r.seenMs] }):
				repeats++
			}
		}
	}
	t.Logf("%d positions: %d repeat records", positions, repeats)
	if repeats*7 > positions { // a third of the groups always commits epoch 0, and those go back whenever they are in doubt
		t.Error("too many groups repeat records")
	}
}

func TestTheEvidenceOfACommit(t *testing.T) {
	const before, during, after = 10_000, 25_000, 40_000
	known := NewLog([]Loss{{Offset: 100, LastEpoch: 4, FromMs: 20_000, ToMs: 30_000}}, []Epoch{{kafka.EpochStart{Epoch: 6, Start: 100}, 21_000, 30_000}})
	unseen := Log{Epochs: known.Epochs}
	emptied := NewLog([]Loss{{LastEpoch: 4, ToMs: 30_000, Emptied: true}}, known.Epochs)
	at := func(epoch kafka.LeaderEpoch, moves ...int64) (c Commit) { // an offset and its time for each
		for i := 0; i < len(moves); i += 2 {
			c = c.Then(kafka.Offset(moves[i]), epoch, moves[i+1], moves[i+1])
		}
		return c
	}
	stale, doubted := exactly(100), Read{100, 100, 120}
	for name, c := range map[string]struct {
		log    Log
		commit Commit
		want   Read
	}{
		"it has stood there before":        {known, at(-1, 120, before, 120, after), stale},
		"a new epoch":                      {known, at(6, 120, before), exactly(120)},
		"an epoch that was never mirrored": {known, at(5, 120, during), doubted},
		"only a producer's time is older":  {known, at(-1, 110, before, 120, during), doubted},
		"it has moved since":               {known, at(-1, 110, before, 120, after), exactly(120)},
		"a late commit with an old epoch":  {known, at(4, 110, before, 120, after), doubted},
		"a fixed epoch reads on":           {known, at(0, 105, before, 110, after, 120, after), exactly(120)},
		"it has found the cut":             {known, at(-1, 110, before, 100, during, 120, during), exactly(120)},
		"an earlier reset to the cut":      {known, at(-1, 110, before, 100, before, 120, during), doubted},
		"an earlier judgement":             {known, Commit{Offset: 120, Epoch: -1, Synced: 110}, exactly(120)},
		"an old epoch alone":               {unseen, Commit{Offset: 120, Epoch: 4}, doubted},
		"epoch 0 ends in the mirror":       {unseen, Commit{Offset: 120}, doubted},
		"it had ended before the mirror":   {Log{Epochs: known.Epochs, MirroredMs: during}, Commit{Offset: 120}, Read{100, 120, 120}},
		"it was trusted before a restart":  {unseen, Commit{Offset: 120, Synced: 110}, Read{100, 120, 120}},
		"an old epoch and an old time":     {unseen, at(4, 120, before), doubted},
		"an old time alone":                {unseen, at(-1, 120, before), doubted},
		"below the loss of an emptied log": {emptied, at(4, 90, before), exactly(90)},
	} {
		if got := c.log.Locate(c.commit); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
	trail := []Commit{at(-1, 110, before), at(-1, 110, before, 120, during), at(-1, 120, during, 130, after)}
	if got := known.InLost(0, 115, trail); got != (Read{110, 110, 120}) {
		t.Errorf("of the lost records, it has read %+v", got)
	}
}
