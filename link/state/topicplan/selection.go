package topicplan

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/rest/api"
)

// Selection says which topics of its source a link must hold. Auto-mirroring, the check, the status and the plans all ask Cover.
type Selection struct {
	Prefix string
	// Manual says that auto-mirroring is off. Nothing tells then which topics are needed, so all are.
	Manual       bool
	Filters      config.Filters
	SyncsSchemas bool
	// Taken returns who uses a name on this cluster.
	Taken func(mirror, source string) Taken
	// Collides returns a topic of this cluster whose name differs from mirror only in '.' and '_', or "".
	Collides func(mirror string) string
	// Refusal returns why auto-mirroring has last failed to create the mirror topic, or "". It can be nil.
	Refusal func(source string) string
}

// Coverage is what a link has of a topic of its source.
type Coverage uint8

// The coverages.
const (
	Ignored    Coverage = iota // it belongs to the source cluster itself, or is a copy of a topic of this one
	Unselected                 // the filters leave it out
	Covered                    // it has a mirror topic, or has moved here
	Coming                     // auto-mirroring creates its mirror topic
	Lacking                    // only a person can do that
	NameTaken                  // applications would find another topic under its name
)

// Gap reports whether the link must hold the topic, and does not.
func (c Coverage) Gap() bool { return c >= Coming }

// TopicCoverage is a topic of the source with its coverage.
type TopicCoverage struct {
	Name     string
	Coverage Coverage
	Problem  mirror.Problem // why auto-mirroring fails for it, if that is an error of the task
	// Why says why a topic that the filters select is Lacking, or has stayed Coming.
	Why string
}

// Selects reports whether filters select a source topic. The topics of a schema registry or a service need a filter with their exact name.
func Selects(filters config.Filters, name string) bool {
	needsName := name == schemasTopic || ServiceTopic(name)
	return filters.Match(name) && (!needsName || filters.NamesLiterally(name))
}

// Cover says whether the link must hold a topic, and whether it does.
func (s Selection) Cover(t SourceTopic) TopicCoverage {
	c := TopicCoverage{Name: t.Name}
	name := s.Prefix + t.Name
	named := !s.Manual && Selects(s.Filters, t.Name)
	// With a prefix, links in a circle would create longer names each time.
	creates := named && !t.Denied && (s.Prefix == "" || !t.IsMirror)
	switch taken := s.Taken(name, t.Name); {
	case internalName(t.Name), t.FromHere, !named && (t.Internal || ServiceTopic(t.Name) || t.Name == schemasTopic && s.SyncsSchemas):
		c.Coverage = Ignored
	case taken == Ours, taken == Elsewhere && !creates:
		c.Coverage = Covered
	case !s.Manual && !named && t.Name != schemasTopic: // the selected topics need their schemas
		c.Coverage = Unselected
	case taken == Foreign:
		c.Coverage = NameTaken
		if creates {
			c.Problem = mirror.Problem{Code: string(mirror.TopicExists),
				Text: fmt.Sprintf("Topic '%s' already exists and is not a mirror topic of this link.", name)}
		}
	case !named:
		c.Coverage = Lacking
	case t.Denied:
		c.Coverage, c.Why = Lacking, "The source lists the topic with an error, so the link cannot read it."
	case !creates:
		c.Coverage, c.Why = Lacking, "The topic is a mirror topic itself, which a link with a prefix does not mirror automatically."
	default:
		c.Coverage, c.Problem = s.checkName(t.Name)
		c.Why = c.Problem.Text
	}
	if c.Coverage == Coming && s.Refusal != nil {
		c.Why = s.Refusal(t.Name)
	}
	return c
}

func (s Selection) checkName(source string) (Coverage, mirror.Problem) {
	name := s.Prefix + source
	if err := kafka.CheckTopicName(name); err != nil {
		return Lacking, mirror.Problem{Code: string(mirror.InvalidTopic), Text: fmt.Sprintf("source topic %s: %v", source, err)}
	}
	if other := s.Collides(name); other != "" {
		return Lacking, mirror.Problem{Code: string(mirror.InvalidTopic),
			Text: fmt.Sprintf("Topic '%s' collides with existing topic '%s': they differ only in '.' and '_'.", name, other)}
	}
	return Coming, mirror.Problem{}
}

// CoverAll returns the coverage of each topic, sorted by name.
func (s Selection) CoverAll(topics []SourceTopic) []TopicCoverage {
	list := make([]TopicCoverage, len(topics))
	for i, t := range topics {
		list[i] = s.Cover(t)
	}
	slices.SortFunc(list, func(a, b TopicCoverage) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Unread counts the offsets that a group at this position has yet to read, and that only the source has. The starts are those of both logs.
func Unread(position, startThere, startHere kafka.Offset) int64 {
	return int64(max(startHere-max(position, startThere), 0))
}

// earlierMax bounds the stored digests. Further topics count as new, and so are copied whole.
const earlierMax = 30_000

func digest(name string, id kafka.TopicID) uint32 { return crc32.ChecksumIEEE(append(id[:], name...)) }

// Digests returns what a link stores to recognize these topics later.
func Digests(topics []SourceTopic) (list []uint32) {
	for _, t := range topics[:min(len(topics), earlierMax)] {
		list = append(list, digest(t.Name, t.ID))
	}
	slices.Sort(list)
	return list
}

// IsNew reports whether a topic was created after those of the digests. It has no history that 'latest' was meant to skip.
func IsNew(digests []uint32, name string, id kafka.TopicID) bool {
	_, is := slices.BinarySearch(digests, digest(name, id))
	return !is
}

// Acknowledges reports whether an entry of check.acknowledged accepts a finding.
func Acknowledges(entries []string, code, subject string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool { return api.Acknowledges(entry, code, subject) })
}
