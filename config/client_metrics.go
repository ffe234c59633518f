package config

import (
	"regexp"
	"strings"
)

// clientMetricsKeys are the configs of a client-metrics subscription (KIP-714).
func clientMetricsKeys() []Key {
	const none = " No effect. Accepted for compatibility with Kafka. hawser does not request metrics from clients."
	return []Key{
		Key{Name: "interval.ms", Type: Int, Default: "300000",
			Doc: "Interval in ms at which clients send metrics." + none}.with(between(100, 3600000)),
		{Name: "match", Type: List, Default: "", Check: checkMatch, Allowed: "name=expression, comma separated",
			Doc: "Clients that the subscription applies to." + none},
		{Name: "metrics", Type: List, Default: "", Doc: "Prefixes of the metric names." + none},
	}
}

// matched are the client properties that a subscription can match.
var matched = []string{"client_instance_id", "client_id", "client_software_name", "client_software_version",
	"client_source_address", "client_source_port"}

func checkMatch(text string) error {
	for _, item := range splitList(text) {
		name, expression, ok := strings.Cut(item, "=")
		known := false
		for _, one := range matched {
			known = known || one == strings.TrimSpace(name)
		}
		if _, err := regexp.Compile(expression); !ok || !known || err != nil {
			return errorf("Illegal client matching pattern: %s", item)
		}
	}
	return nil
}
