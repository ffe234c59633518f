package promoteplan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// This file has the one comparison of mirror topics with their sources. It asks what applications would find after a switch, by the values on
// both clusters, and not by what the link is set to do. The check, promotions and the plan of a failover all use it.

// TopicValues is a topic on one cluster. What was not read is nil, and differs from nothing.
type TopicValues struct {
	Configs, Set map[string]string      // the values that apply, and those that are set on the topic
	Starts       map[int32]kafka.Offset // log starts
	// Groups has the positions by the names that their groups have on the source.
	Groups map[string]map[int32]kafka.Offset
}

// TopicSides is a mirror topic and its source.
type TopicSides struct {
	Name        string // on this cluster
	Here, There TopicValues
}

// SwitchFacts is what a comparison knows.
type SwitchFacts struct {
	Topics      []TopicSides
	Include     []string // topic.config.sync.include
	GroupPrefix string
	Syncs       func(group string) bool        // for a name on the source
	Uses        map[string]offsetplan.GroupUse // by the names here
	// Answered has the groups whose positions the source has told, also if it has none.
	Answered map[string]bool
}

// ConfigDifference is a config that a topic would not get from its source.
type ConfigDifference struct {
	Topic, Name, Here, There string
	Override                 bool // it is set on the mirror topic
}

// String returns the difference without its topic.
func (d ConfigDifference) String() string {
	return d.Name + " is " + cmp.Or(d.Here, "empty") + " on this cluster, and " + cmp.Or(d.There, "empty") + " on the source"
}

// Differences is what applications would find on this cluster, but not on the source. All lists are sorted.
type Differences struct {
	Configs []ConfigDifference
	// Incomplete has the compacted topics that lack their beginning. They are read whole, so no group says that anything is missing.
	Incomplete []string
	// Unread has synced groups, by their names here, that would skip records from before the start of a mirror topic.
	Unread []offsetplan.GroupGap
	// Unsynced has groups, by their names on the source, that get no position from it, and have not moved here.
	Unsynced []offsetplan.GroupGap
	// Beyond has groups without leader epochs, by their names here, that have committed beyond the end of the source. Nothing else shows that loss.
	Beyond []offsetplan.GroupGap
	// Doubtful has groups that have committed beyond the end of their leader epoch on the source, where the mirror topic does not show that yet.
	Doubtful []offsetplan.GroupGap
	// Gone has the positions, by the names of their groups here, that only the sync has written and the source no longer has.
	Gone map[string][]offsetplan.Commit
	// Stay has those of which the source may have lost the log. A switch keeps them (rule G8).
	Stay map[string][]offsetplan.Commit
}

// Removals returns the commands that delete the positions that stay, each in quotes.
func (d Differences) Removals() (commands []string) {
	for _, group := range slices.Sorted(maps.Keys(d.Stay)) {
		partitions := map[string][]int32{}
		for _, c := range d.Stay[group] {
			partitions[c.TopicPartition.Topic] = append(partitions[c.TopicPartition.Topic], c.TopicPartition.Partition)
		}
		var flags []string
		for _, topic := range slices.Sorted(maps.Keys(partitions)) {
			var numbers []string
			for _, p := range slices.Sorted(slices.Values(partitions[topic])) {
				numbers = append(numbers, strconv.Itoa(int(p)))
			}
			flags = append(flags, "--topic", topic+":"+strings.Join(numbers, ","))
		}
		commands = append(commands, "'"+shellword.Command("hawser group delete-offsets", group, flags...)+"'")
	}
	return commands
}

// Differ compares both clusters.
func Differ(f SwitchFacts) Differences {
	d := Differences{Gone: map[string][]offsetplan.Commit{}}
	for _, t := range f.Topics {
		d.compareConfigs(t, f.Include)
		for p, there := range t.There.Starts {
			if here, known := t.Here.Starts[p]; known && here > there && configplan.Compacts(t.Here.Configs[configplan.CleanupPolicy]) {
				d.Incomplete = append(d.Incomplete, t.Name)
			}
		}
		d.compareGroups(t, f)
	}
	slices.Sort(d.Incomplete)
	d.Incomplete = slices.Compact(d.Incomplete)
	slices.SortFunc(d.Configs, func(a, b ConfigDifference) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Name, b.Name))
	})
	offsetplan.SortGaps(d.Unread)
	offsetplan.SortGaps(d.Unsynced)
	return d
}

// compareConfigs leaves out those that the last sync before a switch makes equal, and the defaults of brokers, which the check compares once for
// all topics. Retention is compared in any case, because it deletes records.
func (d *Differences) compareConfigs(t TopicSides, include []string) {
	if t.There.Configs == nil {
		return
	}
	synced, added := configplan.Synced(include), configplan.Added(include)
	for _, name := range configplan.Portable() {
		there, known := configplan.EffectiveValue(t.There.Configs, name)
		_, setThere := t.There.Set[name]
		_, setHere := t.Here.Set[name]
		follows := slices.Contains(synced, name) || slices.Contains(added, name) && !setHere
		if known && there != t.Here.Configs[name] && !follows && (setThere || setHere || slices.Contains(config.DefaultSynced(), name)) {
			d.Configs = append(d.Configs, ConfigDifference{t.Name, name, t.Here.Configs[name], there, setHere})
		}
	}
}

func (d *Differences) compareGroups(t TopicSides, f SwitchFacts) {
	for group, positions := range t.There.Groups {
		name := offsetplan.GroupName(f.GroupPrefix, group)
		use := f.Uses[name]
		if !f.Syncs(group) {
			if !use.Members && !slices.ContainsFunc(use.Own, func(own offsetplan.OwnPosition) bool { return own.Topic == t.Name }) {
				d.Unsynced = append(d.Unsynced, offsetplan.GroupGap{Group: group, Topic: t.Name})
			}
			continue
		}
		gap := offsetplan.GroupGap{Group: name, Topic: t.Name}
		for p, position := range positions {
			start, known := t.There.Starts[p]
			readHere := func(own offsetplan.OwnPosition) bool {
				return own.Topic == t.Name && own.Partition == p && own.Base == position
			}
			if known && position >= 0 && !slices.ContainsFunc(use.Own, readHere) {
				gap.Offsets += topicplan.Unread(position, start, t.Here.Starts[p])
			}
		}
		if gap.Offsets > 0 {
			d.Unread = append(d.Unread, gap)
		}
	}
	for group, positions := range t.Here.Groups {
		name := offsetplan.GroupName(f.GroupPrefix, group)
		if use := f.Uses[name]; !f.Answered[group] || !f.Syncs(group) || use.Members || len(use.Own) > 0 { // rule G8
			continue
		}
		for p, position := range positions {
			if there, has := t.There.Groups[group][p]; !has || there < 0 {
				d.Gone[name] = append(d.Gone[name], offsetplan.Commit{TopicPartition: kafka.TopicPartition{Topic: t.Name, Partition: p}, Offset: position})
			}
		}
	}
}
