package schemas

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A registry that keeps its schemas in Kafka stops if its topic is fenced. With schema sync, the failback must write to that registry, so its
// topic does not switch with the link. Without schema sync, the topic switches, and the registry needs a restart afterwards.

// topicsMax limits how many such topics a link stores.
const topicsMax = 20

// LogQuery reads the keys at both ends of partitions.
var LogQuery = leaders.Query[*local.Broker, leaders.None, merge.Log]{Name: "schemas.log",
	Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([]merge.Log, error) {
		return leaders.Each(led, func(l leaders.Led) (found merge.Log) {
			log, readable := l.MirrorPartition.(reader)
			if at := l.Offsets(); readable && at.BufferStart() < at.HighWatermark && ctx.Err() == nil {
				readSome(log, max(at.BufferStart(), at.HighWatermark-recordsMax), found.Add)
				readSome(log, at.BufferStart(), found.Add)
			}
			return found
		}), nil
	}}

// registryTopics returns those that have the keys of a registry, by their names on the source. It reads other topics only once.
func (s *Syncer) registryTopics(ctx context.Context, mirrors []stored.Mirror) map[string]merge.Log {
	ctx, cancel := context.WithTimeout(ctx, sampleMax)
	defer cancel()
	s.mu.Lock()
	known := s.otherTopics
	s.mu.Unlock()
	others := map[kafka.TopicID]bool{}
	var candidates []stored.Mirror
	for _, m := range mirrors {
		if known[m.Topic.ID] {
			others[m.Topic.ID] = true
		} else if m.Topic.Partitions == 1 && strings.Contains(m.Topic.Configs["cleanup.policy"], "compact") {
			candidates = append(candidates, m)
		}
	}
	found := map[string]merge.Log{}
	for some := range slices.Chunk(candidates, topicsAtOnce) {
		parts, _ := LogQuery.Ask(ctx, s.Broker, leaders.Of(some...), leaders.None{}) // the next call asks for the missing ones
		for _, m := range some {
			if log := parts[m.Topic.ID][0]; log.OfRegistry() {
				found[m.Rec.SourceTopic] = log
			} else if log.Other > 0 {
				others[m.Topic.ID] = true
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.otherTopics = others
	return found
}

// noteTopics stores which mirror topics are the storage of the source registry. One that cannot be read now stays as it was.
func (r *run) noteTopics(ctx context.Context, source merge.Catalog) error {
	img := r.Broker.Metadata.Image()
	if link := img.Links[r.Link]; link != nil && link.Swapped { // it mirrors the Kafka of the other registry
		return nil
	}
	mirrors := stored.Mirrors(img, r.Link)
	logs := r.registryTopics(ctx, mirrors)
	before := r.stored().Topics
	var names []string
	for _, m := range mirrors {
		log, read := logs[m.Rec.SourceTopic]
		stays := slices.Contains(before, m.Rec.SourceTopic) && (len(log.Places) == 0 || r.state.Phase != merge.Standby)
		if (stays || read && log.Stores(source)) && len(names) < topicsMax {
			names = append(names, m.Rec.SourceTopic)
		}
	}
	slices.Sort(names)
	if slices.Equal(names, before) {
		return nil
	}
	return r.store(ctx, func(rec *meta.SchemaSync) { rec.Topics = names })
}

// awaitTopics lets a run look at a registry's new topic. A failover can follow a check at once.
func (r *run) awaitTopics(ctx context.Context, mirrors []stored.Mirror) {
	if r.set.Enabled && !r.paused && len(r.stored().Topics) == 0 && len(r.registryTopics(ctx, mirrors)) > 0 {
		r.awaitRun(ctx)
	}
}

// Restarts returns the line of a failback's plan about the registries whose topics return.
func (s *Syncer) Restarts(ctx context.Context) []api.PlanLine {
	img := s.Broker.Metadata.Image()
	returning := slices.DeleteFunc(stored.Mirrors(img, s.Link), func(m stored.Mirror) bool { return m.State.Live() || stored.LeftOut(img, m.Rec) })
	names := slices.Sorted(maps.Keys(s.registryTopics(ctx, returning)))
	if len(names) == 0 {
		return nil
	}
	return []api.PlanLine{{Verb: "Restart", Text: "the source's schema registry yourself afterwards. One that was denied its topic " + brief.Quoted(names) +
		" serves reads, but registers no schemas"}}
}
