package config

import (
	"fmt"

	"github.com/hawserio/hawser/kafka"
)

// PrefixMax is the maximum length of a prefix. It leaves room for a topic name of one letter.
const PrefixMax = kafka.TopicNameMax - 1

// CheckPrefix returns an error if the text is not valid as a prefix. Empty means no prefix.
func CheckPrefix(prefix string) error {
	if len(prefix) > PrefixMax {
		return fmt.Errorf("cluster.link.prefix has %d characters. With it, topic names would be longer than the maximum of %d characters",
			len(prefix), kafka.TopicNameMax)
	}
	return CheckNameBytes("cluster.link.prefix", prefix)
}

func nameByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
}

// CheckNameBytes returns an error if a name has characters that topic names cannot have. what says which name it is.
func CheckNameBytes(what, name string) error {
	for i := range len(name) {
		if !nameByte(name[i]) {
			return fmt.Errorf("%s %q can contain only ASCII letters, digits, '.', '_' and '-'", what, name)
		}
	}
	return nil
}

// AlwaysSynced returns the topic configs that a link syncs for any topic.config.sync.include. They cannot be set on a mirror topic.
func AlwaysSynced() []string {
	return []string{"cleanup.policy", "max.message.bytes", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "message.timestamp.type"}
}

// DefaultSynced returns the other topic configs that a link syncs if topic.config.sync.include is not set.
func DefaultSynced() []string {
	return []string{"delete.retention.ms", "max.compaction.lag.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms"}
}

// OffsetGapMax is the largest gap that a failover can leave. A failback writes 78 bytes to the source for each of its offsets.
const OffsetGapMax = 100_000_000

// AllTopicConfigs in topic.config.sync.include adds the other configs that do not depend on the cluster. Alone, it includes the default list.
const AllTopicConfigs = "*"
