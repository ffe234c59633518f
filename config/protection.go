package config

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// EveryACL is the value of acl.filters that matches all ACLs.
const EveryACL = `{"aclFilters":[{"resourceFilter":{"resourceType":"any","patternType":"any"},` +
	`"accessFilter":{"operation":"any","permissionType":"any"}}]}`

// Protectable says what a source lets a link sync beside topics and groups.
// TopicConfigs is false if the link was a standby before, or a broker is too old to sync all of them.
type Protectable struct{ ACLs, Quotas, Transactions, TopicConfigs bool }

// Protection returns the configs that a link must change to be the standby of its whole source. set has its present configs. Their exclusions
// stay, and so do values that protect more. The configs in keep stay as they are.
func Protection(set map[string]string, keep []string, can Protectable) map[string]string {
	values, changes := Link.Values(set), map[string]string{}
	put := func(name, value string) {
		if !slices.Contains(keep, name) && set[name] != value {
			changes[name] = value
		}
	}
	enable := func(flag, filters, all string) {
		if slices.Contains(keep, flag) && !values.Bool(flag) {
			return
		}
		put(flag, "true")
		put(filters, all)
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSpace(values.Text(name)), 10, 64) // the table has checked it
		return n
	}
	atLeast := func(name string, n int64) {
		if number(name) < n {
			put(name, strconv.FormatInt(n, 10))
		}
	}
	atMost := func(name string, n int64) {
		if now := number(name); now > n || now == 0 {
			put(name, strconv.FormatInt(n, 10))
		}
	}
	if _, is := set["protection.enable"]; is { // otherwise the other configs show it
		put("protection.enable", "true")
	}
	if _, is := set[LinkPurpose]; is { // the same
		put(LinkPurpose, "standby")
	}
	topics, _ := ParseTopicFilters(set["auto.create.mirror.topics.filters"]) // here and below, the table has checked them
	groups, _ := ParseGroupFilters(set["consumer.offset.group.filters"])
	mirrored := []string{"*", SchemasTopic}
	if values.Bool("schema.sync.enable") { // a failback would lock that topic, and the source registry could not take the new schemas
		mirrored = mirrored[:1]
	}
	enable("auto.create.mirror.topics.enable", "auto.create.mirror.topics.filters", topics.including("topicFilters", mirrored...))
	enable("consumer.offset.sync.enable", "consumer.offset.group.filters", groups.including("groupFilters", "*"))
	atMost("auto.create.mirror.topics.interval.ms", 5000)
	atMost("consumer.offset.sync.ms", 5000)
	atMost("check.interval.ms", 60_000)
	if strings.TrimSpace(set[TargetLink]) == "" { // on a target, each offset of a gap costs a marker, so the failover computes a short one
		atLeast("failover.offset.gap", 1000)
		if !slices.Contains(keep, "failover.offset.gap") { // a gap that the operator names is meant for every partition
			atLeast("failover.offset.gap.max", 1_000_000)
		}
		atLeast("failover.compaction.hold.ms", 7*86_400_000)
	}
	if can.ACLs {
		enable("acl.sync.enable", "acl.filters", EveryACL)
	}
	if _, listed := set["topic.config.sync.include"]; can.TopicConfigs && !listed {
		put("topic.config.sync.include", AllTopicConfigs)
	}
	if can.Quotas {
		put("quota.sync.enable", "true")
	}
	const window, shortWindow, leastWindow = "recovery.window.ms", 900_000, 300_000
	if can.Transactions && !slices.Contains(keep, "transaction.sync.enable") && (!slices.Contains(keep, window) || number(window) >= leastWindow) {
		put("transaction.sync.enable", "true")
		atLeast(window, shortWindow)
	}
	return changes
}

// including returns the text of these filters with more names that are included.
func (f Filters) including(field string, names ...string) string {
	list := slices.Clone(f.list)
	for _, name := range names {
		if !slices.ContainsFunc(list, func(one Filter) bool {
			return one.Name == name && one.PatternType == patternLiteral && one.FilterType == filterInclude &&
				(len(one.TopicTypes) == 0 || slices.Contains(one.TopicTypes, topicLocal))
		}) {
			list = append(list, Filter{Name: name, PatternType: patternLiteral, FilterType: filterInclude})
		}
	}
	text, err := json.Marshal(map[string][]Filter{field: list})
	if err != nil {
		panic("BUG: strings cannot fail to marshal: " + err.Error())
	}
	return string(text)
}

// MatchesAll reports whether the filters include every name, and exclude none.
func (f Filters) MatchesAll() bool {
	return f.Match("*") && !slices.ContainsFunc(f.list, func(one Filter) bool { return one.FilterType == filterExclude })
}
