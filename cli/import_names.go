package cli

import (
	"regexp"
	"strings"
)

// naming converts how topics are named on the target. It returns expressions for the topics that MirrorMaker 4 never copies: internal ones,
// and those whose names say that they came from the target.
func (m *mm2) naming() (never []string) {
	class := m.get("replication.policy.class", "org.apache.kafka.connect.mirror.DefaultReplicationPolicy")
	separator := m.get("replication.policy.separator", ".")
	alias := m.get("source.cluster.alias", m.flow.source) // users keep their names with an empty alias and separator
	target := m.get("target.cluster.alias", m.flow.target)
	dot := `\.`
	if m.is("replication.policy.internal.topic.separator.enabled", true) {
		dot = regexp.QuoteMeta(separator)
	}
	never = []string{`__.*`, `\..*`, "mm2.*" + dot + "internal", ".*" + dot + "checkpoints" + dot + "internal"}
	var prefix string
	switch class[strings.LastIndexByte(class, '.')+1:] {
	case "DefaultReplicationPolicy":
		prefix = alias + separator
		if separator != "" && target != "" {
			never = append(never, "(.*"+regexp.QuoteMeta(separator)+")?"+regexp.QuoteMeta(target+separator)+".+")
		}
	case "IdentityReplicationPolicy":
	default:
		m.link.note(m.key("replication.policy.class"), class,
			"hawser does not support the names of this class. Mirror topics keep the source topic names unless you set --config "+
				"cluster.link.prefix=…")
	}
	for _, name := range splitList(m.set[m.key("transforms")]) {
		prefix = m.route(prefix, "transforms."+name+".")
	}
	if prefix != "" {
		m.link.Configs["cluster.link.prefix"] = prefix
	}
	m.noteOwnTopics(prefix, alias+separator)
	return never
}

// A RegexRouter of these forms replaces the first characters of each name.
var (
	routerRegex       = regexp.MustCompile(`^\^?((?:[\w-]|\\?\.)*)\(\.[*+]\)\$?$`)
	routerReplacement = regexp.MustCompile(`^([\w.-]*)\$1$`)
)

// route returns the prefix after one transformation of Kafka Connect, whose configs begin with keys.
func (m *mm2) route(prefix, keys string) string {
	if !strings.HasSuffix(strings.TrimSpace(m.set[m.key(keys+"type")]), "Router") {
		return prefix
	}
	class := m.get(keys+"type", "")
	from := routerRegex.FindStringSubmatch(m.get(keys+"regex", ""))
	to := routerReplacement.FindStringSubmatch(m.get(keys+"replacement", ""))
	if strings.HasSuffix(class, ".RegexRouter") && from != nil && to != nil && !m.has(keys+"predicate") {
		if at := regexp.MustCompile("^" + from[1]).FindStringIndex(prefix); at != nil {
			return to[1] + prefix[at[1]:]
		}
	}
	m.link.note(m.key(keys+"type"), class, "a link can only add one prefix to all names, so mirror topics get other names than this router gives")
	return prefix
}
