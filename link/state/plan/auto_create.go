package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
)

// SourceTopic is a topic of the source, for AutoCreate.
type SourceTopic struct {
	Name     string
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

// AutoCreateFacts has the facts for AutoCreate.
type AutoCreateFacts struct {
	Prefix  string
	Filters config.Filters
	Source  []SourceTopic
	// Taken returns who uses a name on this cluster: nobody, a mirror topic of this link and source topic
	// (also a STOPPED one), or another topic.
	Taken func(mirror, source string) Taken
	// Collides returns a topic of this cluster whose name differs from mirror only in '.' and '_', or "".
	Collides func(mirror string) string
}

// Taken is the use of a name on this cluster.
type Taken uint8

// The uses.
const (
	Free Taken = iota
	Ours
	Foreign
)

// AutoCreate returns the source topics for which mirror topics are missing, sorted by name, and the reasons
// why others cannot be created.
func AutoCreate(f AutoCreateFacts) (create []string, problems []Problem) {
	for _, t := range f.Source {
		switch {
		case internalName(t.Name) || t.Denied || t.FromHere || !f.Filters.Match(t.Name):
			continue
		case (t.Name == schemasTopic || ServiceTopic(t.Name)) && !f.Filters.NamesLiterally(t.Name):
			continue
		case f.Prefix != "" && t.IsMirror:
			continue
		}
		name := f.Prefix + t.Name
		if err := kafka.CheckTopicName(name); err != nil {
			problems = append(problems, Problem{codeInvalidTopic, fmt.Sprintf("source topic %s: %v", t.Name, err)})
			continue
		}
		switch f.Taken(name, t.Name) {
		case Ours:
		case Foreign:
			problems = append(problems, Problem{codeTopicExists, fmt.Sprintf("Topic '%s' already exists and is not a mirror topic of this "+
				"link.", name)})
		case Free:
			if other := f.Collides(name); other != "" {
				problems = append(problems, Problem{codeInvalidTopic,
					fmt.Sprintf("Topic '%s' collides with existing topic '%s': they differ only in '.' and '_'.", name, other)})
				continue
			}
			create = append(create, t.Name)
		}
	}
	slices.Sort(create)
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
