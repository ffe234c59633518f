package config

// LinkWarnings explains configs of a link that are valid but have an unexpected effect.
func LinkWarnings(set map[string]string) []string {
	v := Link.Values(set)
	texts := LoginWarnings(set)
	if v.Bool("consumer.offset.sync.enable") && v.Text("consumer.offset.group.filters") == "" {
		texts = append(texts, "consumer.offset.sync.enable is true, but no consumer offsets are synced until consumer.offset.group.filters "+
			"includes consumer groups. For all groups, run 'hawser link update LINK --sync-groups '*''.")
	}
	if v.Bool("acl.sync.enable") && v.Text("acl.filters") == "" {
		texts = append(texts, "acl.sync.enable is true, but no ACLs are synced until acl.filters selects some.")
	}
	if filters, err := ParseTopicFilters(v.Text("auto.create.mirror.topics.filters")); err == nil {
		texts = append(texts, filters.Useless()...)
	}
	return texts
}

// SchemasTopic is where a schema registry keeps its schemas. Only a filter with this very name mirrors it.
const SchemasTopic = "_schemas"

// SchemasWarning explains what a link without SchemasTopic means.
const SchemasWarning = "The link does not mirror the topic _schemas, which no pattern includes. After a failover, a schema registry would start " +
	"empty, and give the IDs in your records to other schemas. To mirror it, run 'hawser mirror create _schemas --link LINK'."

// MirrorsSchemas reports whether a link creates a mirror topic for SchemasTopic, and whether its filters look as if it did.
func MirrorsSchemas(set map[string]string) (does, seems bool) {
	v := Link.Values(set)
	filters, err := ParseTopicFilters(v.Text("auto.create.mirror.topics.filters"))
	seems = err == nil && v.Bool("auto.create.mirror.topics.enable") && filters.Match(SchemasTopic)
	return seems && filters.NamesLiterally(SchemasTopic), seems
}
