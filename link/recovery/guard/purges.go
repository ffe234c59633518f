package guard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Someone erases a record on the live Kafka of a pair, and a drill follows on the next day. The standby still has that record, and Kafka cannot
// hide it. So before a switch, the guard has the waiting records saved, and then lets go of them (rule B3). The pushes give the standby the new
// log starts and configs, as they do after 'link follow'.

// purgesAtOnce is how many topics are saved at the same time.
const purgesAtOnce = 8

// Saved is a durable copy of the records that the standby is about to lose.
type Saved struct {
	Quarantine kafka.TopicID  // zero if the standby has none of those records
	Ends       []kafka.Offset // of the standby's logs, by partition. Later records are not in the copy
}

// SaveFunc makes that copy. After an error, the next call continues it.
type SaveFunc func(ctx context.Context, m stored.Mirror, d loss.Deletion) (Saved, error)

// purge is a topic whose deletions wait, as a survey has found it.
type purge struct {
	stored.Mirror
	parts   map[int32]surveyed
	configs map[string]string

	ending released // valid if err is nil
	err    error
}

// RepeatPurges ends the waits of some topics, and returns why others go on waiting, by name. A planned switch first judges the newest deletions,
// because those can complete a mass deletion. An urgent switch repeats only the purges that the guard has stored, which its plan has shown.
func (g *Guard) RepeatPurges(ctx context.Context, topics []string, isUrgent bool, save SaveFunc) (map[string]error, error) {
	if err := g.deciding.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer g.deciding.Release(1)
	if plant.On("switch-undoes-purge") {
		return nil, nil
	}
	if !isUrgent {
		if err := g.judgeNow(ctx); err != nil {
			return nil, fmt.Errorf("look for purged records: %w", err)
		}
	}
	list, err := g.surveyPurges(ctx, topics)
	if err != nil {
		return nil, fmt.Errorf("look for purged records: %w", err)
	}
	_ = parallel.All(purgesAtOnce, list, func(_ int, p *purge) error { // each has its own error
		p.ending, p.err = g.savePurge(ctx, p, isUrgent, save)
		return nil
	})
	// A large topic can use up the time, and that must not keep the others waiting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askMax)
	defer cancel()
	failed := map[string]error{}
	for _, p := range list {
		if p.err == nil {
			p.err = g.release(ctx, p.Mirror, p.ending, g.noteRepeated(ctx, p, isUrgent))
		}
		if p.err != nil {
			failed[p.Topic.Name] = p.err
		} else if a, exists := stored.AsideOf(g.Broker.Metadata.Image(), g.ID, p.ending.savedIn); exists && a.IsSaved() {
			g.Broker.Events.Emit(event.TopicSetAside{Link: g.Name, Topic: a.Name, Quarantine: a.Topic.Name, Cause: string(a.Cause)})
			g.audit("sync-delete-records", a.Name, a.Topic.Name)
		}
	}
	return failed, nil
}

// noteRepeated returns the change that lets the standby get the configs of a purge although nobody can confirm them on the source, or nil.
func (g *Guard) noteRepeated(ctx context.Context, p *purge, isUrgent bool) func(*meta.Mirror) {
	if !isUrgent || len(p.configs) == 0 || g.Broker.Metadata.RequireUpgraded(ctx) != nil {
		return nil
	}
	names := maps.Clone(p.configs)
	for name, value := range stored.ConfigsOf(p.Mirror).OnStandby(true) { // a new policy also waits with an endless retention
		if value != p.Topic.Configs[name] {
			names[name] = value
		}
	}
	return func(rec *meta.Mirror) { rec.Repeated = slices.Sorted(maps.Keys(names)) }
}

// judgeNow also surveys the topics that a round would leave for later.
func (g *Guard) judgeNow(ctx context.Context) error {
	link := g.protecting(g.Broker.Metadata.Image())
	if link == nil {
		return nil
	}
	clear(g.surveyed)
	return g.holdDeletions(ctx, settings.HoldOf(link))
}

func (g *Guard) surveyPurges(ctx context.Context, topics []string) (list []*purge, _ error) {
	img := g.Broker.Metadata.Image()
	mirrors := slices.DeleteFunc(g.mirrors(img), func(m stored.Mirror) bool {
		return !stored.HasWaitingPurge(m) || !stored.MayRepeatPurge(img, m) || !slices.Contains(topics, m.Topic.Name)
	})
	if len(mirrors) == 0 {
		return nil, nil
	}
	judged := waiting{}
	for _, m := range mirrors {
		list = append(list, &purge{Mirror: m, configs: g.waitingConfigs(m)})
		judged[m.Topic.ID] = g.changed(m)
	}
	found, err := surveyQuery.Await(ctx, g, leaders.Of(mirrors...), judged)
	for _, p := range list {
		p.parts = found[p.Topic.ID]
	}
	return list, err
}

// savePurge returns what a topic can take over from its source, now that the standby's records are safe.
func (g *Guard) savePurge(ctx context.Context, p *purge, isUrgent bool, save SaveFunc) (released, error) {
	d, live := g.deletion(p.Mirror, p.parts, p.configs), starts(p.Mirror, p.parts)
	for n := range p.Topic.Partitions {
		if !p.parts[n].Usable {
			return released{}, fmt.Errorf("partition %d cannot be read on hawser or on the standby", n)
		}
	}
	v := loss.Measure(d)
	if !v.Hold { // the new configs remove nothing yet
		return released{configs: p.configs}, nil
	}
	isStored := p.Rec.Spared != nil && slices.Equal(p.Rec.Spared.Starts, live)
	if isUrgent && v.Records > 0 && !isStored {
		return released{}, errors.New("the source has purged it a moment ago")
	}
	saved, err := save(ctx, p.Mirror, d)
	if err != nil {
		return released{}, err
	}
	for n := range live { // the source applies a shorter retention only at its next check, which can come in the middle of the switch
		live[n].Offset = max(live[n].Offset, p.parts[int32(n)].Due)
	}
	return released{starts: stored.ReleasedUpTo(p.Rec, live, saved.Ends), configs: p.configs, savedIn: saved.Quarantine}, nil
}
