package readiness

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/meta"
)

// Hawser accepts the topic configs of every Kafka. A standby refuses those that its source refuses. Otherwise, an application that is deployed
// during an outage would fail only after the failback.

const (
	refusedKey       = "refused-topic-configs"
	keySegmentBytes  = "segment.bytes"
	keyRemoteStorage = "remote.storage.enable"
)

var removedInKafka4 = []string{"message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"}

// refusedBy lists the topic configs of which a source certainly accepts fewer values than hawser.
func refusedBy(d config.Described) (names []string) {
	lists := func(name string) bool {
		_, is := d[name]
		return is
	}
	if isKafka := lists("controller.quorum.voters"); !isKafka || !d.Complete() {
		return nil
	}
	if d["remote.log.storage.system.enable"].Value == "false" {
		names = append(names, keyRemoteStorage)
	}
	if since4 := lists("log.message.timestamp.after.max.ms") && !lists("log.message.timestamp.difference.max.ms"); !since4 {
		return names
	}
	if lists("group.streams.max.standby.replicas") { // Kafka 4.1 or later
		names = append(names, keySegmentBytes)
	}
	return append(names, removedInKafka4...)
}

// storeRefused keeps what was known if the configs of the source are not.
func (s Saved) storeRefused(ctx context.Context, protecting bool, d config.Described) error {
	var names []string
	if protecting {
		names = refusedBy(d)
	}
	if protecting && d == nil || slices.Equal(names, refusedOver(s.Metadata.Image(), s.Link)) {
		return nil
	}
	return s.put(ctx, refusedKey, func(*meta.Image) any { return names })
}

func refusedOver(img *meta.Image, link kafka.TopicID) (names []string) {
	if json.Unmarshal([]byte(img.Configs[local.CheckEntity(link)][refusedKey]), &names) != nil {
		return nil
	}
	return names
}

// CheckTopicConfigs returns an error if a change sets a value that the sources of all links refuse. old is nil for a new topic.
func CheckTopicConfigs(img *meta.Image, old, next map[string]string) error {
	for name, value := range next {
		advice := adviceFor(name, strings.TrimSpace(value))
		refused := advice != "" && old[name] != value && len(img.Links) > 0
		for link := range img.Links {
			refused = refused && slices.Contains(refusedOver(img, link), name)
		}
		if refused {
			return kafka.Errorf(kafka.InvalidConfig, "This cluster is the standby of a Kafka that refuses %s=%s. %s", name, value, advice)
		}
	}
	return nil
}

// adviceFor returns "" for a value that every Kafka accepts.
func adviceFor(name, value string) string {
	switch size, _ := strconv.Atoi(value); {
	case name == keySegmentBytes && size < config.SegmentBytesMin:
		return "Use at least " + strconv.Itoa(config.SegmentBytesMin) + "."
	case name == keyRemoteStorage && strings.EqualFold(value, "true"):
		return "It has no tiered storage, so remove the config."
	case slices.Contains(removedInKafka4, name):
		return "Kafka 4 no longer has the config, so remove it."
	}
	return ""
}
