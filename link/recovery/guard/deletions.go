package guard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// surveyAgain is the longest time between two surveys of a topic whose deletions wait. Each reads its logs, and may store its record.
	surveyAgain = time.Minute
	// askMax limits a question to the source.
	askMax = 5 * time.Second
)

// Holds reports whether a config of the source, which deletes more, must not remove records of a mirror topic yet (rule L2).
func (g *Guard) Holds(topic kafka.TopicID, name, value string) bool {
	img := g.Broker.Metadata.Image()
	rec := img.Mirrors[topic]
	if !loss.Judged(name) || rec == nil || g.protecting(img) == nil || topicplan.ServiceTopic(rec.SourceTopic) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	judged, is := g.harmless[topic][name]
	return rec.Spared != nil || !is || judged != value
}

// changed returns the configs that wait for a verdict.
func (g *Guard) changed(m stored.Mirror) map[string]string {
	configs := maps.Clone(g.Link.Waiting(m.Topic.ID))
	maps.DeleteFunc(configs, func(name, value string) bool { return m.Topic.Configs[name] == value })
	img := g.Broker.Metadata.Image()
	if rec, topic := img.Mirrors[m.Topic.ID], img.Topics[m.Topic.ID]; rec != nil && topic != nil {
		m = stored.NewMirror(rec, topic) // a config that has just stopped waiting is in the newest image
	}
	for name := range stored.ConfigsOf(m).Held() {
		if configs == nil {
			configs = map[string]string{}
		}
		configs[name] = cmp.Or(configs[name], m.Topic.Configs[name])
	}
	maps.DeleteFunc(configs, func(name, _ string) bool { return !loss.Judged(name) })
	if len(configs) == 0 {
		return nil
	}
	return configs
}

// suspects follows the ordinary deletions, and returns the topics that need a verdict.
func (g *Guard) suspects(ctx context.Context, harmless waiting) (due []stored.Mirror, configs waiting, _ error) {
	mirrors, now := g.mirrors(g.Broker.Metadata.Image()), g.Broker.Now()
	configs = waiting{}
	known := map[kafka.TopicID]bool{}
	for _, m := range mirrors {
		if changed := g.changed(m); changed != nil {
			configs[m.Topic.ID] = changed
		}
		judged := maps.Equal(harmless[m.Topic.ID], configs[m.Topic.ID]) && now.Sub(g.surveyed[m.Topic.ID]).Abs() < surveyAgain
		if configs[m.Topic.ID] != nil && !judged || m.Rec.Spared != nil || len(m.Rec.Halted) > 0 {
			known[m.Topic.ID] = true
		}
	}
	maps.DeleteFunc(g.surveyed, func(id kafka.TopicID, _ time.Time) bool { return !known[id] && configs[id] == nil })
	early, err := sweepCall.All(ctx, g, known)
	for _, id := range slices.Concat(early...) {
		known[id] = true
	}
	return slices.DeleteFunc(mirrors, func(m stored.Mirror) bool {
		s := m.Rec.Spared
		if s == nil || !maps.Equal(s.Configs, configs[m.Topic.ID]) {
			return !known[m.Topic.ID]
		}
		age := now.Sub(time.UnixMilli(s.SinceMs)) // most happens in the first minutes
		return now.Sub(g.surveyed[m.Topic.ID]).Abs() < min(age/10, surveyAgain)
	}), configs, err
}

// holdDeletions stores which deletions wait, and follows all others.
func (g *Guard) holdDeletions(ctx context.Context, hold settings.Hold) error {
	g.mu.Lock()
	harmless := maps.Collect(maps.All(g.harmless))
	g.mu.Unlock()
	mirrors, configs, sweepErr := g.suspects(ctx, harmless)
	maps.DeleteFunc(harmless, func(id kafka.TopicID, _ map[string]string) bool { return configs[id] == nil })
	found, surveyErr := surveyQuery.Ask(ctx, g, leaders.Of(mirrors...), configs)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !found.Complete(m.Topic) })
	spared, free := map[kafka.TopicID]*meta.Spared{}, leaders.Parts[surveyed]{}
	for _, m := range mirrors {
		id := m.Topic.ID
		g.surveyed[id] = g.Broker.Now()
		delete(harmless, id)
		deletion := g.deletion(m, found[id], configs[id])
		v := loss.Measure(deletion)
		whole := found.Every(m.Topic, func(s surveyed) bool { return s.Usable })
		switch {
		case m.Rec.Spared != nil && !whole:
			spared[id] = m.Rec.Spared
		case v.Hold && !plant.On("mistake-followed"):
			v.Emptied = v.Emptied && whole
			spared[id] = nextSpared(m.Rec.Spared, starts(m, found[id]), configs[id], v, g.Broker.Now().UnixMilli(), hold.Time)
			if s := spared[id]; deletion.Compacts && s.CompactedMs == 0 {
				s.CompactedMs = cmp.Or(s.ConfigsMs, s.SinceMs)
			}
		default:
			free[id] = found[id]
			if whole {
				harmless[id] = configs[id]
			}
		}
	}
	g.mu.Lock()
	g.harmless = harmless
	g.mu.Unlock()
	storeErr := g.storeVerdicts(ctx, mirrors, found, spared)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return free[m.Topic.ID] == nil })
	_, err := releaseQuery.Ask(ctx, g, leaders.Of(mirrors...), free)
	return errors.Join(sweepErr, surveyErr, storeErr, err)
}

func (g *Guard) deletion(m stored.Mirror, parts map[int32]surveyed, changed map[string]string) loss.Deletion {
	d := loss.Deletion{Topic: m.Topic.Name}
	beginsToCompact := g.retention(m, changed).Compacts && !g.retention(m, nil).Compacts
	hasCompacted := m.Rec.Spared != nil && m.Rec.Spared.CompactedMs != 0
	d.Compacts = beginsToCompact || hasCompacted
	for p := range m.Topic.Partitions {
		d.Parts = append(d.Parts, parts[p].Early)
	}
	return d
}

func starts(m stored.Mirror, parts map[int32]surveyed) (marks []meta.Mark) {
	for p := range m.Topic.Partitions {
		marks = append(marks, parts[p].Start)
	}
	return marks
}

// storeVerdicts also forgets the halts that have ended.
func (g *Guard) storeVerdicts(ctx context.Context, mirrors []stored.Mirror, found leaders.Parts[surveyed], spared map[kafka.TopicID]*meta.Spared) error {
	if len(spared) > 0 {
		if err := g.judgeTopics(ctx, nil, spared); err != nil {
			return err
		}
	}
	ended := map[kafka.TopicID][]meta.Tail{}
	var changed []kafka.TopicID
	for _, m := range mirrors {
		id := m.Topic.ID
		ended[id] = slices.DeleteFunc(slices.Clone(m.Rec.Halted), func(t meta.Tail) bool {
			s := found[id][t.Partition]
			return !s.Follows && s.Generation <= t.Generation
		})
		if len(ended[id]) > 0 || !reflect.DeepEqual(m.Rec.Spared, spared[id]) {
			changed = append(changed, id)
		}
	}
	err := g.Broker.UpdateMirrors(ctx, changed, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Spared = spared[rec.Topic]
		rec.Halted = slices.DeleteFunc(slices.Clone(rec.Halted), func(t meta.Tail) bool {
			over, is := stored.TailOf(ended[rec.Topic], t.Partition)
			return is && over.Generation == t.Generation
		})
		return stored.NewMirror(rec, nil).State.Steady()
	})
	for _, m := range mirrors {
		if s := spared[m.Topic.ID]; err == nil && s != nil && m.Rec.Spared == nil {
			g.Broker.Events.Emit(event.DeletionWaits{Link: g.Name, Topic: m.Topic.Name, Records: s.Records, Until: time.UnixMilli(s.UntilMs)})
		}
	}
	return err
}
