package kafka

import (
	"strings"
)

// TopicNameMax is the longest topic name, in bytes (Kafka's Topic.MAX_NAME_LENGTH).
const TopicNameMax = 249

// Internal topics, as Kafka names them.
const (
	ConsumerOffsetsTopic  = "__consumer_offsets"
	TransactionStateTopic = "__transaction_state"
	ShareStateTopic       = "__share_group_state"
)

// OwnPrefix begins the names of the internal topics that only hawser has.
const OwnPrefix = "__hawser_"

// CheckTopicName returns an error if a topic name is not valid, with Kafka's rule.
func CheckTopicName(name string) error {
	switch {
	case name == "":
		return Errorf(InvalidTopicException, "Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return Errorf(InvalidTopicException, "Topic name is invalid: %q is not allowed", name)
	case len(name) > TopicNameMax:
		return Errorf(InvalidTopicException, "Topic name is invalid: the length of %q is longer than the max allowed length %d",
			name, TopicNameMax)
	}
	for i := range len(name) {
		c := name[i]
		ok := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
		if !ok {
			return Errorf(InvalidTopicException,
				"Topic name is invalid: %q contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
		}
	}
	return nil
}

// IsInternal reports whether this is the name of an internal topic.
func IsInternal(name string) bool {
	return name == ConsumerOffsetsTopic || name == TransactionStateTopic || name == ShareStateTopic || strings.HasPrefix(name, OwnPrefix)
}

// CollisionKey returns the same text for two names that collide in Kafka. Its metric names replace '.' by '_', so a.b and a_b cannot
// both exist.
func CollisionKey(name string) string {
	key := []byte(name)
	for i, c := range key {
		if c == '.' {
			key[i] = '_'
		}
	}
	return string(key)
}

// UnknownTopicError is the error for a topic that does not exist.
func UnknownTopicError(name string) error {
	return Errorf(UnknownTopicOrPartition, "Topic '%s' does not exist.", name)
}

// OrEmpty returns a nullable string of the protocol, or "" if it is null.
func OrEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

// OrNull returns text as a nullable string of the protocol, which is null if text is empty.
func OrNull(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
