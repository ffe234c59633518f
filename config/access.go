package config

import (
	"slices"
	"strings"
)

// The broker configs that say who may use a link with a login, and its copies.
const (
	TokenKey           = "hawser.token"
	AnonymousTopicsKey = "hawser.anonymous.topics"
)

const tokenMin = 20

func accessKeys() []Key {
	return []Key{
		{Name: AnonymousTopicsKey, Type: List, Default: "", Check: checkAnonymousTopics, Allowed: "TOPIC or LINK/TOPIC, comma separated",
			Doc: "Mirror topics that clients without a login may read, although their link logs in. A name can end with *. " +
				"For example, prod/* opens all mirror topics of the link prod."},
		{Name: TokenKey, Type: Password, Unset: true, Fixed: true, Check: checkToken, Allowed: "20 or more ASCII characters without blanks",
			Doc: "Token that gives full access to the HTTP port. Give all brokers the same one. Unset: the variable HAWSER_TOKEN, or else a token " +
				"that hawser makes. The broker writes it into the file token of its data directory."},
	}
}

func checkToken(text string) error {
	if len(text) < tokenMin || strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return errorf("use %d or more ASCII characters without blanks, such as the output of 'openssl rand -hex 24'", tokenMin)
	}
	return nil
}

// AnonymousTopics has the entries of hawser.anonymous.topics.
type AnonymousTopics []string

func splitAnonymousTopic(entry string) (link, pattern string) {
	if link, pattern, hasLink := strings.Cut(entry, "/"); hasLink {
		return link, pattern
	}
	return "", entry
}

func checkAnonymousTopics(text string) error {
	for _, entry := range splitList(text) {
		link, pattern := splitAnonymousTopic(entry)
		names := link + strings.TrimSuffix(pattern, "*")
		if pattern == "" || strings.HasPrefix(entry, "/") || strings.ContainsAny(names, "*/ ") {
			return errorf("%q is not valid. Use TOPIC or LINK/TOPIC, with * only at the end, such as orders or prod/*", entry)
		}
	}
	return nil
}

// Opens reports whether an entry covers a topic of a link. A lone * covers no topic that hawser has created for itself, such as a quarantine topic.
func (all AnonymousTopics) Opens(link, topic string, isOwn bool) bool {
	return slices.ContainsFunc(all, func(entry string) bool {
		of, pattern := splitAnonymousTopic(entry)
		prefix, isWide := strings.CutSuffix(pattern, "*")
		matches := pattern == topic || isWide && strings.HasPrefix(topic, prefix) && (prefix != "" || !isOwn)
		return matches && (of == "" || of == link)
	})
}

// Concern reports whether any entry can cover a topic of a link.
func (all AnonymousTopics) Concern(link string) bool {
	return slices.ContainsFunc(all, func(entry string) bool {
		of, _ := splitAnonymousTopic(entry)
		return of == "" || of == link
	})
}

// NoWayToLogIn is the warning for a new link whose copies no client could read.
const NoWayToLogIn = "The link logs in to its source, so its copies are closed to clients without a login. No listener of hawser has a login, so " +
	"no client can read them. Add logins to hawser (docs/security.md), or open topics with --allow-anonymous or the broker config " +
	AnonymousTopicsKey + "."

// credentials end the names of the link configs that say who a client is, for any server.
var credentials = []string{"sasl.jaas.config", "keystore.location", "keystore.key", "auth.user.info", "auth.token", "client.secret"}

func isLoginConfig(name, value string) bool {
	if strings.HasSuffix(name, "security.protocol") { // some mechanisms need no secret, because they use the identity of the machine
		return strings.HasPrefix(strings.ToUpper(strings.TrimSpace(value)), "SASL")
	}
	isCredential := slices.ContainsFunc(credentials, func(end string) bool { return strings.HasSuffix(name, end) })
	return isCredential && value != "" || strings.HasSuffix(name, ".url") && loginInURL.MatchString(value)
}

// HasLogin reports whether link configs have a login for any server: the other cluster, this cluster, or a schema registry.
func HasLogin(set map[string]string) bool {
	for name, value := range set {
		if isLoginConfig(name, value) {
			return true
		}
	}
	return false
}

// LogsIn reports whether link configs have a login for the other cluster.
func LogsIn(set map[string]string) bool {
	for name, value := range set {
		isOfCluster := name == "security.protocol" || strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "ssl.")
		if isOfCluster && isLoginConfig(name, value) {
			return true
		}
	}
	return false
}
