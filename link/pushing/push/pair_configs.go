package push

import (
	"context"
	"maps"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// While the first Kafka of a pair stands by, it gets only the configs that somebody has changed on the live Kafka (rule B7). moveplan decides which
// those are. For that, it must know which values the live Kafka refuses, and this file asks for them.

// continuesFirst reports whether a push continues t, which is a topic of the first Kafka.
func (r *tracker) continuesFirst(j *job, t pushplan.Target) bool {
	if !stored.ContinuesStandby(j.Push) || j.topic == nil || t.Configs == nil {
		return false
	}
	pair := r.broker.Metadata.Image().Links[stored.Owner(j.Push)]
	return pair != nil && pair.Swapped
}

// keptByFirst is moveplan.OriginalConfigs.Keeps for a push. It returns nothing unless the push continues a topic of the first Kafka.
func (r *tracker) keptByFirst(j *job, t pushplan.Target) (kept []string, unasked map[string]*string) {
	if !r.continuesFirst(j, t) {
		return nil, nil
	}
	first := moveplan.FirstTopic{Lasting: j.lasting(t), Now: t.Configs, Taken: j.live.takenByLive, IsCompared: j.Merged().ConfigsCompared,
		Refused: j.Merged().RefusedConfigs}
	kept, unasked = r.originalOf(j.topic).Keeps(first)
	if onLive := r.broker.Metadata.Image().Topics[j.Topic]; onLive != nil { // j.topic lacks the values that wait
		_, waiting := r.originalOf(onLive).Keeps(first)
		maps.Copy(unasked, waiting)
	}
	return kept, unasked
}

// storeRefusedConfigs stores the answers of the live Kafka as soon as they are complete, because an emergency can no longer ask for them.
func (r *tracker) storeRefusedConfigs(ctx context.Context, jobs []*job, found map[string]pushplan.Target) error {
	img := r.broker.Metadata.Image()
	answered := where(jobs, func(j *job) bool {
		m, t := img.Mirrors[j.Topic], found[j.Target.Name]
		isDue := !j.Merged().ConfigsCompared && !j.Finish
		knowsLiveConfigs := m != nil && m.Shape != nil
		if !isDue || !knowsLiveConfigs || !r.continuesFirst(j, t) {
			return false
		}
		_, unasked := r.keptByFirst(j, t)
		return len(unasked) == 0
	})
	if len(answered) == 0 || r.broker.Metadata.RequireUpgraded(ctx) != nil {
		return nil //nolint:nilerr // until the upgrade has ended, the answers are only in memory
	}
	return r.amend(ctx, answered, func(j *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.ConfigsCompared, m.RefusedConfigs = true, j.live.takenByLive.Refused() })
	})
}

// noteKeptConfigs brings live.keptConfigs up to date. found has the topics of the target.
func (r *tracker) noteKeptConfigs(ctx context.Context, jobs []*job, found map[string]pushplan.Target) {
	asked := topicChanges{}
	for _, j := range jobs {
		if _, unasked := r.keptByFirst(j, found[j.Target.Name]); len(unasked) > 0 {
			asked[j.Target.Name] = unasked
		}
	}
	taken := r.tryOnLive(ctx, asked)
	for _, j := range jobs {
		if some, isAnswered := taken[j.Target.Name]; isAnswered {
			if j.live.takenByLive == nil {
				j.live.takenByLive = moveplan.Taken{}
			}
			for name, value := range asked[j.Target.Name] {
				j.live.takenByLive[moveplan.ConfigValue{Name: name, Value: *value}] = some[name] != nil
			}
		}
		j.live.keptConfigs, _ = r.keptByFirst(j, found[j.Target.Name])
	}
}

// tryOnLive returns those of some configs that the live Kafka would take, and changes nothing there. It leaves out the topics without an answer,
// for which the next sync asks again.
func (r *tracker) tryOnLive(ctx context.Context, asked topicChanges) topicChanges {
	if len(asked) == 0 {
		return nil
	}
	live, err := r.link.SourceOf(r.link.Settings().Push.Move)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askSourceMax)
	defer cancel()
	fitted := maps.Clone(asked)
	failed, err := configTrials(live.TryConfigs).fitAll(ctx, fitted, func(_ string, want map[string]*string, try moveplan.ConfigTrial) (map[string]*string, error) {
		got, _ := moveplan.FitLasting(want, try)
		return got, nil
	})
	if err != nil {
		return nil
	}
	taken := topicChanges{}
	for topic := range asked {
		if failed[topic] == nil || source.IsRefusal(failed[topic]) { // a missing permission says nothing against the values
			taken[topic] = fitted[topic]
		}
	}
	return taken
}
