package topicplan

import (
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// SourceTopic is a topic of the source, for Selection.
type SourceTopic struct {
	Name     string
	ID       kafka.TopicID
	Internal bool
	IsMirror bool // it is a mirror topic itself, as far as the source reports that
	FromHere bool // it is a mirror of a topic of this cluster
	Denied   bool // the link has no permission to read it
}

// schemasTopic is matched only by a LITERAL INCLUDE filter.
const schemasTopic = config.SchemasTopic

// ScratchPrefix begins the names of the topics that hawser creates for a moment to try another cluster.
const ScratchPrefix = "hawser.probe."

// internalName reports whether no filter can match a topic.
func internalName(name string) bool {
	ofConfluent := ServiceTopic(name) && strings.HasPrefix(strings.TrimLeft(name, "_"), "confluent")
	ofHawser := strings.HasPrefix(name, "hawser.cut.") || Temporary(name)
	return ofConfluent || ofHawser || kafka.IsInternal(name) || name == "__cluster_metadata"
}

// Taken is the use of a name on this cluster.
type Taken uint8

// The uses.
const (
	Free Taken = iota
	Ours       // by a mirror topic of this source topic, also a STOPPED one
	Foreign
	Elsewhere // it is free, and another link mirrors the topic without a prefix
)

// AutoCreate returns the source topics for which mirror topics are missing, sorted by name, and the reasons
// why others cannot be created.
func AutoCreate(s Selection, topics []SourceTopic) (create []string, problems []mirror.Problem) {
	for _, c := range s.CoverAll(topics) {
		if c.Coverage == Coming {
			create = append(create, c.Name)
		} else if c.Problem.Code != "" {
			problems = append(problems, c.Problem)
		}
	}
	return create, problems
}

// Read-only configs that a hawser adds to its mirror topics.
const (
	ConfigMirrorLink          = "hawser.mirror.link"
	ConfigMirrorSourceTopic   = "hawser.mirror.source.topic"
	ConfigMirrorSourceCluster = "hawser.mirror.source.cluster"
	ConfigMirrorState         = "hawser.mirror.state"
	ConfigMirrorLag           = "hawser.mirror.lag"
	ConfigMirrorError         = "hawser.mirror.error"
)

// IsMirror reports whether the configs of a topic show that it is a mirror topic, and not STOPPED.
func IsMirror(configs map[string]string) bool {
	return configs[ConfigMirrorLink] != "" && configs[ConfigMirrorState] != "STOPPED"
}
