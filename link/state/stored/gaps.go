package stored

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// IsTable reports whether a topic is compacted.
func IsTable(topic *meta.Topic) bool {
	return configplan.Compacts(topic.Configs[configplan.CleanupPolicy])
}

// GapExemption says why the readers of a mirror topic cannot pass a gap of markers. It is empty if they can.
func GapExemption(topic *meta.Topic, rec *meta.Mirror) gapplan.Exemption {
	switch {
	case rec.SourceTopic == config.SchemasTopic:
		return gapplan.Registry
	case IsTable(topic) && topicplan.IsStreamsState(rec.SourceTopic):
		return gapplan.Changelog
	case IsSchemaHistory(topic, rec):
		return gapplan.History
	}
	return ""
}
