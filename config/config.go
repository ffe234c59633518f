// Package config has a table of configs for each kind of object: broker, topic, link and so on. The parser, validation,
// DescribeConfigs, REST, CLI help and documentation all use these tables. To add a config, add a row to its table. The package does
// not read files.
package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Type is the type of a value.
type Type int8

// The types, with their numbers in DescribeConfigs (KIP-569).
const (
	Bool     Type = 1
	String   Type = 2
	Int      Type = 3
	Short    Type = 4
	Long     Type = 5
	Double   Type = 6
	List     Type = 7
	Class    Type = 8
	Password Type = 9
)

// String returns Kafka's name of the type.
func (t Type) String() string {
	names := [...]string{"unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password"}
	if t < 0 || int(t) >= len(names) {
		return names[0]
	}
	return names[t]
}

// Key is a config: one row of a table.
type Key struct {
	Name      string
	Type      Type
	Default   string                   // as written; ignored if Unset
	Unset     bool                     // has no default, which is shown as null
	Fixed     bool                     // cannot be changed after the creation, for example the mode of a link
	Sensitive bool                     // never shown, for example passwords
	Idle      bool                     // accepted, stored and shown like in Kafka, but without effect. Doc says why
	Internal  bool                     // Kafka does not document it, and DescribeConfigs shows it only if it is set
	Check     func(value string) error // checks more than the type, or nil. Its error describes the allowed values
	Allowed   string                   // the values that Check allows, for help and documentation, or "" for all values of the type
	Doc       string                   // a short description with the unit
	BrokerKey string                   // for a topic or group config: the broker config with its default, for example log.retention.ms, or ""

}

// Table has the configs of one kind of object, sorted by name.
type Table struct {
	kind  string // the kind in messages: topic, broker, link
	keys  []Key
	index map[string]int
	rules []rule
	// base returns the config for a compound name, such as the ssl.keystore.key of a listener. It is nil if the table has no such
	// names.
	base func(name string) string
}

// rule checks several values together, after each of them was found valid. It returns the error, or "".
type rule func(v Values) (fault string)

func newTable(kind string, rows []Key, rules ...rule) *Table {
	t := &Table{kind: kind, keys: rows, index: make(map[string]int, len(rows)), rules: rules}
	slices.SortFunc(t.keys, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	for i := range t.keys {
		k := &t.keys[i]
		k.Sensitive = k.Sensitive || k.Type == Password
		if _, twice := t.index[k.Name]; twice {
			panic("BUG: config key " + k.Name + " is in the table twice")
		}
		t.index[k.Name] = i
	}
	return t
}

// The tables. Names, types, defaults and allowed values are the same as in Kafka, and for links the same as in Confluent Platform.
// They never change at runtime.
var (
	Broker = withListeners(newTable("broker", brokerKeys(), brokerRules()...))
	Topic  = newTable("topic", topicKeys(), topicRules()...)
	Link   = newTable("link", linkKeys(), linkRules()...)
	// Group has the configs of a group. ClientMetrics has those of a subscription to client metrics.
	Group         = newTable("group", groupKeys(), groupRules()...)
	ClientMetrics = newTable("client metrics", clientMetricsKeys())
)

// Kind returns the kind of the table: broker, topic or link.
func (t *Table) Kind() string { return t.kind }

// Key returns a config by its name.
func (t *Table) Key(name string) (Key, bool) {
	i, ok := t.index[name]
	if !ok && t.base != nil {
		i, ok = t.index[t.base(name)]
	}
	if !ok {
		return Key{}, false
	}
	return t.keys[i], true
}

// KeysOf returns all configs, and those that were set for a single listener with their compound names, sorted by name.
func (t *Table) KeysOf(layers ...map[string]string) []Key {
	all := t.Keys()
	seen := map[string]bool{}
	for _, layer := range layers {
		for name := range layer {
			_, plain := t.index[name]
			if k, ok := t.Key(name); ok && !plain && !seen[name] {
				seen[name], k.Name = true, name
				all = append(all, k)
			}
		}
	}
	slices.SortFunc(all, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Keys returns all configs, sorted by name.
func (t *Table) Keys() []Key { return slices.Clone(t.keys) }

// CheckOne returns an error if a single value is invalid.
func (t *Table) CheckOne(name, value string) error {
	if fault := t.checkOne(name, value); fault != "" {
		return Faults{fault}
	}
	return nil
}

// masked matches the text that tools show instead of a secret, also as the password in a JAAS config.
var masked = regexp.MustCompile(`^\s*(?:\*{3,}|\[hidden\])\s*$|password\s*=\s*"(?:\*{3,}|\[hidden\])"`)

// checkOne returns the error of a value, or "".
func (t *Table) checkOne(name, value string) string {
	k, ok := t.Key(name)
	if !ok {
		return t.unknown(name)
	}
	if k.Sensitive && masked.MatchString(value) {
		return "Invalid value for configuration " + name + ": it is the placeholder that is shown instead of a secret. " +
			"Give the secret itself, or leave the config out to keep it"
	}
	err := k.Type.check(value)
	if err == nil && k.Check != nil {
		err = k.Check(strings.TrimSpace(value))
	}
	if err == nil {
		return ""
	}
	shown := fmt.Sprintf("%.200q", value)
	if k.Sensitive || strings.HasSuffix(name, ".url") && strings.Contains(value, "@") { // the audit log would get the login
		shown = "(hidden)"
	}
	return fmt.Sprintf("Invalid value %s for configuration %s: %s", shown, name,
		strings.TrimPrefix(err.Error(), name+": "))
}

func (t *Table) unknown(name string) string {
	if t.kind == "broker" && kafkaOnly(t, name) {
		return "Apache Kafka config " + name + " is not supported and cannot be set"
	}
	text := fmt.Sprintf("Unknown %s config name: %.200s", t.kind, name)
	if near := t.nearest(name); near != "" {
		return text + " (did you mean " + near + "?)"
	}
	return text + ". To see all names, read docs/config.md"
}

// Check returns all errors in the values: unknown names with the most similar known one, wrong types and values that are not
// allowed. The error has the type Faults and one line for each error. It is nil if there are none.
func (t *Table) Check(set map[string]string) error { return t.check(set, t.Values(set), nil) }

// CheckChange is Check for one of several layers. before and after have all layers, with the old and the new values of this one. A
// conflict between values that exists already is not an error, because it would prevent changes of all other configs.
func (t *Table) CheckChange(set map[string]string, before, after Values) error {
	var existing []string
	for _, r := range t.rules {
		existing = append(existing, r(before))
	}
	return t.check(set, after, existing)
}

// check checks each value of set, and then the rules with v. It leaves out the errors of rules that are in ignored.
func (t *Table) check(set map[string]string, v Values, ignored []string) error {
	var faults Faults
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if fault := t.checkOne(name, set[name]); fault != "" {
			faults = append(faults, fault)
		}
	}
	if len(faults) == 0 {
		for _, r := range t.rules {
			if fault := r(v); fault != "" && !slices.Contains(ignored, fault) {
				faults = append(faults, fault)
			}
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return faults
}

// Faults are all errors in a set of values.
type Faults []string

// Error returns the errors, one in each line.
func (fs Faults) Error() string { return strings.Join(fs, "\n") }
