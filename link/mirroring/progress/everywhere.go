package progress

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// Requests of a link's coordinator about whole mirror topics. Each leader answers for its partitions.

// Site implements leaders.Site.
func (f *Partitions) Site() (*local.Broker, kafka.TopicID) { return f.broker, f.id }

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Partitions] {
	return []leaders.Method[*Partitions]{progressQuery, compareQuery, compareAllQuery, writtenQuery, endsQuery, haltQuery, entriesCall, inquireCall,
		refusedQuery, startsQuery, refillQuery}
}

// progress is how far the fetcher of a partition is.
type progress struct {
	Fetched      bool          `json:",omitempty"` // the source has answered since fetching began
	CaughtUpOnce bool          `json:",omitempty"`
	CaughtUp     bool          `json:",omitempty"` // at the last response
	Behind       time.Duration `json:",omitempty"` // since it last had all records, if CaughtUpOnce
	Silence      time.Duration `json:",omitempty"` // since the last response. It is not a time, because the clocks of brokers differ
}

var progressQuery = leaders.Query[*Partitions, leaders.None, progress]{Name: "fetching.progress",
	Here: func(_ context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]progress, error) {
		pool, img, now := f.current(), f.broker.Metadata.Image(), f.broker.Now()
		fetches, patience := f.link.MayFetch(), f.link.Settings().Health.Period+time.Minute
		return leaders.Each(led, func(l leaders.Led) (p progress) {
			topic := img.Topics[l.ID.Topic]
			if pool == nil || topic == nil {
				return p
			}
			s := pool.Status(kafka.TopicPartition{Topic: topic.Name, Partition: l.ID.Partition})
			p.CaughtUpOnce = !s.CaughtUp.IsZero()
			if p.CaughtUpOnce {
				p.Behind = now.Sub(s.CaughtUp)
			}
			p.Fetched = !s.LastContact.IsZero()
			if p.Fetched {
				p.Silence = now.Sub(s.LastContact)
				p.CaughtUp = fetches && s.LagRecords == 0 && s.Fault == fetchplan.NoFault && p.Silence <= patience
			}
			return p
		}), nil
	}}

// progress asks the leaders. Callers treat a partition without an answer as one that has made no progress, and ask again.
func (f *Partitions) progress(ctx context.Context, mirrors ...stored.Mirror) leaders.Parts[progress] {
	all, _ := progressQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{})
	return all
}

// Unfetched returns a partition whose source has not answered since fetching began, or -1.
func (f *Partitions) Unfetched(ctx context.Context, m stored.Mirror) int32 {
	all := f.progress(ctx, m)[m.Topic.ID]
	for p := range m.Topic.Partitions {
		if !all[p].Fetched {
			return p
		}
	}
	return -1
}

// CaughtUpOnce returns the mirror topics of which each partition has had all records of its source at some moment.
func (f *Partitions) CaughtUpOnce(ctx context.Context, mirrors []stored.Mirror) []stored.Mirror {
	all := f.progress(ctx, mirrors...)
	return slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool {
		return !all.Every(m.Topic, func(p progress) bool { return p.CaughtUpOnce })
	})
}

// Lagging returns the mirror topics of which some partition is not known to have had all records of its source in the last minute.
func (f *Partitions) Lagging(ctx context.Context, mirrors []stored.Mirror) []stored.Mirror {
	all := f.progress(ctx, mirrors...)
	return slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool {
		return all.Every(m.Topic, func(p progress) bool { return p.CaughtUpOnce && p.Behind <= time.Minute })
	})
}

// CompleteAt returns when each mirror topic has last had all records of its source. It lacks the topics that never have.
func (f *Partitions) CompleteAt(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]time.Time {
	now, times := f.broker.Now(), map[kafka.TopicID]time.Time{}
	all := f.progress(ctx, mirrors...)
	for _, m := range mirrors {
		var longest time.Duration
		for _, p := range all[m.Topic.ID] {
			longest = max(longest, p.Behind)
		}
		if all.Every(m.Topic, func(p progress) bool { return p.CaughtUpOnce }) {
			times[m.Topic.ID] = now.Add(-longest)
		}
	}
	return times
}

// CaughtUpAt returns the mirror topics that have all records that the source had at its last response. The time is that of the partition
// whose response is oldest.
func (f *Partitions) CaughtUpAt(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]time.Time {
	now, times := f.broker.Now(), map[kafka.TopicID]time.Time{}
	all := f.progress(ctx, mirrors...)
	for _, m := range mirrors {
		var longest time.Duration
		if all.Every(m.Topic, func(p progress) bool { longest = max(longest, p.Silence); return p.CaughtUp }) {
			times[m.Topic.ID] = now.Add(-longest)
		}
	}
	return times
}

// Comparison says whether a mirror topic has all records of its source now.
type Comparison struct {
	CaughtUp bool             `json:",omitempty"`
	Text     string           `json:",omitempty"` // what is missing
	Judged   fetchplan.Judged `json:",omitzero"`  // the worst fault of its partitions
	Written  []int32          `json:",omitempty"` // the partitions that have got records within promote.quiet.ms
}

// compareMax limits the wait for a source broker. The topics of the others still get their results.
const compareMax = 15 * time.Second

// The first query is for one topic, and the second for many.
var (
	compareQuery    = leaders.Query[*Partitions, leaders.None, Comparison]{Name: "fetching.compare", Here: compareHere}
	compareAllQuery = leaders.Query[*Partitions, leaders.None, Comparison]{Name: "fetching.compare-all", Here: compareHere}
)

func compareHere(ctx context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]Comparison, error) {
	pool := f.current()
	if pool == nil {
		return make([]Comparison, len(led)), nil
	}
	numbers := map[kafka.TopicID][]int32{}
	for _, l := range led {
		numbers[l.ID.Topic] = append(numbers[l.ID.Topic], l.ID.Partition)
	}
	mirrors := f.mirrorsOf(led)
	topics := make([]fetcher.Checked, len(mirrors))
	for i, m := range mirrors {
		topics[i] = fetcher.Checked{Topic: m.Topic.Name, Led: numbers[m.Topic.ID], Count: m.Topic.Partitions}
	}
	ctx, cancel := context.WithTimeout(ctx, compareMax)
	defer cancel()
	found := make(map[kafka.TopicID]Comparison, len(mirrors))
	names := make(map[kafka.TopicID]string, len(mirrors))
	for i, verdict := range pool.CaughtUp(ctx, topics) {
		m := mirrors[i]
		if verdict.Err != nil {
			verdict.Text = verdict.Err.Error()
		}
		found[m.Topic.ID] = Comparison{CaughtUp: verdict.CaughtUp(), Text: verdict.Text, Judged: f.judge(m)}
		names[m.Topic.ID] = m.Topic.Name
	}
	return leaders.Each(led, func(l leaders.Led) Comparison {
		one := found[l.ID.Topic]
		one.Written = f.written(pool, names[l.ID.Topic], []int32{l.ID.Partition}) // the last records may have come meanwhile
		return one
	}), nil
}

// written returns those of the partitions that have got records within promote.quiet.ms.
func (f *Partitions) written(pool Pool, topic string, partitions []int32) []int32 {
	since := f.broker.Now().Add(-f.link.Settings().PromoteQuiet)
	return slices.DeleteFunc(slices.Clone(partitions), func(p int32) bool {
		s := pool.Status(kafka.TopicPartition{Topic: topic, Partition: p})
		return !s.Written.After(since) || s.SourceEnd == 0 // it has never got one, however new it is
	})
}

var writtenQuery = leaders.Query[*Partitions, leaders.None, bool]{Name: "fetching.written",
	Here: func(_ context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]bool, error) {
		pool, img := f.current(), f.broker.Metadata.Image()
		return leaders.Each(led, func(l leaders.Led) bool {
			topic := img.Topics[l.ID.Topic]
			return pool != nil && topic != nil && len(f.written(pool, topic.Name, []int32{l.ID.Partition})) > 0
		}), nil
	}}

// Written lists the partitions of mirror topics that are known to have got records within promote.quiet.ms. It does not ask the source.
func (f *Partitions) Written(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID][]int32 {
	all, _ := writtenQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{}) // a partition without a leader is not known to
	found := map[kafka.TopicID][]int32{}
	for topic, partitions := range all {
		for _, p := range slices.Sorted(maps.Keys(partitions)) {
			if partitions[p] {
				found[topic] = append(found[topic], p)
			}
		}
	}
	return found
}

// Compare asks the source whether a mirror topic has all its records now.
func (f *Partitions) Compare(ctx context.Context, m stored.Mirror) Comparison {
	all, err := compareQuery.Ask(ctx, f, leaders.Of(m), leaders.None{})
	if err != nil {
		return Comparison{Text: err.Error()}
	}
	return joinComparisons(m, all)
}

// CompareAll is Compare for many topics, with the round trips of one.
func (f *Partitions) CompareAll(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]Comparison {
	ctx, cancel := context.WithTimeout(ctx, 2*compareMax)
	defer cancel()
	all, err := compareAllQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{})
	found := make(map[kafka.TopicID]Comparison, len(mirrors))
	for _, m := range mirrors {
		if err == nil || all.Complete(m.Topic) {
			found[m.Topic.ID] = joinComparisons(m, all)
		} else {
			found[m.Topic.ID] = Comparison{Text: err.Error()}
		}
	}
	return found
}

func joinComparisons(m stored.Mirror, all leaders.Parts[Comparison]) Comparison {
	whole := Comparison{CaughtUp: true}
	for p := range m.Topic.Partitions {
		one := all[m.Topic.ID][p]
		whole.CaughtUp, whole.Text = whole.CaughtUp && one.CaughtUp, cmp.Or(whole.Text, one.Text)
		if slices.Contains(one.Written, p) {
			whole.Written = append(whole.Written, p)
		}
		if one.Judged.Judgement > whole.Judged.Judgement {
			whole.Judged = one.Judged
		}
	}
	return whole
}

var endsQuery = leaders.Query[*Partitions, time.Duration, *mirror.Problem]{Name: "fetching.source-ends",
	Here: func(ctx context.Context, f *Partitions, led []leaders.Led, wait time.Duration) ([]*mirror.Problem, error) {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		failures := f.askEnds(ctx, f.mirrorsOf(led), f.broker.Now())
		return leaders.Each(led, func(l leaders.Led) *mirror.Problem { return problemOf(failures[l.ID.Topic]) }), nil
	}}

func problemOf(err error) *mirror.Problem {
	if err == nil {
		return nil
	}
	return &mirror.Problem{Code: errcode.Of(err), Text: err.Error()}
}

// RefreshEnds has all leaders ask the source for the end offsets of their partitions, and wait for it at most this long. It returns why end
// offsets are unknown, by mirror topic.
func (f *Partitions) RefreshEnds(ctx context.Context, mirrors []stored.Mirror, wait time.Duration) map[kafka.TopicID]*mirror.Problem {
	ctx, cancel := context.WithTimeout(ctx, wait+time.Second)
	defer cancel()
	all, err := endsQuery.Await(ctx, f, leaders.Of(mirrors...), wait)
	unknown := map[kafka.TopicID]*mirror.Problem{}
	for _, m := range mirrors {
		unknown[m.Topic.ID] = cmp.Or(slices.Collect(maps.Values(all[m.Topic.ID]))...)
		if !all.Complete(m.Topic) {
			unknown[m.Topic.ID] = problemOf(err)
		}
	}
	return unknown
}

// mirrorsOf returns the mirror topics of partitions that are sorted by topic.
func (f *Partitions) mirrorsOf(led []leaders.Led) (list []stored.Mirror) {
	img := f.broker.Metadata.Image()
	for _, id := range slices.Compact(leaders.Each(led, func(l leaders.Led) kafka.TopicID { return l.ID.Topic })) {
		if rec, topic := img.Mirrors[id], img.Topics[id]; rec != nil && topic != nil {
			list = append(list, stored.NewMirror(rec, topic))
		}
	}
	return list
}
