package cli

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
)

// flow is a replication flow of MirrorMaker, in one direction.
type flow struct{ source, target string }

func (f flow) arrow() string { return f.source + "->" + f.target }

// importMM2 returns a link for each enabled direction, or only for those to the target if one is given.
func importMM2(set map[string]string, target string) ([]imported, error) {
	aliases := splitList(set["clusters"])
	flows := enabledFlows(set, aliases)
	if len(flows) == 0 {
		return nil, fmt.Errorf("no direction is enabled. Add a line such as '%s->%s.enabled = true'", aliases[0],
			aliases[len(aliases)-1])
	}
	if err := checkCount(len(flows), "enabled directions"); err != nil {
		return nil, err
	}
	var links []imported
	for _, f := range flows {
		links = append(links, importFlow(set, f, false))
	}
	return linksTo(target, links)
}

// linksTo returns the links of one target cluster. target can be empty if all have the same.
func linksTo(target string, links []imported) ([]imported, error) {
	targets := map[string]bool{}
	for _, l := range links {
		targets[l.Target] = true
	}
	names := strings.Join(slices.Sorted(maps.Keys(targets)), ", ")
	switch {
	case target == "" && len(targets) > 1:
		return nil, fmt.Errorf("the file has more than one target cluster: %s. Links are created on the target cluster. Set the alias of this cluster "+
			"with --target", names)
	case target != "" && !targets[target]:
		return nil, fmt.Errorf("the file has no enabled direction to target cluster %q. Its target clusters: %s", target, names)
	}
	links = slices.DeleteFunc(links, func(l imported) bool { return target != "" && l.Target != target })
	for i, l := range links {
		for n := 2; slices.Contains(namesOf(links[:i]), links[i].Name); n++ { // several connectors can read one source
			links[i].Name = fmt.Sprint(l.Name, "-", n)
		}
	}
	return links, nil
}

// enabledFlows returns the enabled directions, in the order of the clusters.
func enabledFlows(set map[string]string, aliases []string) []flow {
	var flows []flow
	for _, source := range aliases {
		for _, target := range aliases {
			f := flow{source, target}
			if source != target && strings.EqualFold(strings.TrimSpace(set[f.arrow()+".enabled"]), "true") {
				flows = append(flows, f)
			}
		}
	}
	return flows
}

// mm2 reads the configs of one direction, the most specific key first, and remembers which keys it has read.
type mm2 struct {
	set     map[string]string
	flow    flow
	read    map[string]bool
	link    *imported
	aliases []string
	alone   bool // a source connector whose checkpoint connector is not in the file
}

// get returns a config of the direction: "A->B.topics" before "topics".
func (m *mm2) get(name, otherwise string) string {
	for _, key := range []string{m.flow.arrow() + "." + name, name} {
		m.read[key] = true
	}
	for _, key := range []string{m.flow.arrow() + "." + name, name} {
		if value, is := m.set[key]; is {
			return strings.TrimSpace(value)
		}
	}
	return otherwise
}

// key returns the form of the key that the file uses.
func (m *mm2) key(name string) string {
	if _, is := m.set[m.flow.arrow()+"."+name]; is {
		return m.flow.arrow() + "." + name
	}
	return name
}

func (m *mm2) is(name string, otherwise bool) bool {
	return strings.EqualFold(m.get(name, strconv.FormatBool(otherwise)), "true")
}

func importFlow(set map[string]string, f flow, alone bool) imported {
	l := imported{Name: linkNameOf(f.source), Target: f.target, Configs: map[string]string{}, Notes: []importNote{}}
	m := &mm2{set: set, flow: f, read: map[string]bool{"clusters": true, f.arrow() + ".enabled": true}, link: &l,
		aliases: splitList(set["clusters"]), alone: alone}
	m.connection()
	m.target()
	m.acls(m.topics(m.naming()))
	m.topicConfigs()
	m.groups()
	m.start()
	m.rest()
	slices.SortStableFunc(l.Notes, func(a, b importNote) int { return strings.Compare(a.Key, b.Key) })
	return l
}

// connection converts the settings for connecting to the source: A.bootstrap.servers, A.security.protocol and so on, and those for
// all clusters.
func (m *mm2) connection() {
	own, arrow := m.flow.source+".", m.flow.arrow()+"."
	// MirrorMaker has prefixes for its clients of the source. The later ones count.
	for _, prefix := range []string{"", "admin.", "consumer.", "source.admin.", "source.consumer.", own, own + "admin.", own + "consumer.",
		arrow + "consumer.", arrow + "source.consumer."} {
		for key, value := range m.set {
			name, is := strings.CutPrefix(key, prefix)
			_, known := config.Link.Key(name)
			if is && (isSecurity(name) || known && prefix == own && !strings.HasPrefix(name, "consumer.")) {
				m.read[key] = true
				m.link.Configs[name] = strings.TrimSpace(value)
			}
		}
	}
}

// topics converts which topics are copied, and returns their filters.
func (m *mm2) topics(never []string) []nameFilter {
	m.link.note("topics", "", "topics that MirrorMaker created are regular topics on this cluster. Delete such a topic before you create a mirror topic with the "+
		"same name")
	filters := m.filters("topics", topicsExclude)
	for _, expression := range never {
		if made, _ := filtersOf([]string{expression}, excludes); !slices.Contains(filters, made[0]) {
			filters = append(filters, made[0])
		}
	}
	m.topicsOfVersions(filters)
	if len(filters) > 0 {
		m.link.Configs["auto.create.mirror.topics.enable"] = "true"
		m.link.Configs["auto.create.mirror.topics.filters"] = filterJSON("topicFilters", filters)
	}
	if seconds := m.get("refresh.topics.interval.seconds", ""); seconds != "" {
		m.link.Configs["auto.create.mirror.topics.interval.ms"] = seconds + "000"
	}
	if !m.is("refresh.topics.enabled", true) {
		m.link.note(m.key("refresh.topics.enabled"), "false", "links always look for new topics. To stop this, set auto.create.mirror.topics.enable "+
			"to false after the mirror topics are created")
	}
	return filters
}

// topicConfigs lets a mirror topic keep what MirrorMaker's copy keeps. MirrorMaker creates a topic with the configs of its source even if it syncs
// none, and leaves only the excluded ones to the target.
func (m *mm2) topicConfigs() {
	if !m.is("sync.topic.configs.enabled", true) {
		m.link.note(m.key("sync.topic.configs.enabled"), "false", "MirrorMaker copies the configs of a topic once, when it creates the topic. The link "+
			"also syncs later changes")
	}
	m.link.Configs["topic.config.sync.include"] = config.AllTopicConfigs
	key := "config.properties.exclude"
	if !m.has(key) {
		key = "config.properties.blacklist"
	}
	text := m.get(key, "")
	if text == "" {
		return
	}
	filters, _ := filtersOf(expressions(text), includes)
	excluded, _ := config.ParseTopicFilters(filterJSON("topicFilters", filters)) // without a filter, it matches nothing
	synced := slices.DeleteFunc(config.DefaultSynced(), excluded.Match)
	if len(synced) < len(config.DefaultSynced()) {
		m.link.Configs["topic.config.sync.include"] = strings.Join(slices.Concat([]string{config.AllTopicConfigs}, config.AlwaysSynced(), synced), ",")
	}
	m.link.note(m.key(key), text, "of these configs, only %s can be left to this cluster. The link syncs the others", strings.Join(config.DefaultSynced(), ", "))
}

// topicsOfVersions names the topics for which MirrorMaker does not simply follow its filters.
func (m *mm2) topicsOfVersions(filters []nameFilter) {
	parsed, err := config.ParseTopicFilters(filterJSON("topicFilters", filters))
	if err != nil {
		return // finish reports that
	}
	if slices.ContainsFunc(slices.Concat(parsed.Examples("-internal"), parsed.Examples(".internal")), func(name string) bool {
		return strings.HasSuffix(name, "internal") && parsed.Match(name)
	}) {
		m.link.note("topics", "", "topics that end in -internal or .internal are mirrored, as by MirrorMaker 4. MirrorMaker 3 leaves them out")
	}
	if m.is("heartbeats.replication.enabled", true) && !parsed.Match("heartbeats") {
		m.link.note("topics", "", "MirrorMaker also copies its topic heartbeats, whatever the filters say. The link does not need it")
	}
}

func (m *mm2) groups() {
	if m.alone && !m.has("sync.group.offsets.enabled") {
		m.ignoreGroups()
		m.link.note("sync.group.offsets.enabled", "", "consumer offsets are not synced, because the file has no %s. To sync them, import both "+
			"connectors in one file, or set --config consumer.offset.sync.enable=true and filters", checkpointConnector)
		return
	}
	if !m.is("sync.group.offsets.enabled", false) {
		m.ignoreGroups()
		m.link.note("sync.group.offsets.enabled", "false", "consumer offsets are not synced, as set in the file or by MirrorMaker's default. To sync "+
			"them, set --config consumer.offset.sync.enable=true and filters. They need no translation, because offsets are the same on both clusters")
		return
	}
	filters := m.filters("groups", groupsExclude)
	m.link.Configs["consumer.offset.sync.enable"] = "true"
	m.link.Configs["consumer.offset.group.filters"] = filterJSON("groupFilters", filters)
	if seconds := m.get("sync.group.offsets.interval.seconds", ""); seconds != "" {
		m.link.Configs["consumer.offset.sync.ms"] = seconds + "000"
	}
}

// ignoreGroups is for a file that syncs no offsets. A standby or a move syncs them nevertheless, so the file's filters for groups get a note.
func (m *mm2) ignoreGroups() {
	m.get("sync.group.offsets.interval.seconds", "") // the note about the sync covers it
	for _, name := range []string{"groups", "groups.exclude", "groups.blacklist"} {
		if value := m.get(name, ""); value != "" && (name != "groups" || value != ".*") {
			m.link.note(m.key(name), value, "this filter is left out, because the file syncs no offsets. A standby or a move copies the offsets of "+
				"all groups. To limit that, add --sync-groups to its command")
		}
	}
}

// acls syncs what MirrorMaker copies: the literal ACLs of its topics, without permissions to write. The link adds the DENYs for patterns that limit them.
// It leaves out ALTER and DELETE, because ALTER on a mirror topic would allow its failover.
func (m *mm2) acls(topics []nameFilter) {
	const key = "sync.topic.acls.enabled"
	if !m.is(key, true) || len(topics) == 0 {
		m.get("sync.topic.acls.interval.seconds", "")
		return
	}
	if protocol := m.link.Configs["security.protocol"]; !m.has(key) && (protocol == "" || strings.EqualFold(protocol, "PLAINTEXT")) {
		m.link.note(key, "", "ACLs are not synced, because the source needs no login. If it has ACLs, add %s=true to the file", key)
		return
	}
	const filter = `{"resourceFilter":{"resourceType":"topic"},"accessFilter":{"operation":%q,"permissionType":%q}}`
	rows := []string{fmt.Sprintf(filter, "any", "deny")}
	for _, operation := range []string{"read", "describe", "describe_configs", "create"} {
		rows = append(rows, fmt.Sprintf(filter, operation, "allow"))
	}
	m.link.Configs["acl.sync.enable"] = "true"
	m.link.Configs["acl.filters"] = fmt.Sprintf(`{"aclFilters":[%s],"topicFilters":%s}`, strings.Join(rows, ","), filterList(topics))
	if seconds := m.get("sync.topic.acls.interval.seconds", ""); seconds != "" {
		m.link.Configs["acl.sync.ms"] = seconds + "000"
	}
	m.link.note(m.key(key), m.get(key, ""), "literal ALLOWs for reading the mirrored topics are synced, with each DENY that limits them. ALL becomes "+
		"READ. ALLOWs for prefixes and groups are not synced, as by MirrorMaker. If the source has no authorizer, set --config acl.sync.enable=false")
}

func (m *mm2) start() {
	for _, key := range []string{m.flow.source + ".consumer.auto.offset.reset", "consumer.auto.offset.reset",
		m.flow.arrow() + ".consumer.auto.offset.reset"} {
		if m.set[key] == "latest" {
			m.read[key] = true
			m.link.Configs["mirror.start.offset.spec"] = "latest"
		}
	}
}

// whyNot explains the other keys of MirrorMaker, by their names or prefixes.
var whyNot = []struct{ begins, why string }{
	{"tasks.max", "links run in the brokers, without Connect tasks. num.cluster.link.fetchers sets the number of connections to each source broker"},
	{"replication.factor", "mirror topics get the default replication factor of this cluster"},
	{"checkpoints.topic.", "there is no checkpoints topic: offsets are the same on both sides"},
	{"emit.checkpoints.", "there are no checkpoints: offsets are the same on both sides"},
	{"offset-syncs.topic.", "there is no offset-syncs topic: offsets are the same on both sides"},
	{"offset.lag.max", "offsets are the same on both sides and need no translation"},
	{"heartbeats.topic.", "links have no heartbeats. To monitor a link, use its state and lag"},
	{"emit.heartbeats.", "links have no heartbeats. To monitor a link, use its state and lag"},
	{"emit.offset-syncs.", "offsets are the same on both sides"},
	{"refresh.groups.", "new groups are found at each consumer offset sync"},
	{"config.properties.", "topic.config.sync.include names the topic configs that are synced"},
	{"topic.filter.class", "links use their own filters"},
	{"group.filter.class", "links use their own filters"},
	{"config.property.filter.class", "topic.config.sync.include names the topic configs that are synced"},
	{"key.converter", "records are copied as bytes"},
	{"value.converter", "records are copied as bytes"},
	{"header.converter", "records are copied as bytes"},
	{"transforms", "records are copied as bytes, without transformations"},
	{"exactly.once.", "a byte-for-byte copy is exactly once and includes transactions"},
	{"forwarding.admin.class", "the link manages topics in its own cluster"},
	{"dedicated.mode.", "there are no workers"},
	{"connector.class", "there are no connectors"},
	{"name", "there are no connectors"},
	{"status.storage.", "there are no workers"},
	{"config.storage.", "there are no workers"},
	{"offset.storage.", "there are no workers"},
	{"listeners", "there are no workers"},
	{"rest.advertised", "there are no workers"},
	{"consumer.poll.timeout.ms", "links fetch like replicas, not like consumers"},
	{"consumer.", "links fetch like replicas, not like consumers. Use replica.fetch.max.bytes, replica.fetch.wait.max.ms and num.cluster.link.fetchers"},
	{"producer.", "links do not produce. They append batches unchanged, with their compression"},
	{"admin.", "this admin client setting has no equivalent"},
}

// rest adds a note for every line that was not converted.
func (m *mm2) rest() {
	for _, key := range slices.Sorted(maps.Keys(m.set)) {
		if m.read[key] || m.elsewhere(key) {
			continue
		}
		name := strings.TrimPrefix(strings.TrimPrefix(key, m.flow.arrow()+"."), m.flow.source+".")
		why := "links have no such config"
		for _, row := range whyNot {
			if strings.HasPrefix(name, row.begins) {
				why = row.why
				break
			}
		}
		if strings.HasSuffix(name, "isolation.level") {
			why = "mirror topics also have the records of aborted transactions. Consumers that must not see them now need isolation.level=read_committed"
		}
		m.link.note(key, strings.TrimSpace(m.set[key]), "%s", why)
	}
}

// elsewhere reports whether a line is about another cluster or another direction.
func (m *mm2) elsewhere(key string) bool {
	if before, _, is := strings.Cut(key, "->"); is {
		return before != m.flow.source || !strings.HasPrefix(key, m.flow.arrow()+".")
	}
	for _, alias := range m.aliases {
		if alias != m.flow.source && strings.HasPrefix(key, alias+".") {
			return true
		}
	}
	return false
}

// splitList splits at the commas outside of brackets.
func splitList(text string) []string {
	var list []string
	depth, from := 0, 0
	text += ","
	for i, c := range text {
		switch {
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		case c == ',' && depth <= 0, i == len(text)-1:
			if item := strings.TrimSpace(text[from:i]); item != "" {
				list = append(list, item)
			}
			from = i + 1
		}
	}
	return list
}

var (
	listComma  = regexp.MustCompile(`\{\d+,\d*\}|\s*,\s*`)
	inlineFlag = regexp.MustCompile(`\(\?[a-zA-Z-]+\)`)
)

// expressions splits a list of regular expressions. MirrorMaker makes one expression of it, with | for each comma. So a comma in
// parentheses separates alternatives too, and a flag such as (?i) also applies to the later entries.
func expressions(text string) []string {
	list := splitList(text)
	for i, one := range list {
		list[i] = listComma.ReplaceAllStringFunc(one, func(found string) string {
			if found[0] == '{' {
				return found
			}
			return "|"
		})
	}
	if i := slices.IndexFunc(list, inlineFlag.MatchString); i >= 0 {
		return append(list[:i], strings.Join(list[i:], "|"))
	}
	return list
}

// nameFilter is one name filter of a link.
type nameFilter struct{ name, pattern, kind string }

const (
	includes = "INCLUDE"
	excludes = "EXCLUDE"
)

var (
	// plainName has no bare dot, which matches any character.
	plainName  = regexp.MustCompile(`^(?:[A-Za-z0-9_-]|\\\.)+$`)
	alternates = regexp.MustCompile(`^([^()|]{0,250})\(([^()]*)\)([^()|]{0,250})$`)
)

// The topics and groups that MirrorMaker excludes by default (topics.exclude and groups.exclude).
const (
	topicsExclude = `mm2.*\.internal, .*\.replica, __.*`
	groupsExclude = `console-consumer-.*, connect-.*, __.*`
)

// filters converts the filters for topics or groups. If an exclusion cannot be converted, nothing is included, so that hawser never
// copies more than MirrorMaker did.
func (m *mm2) filters(what, exclude string) []nameFilter {
	wanted := m.get(what, ".*")
	if what == "topics" && strings.ContainsAny(wanted, `"'`) {
		m.link.note(m.key(what), wanted, "the quotes are part of the value, so it matches no topic. Remove them")
	}
	filters, bad := filtersOf(expressions(wanted), includes)
	for _, expression := range bad {
		m.link.note(m.key(what), expression, "hawser does not support this regular expression. Name the %s in another way", what)
	}
	older := m.get(what+".blacklist", "")
	if text := m.get(what+".exclude", older); text != "" || m.has(what+".exclude") || m.has(what+".blacklist") {
		exclude = text
	}
	excluded, bad := filtersOf(expressions(exclude), excludes)
	for _, expression := range bad {
		m.link.note(m.key(what+".exclude"), expression, "hawser does not support this regular expression, so no %s are included. Exclude them "+
			"in another way", what)
		excluded = append(excluded, nameFilter{"*", "LITERAL", excludes})
	}
	return append(filters, excluded...)
}

func (m *mm2) has(name string) bool {
	_, is := m.set[m.key(name)]
	return is
}

// filtersOf converts regular expressions to filters. bad are those that cannot be expressed as filters.
func filtersOf(expressions []string, kind string) (filters []nameFilter, bad []string) {
	for _, expression := range expressions {
		made, ok := expand(expression, kind)
		if !ok {
			// Kafka uses Java's regular expressions. If Go accepts one, it has the same meaning for names of topics and groups.
			if _, err := regexp.Compile(expression); err != nil || strings.Contains(expression, "&&") {
				bad = append(bad, expression)
				continue
			}
			made = []nameFilter{{expression, "REGEXP", kind}}
		}
		filters = append(filters, made...)
	}
	return filters, bad
}

// expand converts the expressions that mean exactly all names, one name or a prefix, and alternatives of these.
func expand(expression, kind string) ([]nameFilter, bool) {
	expression = strings.TrimSuffix(strings.TrimPrefix(expression, "^"), "$")
	var choices []string
	if found := alternates.FindStringSubmatch(expression); found != nil {
		for _, middle := range strings.Split(found[2], "|") {
			choices = append(choices, found[1]+middle+found[3])
		}
	} else {
		choices = strings.Split(expression, "|")
	}
	var filters []nameFilter
	for _, choice := range choices {
		begin, open := strings.CutSuffix(choice, ".*")
		switch {
		case choice == ".*", choice == ".+":
			filters = append(filters, nameFilter{"*", "LITERAL", kind})
		case !plainName.MatchString(begin):
			return nil, false
		case open:
			filters = append(filters, nameFilter{strings.ReplaceAll(begin, `\.`, "."), "PREFIXED", kind})
		default:
			filters = append(filters, nameFilter{strings.ReplaceAll(begin, `\.`, "."), "LITERAL", kind})
		}
	}
	return filters, true
}

func filterJSON(list string, filters []nameFilter) string {
	return fmt.Sprintf(`{"%s":%s}`, list, filterList(filters))
}

func filterList(filters []nameFilter) string {
	var rows []string
	for _, f := range filters {
		rows = append(rows, fmt.Sprintf(`{"name":%q,"patternType":%q,"filterType":%q}`, f.name, f.pattern, f.kind))
	}
	return "[" + strings.Join(rows, ",") + "]"
}
