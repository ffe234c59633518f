package object_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

const (
	modelBrokers    = 3
	modelPartitions = 5
	deleteDelay     = time.Minute
)

// model is a cluster in one goroutine: brokers with journals in one bucket, and the partitions' entries in the metadata. Brokers are killed,
// paused and thought to be gone, take over from each other and give partitions away. Whatever happens, the journal of the life that an
// entry names must have all that was settled.
type model struct {
	*testing.T
	rng     *rand.Rand
	cloud   *storetest.Cloud
	now     int64 // revision of the metadata
	names   int
	brokers [modelBrokers]*node
	entries [modelPartitions]entry
	// states are the legal contents of a partition's file: the last settled one, and all later ones.
	states [modelPartitions][]string
	// uploaded are those after a loss of etcd: the last one that was settled in the bucket, and all later ones.
	uploaded [modelPartitions][]string
	fast     bool // some changes are acknowledged from notes
	// fastBucket is set if most notes are above the budget. Broker 0 has no setting for it, and uses the bucket of the store.
	fastBucket *storetest.Cloud
	acting     *node
	killIn     int            // requests until the acting broker is killed
	seen       map[string]int // event counts over all seeds
	log        []string
	// backup is an earlier state of etcd. settled counts the changes that each broker has settled since.
	backup  *storetest.Cloud
	settled [modelBrokers]int
}

// entry is a partition's entry in the metadata: who has its files.
type entry struct {
	node    int
	life    layout.Life
	target  int // -1 for none
	given   string
	version int64 // changes whenever the entry does
}

// node is a broker. It uses its old view of the metadata until it reads it again.
type node struct {
	id         int
	st         *object.Store
	life       layout.Life
	registered bool
	serves     map[int]bool // partitions that it writes to
	uploads    []func()     // of notes, which later ones overtake
	adopting   bool
	busy       bool // with something during which others act
}

func (n *node) stream() string { return fmt.Sprint(n.id) }

// tick is the next revision.
func (m *model) tick() int64 { m.now++; return m.now }

func (m *model) logf(format string, args ...any) { m.log = append(m.log, fmt.Sprintf(format, args...)) }

func (m *model) count(what string, happened bool) {
	if happened {
		m.seen[what]++
	}
}

func (m *model) fail(format string, args ...any) {
	m.Helper()
	for _, line := range m.log[max(0, len(m.log)-60):] {
		m.Log(line)
	}
	m.Fatalf(format, args...)
}

// fault decides about a request of the acting broker.
func (m *model) fault(op, key string) (fault storetest.Fault) {
	if op == "get" && strings.HasPrefix(key, layout.NotePrefix) {
		return storetest.NoFault // these are read in parallel, in an order that no seed determines
	}
	defer func() {
		m.count("late commit", op == "append" && fault == storetest.Late)
		m.count("repeated commit", op == "append" && fault == storetest.AnswerLost)
		m.count("late note", op == "note" && fault == storetest.Late)
		m.count("uploaded notes", op == "finish")
		m.count("merged", op == "put" && strings.HasPrefix(key, "run/"))
		m.count("note in a bucket", op == "put" && strings.HasPrefix(key, layout.NotePrefix))
		m.count("deleted", op == "delete")
	}()
	if (op == "references" || op == "list") && m.acting != nil && !m.acting.busy && m.rng.IntN(2) == 0 {
		m.meanwhile(1 + m.rng.IntN(6))
	}
	m.killIn--
	if m.killIn == 0 && m.acting != nil && m.acting.st != nil {
		m.logf("  broker %d is killed on the way", m.acting.id)
		m.acting.st.Kill()
		m.acting.registered = false
		return []storetest.Fault{storetest.Refused, storetest.AnswerLost, storetest.Late}[m.rng.IntN(3)]
	}
	switch m.rng.IntN(40) {
	case 0:
		return storetest.Refused
	case 1:
		return storetest.AnswerLost
	case 2:
		return storetest.Late
	}
	return storetest.NoFault
}

func (m *model) config(stream string, life layout.Life) object.Config {
	return object.Config{Stream: stream, Life: life, Interval: time.Millisecond, CacheDir: m.TempDir(), DeleteDelay: deleteDelay,
		FastAcks: m.fast, Fast: m.fastBuckets()}
}

func (m *model) fastBuckets() object.FastBuckets {
	return object.FastBuckets{Connect: func(string) (object.FastBucket, error) { return m.fastBucket, nil }}
}

func (m *model) name() string { m.names++; return fmt.Sprintf("%06d", m.names) }

// start begins a new life of a broker that is not registered.
func (m *model) start(n *node) {
	n.life, n.registered, n.serves = layout.Life(m.tick()), true, map[int]bool{}
	cfg := m.config(n.stream(), n.life)
	if m.fastBucket != nil && n.id > 0 {
		cfg.Fast.URL = "fast"
	}
	st, err := object.OpenSteps(m.Context(), cfg, m.cloud, archive.Copied(m.cloud, m.cloud), m.name)
	m.logf("broker %d begins life %d: %v", n.id, n.life, err)
	if err != nil {
		n.st, n.registered = nil, false
		return
	}
	n.st = st
	if m.fast {
		st.SetNoteRate(1 << 20)
	}
	if m.fastBucket != nil {
		st.SetNoteRate(100)
		st.ProbeFastBucket(m.Context())
	}
}

// overlap makes a change too large for the budget. It may start a note and leave it on its way, and may finish an earlier one.
func (m *model) overlap(n *node, dir store.Dir) {
	if m.rng.IntN(4) > 0 {
		_ = errors.Join(dir.WriteAtomic("padding", make([]byte, 20<<10)), dir.Remove("padding")) // a failed store fails the next step too
	}
	if m.rng.IntN(3) == 0 {
		dir.(store.Quick).Expedite()
		n.st.WriteNote()
		if upload := n.st.TakeNote(); upload != nil {
			n.uploads = append(n.uploads, upload)
		}
	}
	if len(n.uploads) > 0 && m.rng.IntN(3) == 0 {
		i := m.rng.IntN(len(n.uploads))
		n.uploads[i]()
		n.uploads = slices.Delete(n.uploads, i, i+1)
	}
}

// usable reports whether a broker can act.
func (n *node) usable() bool { return n.st != nil && n.st.Alive() }

// claim gives a broker the partitions of its earlier life, except those that others have taken.
func (m *model) claim(n *node) {
	ids, err := n.st.Partitions()
	if err != nil {
		m.fail("list partitions: %v", err)
	}
	var lost []kafka.PartitionID
	for _, id := range ids {
		p := int(id.Partition)
		if m.entries[p].node != n.id {
			lost = append(lost, id)
		}
	}
	for p := range m.entries {
		if e := &m.entries[p]; e.node == n.id && e.life < n.life && n.registered {
			*e = entry{n.id, n.life, -1, "", m.tick()}
			m.settleOn(n, p, "claims")
		}
	}
	if len(lost) > 0 {
		m.logf("broker %d drops %v: %v", n.id, lost, n.st.Drop(m.Context(), lost))
	}
}

// settleOn checks the content that the new owner of a partition finds, and continues from it.
func (m *model) settleOn(n *node, p int, how string) {
	m.Helper()
	got := m.read(n.st, p)
	m.logf("broker %d %s partition %d: %q", n.id, how, p, got)
	if !slices.Contains(m.states[p], got) {
		m.fail("partition %d holds %q at broker %d, which %s it; it may hold %q", p, got, n.id, how, m.states[p])
	}
	m.states[p] = []string{got}
	if how != "takes back" { // which waits for no upload
		m.uploaded[p] = []string{got}
	}
	n.serves[p] = true
}

// read reads a partition's file.
func (m *model) read(st *object.Store, p int) string {
	m.Helper()
	content, err := m.tryRead(st, p)
	if err != nil {
		m.fail("read partition %d: %v", p, err)
	}
	return content
}

func (m *model) tryRead(st *object.Store, p int) (string, error) {
	found := false
	st.View(func(t *layout.Tree) { found = t.Lookup(partition(int32(p)), "a.log") != nil })
	if !found {
		return "", nil
	}
	defer func(k int) { m.killIn = k }(m.killIn)
	m.killIn = 0
	dir, err := st.Dir(partition(int32(p)))
	if err != nil {
		return "", err
	}
	content, err := dir.ReadFile("a.log")
	return string(content), err
}

// write changes a partition as its broker does, who may have lost it without knowing.
func (m *model) write(n *node, p int) {
	dir, err := n.st.Dir(partition(int32(p)))
	if err != nil {
		return
	}
	mine := m.entries[p].life == n.life
	last, err := m.tryRead(n.st, p)
	if err != nil && (!mine || !m.mayCommit(n)) {
		return // its life has ended, and the objects of its last changes are gone
	}
	if err != nil {
		m.fail("broker %d cannot read partition %d: %v", n.id, p, err)
	}
	text := fmt.Sprintf("%d;", m.tick())
	after := last + text
	switch m.rng.IntN(8) {
	case 0:
		after = last[:strings.LastIndexByte(last[:max(0, len(last)-1)], ';')+1]
		if err = dir.Cut("a.log", int64(len(after))); errors.Is(err, store.ErrNotExist) {
			return
		}
	case 1:
		after = text
		err = dir.WriteAtomic("a.log", []byte(after))
		if err == nil && m.fast && m.rng.IntN(2) == 0 { // too much for a note
			err = errors.Join(dir.WriteAtomic("large", make([]byte, layout.NoteMax)), dir.Remove("large"))
		}
	default:
		f, open := dir.Open("a.log")
		if errors.Is(open, store.ErrNotExist) {
			f, open = dir.Create("a.log")
		}
		if err = open; err == nil {
			err = errors.Join(f.Append([]byte(text)), f.Close())
		}
	}
	if err != nil {
		m.logf("broker %d cannot write to partition %d: %v", n.id, p, err)
		return
	}
	if mine {
		m.states[p], m.uploaded[p] = append(m.states[p], after), append(m.uploaded[p], after)
	}
	if m.fastBucket != nil {
		m.overlap(n, dir)
	}
	if m.rng.IntN(2) == 0 {
		settle, quickly := dir.Settle, m.fast && m.rng.IntN(4) > 0
		if quickly {
			settle = func() error { return dir.(store.Quick).SettleQuickly(nil) }
		}
		err := settle()
		m.logf("broker %d settles partition %d with %q: %v", n.id, p, after, err)
		m.count("superseded late", errors.Is(err, store.ErrSuperseded))
		switch {
		case err == nil && m.entries[p].life != n.life:
			m.fail("broker %d got partition %d settled, which broker %d has taken over", n.id, p, m.entries[p].node)
		case err == nil && quickly:
			m.states[p] = []string{after}
		case err == nil:
			m.states[p], m.uploaded[p] = []string{after}, []string{after}
			m.settled[n.id]++
		}
	}
}

// mayCommit reports whether nobody has ended a broker's life.
func (m *model) mayCommit(n *node) bool {
	refs, err := m.cloud.Copy().References(m.Context())
	return err == nil && refs.Alive[n.life]
}

// give hands partitions over to another broker. The entries then say so.
func (m *model) give(n *node, to int) {
	var ids []kafka.PartitionID
	for p := range m.entries {
		if n.serves[p] && m.entries[p].life == n.life && m.rng.IntN(2) == 0 {
			ids = append(ids, partition(int32(p)))
		}
	}
	if len(ids) == 0 || to == n.id {
		return
	}
	for _, id := range ids {
		delete(n.serves, int(id.Partition))
	}
	given, err := n.st.HandOver(m.Context(), ids)
	m.logf("broker %d hands %v over to %d: %v", n.id, ids, to, err)
	stored, _ := json.Marshal(given)
	for _, id := range ids {
		e := &m.entries[id.Partition]
		if err != nil || e.life != n.life {
			continue // it takes them back later
		}
		e.target, e.given, e.version = to, string(stored), m.tick()
	}
}

// takeBack ends moves that nobody has completed.
func (m *model) takeBack(n *node) {
	for p := range m.entries {
		e := &m.entries[p]
		if e.life != n.life || n.serves[p] {
			continue
		}
		e.target, e.given, e.version = -1, "", m.tick()
		if err := n.st.Adopt(m.Context(), object.Handover{Writer: layout.Writer{Stream: n.stream(), Life: n.life}}, []kafka.PartitionID{partition(int32(p))}); err == nil {
			m.settleOn(n, p, "takes back")
		}
	}
}

// receive completes moves to a broker.
func (m *model) receive(n *node) {
	for p := range m.entries {
		before := m.entries[p]
		if before.target != n.id || before.given == "" || !n.usable() {
			continue
		}
		var from object.Handover
		if err := json.Unmarshal([]byte(before.given), &from); err != nil {
			m.fail("%v", err)
		}
		m.adopt(n, from, map[int]entry{p: before})
	}
}

// adopt takes partitions over, if their entries are still as they were.
func (m *model) adopt(n *node, from object.Handover, before map[int]entry) {
	var ids, lost []kafka.PartitionID
	for p := range m.entries {
		if e, wanted := before[p]; wanted && m.entries[p] == e {
			ids = append(ids, partition(int32(p)))
		}
	}
	err := n.st.Adopt(m.Context(), from, ids)
	m.logf("broker %d adopts %v of broker %s: %v", n.id, ids, from.Stream, err)
	m.count("adopted", err == nil)
	m.count("adopted too late", errors.Is(err, layout.ErrLaterLife))
	if err == nil && m.rng.IntN(4) == 0 {
		err = n.st.Adopt(m.Context(), from, ids)
	}
	if m.rng.IntN(4) == 0 {
		n.adopting = true
		m.step(false)
		n.adopting = false
		m.acting = n
	}
	if err != nil || !n.usable() {
		return
	}
	for _, id := range ids {
		p := int(id.Partition)
		if m.entries[p].life == n.life {
			continue // it took over the partition twice at the same time
		}
		if m.entries[p] != before[p] || !n.registered {
			lost = append(lost, id)
			continue
		}
		m.entries[p] = entry{n.id, n.life, -1, "", m.tick()}
		m.settleOn(n, p, "takes over")
	}
	m.count("lost the race for an entry", len(lost) > 0)
	if len(lost) > 0 {
		m.logf("broker %d drops %v, which others have changed: %v", n.id, lost, n.st.Drop(m.Context(), lost))
	}
}

// takeOver has a broker take over from one that is not registered. Other things happen on the way.
func (m *model) takeOver(n, gone *node) {
	before := map[int]entry{}
	for p, e := range m.entries {
		if e.node == gone.id && m.rng.IntN(3) > 0 {
			before[p] = e
		}
	}
	seen := layout.Life(m.tick())
	from, err := n.st.Sealed(m.Context(), gone.stream(), seen)
	m.logf("broker %d ends the lives of broker %d before %d: %v", n.id, gone.id, seen, err)
	if err != nil {
		return
	}
	for range m.rng.IntN(4) {
		m.step(false)
	}
	if n.usable() && len(before) > 0 {
		m.acting = n
		m.adopt(n, from, before)
	}
	named := slices.ContainsFunc(m.entries[:], func(e entry) bool { return e.node == gone.id })
	if n.usable() && !named && !gone.registered {
		err := n.st.Retire(m.Context(), gone.stream(), seen)
		m.logf("broker %d retires the journal of broker %d: %v", n.id, gone.id, err)
		m.count("retired", err == nil)
	}
}

// meanwhile has other brokers act.
func (m *model) meanwhile(steps int) {
	n, killIn := m.acting, m.killIn
	n.busy = true
	for range steps {
		m.step(false)
	}
	n.busy = false
	m.acting, m.killIn = n, killIn
}

// upkeep merges, writes images and deletes.
func (m *model) upkeep(n *node) {
	ctx, cancel := context.WithTimeout(m.Context(), time.Minute)
	defer cancel()
	pick := m.rng.IntN(6)
	var err error
	switch pick {
	case 0:
		err = n.st.WriteImage(ctx)
	case 1:
		err = n.st.Sort(ctx, 1+layout.Level(m.now%2))
	case 2:
		err = n.st.Merge(ctx, func(t *layout.Tree) (some []layout.ObjectID) {
			for id := layout.ObjectID(1); id < t.NextObject; id++ {
				if o := t.Object(id); o != nil && o.Live > 0 && m.rng.IntN(3) > 0 {
					some = append(some, id)
				}
			}
			return some
		})
	case 3:
		err = n.st.Delete(ctx)
	case 4:
		err = n.st.Sweep(ctx)
	case 5: // by chance, something else would nearly always copy the ledger between an image and the deletions that it allows
		err = errors.Join(n.st.WriteImage(ctx), n.st.Delete(ctx))
		time.Sleep(deleteDelay)
		err = errors.Join(err, n.st.Delete(m.Context()))
		m.checkRecovery()
	}
	m.logf("broker %d does upkeep %d: %v", n.id, pick, err)
}

// step has something happen.
func (m *model) step(deep bool) {
	n := m.brokers[m.rng.IntN(modelBrokers)]
	other := m.brokers[m.rng.IntN(modelBrokers)]
	if n.busy {
		return
	}
	m.acting, m.killIn = n, 0
	if m.rng.IntN(20) == 0 {
		m.killIn = 1 + m.rng.IntN(8)
	}
	switch pick := m.rng.IntN(24); {
	case pick == 0:
		m.cloud.Deliver()
	case pick == 1:
		time.Sleep(time.Duration(m.rng.Int64N(int64(deleteDelay))))
	case !n.usable():
		n.registered = false
		if pick < 8 {
			m.start(n)
		}
	case pick == 2:
		n.registered = false // it is paused or disconnected, and does not know that
		m.logf("broker %d loses its lease", n.id)
	case pick == 3 && !n.registered:
		n.st.Kill()
	case pick < 6 && !n.adopting:
		m.claim(n)
	case pick == 6:
		m.give(n, other.id)
	case pick == 7:
		m.receive(n)
	case pick == 8:
		m.takeBack(n)
	case pick < 11 && deep && !other.registered && n.registered && n != other:
		m.takeOver(n, other)
	case pick == 11:
		n.st.CloseFlush()
	case pick == 12:
		n.st.CommitFlush()
	case pick < 18:
		m.upkeep(n)
	default:
		if p := m.rng.IntN(modelPartitions); n.serves[p] {
			m.write(n, p)
		}
	}
}

// checkAll has every broker crash in a copy of the cluster, and reads all partitions from the bucket alone.
func (m *model) checkAll() {
	m.Helper()
	cloud := m.cloud.Copy()
	for _, n := range m.brokers {
		st, err := object.OpenSteps(m.Context(), m.config(n.stream(), 1<<40), cloud, cloud, m.name)
		if err != nil {
			m.fail("broker %d does not start any more: %v", n.id, err)
		}
		for p, e := range m.entries {
			if e.node != n.id {
				continue
			}
			if got := m.read(st, p); !slices.Contains(m.states[p], got) {
				m.fail("after a crash, partition %d would hold %q at broker %d; it may hold %q", p, got, n.id, m.states[p])
			}
		}
		st.Kill()
	}
}

// checkRestore restores etcd from the backup, in a copy of the cluster. A broker that has settled two changes since then must not start.
// One is not enough: only the name of a later object shows that a flush was committed.
func (m *model) checkRestore() {
	m.Helper()
	for _, n := range m.brokers {
		if m.backup == nil || m.settled[n.id] < 2 {
			continue
		}
		cloud := m.cloud.Copy()
		cloud.Restore(m.backup)
		st, err := object.OpenSteps(m.Context(), m.config(n.stream(), 1<<40), cloud, cloud, m.name)
		if err == nil {
			st.Kill()
			m.fail("broker %d starts with a backup of etcd that lacks %d settled changes", n.id, m.settled[n.id])
		}
		m.count("refused a restored etcd", errors.Is(err, layout.ErrOldMetadata))
	}
	if m.backup == nil || m.now%4 == 0 {
		m.backup, m.settled = m.cloud.Copy(), [modelBrokers]int{}
	}
}

func runModel(t *testing.T, seed uint64, steps int, seen map[string]int) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{T: t, rng: rand.New(rand.NewPCG(seed, 7)), cloud: storetest.NewCloud(), seen: seen, fast: seed%2 == 0}
		m.count("runs", true)
		if seed%4 == 2 {
			m.fastBucket = storetest.NewCloud()
		}
		for i := range m.brokers {
			m.brokers[i] = &node{id: i}
			m.start(m.brokers[i])
		}
		for p := range m.entries {
			n := m.brokers[p%modelBrokers]
			m.entries[p] = entry{n.id, n.life, -1, "", m.tick()}
			m.states[p], m.uploaded[p] = []string{""}, []string{""}
			n.serves[p] = true
		}
		m.setFault(m.fault)
		for i := range steps {
			m.step(true)
			if i%20 == 0 {
				m.checkAll()
				m.checkRestore()
				m.checkRecovery()
				m.checkBackup()
			}
		}
		m.checkAll()
		m.finish()
	})
}

func (m *model) setFault(fault func(op, key string) storetest.Fault) {
	m.cloud.SetFault(fault)
	if m.fastBucket != nil {
		m.fastBucket.SetFault(fault)
	}
}

// finish lets the cluster rest. What nobody needs must then be deleted.
func (m *model) finish() {
	m.setFault(nil)
	for _, n := range m.brokers {
		if n.usable() {
			n.st.Kill()
		}
		m.start(n)
		m.claim(n)
	}
	for range 3 {
		for _, n := range m.brokers {
			if err := errors.Join(n.st.WriteImage(m.Context()), n.st.Delete(m.Context()), n.st.Sweep(m.Context())); err != nil {
				m.fail("tidy up: %v", err)
			}
		}
		time.Sleep(2 * deleteDelay)
	}
	m.checkAll()
	for _, n := range m.brokers {
		n.st.Kill()
	}
	if m.fastBucket != nil && count(m.fastBucket, "")+count(m.cloud, layout.NotePrefix) > 0 {
		m.fail("notes are left: %v, %v", m.fastBucket.Keys(), m.cloud.Keys())
	}
	if keys := m.cloud.Keys(); len(keys)-count(m.cloud, "journals/") > 6*modelBrokers+3*modelPartitions {
		m.fail("%d objects are left: %v", len(keys), keys)
	}
}

// TestSeveralJournals runs the model under many seeds.
func TestSeveralJournals(t *testing.T) {
	tier.Long(t, "it needs much CPU time")
	seeds, first := 0, tier.Seed(t)-1
	seen := map[string]int{}
	for n := range tier.Rounds(t, "HAWSER_JOURNAL_RUNS", 50, 500) {
		seed := first + uint64(n)
		seeds++
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runModel(t, seed, 300, seen) }) {
			return
		}
	}
	if seen["runs"] < seeds {
		return // few were asked for
	}
	for _, what := range []string{"adopted", "adopted too late", "lost the race for an entry", "retired", "superseded late", "refused a restored etcd",
		"late commit", "repeated commit", "merged", "deleted", "recovered an unconfirmed flush", "late note", "uploaded notes", "note in a bucket"} {
		if seen[what] == 0 {
			t.Errorf("in %d runs never: %s", seeds, what)
		}
	}
	t.Log(seen)
}
