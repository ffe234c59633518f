package schemas

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/schemas/merge"
	"github.com/hawserio/hawser/link/state/stored"
)

const (
	checkMax = 15 * time.Second
	// syncWait is how long a check waits for the sync of a schema that is just being copied.
	syncWait = 5 * time.Second
	// A check lists the schemas of a registry instead of sending more than lookupsFew requests. Without a list, it looks up lookupsMax schemas.
	lookupsFew = 100
	lookupsMax = 2000
)

// Check samples the records of the mirror topics, and finds the schemas that the standby could not resolve. It only reads the registries.
func (s *Syncer) Check(ctx context.Context) readiness.SchemaSample {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	r := s.newRun()
	defer r.close()
	mirrors := slices.DeleteFunc(stored.Mirrors(s.Broker.Metadata.Image(), s.Link), func(m stored.Mirror) bool { return !m.State.Live() })
	hasSchemas := func(m stored.Mirror) bool { return m.Rec.SourceTopic == config.SchemasTopic }
	if r.target.URL == "" && (slices.ContainsFunc(mirrors, hasSchemas) || len(s.registryTopics(ctx, mirrors)) > 0) {
		return readiness.SchemaSample{} // a registry will read them there
	}
	r.awaitTopics(ctx, mirrors)
	seen, err := s.sample(ctx, mirrors)
	found := readiness.SchemaSample{Unresolved: map[string][]string{}}
	if err != nil && r.target.URL != "" {
		found.Unread = "Not all records were sampled: " + err.Error()
	}
	missing, err := r.unresolved(ctx, seen)
	if err != nil {
		return readiness.SchemaSample{Unread: "The schema IDs in the records cannot be looked up: " + err.Error()}
	}
	for topic, list := range seen {
		for _, one := range list {
			if missing[one] {
				found.Unresolved[topic] = append(found.Unresolved[topic], one.Name())
			}
		}
	}
	return found
}

// unresolved returns the schemas that the target lacks. If the source registry lacks one too, a failover loses nothing.
func (r *run) unresolved(ctx context.Context, seen map[string][]merge.Sighting) (map[merge.Sighting]bool, error) {
	missing := map[merge.Sighting]bool{}
	for _, list := range seen {
		for _, one := range list {
			if one.Likely || r.source.URL != "" {
				missing[one] = true
			}
		}
	}
	if r.target.URL != "" {
		if err := r.target.drop(ctx, missing, true); err != nil {
			return nil, err
		}
	}
	if r.source.URL == "" || r.source.drop(ctx, missing, false) != nil {
		maps.DeleteFunc(missing, func(one merge.Sighting, _ bool) bool { return !one.Likely })
	}
	if len(missing) > 0 && r.set.Enabled && !r.paused && r.awaitRun(ctx) {
		return missing, r.target.drop(ctx, missing, true)
	}
	return missing, nil
}

// awaitRun reports whether a sync has run since the check began.
func (r *run) awaitRun(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, syncWait)
	defer cancel()
	r.Poke()
	for {
		r.mu.Lock()
		ran := r.ranAt.After(r.at)
		r.mu.Unlock()
		if ran {
			return true
		}
		if !backoff.Sleep(ctx, 50*time.Millisecond) {
			return false
		}
	}
}

// drop removes the schemas that the registry has, or those that it lacks. A record does not say in which context its ID is.
func (r *registry) drop(ctx context.Context, set map[merge.Sighting]bool, known bool) error {
	if len(set) == 0 {
		return nil
	}
	contexts, err := r.contexts(ctx)
	if err != nil {
		return err
	}
	has := map[merge.Sighting]bool{}
	if len(set)*len(contexts) > lookupsFew {
		all, err := r.collect(ctx, contexts, (*listing).compareLists)
		if err != nil && !unsupported(err) {
			return err
		}
		for one := range set {
			if err == nil && one.GUID == "" {
				has[one] = slices.ContainsFunc(contexts, func(prefix string) bool { return all.Has(merge.ID{Context: prefix, Number: one.ID}) })
			}
		}
	}
	var list []merge.Sighting
	for one := range set {
		if _, listed := has[one]; !listed {
			list = append(list, one)
		}
	}
	slices.SortFunc(list, compareSightings) // so that each check reports the same ones
	list = list[:min(len(list), lookupsMax)]
	found := make([]bool, len(list))
	err = parallel.UntilError(ctx, readsAtOnce, list, func(ctx context.Context, i int, one merge.Sighting) (err error) {
		found[i], err = r.resolves(ctx, one, contexts)
		return err
	})
	if err != nil {
		return err
	}
	for i, one := range list {
		has[one] = found[i]
	}
	maps.DeleteFunc(set, func(one merge.Sighting, _ bool) bool {
		is, asked := has[one]
		return !asked || is == known
	})
	return nil
}

func (r *registry) resolves(ctx context.Context, one merge.Sighting, contexts []string) (bool, error) {
	if one.GUID != "" {
		return r.has(ctx, "/schemas/guids/"+one.GUID)
	}
	for _, prefix := range contexts {
		path := fmt.Sprint("/schemas/ids/", one.ID)
		has, err := r.has(ctx, path, sr.Subject(prefix))
		if !has && err == nil && prefix != "" {
			has, _ = r.has(ctx, contextRoute(prefix)+path) // not every registry has that route
		}
		if has || err != nil {
			return has, err
		}
	}
	return false, nil
}
