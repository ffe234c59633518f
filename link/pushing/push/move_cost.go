package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A move is surveyed before it has a link, so this reads the source itself. It changes neither cluster.

// sampledMax is how many topics are read for their holes, and sampledAtOnce how many at the same time.
const sampledMax, sampledAtOnce = 200, 16

// MoveAsked says which topics of a source would move.
type MoveAsked struct {
	MoveTerms
	Image            *meta.Image
	MoveID, TargetID kafka.TopicID // of the two links
	Topics           []string
	Translates       func(topic string) bool
	// Start returns where the mirror of a partition begins.
	Start func(context.Context, kafka.TopicPartition, pushplan.Bounds) (kafka.Offset, error)
	// Begun has the topics whose copy on the target is hawser's own.
	Begun     map[string]bool
	IsPair    bool
	Fills     bool   // push.fillers.enable
	Principal string // on the target; empty if unknown
	Now       func() time.Time
}

// MoveSurvey is what both clusters say about a move.
type MoveSurvey struct {
	Topics []moveplan.MoveTopic
	// Bytes is one copy of the topics, or nil if the source does not tell.
	Bytes     *int64
	Unsampled int   // topics whose holes are unknown
	LeftOut   int64 // offsets that the source has below the starts of the mirrors
	MoveReview
}

// SurveyMove reads both clusters.
func SurveyMove(ctx context.Context, from source.Client, to source.Target, asked MoveAsked) (s MoveSurvey, _ error) {
	s.Refused, s.Changed = map[string]string{}, map[string]string{}
	originals, err := from.Describe(ctx, asked.Topics)
	if err == nil {
		err = s.readSource(ctx, from, asked, originals)
	}
	if err != nil {
		return s, fmt.Errorf("the source: %w", err)
	}
	if err := s.readTarget(ctx, to, asked, originals); err != nil {
		return s, fmt.Errorf("the target: %w", err)
	}
	return s, nil
}

func (s *MoveSurvey) readSource(ctx context.Context, from source.Client, asked MoveAsked, originals map[string]pushplan.Target) error {
	type place struct {
		topic     int
		partition int32
	}
	var all []place
	for _, name := range asked.Topics {
		t := originals[name]
		if t.Configs == nil || slices.Contains(t.Denied, string(source.Read)) {
			s.Refused[name] = "The link's principal needs READ and DESCRIBE_CONFIGS on the source topic."
			continue
		}
		for p := range t.Partitions {
			all = append(all, place{len(s.Topics), p})
		}
		s.Topics = append(s.Topics, moveplan.MoveTopic{Name: name, Compacted: configplan.Compacts(t.Configs["cleanup.policy"]), Translated: asked.Translates(name),
			Tiered: t.Configs["remote.storage.enable"] == "true", Replicas: t.Replicas, Parts: make([]pushplan.Bounds, t.Partitions)})
	}
	each := func(list []place, do func(*moveplan.MoveTopic, int32, source.Partition) error) error {
		errs := make([]error, len(list))
		source.Waves{}.Run(ctx, len(list), func(i int, open source.Open) {
			t, p := &s.Topics[list[i].topic], list[i].partition
			remote, err := open(from, kafka.TopicPartition{Topic: t.Name, Partition: p}, originals[t.Name].ID, true)
			if err == nil {
				err = do(t, p, remote)
			}
			errs[i] = err
		})
		return cmp.Or(errs...)
	}
	err := each(all, func(t *moveplan.MoveTopic, p int32, remote source.Partition) (err error) {
		t.Parts[p], err = remote.Bounds()
		return err
	})
	if err != nil {
		return err
	}
	whole := make([]float64, len(s.Topics))
	for i, t := range s.Topics {
		whole[i] = t.Offsets()
	}
	err = each(all, func(t *moveplan.MoveTopic, p int32, _ source.Partition) (err error) {
		t.Parts[p].Start, err = asked.Start(ctx, kafka.TopicPartition{Topic: t.Name, Partition: p}, t.Parts[p])
		return err
	})
	if err != nil {
		return err
	}
	size := func(at place) kafka.Offset {
		b := s.Topics[at.topic].Parts[at.partition]
		return b.Stable - b.Start
	}
	slices.SortStableFunc(all, func(a, b place) int { return cmp.Compare(size(b), size(a)) })
	seen := map[int]bool{}
	largest := slices.DeleteFunc(all, func(at place) bool {
		skips := seen[at.topic] || size(at) <= 0
		seen[at.topic] = true
		return skips
	})
	s.Unsampled = max(len(largest)-sampledMax, 0)
	for some := range slices.Chunk(largest[:len(largest)-s.Unsampled], sampledAtOnce) {
		err = cmp.Or(err, each(some, func(t *moveplan.MoveTopic, p int32, remote source.Partition) error {
			t.Sample = writer.SampleHoles(remote, t.Parts[p])
			if t.Sample.Runs > 0 && !t.Translated {
				t.CommitRate = commitRate(ctx, from, remote, kafka.TopicPartition{Topic: t.Name, Partition: p}, t.Parts[p], asked.Now())
			}
			if t.Compacted && !t.Translated && t.Sample.Empty > 0 {
				limits := pushplan.FillLimitsOf(originals[t.Name].Configs, asked.Now().UnixMilli(), true)
				t.Sample.Fill, t.Sample.Unfilled = writer.SampleFill(remote, t.Parts[p], limits, func(ms int64) (kafka.Offset, error) {
					return from.ListOffset(ctx, kafka.TopicPartition{Topic: t.Name, Partition: p}, ms)
				})
			}
			return nil
		}))
	}
	s.readSizes(ctx, from, asked, whole)
	return cmp.Or(err, ctx.Err())
}

// commitRate returns the commits per second of a partition in the last half minute, by the timestamps of its records.
func commitRate(ctx context.Context, from source.Client, remote source.Partition, tp kafka.TopicPartition, at pushplan.Bounds, now time.Time) float64 {
	const lately = 30 * time.Second
	since, err := from.ListOffset(ctx, tp, now.Add(-lately).UnixMilli())
	if err != nil || since < 0 { // the check of the link measures the rate again
		return 0
	}
	return float64(writer.SampleCommits(remote, at, since)) / lately.Seconds()
}

// readSizes sets the bytes that the mirrors would copy. whole has how many offsets each topic has on the source.
func (s *MoveSurvey) readSizes(ctx context.Context, from source.Client, asked MoveAsked, whole []float64) {
	const most = 1 << 60 // the sizes come from outside
	sizes, unknown := from.TopicBytes(ctx)
	var sum int64
	for i := range s.Topics {
		t := &s.Topics[i]
		bytes := float64(max(sizes[t.Name], 0))
		if left := whole[i] - t.Offsets(); left > 0 {
			bytes = bytes * t.Offsets() / whole[i]
			if !asked.IsPair || !asked.Begun[t.Name] { // a standby has the older records already
				s.LeftOut = min(s.LeftOut+int64(min(left, most)), most)
			}
		}
		if unknown != nil || t.Tiered {
			bytes = max(bytes, t.Sample.Bytes*t.Offsets()/float64(max(t.Sample.Offsets, 1)))
		}
		t.Bytes = int64(min(bytes, most))
		sum = min(sum+t.Bytes, most)
	}
	if unknown == nil {
		s.Bytes = &sum
	}
}

// noteFillers says which of the reviewed tables can get only markers.
func (s *MoveSurvey) noteFillers(ctx context.Context, to source.Target, v review, list []candidate) {
	deletes, _ := deletesTopics(ctx, to) // it is true if that is unknown
	reasons := map[string]string{}
	for _, c := range list {
		why, _ := v.noFillers(c.assessment)
		if !deletes || !c.target.Exists && slices.Contains(c.target.DeniedIfCreated, "DELETE") {
			why = cmp.Or(why, cannotDelete)
		}
		reasons[c.topic.Name] = why
	}
	for i, t := range s.Topics {
		s.Topics[i].NoFillers = reasons[t.Name]
	}
}
