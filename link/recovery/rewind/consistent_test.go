package rewind

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const bank kafka.ProducerID = 7

// transactional returns a world whose application reads t02, and writes to t00 and t01. The link mirrors the internal topics of these kinds.
func transactional(t *testing.T, kinds ...string) *world {
	w := newWorld(t, 3)
	w.put(meta.PutLink(&meta.Link{ID: w.link, Name: "dr", Configs: map[string]string{settings.KeyWindow: "3600000", settings.KeyTransactionSync: "true"}}))
	for _, kind := range kinds {
		id := kafka.NewTopicID()
		w.addMirror(id, stored.OwnTopic(kind, w.link))
		must(t, w.open(t.Context(), id))
	}
	all, err := config.ParseGroupFilters(`{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	must(t, err)
	w.rewinder.Offsets = func() settings.Offsets { return settings.Offsets{Enabled: true, Filters: all} }
	w.mirror("t02", "order-1", "order-2", "order-3")
	return w
}

// write mirrors a record, if the link has the topic. With an epoch, the record is in a transaction, which is committed.
func (w *world) write(topic string, epoch int16, key, value []byte) {
	p := w.part(topic)
	if p == nil {
		return
	}
	at := p.Offsets()
	spec := batch.Spec{BaseOffset: at.LogEnd, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}
	if epoch > 0 {
		spec = batch.Spec{BaseOffset: at.LogEnd, ProducerID: bank, ProducerEpoch: epoch - 1, Transactional: true}
	}
	b, err := batch.Build(spec, []batch.Record{{Offset: at.LogEnd, Timestamp: w.nowMs.Load(), Key: key, Value: value}})
	must(w.t, err)
	if epoch > 0 {
		b = append(b, batch.BuildMarker(batch.Spec{BaseOffset: at.LogEnd + 1, ProducerID: bank, ProducerEpoch: epoch}, batch.Commit, 0, w.nowMs.Load())...)
	}
	must(w.t, p.AppendMirrored(w.t.Context(), partition.Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: batch.Batches(b)}))
	must(w.t, p.WaitSynced(w.t.Context(), p.Offsets().LogEnd))
}

// transfer mirrors the transaction for order n. Only some of its topics get their records.
func (w *world) transfer(n int16, value string, arrives ...string) {
	w.nowMs.Add(1000)
	state := kmsg.TxnMetadataValue{Version: 1, ProducerID: int64(bank), ProducerEpoch: n, ClientTransactionVersion: 2}
	for _, topic := range []string{"t00", "t01", kafka.ConsumerOffsetsTopic} {
		state.Topics = append(state.Topics, kmsg.TxnMetadataValueTopic{Topic: topic, Partitions: []int32{0}})
	}
	for _, state.State = range []kmsg.TransactionState{kmsg.TransactionStatePrepareCommit, kmsg.TransactionStateCompleteCommit} {
		w.write(stored.OwnTopic(stored.Transactions, w.link), 0, (&kmsg.TxnMetadataKey{TransactionalID: "bank"}).AppendTo(nil), state.AppendTo(nil))
	}
	for _, topic := range arrives {
		w.write(topic, n, []byte(value), []byte(value))
	}
	w.write(stored.OwnTopic(stored.Offsets, w.link), n, (&kmsg.OffsetCommitKey{Version: 1, Group: "bank", Topic: "t02"}).AppendTo(nil),
		(&kmsg.OffsetCommitValue{Version: 3, Offset: int64(n)}).AppendTo(nil))
	w.offsets = committed("bank", "t02", kafka.Offset(n))
}

func TestAHalfMirroredTransactionGoesToQuarantine(t *testing.T) {
	t.Parallel()
	for _, checkpoints := range []int{0, 3} { // a young link reads its logs from the start
		w := transactional(t, stored.Transactions, stored.Offsets)
		for n, value := range []string{"first", "second"} {
			for range checkpoints {
				w.pass(time.Minute)
			}
			w.transfer(int16(n+1), value, "t00", "t01")
		}
		w.transfer(3, "torn", "t00")
		must(t, w.failOver(Request{Consistent: true}))
		debits, credits := w.mirrors()[0].Rec.Rewind, w.mirrors()[1].Rec.Rewind
		if debits.Parts[0].To != 5 || len(debits.Parts[0].Commits) > 0 || credits.Parts[0].To != 4 || credits.Quarantine != "" {
			t.Errorf("the cuts are %+v and %+v, want only the last marker removed", debits, credits)
		}
		if got := w.values(debits.Quarantine); len(got) != 2 || got[0] != "torn" {
			t.Errorf("the quarantine topic has %q, want the record and its marker", got)
		}
		if !slices.Equal(w.offsets, committed("bank", "t02", 2)) {
			t.Errorf("the groups have %v", w.offsets)
		}
	}
}

func TestACutNamesWhatItCannotProve(t *testing.T) {
	t.Parallel()
	for want, kinds := range map[string][]string{
		"not mirrored __transaction_state": {stored.Offsets}, "not mirrored __consumer_offsets": {stored.Transactions},
		"never caught up": {stored.Offsets, stored.Transactions},
	} {
		w := transactional(t, kinds...)
		if len(kinds) == 2 {
			w.rewinder.CaughtUp = func(*meta.Topic, int32) time.Time { return time.Time{} }
		}
		w.transfer(1, "first", "t00", "t01")
		if p, err := w.rewinder.Plan(t.Context(), w.mirrors(), Request{Consistent: true}); err != nil || !strings.Contains(strings.Join(p.Unproven, " "), want) {
			t.Errorf("the plan is %+v with the error %v, want %q", p, err, want)
		}
		if err := w.failOver(Request{Consistent: true}); err != nil || w.mirrors()[0].State != mirror.Stopped {
			t.Errorf("the failover gives %v", err)
		}
	}
}

func TestACutAtAMarkerSavesItsTransaction(t *testing.T) {
	t.Parallel()
	w := transactional(t)
	w.transfer(1, "first", "t00")
	w.transfer(2, "aborted", "t00")
	p, err := w.rewinder.Plan(t.Context(), w.mirrors()[:1], Request{Offsets: map[int32]kafka.Offset{0: 3}})
	must(t, err)
	must(t, w.rewinder.Store(t.Context(), p))
	w.finish()
	if got := w.values(w.mirrors()[0].Rec.Rewind.Quarantine); len(got) != 2 || got[0] != "aborted" {
		t.Errorf("the quarantine topic has %q, want the record and its marker", got)
	}
}

func TestPlainCommitsAreFolded(t *testing.T) {
	t.Parallel()
	f, counted := folding{last: map[commitKey]int{}}, 0
	for n := range 2 * entriesMax {
		c := logged{Topic: "t", Run: -1}
		c.Partition, c.Offset = int32(n%2), kafka.Offset(n)
		if n == 100 {
			c.Run = 0
		}
		_ = f.add(c, true, func() error { counted++; return nil })
	}
	var got []kafka.Offset
	for _, c := range f.list {
		got = append(got, c.Offset)
	}
	if !slices.Equal(got, []kafka.Offset{98, 2*entriesMax - 1, 100, 2*entriesMax - 2}) || counted != 1 {
		t.Errorf("the offsets %v are kept, and %d count for the limit", got, counted)
	}
}

func TestAScanHasALimit(t *testing.T) {
	t.Parallel()
	w := transactional(t)
	for entries, want := range map[int]error{entriesMax: nil, entriesMax + 1: errTooMany} {
		query := scanQuery("test", func(_ context.Context, _ *partition.Partition, _ span, _ scanAsked, count func() error) (_ int, err error) {
			for range entries {
				err = count()
			}
			return 0, err
		})
		m := w.mirrors()[0]
		if _, err := query.Ask(t.Context(), w.rewinder.Broker, leaders.Of(m), scanAsked{Spans: map[kafka.TopicID][]span{m.Topic.ID: {{}}}}); err != want {
			t.Errorf("%d entries give %v", entries, err)
		}
	}
}

// The broker of t01 dies, and t00 gets records for five more minutes.
func TestAHealthyTopicKeepsItsRecordsAndItsGroups(t *testing.T) {
	t.Parallel()
	for spare, end := range map[bool]kafka.Offset{true: 24, false: 3} {
		w := transactional(t, stored.Transactions, stored.Offsets)
		w.transfer(1, "first", "t00", "t01")
		died := w.now()
		w.rewinder.CaughtUp = func(topic *meta.Topic, _ int32) time.Time {
			if topic.Name == "t01" {
				return died
			}
			return w.now()
		}
		w.transfer(2, "torn", "t00")
		w.nowMs.Add(300_000)
		w.mirror("t00", slices.Repeat([]string{"plain"}, 20)...)
		for offset := range int64(4) {
			w.write(stored.OwnTopic(stored.Offsets, w.link), 0, (&kmsg.OffsetCommitKey{Version: 1, Group: "other", Topic: "t02"}).AppendTo(nil),
				(&kmsg.OffsetCommitValue{Version: 3, Offset: offset}).AppendTo(nil))
		}
		w.rewinder.NoteArrivals(w.Image())
		p, err := w.rewinder.Plan(t.Context(), w.mirrors(), Request{Consistent: true, SpareHealthy: spare})
		must(t, err)
		named := strings.Contains(strings.Join(p.Unproven, " "), "bank (1 in t00, t01")
		if got := p.Topics[w.mirrors()[0].Topic.ID].Parts[0].To; got != end || named != spare {
			t.Errorf("spare=%v: the topic ends at %d, and the plan says %q", spare, got, p.Unproven)
		}
		want := append(committed("bank", "t02", 1), committed("other", "t02", 3)...)
		if got := Positions("t02", p.Topics[w.mirrors()[2].Topic.ID].Groups); !slices.Equal(got, want) {
			t.Errorf("spare=%v: the groups have %v", spare, got)
		}
	}
}
