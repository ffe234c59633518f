package push

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Each record is compared when the standby gets it. But a disk or a restored backup can change it weeks later, and nobody reads a standby. So once a
// minute, hawser compares a few old records of a random partition on both Kafkas, as the scrub of a file system does. It looks at a difference again
// before the status names it, and from then on until it has gone.

const (
	sampleEvery = time.Minute
	sampleMax   = 30 * time.Second
)

// samplePlace is where a sample begins. The offset is NoOffset for a random one.
type samplePlace struct {
	kafka.PartitionID
	run    kafka.TopicID // of the push
	offset kafka.Offset
}

// sampleStandby takes samples until ctx ends.
func (r *Runner) sampleStandby(ctx context.Context) {
	random := rand.New(rand.NewPCG(uint64(r.broker.Now().UnixNano()), 0)) //nolint:gosec // it only spreads the samples
	var differing *samplePlace
	for backoff.Sleep(ctx, sampleEvery) {
		img := r.broker.Metadata.Image()
		if differing != nil && !r.isSampled(img, img.Pushes[meta.PushID(r.id, differing.Topic)], differing.run) {
			differing = nil
			r.showSample(func(s *api.Sample) { s.Topic, s.Difference = "", "" })
		}
		if differing != nil {
			differing = r.sample(ctx, *differing, random)
		} else if at, exists := r.randomPlace(img, random); exists {
			differing = r.sample(ctx, at, random)
		}
	}
}

// isSampled reports whether a push has the given run, and its topic should be equal on both Kafkas. rec can be nil.
func (r *Runner) isSampled(img *meta.Image, rec *meta.Push, run kafka.TopicID) bool {
	if rec == nil || rec.Run != run || !stored.PolicyOf(rec).Final {
		return false
	}
	m := img.Mirrors[rec.Topic]
	if m == nil || img.Topics[rec.Topic] == nil {
		return false
	}
	isMirrored := m.State == mirror.Active.String() && m.Overlap == nil
	isCopied := stored.StageOf(rec) == pushplan.Copying && rec.Error == "" && !stored.InFirstCopy(rec)
	return isMirrored && isCopied && !stored.StepOf(img, m.Link).Open()
}

// randomPlace gives each partition the same chance.
func (r *Runner) randomPlace(img *meta.Image, random *rand.Rand) (at samplePlace, exists bool) {
	var partitions int32
	for _, rec := range stored.PushesOver(img, r.id) {
		if !r.isSampled(img, rec, rec.Run) {
			continue
		}
		own := img.Topics[rec.Topic].Partitions
		partitions += own
		if n := random.Int32N(partitions); n < own {
			at = samplePlace{kafka.PartitionID{Topic: rec.Topic, Partition: n}, rec.Run, kafka.NoOffset}
		}
	}
	return at, partitions > 0
}

// sample returns the place that the next sample must look at again, or nil.
func (r *Runner) sample(ctx context.Context, at samplePlace, random *rand.Rand) *samplePlace {
	ctx, cancel := context.WithTimeout(ctx, sampleMax)
	defer cancel()
	isRepeated := at.offset != kafka.NoOffset
	found, err := r.compareAt(ctx, at, random)
	switch topic := r.broker.Metadata.Image().Topics[at.Topic]; {
	case err != nil && isRepeated: // the status has the problems of both Kafkas, and the metric shows that the last sample gets old
		return &at
	case err != nil || topic == nil:
		return nil
	case found.Mismatch == 0:
		r.showSample(func(s *api.Sample) {
			*s = api.Sample{AtMs: r.broker.Now().UnixMilli(), Records: s.Records + found.Records}
		})
		return nil
	default:
		d := found.DifferenceBetween("the live Kafka", "the standby")
		if isRepeated {
			r.showSample(func(s *api.Sample) {
				s.AtMs, s.Topic = r.broker.Now().UnixMilli(), topic.Name
				s.Difference = fmt.Sprintf("at offset %d of partition %d, %s", d.Offset, at.Partition, d.Why)
			})
		}
		at.offset = d.Offset
		return &at
	}
}

func (r *Runner) compareAt(ctx context.Context, at samplePlace, random *rand.Rand) (none compare.Agreement, _ error) {
	live, err := r.link.SourceOf(r.link.Settings().Push.Move)
	if err != nil {
		return none, err
	}
	return r.leader.SamplePair(ctx, live, at.PartitionID, func(from, to kafka.Offset) kafka.Offset {
		if at.offset != kafka.NoOffset {
			return at.offset
		}
		return from + kafka.Offset(random.Int64N(int64(to-from)))
	})
}

func (r *Runner) showSample(change func(*api.Sample)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.pair.sample)
}
