package guard

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// surveyAgain is the longest time between two surveys of a topic whose deletions wait. Each reads its logs, and may store its record.
	surveyAgain = time.Minute
	// groupsKept is how many groups a record names.
	groupsKept = 10
	// askMax limits a question to the source.
	askMax = 5 * time.Second
)

// Holds reports whether a mirror topic must not get a config of its source yet, which deletes more (rule L2).
func (g *Guard) Holds(topic kafka.TopicID, name, value string) bool {
	img := g.Broker.Metadata.Image()
	rec := img.Mirrors[topic]
	if !loss.Judged(name) || rec == nil || g.protecting(img) == nil || plan.ServiceTopic(rec.SourceTopic) {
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
	maps.DeleteFunc(configs, func(name, value string) bool { return !loss.Judged(name) || m.Topic.Configs[name] == value })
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

// judgeDeletions stores which deletions wait, and follows all others.
func (g *Guard) judgeDeletions(ctx context.Context, hold settings.Hold) error {
	g.mu.Lock()
	harmless := maps.Collect(maps.All(g.harmless))
	g.mu.Unlock()
	mirrors, configs, sweepErr := g.suspects(ctx, harmless)
	maps.DeleteFunc(harmless, func(id kafka.TopicID, _ map[string]string) bool { return configs[id] == nil })
	found, surveyErr := surveyQuery.Ask(ctx, g, leaders.Of(mirrors...), configs)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return !found.Complete(m.Topic) })
	readers, err := g.readers(ctx, slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool {
		return loss.Purges(m.Topic.Name) && configs[m.Topic.ID] == nil
	}))
	if err != nil {
		return err
	}
	spared, free := map[kafka.TopicID]*meta.Spared{}, leaders.Parts[surveyed]{}
	for _, m := range mirrors {
		id := m.Topic.ID
		g.surveyed[id] = g.Broker.Now()
		delete(harmless, id)
		d := g.deletion(m, found[id], configs[id], readers[m.Topic.Name])
		v := loss.JudgeDeletion(d)
		if len(v.Groups) > 0 && !d.Changed && (!d.Held || !m.Rec.Spared.Severe) {
			d.Readers = g.confirmReaders(ctx, m, d.Readers, v.Groups)
			v = loss.JudgeDeletion(d)
		}
		whole := found.Every(m.Topic, func(s surveyed) bool { return s.Usable })
		switch {
		case d.Held && !whole:
			spared[id] = m.Rec.Spared
		case v.Hold && !plant.On("mistake-followed"):
			spared[id] = nextSpared(m, found[id], configs[id], v, g.Broker.Now(), hold.Time)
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
	_, err = releaseQuery.Ask(ctx, g, leaders.Of(mirrors...), free)
	return errors.Join(sweepErr, surveyErr, storeErr, err)
}

func (g *Guard) deletion(m stored.Mirror, parts map[int32]surveyed, changed map[string]string, readers []loss.Reader) loss.Deletion {
	d := loss.Deletion{Topic: m.Topic.Name, Readers: readers, Changed: changed != nil, Held: m.Rec.Spared != nil}
	d.Compacts = g.retention(m.Topic, changed).Compacts && !g.retention(m.Topic, nil).Compacts
	for p := range m.Topic.Partitions {
		d.Parts = append(d.Parts, parts[p].Early)
	}
	return d
}

// readers returns where the groups of applications stand on this cluster, by topic.
func (g *Guard) readers(ctx context.Context, mirrors []stored.Mirror) (map[string][]loss.Reader, error) {
	if len(mirrors) == 0 {
		return nil, nil
	}
	positions, err := leaders.Positions(ctx, g.Broker, mirrors)
	if err != nil {
		return nil, err
	}
	shares, err := leaders.SharesOn(ctx, g.Broker, mirrors)
	all := map[string][]loss.Reader{}
	add := func(group string, tp kafka.TopicPartition, offset kafka.Offset) {
		if offset >= 0 && !plan.ServiceGroup(group) {
			all[tp.Topic] = append(all[tp.Topic], loss.Reader{Group: group, Partition: tp.Partition, Offset: offset})
		}
	}
	for _, p := range positions {
		add(p.Group, p.TopicPartition, p.Offset)
	}
	for group, list := range shares {
		for _, s := range list {
			add(group, s.TopicPartition, s.Start)
		}
	}
	return all, err
}

// confirmReaders asks the source about groups that seem to be behind. An application that deletes what it has read is quicker than offset sync.
func (g *Guard) confirmReaders(ctx context.Context, m stored.Mirror, readers []loss.Reader, groups []string) []loss.Reader {
	src, prefix := g.Link.Watched(), g.Link.Settings().Offsets.GroupPrefix
	if src == nil {
		return readers
	}
	var names []string
	for _, group := range groups {
		names = append(names, strings.TrimPrefix(group, prefix))
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	there, _ := src.GroupOffsets(ctx, names, []string{m.Rec.SourceTopic}) // without an answer, they count as behind
	for i, r := range readers {
		for _, c := range there[strings.TrimPrefix(r.Group, prefix)].List {
			if c.TopicPartition == (kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: r.Partition}) {
				readers[i].Offset = max(r.Offset, c.Offset)
			}
		}
	}
	return readers
}

// nextSpared returns the record of a deletion that waits. Its time begins again when there is more to object to.
func nextSpared(m stored.Mirror, parts map[int32]surveyed, configs map[string]string, v loss.Verdict, now time.Time, hold time.Duration) *meta.Spared {
	var s meta.Spared
	if m.Rec.Spared != nil {
		s = *m.Rec.Spared
	}
	otherConfigs := len(configs) > 0 && len(s.Configs) > 0 && !maps.Equal(configs, s.Configs)
	if m.Rec.Spared == nil || v.Severe && !s.Severe || otherConfigs || v.Outgrows(s.Records) {
		s.SinceMs = now.UnixMilli()
		s.Crowded = false
	}
	if !s.Crowded {
		s.UntilMs = s.SinceMs + hold.Milliseconds()
	}
	s.Starts = starts(m, parts)
	s.Records = v.Records
	s.Bytes = v.Bytes
	s.Configs = configs
	s.Severe = s.Severe || v.Severe // a consumer that jumps over the records has still not read them
	s.Groups = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Groups, v.Groups))))
	s.Groups = s.Groups[:min(len(s.Groups), groupsKept)]
	return &s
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
		if err := g.require(ctx); err != nil {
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
		rec.Halted = slices.DeleteFunc(slices.Clone(rec.Halted), func(t meta.Tail) bool { return slices.Contains(ended[rec.Topic], t) })
		return stored.NewMirror(rec, nil).State.Steady()
	})
	for _, m := range mirrors {
		if s := spared[m.Topic.ID]; err == nil && s != nil && (m.Rec.Spared == nil || m.Rec.Spared.SinceMs != s.SinceMs) {
			g.Broker.Events.Emit(event.DeletionWaits{Link: g.Name, Topic: m.Topic.Name, Records: s.Records, Until: time.UnixMilli(s.UntilMs)})
		}
	}
	return err
}
