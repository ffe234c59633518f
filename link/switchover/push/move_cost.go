package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/writer"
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
	// Begun has the topics whose copy on the target is hawser's own.
	Begun     map[string]bool
	Fills     bool   // push.fillers.enable
	Principal string // on the target; empty if unknown
	Now       func() time.Time
}

// MoveSurvey is what both clusters say about a move.
type MoveSurvey struct {
	Topics []plan.MoveTopic
	// Bytes is one copy of the topics, or nil if the source does not tell.
	Bytes     *int64
	Unsampled int // topics whose holes are unknown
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

func (s *MoveSurvey) readSource(ctx context.Context, from source.Client, asked MoveAsked, originals map[string]plan.Target) error {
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
		s.Topics = append(s.Topics, plan.MoveTopic{Name: name, Compacted: plan.Compacts(t.Configs["cleanup.policy"]), Translated: asked.Translates(name),
			Parts: make([]plan.Bounds, t.Partitions)})
	}
	each := func(list []place, do func(*plan.MoveTopic, int32, source.Partition) error) error {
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
	err := each(all, func(t *plan.MoveTopic, p int32, remote source.Partition) (err error) {
		t.Parts[p], err = remote.Bounds()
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
		skips := seen[at.topic] || size(at) <= 0 || s.Topics[at.topic].Translated
		seen[at.topic] = true
		return skips
	})
	s.Unsampled = max(len(largest)-sampledMax, 0)
	for some := range slices.Chunk(largest[:len(largest)-s.Unsampled], sampledAtOnce) {
		err = cmp.Or(err, each(some, func(t *plan.MoveTopic, p int32, remote source.Partition) error {
			t.Sample = writer.SampleHoles(remote, t.Parts[p])
			return nil
		}))
	}
	if sizes, unknown := from.TopicBytes(ctx); unknown == nil {
		const most = 1 << 60 // the sizes come from outside
		s.Bytes = new(int64)
		for _, t := range s.Topics {
			*s.Bytes = min(*s.Bytes+min(max(sizes[t.Name], 0), most), most)
		}
	}
	return cmp.Or(err, ctx.Err())
}
