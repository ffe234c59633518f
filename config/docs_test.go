package config

import (
	"fmt"
	"strings"
)

// Markdown returns the reference of all configs.
func Markdown() string {
	var b, idle strings.Builder
	b.WriteString("# Configuration\n\n" +
		"Generated from the tables in package `config`; do not edit. Names, types and defaults are the same as in Apache Kafka 4.4 if Kafka has " +
		"the config.\n" +
		"*Fixed* configs cannot be changed after the resource is created or the broker is started. *Sensitive* values are stored encrypted and " +
		"never shown.\n" +
		"[Configs without effect](#configs-without-effect) are accepted and shown for compatibility with Kafka's tools and files. " +
		"The broker logs a message if you set one.\n")
	for _, part := range []struct {
		title, intro string
		table        *Table
	}{
		{"Links", "Set these configs when you create a cluster link, or later with `hawser link update`.", Link},
		{"Topics", "Set these configs when you create a topic, or later with IncrementalAlterConfigs. If a config is not set, the value of its " +
			"*broker key* applies.", Topic},
		{"Groups", "Set these configs with IncrementalAlterConfigs on a group. The group does not need to exist. If a config is not set, the value of " +
			"its broker key applies.", Group},
		{"Client metrics", "Set these configs with IncrementalAlterConfigs on a subscription. They are stored but have no effect: like Apache Kafka " +
			"without a metrics plug-in, hawser does not offer the APIs to push metrics (API keys 71 and 72).",
			ClientMetrics},
		{"Broker", "Set these configs in the properties file of `hawser serve --config`, or with `--set key=value`. To set a security config for one " +
			"listener, use `listener.name.NAME.KEY`. You can change all configs that are not *fixed* while the broker runs, with " +
			"IncrementalAlterConfigs or REST. As in Kafka, a change of a security config is possible only for one listener of one broker, and applies " +
			"to new connections. Kafka configs that have no meaning in hawser are ignored with a warning.", Broker},
	} {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n", part.title, part.intro)
		for _, k := range part.table.keys {
			if k.Idle {
				fmt.Fprintf(&idle, "| `%s` | %s | %s | %s |\n", k.Name, part.title, k.Doc, k.facts())
			} else {
				fmt.Fprintf(&b, "\n### `%s`\n\n%s\n\n%s\n", k.Name, k.Doc, k.facts())
			}
		}
	}
	return b.String() + "\n## Configs without effect\n\n| Config | Section | Description | Values |\n|---|---|---|---|\n" + idle.String()
}

// facts returns the type, the default and the other properties of a config in one line.
func (k Key) facts() string {
	facts := []string{k.Type.String()}
	switch {
	case k.Unset:
		facts = append(facts, "unset by default")
	case k.Default == "":
		facts = append(facts, "empty by default")
	default:
		facts = append(facts, "default `"+k.Default+"`")
	}
	if k.Allowed != "" {
		facts = append(facts, "allowed: "+strings.ReplaceAll(k.Allowed, "|", "\\|"))
	}
	if k.BrokerKey != "" {
		facts = append(facts, "broker key `"+k.BrokerKey+"`")
	}
	if k.Fixed {
		facts = append(facts, "*fixed*")
	}
	if k.Sensitive {
		facts = append(facts, "*sensitive*")
	}
	return strings.Join(facts, " · ")
}
