package link

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/link/schemas"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func (r *runner) newSchemas() *schemas.Syncer {
	return &schemas.Syncer{Broker: r.ls.broker, Link: r.id, Name: r.name, CheckFiles: r.ls.env.Limits.CheckConfigs, Poke: func() { r.tasks.PokeSchemas() }}
}

// OwnSchemaSyncs returns the numbers of the links that sync schemas, and that this broker coordinates, by name.
func (ls *Links) OwnSchemaSyncs() map[string]schemas.Info {
	all := map[string]schemas.Info{}
	for id, rec := range ls.env.Metadata.Image().Links {
		if _, here := ls.coordinator(id); here && !stored.IsHidden(rec) {
			if r := ls.runner(id); r != nil && r.schemas.Wanted() {
				all[rec.Name] = r.schemas.Info()
			}
		}
	}
	return all
}

// awaitRegistries gives schema sync some time to finish a failover or a failback. Without the link, nothing would open the target registry.
func (ls *Links) awaitRegistries(ctx context.Context, link *meta.Link, patience time.Duration) error {
	r := ls.runner(link.ID)
	if r == nil || r.schemas.Unfinished() == "" {
		return nil
	}
	watch, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ls.env.Metadata.Watch(watch, func(_, _ *meta.Image) {
		if r.schemas.Unfinished() == "" {
			cancel()
		}
	})
	if open := r.schemas.Unfinished(); open != "" {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted yet. %s", link.Name, open),
			Hint: "'hawser link task list' shows why. To set the modes by hand instead, use 'hawser link delete --with-live-mirrors' or force=true in REST."}
	}
	return nil
}
