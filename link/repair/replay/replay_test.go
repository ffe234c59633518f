package replay

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

var errCrash = errors.New("crashed")

// world is a source that is live again, and the metadata. Step number crashAt fails, before or after it has had its effect.
type world struct {
	*meta.Meta
	batches        []batch.Batch
	end            kafka.Offset
	steps, crashAt int
	after          bool
	response       error
	late           batch.Batch // was sent, and arrives after the next one
	forgets        bool        // producers expire at once, as those with old timestamps can
}

func (w *world) step(effect func() error) error {
	w.steps++
	if w.steps != w.crashAt {
		return effect()
	}
	if w.after {
		_ = effect()
	}
	return errCrash
}

func (w *world) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	return w.step(func() error { return w.Meta.Update(ctx, decide) })
}

type onePartition struct {
	source.Partition
	w *world
}

type cluster struct {
	source.Client
	w *world
}

func (c cluster) Partition(context.Context, kafka.TopicPartition, kafka.TopicID, bool) (source.Partition, error) {
	return onePartition{w: c.w}, nil
}

func (cluster) Groups(context.Context) ([]string, error) { return nil, nil }

func (p onePartition) Close() {}

func (p onePartition) Bounds() (pushplan.Bounds, error) {
	return pushplan.Bounds{Stable: p.w.end, High: p.w.end, End: p.w.end}, nil
}

func (p onePartition) Fetch(from kafka.Offset, _ kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	i := slices.IndexFunc(p.w.batches, func(b batch.Batch) bool { return b.NextOffset() > from })
	return batch.Batches(slices.Concat(p.w.batches[i:min(i+2, len(p.w.batches))]...)), nil, nil
}

func (p onePartition) Send(b batch.Batch) {
	w, late := p.w, p.w.late
	w.late = nil
	err := w.step(func() error { return w.store(b) })
	if errors.Is(err, errCrash) && !w.after && !w.forgets {
		w.late = b
	}
	if late != nil {
		_ = w.store(late) // nobody waits for its response
	}
	w.response = err
}

func (p onePartition) Landed() (kafka.Offset, error) { return 0, p.w.response }

func (onePartition) Guard(source.Guard) {}

// store refuses what Kafka refuses: a known producer's batch with sequence number 0, unless it is a repetition.
func (w *world) store(b batch.Batch) error {
	for _, old := range w.batches {
		if old.ProducerID() == b.ProducerID() && b.ProducerID() >= firstProducer && !w.forgets {
			if old.Count() != b.Count() {
				return kafka.OutOfOrderSequenceNumber
			}
			return nil
		}
	}
	b = slices.Clone(b)
	b.SetBaseOffset(w.end)
	w.batches, w.end = append(w.batches, b), b.NextOffset()
	return nil
}

func built(spec batch.Spec, values ...string) batch.Batch {
	var records []batch.Record
	for i, v := range values {
		records = append(records, batch.Record{Offset: spec.BaseOffset + kafka.Offset(i), Value: []byte(v)})
	}
	b, _ := batch.Build(spec, records)
	return b
}

func (w *world) add(producer kafka.ProducerID, values ...string) {
	_ = w.store(built(batch.Spec{ProducerID: producer}, values...))
}

func valuesIn(r *reader) (text string, _ error) {
	var values []string
	err := r.committed(0, r.High).Batches(func(b batch.Batch) (bool, error) {
		records, err := recordsOf(b)
		for _, one := range records {
			values = append(values, string(one.Value))
		}
		return true, err
	})
	return strings.Join(values, " "), err
}

// deliver writes the records of a span whoever has read them, and counts them.
func deliver(t *testing.T, r *run, j *job, s span) (records int64, _ error) {
	r.until = time.Now().Add(time.Hour)
	p := &pieceRun{partitionRun: &partitionRun{run: r, ctx: t.Context(), job: j, span: s}, Piece: delivery.Piece{To: noEnd, Later: noEnd},
		repair: &repairRun{run: r, ledger: ledger{link: &meta.Link{}}}, debt: &debt{job: j, kind: heldBack}, owed: &owed{}}
	err := p.work()
	return p.counts[delivery.Lacking], err
}

func TestAReplayIsOnceWhereverItIsInterrupted(t *testing.T) {
	m := metatest.New(t)
	for crashAt, crashed := 1, true; crashed; crashAt++ {
		for way := range 4 {
			w := &world{Meta: m, crashAt: crashAt, after: way%2 == 1, forgets: way >= 2}
			w.add(1, "mirrored")
			w.add(1, "a", "b", "c")
			w.add(pushplan.PushProducer+1<<50, "d", "e") // a quarter of all hawser clusters assign IDs between those of pushes and replays
			w.add(pushplan.PushProducer, "pushed")
			topic := &meta.Topic{ID: kafka.NewTopicID(), Configs: map[string]string{"max.message.bytes": "200"}} // two records
			r := &Replayer{Broker: &local.Broker{Metadata: w, Now: time.Now},
				Source: func(kafka.TopicID) (source.Client, error) { return cluster{w: w}, nil },
				Target: func(kafka.TopicID, map[string]string) (Partitions, error) { return cluster{w: w}, nil }}
			replay := func() (records int64, _ error) {
				j := &job{Outcome: Outcome{OnSource: true}, topic: topic, mirror: &meta.Mirror{}, earlier: map[int32][]meta.Replay{}}
				for _, rec := range m.Image().Replays {
					if rec.Topic == topic.ID {
						j.earlier[0] = append(j.earlier[0], *rec)
					}
				}
				return deliver(t, &run{Replayer: r}, j, span{from: 1, to: 7, untilPush: true, needsPush: true})
			}
			_, err := replay()
			crashed, w.crashAt = errors.Is(err, errCrash), 0
			w.add(3, "other")
			if _, err := replay(); err != nil {
				t.Fatal(err)
			}
			again, err := replay()
			all, _ := open(remoteLog{onePartition{w: w}}, func() bool { return false })
			got, _ := valuesIn(all)
			got = strings.Replace(got, " other", "", 1)
			if got != "mirrored a b c d e pushed a b c d e" || again != 0 || err != nil {
				t.Errorf("step %d, way %d: the source has %s. A third replay wrote %d: %v", crashAt, way, got, again, err)
			}
		}
		if !crashed && crashAt != 8 {
			t.Errorf("a replay of three batches has %d steps, want 7", crashAt-1)
		}
	}
}

func TestAnOpenTransactionDoesNotHideTheRestOfAQuarantineTopic(t *testing.T) {
	w := &world{}
	for _, step := range []struct {
		producer kafka.ProducerID
		value    string
	}{{1, "open"}, {2, "aborted"}, {3, "committed"}, {2, "abort"}, {3, "commit"}, {2, "second"}, {2, "commit"}, {1, "still-open"}} {
		b := built(batch.Spec{ProducerID: step.producer, Transactional: true}, step.value)
		if marker, is := map[string]batch.Marker{"abort": batch.Abort, "commit": batch.Commit}[step.value]; is {
			b = batch.BuildMarker(batch.Spec{ProducerID: step.producer}, marker, 0, 0)
		}
		_ = w.store(b)
	}
	w.add(4, "plain")
	r := &reader{log: remoteLog{onePartition{w: w}}, Bounds: pushplan.Bounds{High: w.end}, late: func() bool { return false }}
	if err := r.settle(); err != nil {
		t.Fatal(err)
	}
	if got, err := valuesIn(r); got != "committed second plain" {
		t.Errorf("got %q, %v", got, err)
	}
}

// A source that loses its log also loses what a failback and earlier replays have written to it.
func TestARescuedLogIsReplayedWhole(t *testing.T) {
	w := &world{}
	w.add(1, "old")
	w.add(1, "unmirrored")
	w.add(pushplan.PushProducer, "of", "the", "outage")
	earlier := meta.Replay{Origin: kafka.NewTopicID(), From: 1, Done: meta.ReplayMark{Next: 2, Records: 1, Last: fingerprint(w.batches[1])}}
	for _, list := range [][]meta.Replay{nil, {earlier}} {
		r := &run{ValidateOnly: true, Replayer: &Replayer{Broker: &local.Broker{Now: time.Now},
			Source: func(kafka.TopicID) (source.Client, error) { return cluster{w: w}, nil },
			Target: func(kafka.TopicID, map[string]string) (Partitions, error) { return cluster{w: &world{}}, nil }}}
		j := &job{Outcome: Outcome{OnSource: true}, topic: &meta.Topic{}, mirror: &meta.Mirror{}, earlier: map[int32][]meta.Replay{0: list}}
		if n, err := deliver(t, r, j, span{to: noEnd, rescued: true}); n != 5 || err != nil {
			t.Errorf("after %d replays, it takes %d of 5 records: %v", len(list), n, err)
		}
	}
}

// purging has its first offset purged just before each of two reads.
type purging struct {
	log
	start, purges *kafka.Offset
}

func (l purging) Bounds() (pushplan.Bounds, error) {
	b, err := l.log.Bounds()
	b.Start = *l.start
	return b, err
}

func (l purging) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	if *l.purges > 0 {
		*l.purges--
		*l.start++
	}
	if from < *l.start {
		return nil, nil, kafka.OffsetOutOfRange
	}
	return l.log.Fetch(from, isolation)
}

func TestOnlyALiveLogIsReadOnWhileItIsPurged(t *testing.T) {
	w := &world{}
	for _, value := range []string{"a", "b", "c", "d"} {
		w.add(1, value)
	}
	for isLive, want := range map[bool]string{true: "c d", false: ""} {
		r, _ := open(purging{remoteLog{onePartition{w: w}}, new(kafka.Offset), new(kafka.Offset(2))}, never)
		r.isLive = isLive
		if got, err := valuesIn(r); got != want || (err == nil) != isLive {
			t.Errorf("live: %v. Got %q, %v", isLive, got, err)
		}
	}
}
