package config

import (
	"cmp"
	"regexp"
)

// Applications create their topics with the same definitions after a failover. So hawser accepts what Kafka 2.8 to 3.9 accept.

// SegmentBytesMin is the smallest size of a segment. A lower segment.bytes would only cost files.
const SegmentBytesMin = 1 << 20

const timestampDifference = "message.timestamp.difference.max.ms"

var formatVersion = regexp.MustCompile(`^\d+(\.\d+){1,3}(-IV\d+)?$`)

func topicOlderKeys() []Key {
	const oneFormat = "No effect. Accepted for compatibility with Kafka 3. hawser has only the record format of Kafka 0.11 and later."
	version := allow{"a version such as 2.8 or 3.0-IV1", func(text string) error {
		if !formatVersion.MatchString(text) {
			return errorf("use a version of Kafka, such as 2.8 or 3.0-IV1")
		}
		return nil
	}}
	return []Key{
		{Name: "message.downconversion.enable", Type: Bool, Unset: true, Internal: true, Idle: true, Doc: oneFormat},
		Key{Name: "message.format.version", Type: String, Unset: true, Internal: true, Idle: true, Doc: oneFormat}.with(version),
		Key{Name: timestampDifference, Type: Long, Unset: true, Internal: true,
			Doc: "Sets message.timestamp.before.max.ms and message.timestamp.after.max.ms where the topic has no such limit, as in Kafka 3."}.
			with(atLeast(0)),
	}
}

// TimestampLimit returns a topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms. own has the configs that are set on it.
func (v Values) TimestampLimit(own map[string]string, name string) int64 {
	if v.Set(timestampDifference) && cmp.Or(own[name], noEnd) == noEnd {
		return v.Int(timestampDifference)
	}
	return v.Int(name)
}
