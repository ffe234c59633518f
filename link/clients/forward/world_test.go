package forward

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	roundTrip = 30 * time.Millisecond
	timeout   = 30 * time.Second
)

// world is a link with one mirror partition, and its source. Each batch has one record.
type world struct {
	local.Partitions
	local.MirrorPartition
	t        *testing.T
	metadata *meta.Memory
	f        *Forwarder
	to       kafka.PartitionID

	mu        sync.Mutex
	log       []batch.Batch // of the source
	mirrored  kafka.Offset
	entry     meta.Partition
	leaders   fetcher.Leaders
	refusal   kafka.ErrorCode // of each batch
	down      error           // of each new connection
	silent    bool
	behind    time.Time
	counted   int32 // records that were acknowledged early
	refreshes int
	preferred bool
}

// inWorld runs a test with the clock of synctest. Each of the configs is true.
func inWorld(t *testing.T, test func(*world), configs ...string) {
	synctest.Test(t, func(t *testing.T) {
		metadata, err := meta.NewMemory()
		if err != nil {
			t.Fatal(err)
		}
		w := &world{t: t, metadata: metadata, to: kafka.PartitionID{Topic: kafka.NewTopicID()}, entry: meta.Partition{Role: meta.RoleMirror},
			leaders: fetcher.Leaders{TopicID: kafka.NewTopicID(), List: []fetcher.Leader{{Broker: 1}}}}
		link := &meta.Link{ID: kafka.NewTopicID(), Name: "l", Configs: map[string]string{settings.KeyForward: "true"}}
		for _, name := range configs {
			link.Configs[name] = "true"
		}
		w.store(meta.PutLink(link), meta.PutTopic(&meta.Topic{ID: w.to.Topic, Name: "t", Partitions: 1}),
			meta.PutMirror(&meta.Mirror{Topic: w.to.Topic, Link: link.ID, SourceTopic: "t", SourceTopicID: w.leaders.TopicID, State: mirror.Active.String()}))
		logger := slog.New(slog.DiscardHandler)
		w.f = New(&local.Broker{Metadata: metadata, Partitions: w, Now: time.Now, Logger: logger, Events: event.Log(logger)}, w, link.ID, link.Name)
		test(w)
		synctest.Wait()
		w.f.Close()
		if !w.f.memory.TryAcquire(queuedMax) || len(w.f.streams) > 0 {
			t.Error("memory or connections are still in use")
		}
	})
}

func (w *world) store(changes ...meta.Change) {
	if err := w.metadata.Update(w.t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) enter(state mirror.State) {
	rec := *w.metadata.Image().Mirrors[w.to.Topic]
	rec.State, rec.HeldMs = state.String(), 0
	w.store(meta.PutMirror(&rec))
	w.f.Follow()
}

func (w *world) with(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) fetch() { w.with(func() { w.mirrored = kafka.Offset(len(w.log)) }) }

func (w *world) batch(sequence int32) *Batch {
	built, err := batch.Build(batch.Spec{ProducerID: 7, BaseSequence: sequence}, []batch.Record{{}})
	if err != nil {
		w.t.Error(err)
	}
	return &Batch{To: w.to, Records: built}
}

func (w *world) write(sequence int32, acksAll bool) *Batch {
	b := w.batch(sequence)
	w.f.Forward(w.t.Context(), Write{AcksAll: acksAll, Deadline: time.Now().Add(timeout)}, []*Batch{b})
	clear(b.Records) // the next request uses the memory
	return b
}

// ends checks the result of a batch, and for about how long it is awaited.
func (w *world) ends(b *Batch, want kafka.ErrorCode, after time.Duration) (offset int64) {
	w.t.Helper()
	begun := time.Now()
	answer, err := b.Wait(w.t.Context())
	if took := time.Since(begun); kafka.CodeOf(err) != want || took < after || took > after+2*lookEvery {
		w.t.Errorf("%v after %v, want %v after %v", err, took, want, after)
	}
	return answer.BaseOffset
}

func (w *world) Mirror(kafka.PartitionID) local.MirrorPartition { return w }
func (w *world) ForwardSource() (Source, error)                 { return w, nil }
func (w *world) Quiet() time.Duration                           { return time.Second }
func (w *world) Noted(kafka.TopicID) []mirror.Problem           { return nil }
func (w *world) Prefer(stored.Mirror, int32)                    { w.with(func() { w.preferred = true }) }

func (w *world) NoteAcknowledged(_ stored.Mirror, _, records int32, _, _ kafka.Offset) {
	w.with(func() { w.counted += records })
}

func (w *world) Status(stored.Mirror, int32) (s fetcher.Status) {
	w.with(func() {
		s = fetcher.Status{SourceEnd: kafka.Offset(len(w.log)), Behind: w.behind, Written: time.Now()}
		if !w.silent {
			s.LastContact = time.Now()
		}
	})
	return s
}

func (w *world) Offsets() (o partition.Offsets) {
	w.with(func() { o.HighWatermark = w.mirrored })
	return o
}

func (w *world) Entry() (entry meta.Partition) {
	w.with(func() { entry = w.entry })
	return entry
}

func (w *world) HeaderAt(at kafka.Offset) (b batch.Batch, _ error) {
	w.with(func() { b = w.log[at] })
	return b, nil
}

func (w *world) WaitMirrored(ctx context.Context, next kafka.Offset) error {
	for w.Offsets().HighWatermark < next {
		if err := ctx.Err(); err != nil {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func (w *world) Leaders(_ context.Context, _ string, refresh bool) (found fetcher.Leaders, _ error) {
	w.with(func() {
		found = w.leaders
		if refresh {
			w.refreshes++
		}
	})
	return found, nil
}

func (w *world) Producer(context.Context, int32) (_ source.Producer, err error) {
	c := &connection{w: w, responses: make(chan response, unansweredMax)}
	c.open, c.abort = context.WithCancel(context.Background())
	w.with(func() { err = w.down })
	return c, err
}

// connection must be replaced after 100 requests.
type connection struct {
	w         *world
	open      context.Context
	abort     context.CancelFunc
	sent      int
	responses chan response
}

type response struct {
	at     time.Time
	answer kmsg.ProduceResponseTopicPartition
}

func (c *connection) Usable() bool { return c.open.Err() == nil && c.sent < 100 }
func (c *connection) Abort()       { c.abort() }
func (c *connection) Release()     { c.abort() }

func (c *connection) Send(topics []kmsg.ProduceRequestTopic) error {
	w, b := c.w, batch.Batch(topics[0].Partitions[0].Records)
	w.mu.Lock()
	defer w.mu.Unlock()
	c.sent++
	if err := b.CheckCRC(); err != nil || w.silent {
		return err
	}
	c.responses <- response{time.Now().Add(roundTrip), kmsg.ProduceResponseTopicPartition{BaseOffset: int64(len(w.log)), ErrorCode: int16(w.refusal)}}
	if w.refusal == kafka.None {
		b.SetBaseOffset(kafka.Offset(len(w.log)))
		w.log = append(w.log, b)
	}
	return nil
}

func (c *connection) Receive() (*kmsg.ProduceResponse, error) {
	select {
	case r := <-c.responses:
		time.Sleep(time.Until(r.at))
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{r.answer}}}}, nil
	case <-c.open.Done():
		return nil, io.EOF
	}
}
