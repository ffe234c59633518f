package protect

import (
	"context"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas/merge"
)

// planRegistry says what the task SchemaSync does after a failover. The command asks no registry.
func (f *failover) planRegistry() {
	set := settings.SchemasOf(f.link)
	if !set.Enabled {
		if left := f.link.Schemas; left != nil && merge.Phase(left.Phase) != merge.Open && set.Target.URL != "" {
			f.warn("Schema sync is off, so the registry %s may stay in the mode IMPORT, which refuses producers. To open it, set %s=true.",
				set.Target.URL, settings.KeySchemaSync)
		}
		return
	}
	f.line("Open", "the schema registry %s for new schemas. Give applications its URL", set.Target.URL)
	if problem := f.Schemas.Problem(); problem != "" {
		f.warn("That registry may lack the newest schemas. %s", sentence(problem))
	}
}

// planSchemas says what a failback writes to the source registry.
func (f *failback) planSchemas(ctx context.Context) {
	lines, err := f.Schemas.Preview(ctx)
	f.Lines = append(f.Lines, lines...)
	if err != nil {
		f.block(errcode.Of(err), nil, "The schemas must return before the records, but %v. To fail back without them, set %s=false.", err,
			settings.KeySchemaSync)
	}
}
