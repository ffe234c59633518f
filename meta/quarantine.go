package meta

import (
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// The name of a quarantine topic is QuarantinePrefix, the name or ID of its original, and a time in the layout QuarantineTime.
const (
	QuarantinePrefix = "hawser.cut."
	QuarantineTime   = ".20060102T150405.000Z"
)

// IsQuarantine reports whether a name is that of a quarantine topic.
func IsQuarantine(name string) bool {
	at := len(name) - len(QuarantineTime)
	if !strings.HasPrefix(name, QuarantinePrefix) || at <= len(QuarantinePrefix) {
		return false
	}
	_, err := time.Parse(QuarantineTime, name[at:])
	return err == nil
}

// OriginalOf returns the name of the topic whose records a quarantine topic has. It is unknown if only the ID of a deleted topic may be left.
func (img *Image) OriginalOf(quarantine string) (name string, known bool) {
	if topic := img.TopicByName(quarantine); topic != nil && topic.Aside != nil {
		return topic.Aside.Name, true
	}
	name = quarantine[len(QuarantinePrefix) : len(quarantine)-len(QuarantineTime)]
	id, err := kafka.ParseTopicID(name)
	if topic := img.Topics[id]; err == nil && topic != nil {
		if topic.Aside != nil {
			return topic.Aside.Name, true
		}
		return topic.Name, true
	}
	return name, err != nil || id.String() != name || img.TopicByName(name) != nil
}

// IsOwnTopic reports whether hawser has created a topic for itself.
func IsOwnTopic(name string) bool { return kafka.IsInternal(name) || IsQuarantine(name) }
