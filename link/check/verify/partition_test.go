package verify

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// log has the batch of each offset; nil if it was compacted.
type log []batch.Batch

func recordAt(t *testing.T, at kafka.Offset, key string) batch.Batch {
	t.Helper()
	spec := batch.Spec{BaseOffset: at, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}
	b, err := batch.Build(spec, []batch.Record{{Offset: at, Key: []byte(key), Value: []byte("v")}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// logOf has n records with the same key.
func logOf(t *testing.T, n kafka.Offset) (l log) {
	t.Helper()
	for at := range n {
		l = append(l, recordAt(t, at, "k"))
	}
	return l
}

func (l log) end() kafka.Offset                  { return kafka.Offset(len(l)) }
func (l log) from(at kafka.Offset) batch.Batches { return batch.Batches(slices.Concat(l[at:]...)) }

type fakeSource struct {
	source.Client // it has the methods that the tests never call
	id            kafka.TopicID
	log           log
	asked         func() // for its end
	fetched       func()
}

func (s *fakeSource) Leaders(context.Context, string, bool) (fetcher.Leaders, error) {
	return fetcher.Leaders{TopicID: s.id, List: []fetcher.Leader{{}}}, nil
}

func (s *fakeSource) ListOffset(_ context.Context, _ kafka.TopicPartition, spec int64) (kafka.Offset, error) {
	if spec == -2 {
		return 0, nil
	}
	defer s.asked()
	return s.log.end(), nil
}

func (s *fakeSource) Session(context.Context, int32) (fetcher.Session, error) { return s, nil }
func (s *fakeSource) Greet(context.Context) error                             { return nil }
func (s *fakeSource) RoundTrip() time.Duration                                { return 0 }
func (s *fakeSource) Close()                                                  {}

func (s *fakeSource) Fetch(_ context.Context, wanted []fetcher.Want, _ fetcher.Ask) ([]fetcher.Fetched, error) {
	s.fetched()
	w := wanted[0]
	return []fetcher.Fetched{{TopicPartition: w.TopicPartition, Offset: w.Offset, HighWatermark: s.log.end(), Batches: s.log.from(w.Offset)}}, nil
}

// fakeMirror is a broker with one mirror partition.
type fakeMirror struct {
	local.Metadata
	local.Partitions
	local.MirrorPartition
	log     log
	start   kafka.Offset
	cleaned kafka.Offset
	stop    kafka.Offset // where it was failed over; 0 for never
}

func (m *fakeMirror) Image() *meta.Image {
	if m.stop == 0 {
		return &meta.Image{}
	}
	state := meta.Partition{Role: meta.RoleOpen, Stop: &meta.StopPoint{Offset: m.stop}}
	return &meta.Image{Partitions: map[kafka.TopicID]*meta.Partitions{{}: {List: []meta.Partition{state}}}}
}

func (m *fakeMirror) Mirror(kafka.PartitionID) local.MirrorPartition { return m }
func (m *fakeMirror) Err() error                                     { return nil }
func (m *fakeMirror) CleanedTo() kafka.Offset                        { return m.cleaned }
func (m *fakeMirror) Batches(at kafka.Offset) (batch.Batches, error) { return m.log.from(at), nil }
func (m *fakeMirror) Offsets() partition.Offsets {
	return partition.Offsets{LogStart: m.start, HighWatermark: m.log.end()}
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*fakeSource, *fakeMirror)
		want   Verdict
	}{
		{"nothing happens", func(*fakeSource, *fakeMirror) {}, Identical},
		{"the mirror lags", func(s *fakeSource, _ *fakeMirror) { s.log = logOf(t, 5) }, Identical},
		{"both grow", func(s *fakeSource, m *fakeMirror) { s.asked = func() { s.log, m.log = logOf(t, 5), logOf(t, 5) } }, Identical},
		{"the source has lost its last record", func(s *fakeSource, _ *fakeMirror) { s.log = s.log[:2] }, Incomplete},
		{"the source was created again and is empty", func(s *fakeSource, _ *fakeMirror) { s.id, s.log = kafka.TopicID{2}, nil }, Incomplete},
		{"the source was created again and the mirror is empty", func(s *fakeSource, m *fakeMirror) { s.id, m.log = kafka.TopicID{2}, nil }, Incomplete},
		{"the mirror is compacted meanwhile", func(s *fakeSource, m *fakeMirror) {
			s.fetched = func() { m.log[0], m.log[1], m.cleaned = nil, nil, 3 }
		}, Equivalent},
		{"the mirror lags behind what the source has compacted", func(s *fakeSource, _ *fakeMirror) {
			s.log = logOf(t, 5)
			clear(s.log[:4])
		}, Equivalent},
		{"the source lacks the last record of a key", func(s *fakeSource, _ *fakeMirror) {
			s.log = append(make(log, 3), recordAt(t, 3, "other"))
		}, Different},
		{"the stopped mirror has compacted its own writes", func(_ *fakeSource, m *fakeMirror) {
			m.log, m.stop, m.cleaned = logOf(t, 5), 3, 5
			clear(m.log[:4])
		}, Equivalent},
	} {
		s, m := &fakeSource{id: kafka.TopicID{1}, log: logOf(t, 3), asked: func() {}, fetched: func() {}}, &fakeMirror{log: logOf(t, 3)}
		work := verifying{
			broker: &local.Broker{Metadata: m, Partitions: m}, from: func() (source.Client, error) { return s, nil },
			m: stored.Mirror{Rec: &meta.Mirror{SourceTopicID: s.id}, Topic: &meta.Topic{Configs: map[string]string{"cleanup.policy": "compact"}}},
		}
		work.tell = func(p progress) {
			if p.Part.Verdict != newPart(0).Verdict {
				t.Errorf("%s: %s before the end", c.name, p.Part.Verdict)
			}
		}
		c.change(s, m)
		if got := work.result(work.run(t.Context())); got.Verdict != c.want {
			t.Errorf("%s: %+v, want %s", c.name, got, c.want)
		}
	}
}

func TestOffsetsOfOnlyOneSideAreNamed(t *testing.T) {
	s, m := &fakeSource{log: logOf(t, 5), asked: func() {}, fetched: func() {}}, &fakeMirror{log: logOf(t, 3), start: 1}
	work := verifying{broker: &local.Broker{Metadata: m, Partitions: m}, from: func() (source.Client, error) { return s, nil },
		m: stored.Mirror{Rec: &meta.Mirror{}, Topic: &meta.Topic{}}, tell: func(progress) {}}
	if got := work.result(work.run(t.Context())); !slices.Equal(got.Uncompared, []Uncompared{{"source", 0, 1}, {"source", 3, 5}}) {
		t.Errorf("%+v", got)
	}
}
