package apps

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Return says what a failback means for the applications that run on this cluster. The lists are sorted.
type Return struct {
	// Following counts the groups and producers that move by themselves.
	Following int
	// Groups and Producers have connected to this cluster directly, so nothing sends them to the source.
	Groups, Producers []string
	// Transactional producers have an ID that the source does not know. Only Kafka Streams recovers from that.
	Transactional []string
	// Outdated clients have a library that ignores the leaders of the source.
	Outdated []string
}

// PlanReturn finds the applications that must restart after a failback.
func PlanReturn(f Facts) (r Return) {
	for _, g := range f.Groups {
		if g.Follows {
			r.Following++
		} else {
			r.Groups = append(r.Groups, g.Name)
		}
	}
	var following []string
	for _, s := range f.Sightings {
		follows := !s.Link.IsZero()
		switch {
		case s.Refusal != kafka.None || s.Streams:
		case follows && s.Software.KeepsLeaderEpoch():
			r.Outdated = append(r.Outdated, s.name()+" at "+s.Host)
		case !s.Writes:
		case !follows:
			r.Producers = append(r.Producers, s.name()+" at "+s.Host)
		case s.TransactionalID != "":
			r.Transactional = append(r.Transactional, s.TransactionalID)
		default:
			following = append(following, s.name()+" at "+s.Host)
		}
	}
	for _, list := range []*[]string{&r.Groups, &r.Producers, &r.Transactional, &r.Outdated, &following} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	r.Following += len(following)
	return r
}

// longOutage is half the default time after which a commit of Kafka Streams times out. The other half passes while a person reads the plan.
const longOutage = 30 * time.Second

// StreamsAtRisk returns the Kafka Streams applications with state stores, if the source has been down for long. After a commit has timed out,
// Streams 4.1 with exactly-once wipes its stores. If it then loses its membership while it restores them, it takes them for complete.
func StreamsAtRisk(down time.Duration, groups, topics []string) []string {
	if down < longOutage {
		return nil
	}
	return ChangelogOwners(groups, slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !IsOwnTopic(topic) }))
}

// ChangelogOwners returns the applications that keep local state by a changelog topic. The topic stands for one whose group is unknown.
func ChangelogOwners(groups, topics []string) (list []string) {
	known := map[string]bool{}
	for _, name := range groups {
		known[name] = true
	}
	for _, topic := range topics {
		if strings.HasSuffix(topic, Changelog) {
			list = append(list, cmp.Or(OwnerOf(topic, known), "the owner of "+topic))
		} else if rest, is := afterChangelog(topic); is {
			list = append(list, cmp.Or(groupAtStart(rest, known), "the owner of "+topic))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// separators are the characters between the words of a topic's name.
const separators = "._-"

// afterChangelog returns the rest of a name that begins with that word, as in changelog__GROUP--TOPIC--STORE.
func afterChangelog(topic string) (rest string, is bool) {
	after, is := strings.CutPrefix(topic, "changelog")
	rest = strings.TrimLeft(after, separators)
	return rest, is && rest != after
}

// groupAtStart returns the longest of some groups with which a name begins, or "".
func groupAtStart(name string, groups map[string]bool) string {
	for name != "" && !groups[name] {
		name = name[:max(strings.LastIndexAny(name, separators), 0)]
	}
	return name
}

// Kafka Streams ends the names of its own topics with these.
const Changelog, repartition = "-changelog", "-repartition"

// IsOwnTopic reports whether a topic has the name of a changelog or a repartition topic.
func IsOwnTopic(topic string) bool {
	return strings.HasSuffix(topic, Changelog) || strings.HasSuffix(topic, repartition)
}

// OwnerOf returns which of some groups has such a topic, or "".
func OwnerOf(topic string, groups map[string]bool) string {
	if !IsOwnTopic(topic) {
		return ""
	}
	name := topic[:strings.LastIndex(topic, "-")]
	// The name is APPLICATION-STORE, and both can have hyphens.
	end := strings.LastIndex(name, "-")
	for end > 0 && !groups[name[:end]] {
		end = strings.LastIndex(name[:end], "-")
	}
	return name[:max(end, 0)]
}
