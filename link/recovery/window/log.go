package window

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// The checkpoint topic of a link has one partition. It is a mirror without a source, so clients cannot write to it. Each batch has one
// record, whose key is its kind and whose value is JSON. Timestamps never decrease. See docs/format/checkpoints.md.
const (
	kindFull    = "full.1"    // a checkpoint with all topics
	kindChanges = "changes.1" // one with the topics that have changed
	kindPlan    = "plan.1"    // the decision of a failover
)

// recordMax limits a decompressed record, in bytes.
const recordMax = 256 << 20

// ErrNoLog means that a link has no checkpoint topic.
var ErrNoLog = errors.New("the link has no checkpoints")

type record struct {
	Kind  string
	AtMs  int64
	Value json.RawMessage
}

// onLog makes a query that the leader of the checkpoint topic answers.
func onLog[In, Out any](name string, here func(context.Context, *Keeper, *partition.Partition, In) (Out, error)) leaders.Query[*Keeper, In, Out] {
	return leaders.Query[*Keeper, In, Out]{Name: name, Here: func(ctx context.Context, k *Keeper, led []leaders.Led, in In) ([]Out, error) {
		if len(led) == 0 {
			return nil, nil
		}
		p, err := led[0].Log()
		if err != nil {
			return nil, err
		}
		out, err := here(ctx, k, p, in)
		return []Out{out}, err
	}}
}

func ask[In, Out any](ctx context.Context, k *Keeper, q leaders.Query[*Keeper, In, Out], in In) (none Out, _ error) {
	topic := k.Broker.Metadata.Image().TopicByName(stored.OwnTopic(stored.Checkpoints, k.Link))
	if topic == nil {
		return none, ErrNoLog
	}
	answers, err := q.Await(ctx, k, []leaders.Range{{Topic: topic.ID, End: 1}}, in)
	if out, is := answers[topic.ID][0]; is { // other brokers need not answer
		return out, nil
	}
	return none, fmt.Errorf("use the checkpoints of the link: %w", err)
}

// appendTries is how often an append is repeated because another one was quicker.
const appendTries = 4

var appendQuery = onLog("window.append", func(ctx context.Context, _ *Keeper, p *partition.Partition, r record) (at kafka.Offset, err error) {
	if r.Kind == kindPlan {
		ctx = partition.UseReserve(ctx)
	}
	for range appendTries {
		if at, err = appendRecord(ctx, p, r); !errors.Is(err, partition.ErrStale) {
			break
		}
	}
	return at, err
})

func appendRecord(ctx context.Context, p *partition.Partition, r record) (kafka.Offset, error) {
	at := p.Offsets()
	last, err := p.LastBatch()
	if err != nil {
		return 0, err
	}
	if last != nil {
		r.AtMs = max(r.AtMs, last.MaxTimestamp())
	}
	b, err := batch.Build(batch.Spec{BaseOffset: at.LogEnd, Codec: batch.CodecZstd, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Offset: at.LogEnd, Timestamp: r.AtMs, Key: []byte(r.Kind), Value: r.Value}})
	if err != nil {
		return 0, err
	}
	if err := p.AppendMirrored(ctx, partition.Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: batch.Batches(b)}); err != nil {
		return 0, err
	}
	return at.LogEnd, p.WaitSynced(ctx, at.LogEnd+1)
}

func readRecord(p *partition.Partition, at kafka.Offset) (record, error) {
	answer, err := p.Read(partition.Read{From: at, AtLeastOne: true, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
	if err != nil {
		return record{}, err
	}
	defer answer.Slice.Close()
	bytes, err := answer.Slice.Bytes()
	if err != nil {
		return record{}, err
	}
	b, _, err := batch.Split(bytes)
	if err == nil {
		err = b.CheckCRC()
	}
	if err == nil {
		for r, err := range b.Records(recordMax) {
			if r.Offset == at || err != nil {
				return record{string(r.Key), r.Timestamp, slices.Clone(r.Value)}, err
			}
		}
	}
	return record{}, fmt.Errorf("read the checkpoint at offset %d: %w", at, cmp.Or(err, io.ErrUnexpectedEOF))
}

// found is a checkpoint, and the offset of the first record that it was read from.
type found struct {
	AtMs   int64
	Topics map[kafka.TopicID]Topic
	First  kafka.Offset
}

// addOlder adds the topics of the record at First, unless a newer record has had them.
func (f *found) addOlder(r record) error {
	var c Checkpoint
	if err := json.Unmarshal(r.Value, &c); err != nil || r.Kind != kindFull && r.Kind != kindChanges {
		return fmt.Errorf("the checkpoint at offset %d has the format %q, and cannot be read by this version", f.First, r.Kind)
	}
	f.addTopics(r.AtMs, c.Topics)
	return nil
}

func (f *found) addTopics(atMs int64, older map[kafka.TopicID]Topic) {
	for id, topic := range older {
		if _, newer := f.Topics[id]; !newer {
			f.Topics[id] = topic
		}
	}
	f.AtMs = cmp.Or(f.AtMs, atMs)
}

// readBack puts together the checkpoint of the record at last. It reads back to a full record, or to a checkpoint that is known already. The
// result is empty if the log, which begins at start, no longer has that full record.
func readBack(start, last kafka.Offset, known []knownCheckpoint, read func(kafka.Offset) (record, error)) (found, error) {
	f := found{Topics: map[kafka.TopicID]Topic{}}
	for f.First = last; f.First >= start; f.First-- {
		for _, older := range known {
			if older.last == f.First && older.First >= start {
				f.addTopics(older.AtMs, older.Topics)
				f.First = older.First
				return f, nil
			}
		}
		r, err := read(f.First)
		if err != nil {
			return found{}, err
		}
		if r.Kind == kindPlan {
			continue
		}
		if err := f.addOlder(r); err != nil {
			return found{}, err
		}
		if r.Kind == kindFull {
			return f, nil
		}
	}
	return found{}, nil
}

var atQuery = onLog("window.at", func(ctx context.Context, k *Keeper, p *partition.Partition, ms int64) (_ found, err error) {
	at := p.Offsets()
	before := sort.Search(int(at.HighWatermark-at.LogStart), func(i int) bool {
		header, failed := p.HeaderAt(at.LogStart + kafka.Offset(i))
		err = cmp.Or(err, failed)
		return header == nil || header.MaxTimestamp() > ms
	})
	if err != nil {
		return found{}, err
	}
	last := at.LogStart + kafka.Offset(before) - 1
	read := func(offset kafka.Offset) (record, error) {
		r, err := readRecord(p, offset)
		return r, cmp.Or(err, ctx.Err())
	}
	if img := k.Broker.Metadata.Image(); !stored.CutsForTarget(img, img.Links[k.Link]) { // other links ask too seldom to spend memory on it
		return readBack(at.LogStart, last, nil, read)
	}
	return k.recent.readBack(logVersion{p.ID().Topic, at.Generation}, at.LogStart, last, read)
})

// At returns the last checkpoint up to a time in Unix ms. It is empty if there is none.
func (k *Keeper) At(ctx context.Context, ms int64) (Checkpoint, error) {
	f, err := ask(ctx, k, atQuery, ms)
	if errors.Is(err, ErrNoLog) {
		err = nil
	}
	return Checkpoint{f.AtMs, f.Topics}, err
}

var trimQuery = onLog("window.trim", func(ctx context.Context, _ *Keeper, p *partition.Partition, to kafka.Offset) (leaders.None, error) {
	return leaders.None{}, p.FollowLogStart(ctx, p.Offsets().Generation, to)
})

var planQuery = onLog("window.plan", func(_ context.Context, _ *Keeper, p *partition.Partition, at kafka.Offset) (record, error) {
	return readRecord(p, at)
})

// StorePlan stores the decision of a failover, which is too large for metadata, and returns where LoadPlan finds it.
func (k *Keeper) StorePlan(ctx context.Context, plan any) (kafka.Offset, error) {
	return k.append(ctx, kindPlan, k.Broker.Now().UnixMilli(), plan)
}

// LoadPlan reads what StorePlan has stored.
func (k *Keeper) LoadPlan(ctx context.Context, at kafka.Offset, plan any) error {
	r, err := ask(ctx, k, planQuery, at)
	if err != nil {
		return err
	}
	if r.Kind != kindPlan {
		return fmt.Errorf("offset %d of the link's checkpoints has %q instead of a plan", at, r.Kind)
	}
	return json.Unmarshal(r.Value, plan)
}

func (k *Keeper) append(ctx context.Context, kind string, atMs int64, value any) (kafka.Offset, error) {
	text, err := json.Marshal(value)
	if err == nil {
		err = k.openLog(ctx)
	}
	if err != nil {
		return 0, err
	}
	return ask(ctx, k, appendQuery, record{kind, atMs, text})
}

// OwnConfigs are the configs of the topics that a link has for its own use. Only the window deletes their records.
func OwnConfigs() map[string]string {
	return map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "segment.bytes": "16777216"}
}

// openLog creates the checkpoint topic, or finishes that after a crash.
func (k *Keeper) openLog(ctx context.Context) error {
	name := stored.OwnTopic(stored.Checkpoints, k.Link)
	if k.Broker.Metadata.Image().TopicByName(name) == nil {
		err := k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if img.TopicByName(name) != nil || img.Links[k.Link] == nil {
				return nil, nil
			}
			topic := &meta.Topic{ID: k.Broker.NewID(), Name: name, Partitions: 1, ReplicationFactor: 1, Configs: OwnConfigs(),
				CreatedMs: k.Broker.Now().UnixMilli()}
			entries := &meta.Partitions{Topic: topic.ID, List: []meta.Partition{{Role: meta.RoleFrozen}}}
			return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(entries), meta.KeepLink(k.Link)}, nil
		})
		if err != nil {
			return fmt.Errorf("create the checkpoint topic: %w", err)
		}
	}
	img := k.Broker.Metadata.Image()
	if entries := img.Partitions[img.TopicIDs[name]]; entries != nil && entries.List[0].Role != meta.RoleMirror {
		return leaders.Begin(ctx, k.Broker, entries.Topic, []kafka.Offset{0})
	}
	return nil
}
