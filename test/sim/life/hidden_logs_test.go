package life

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// hiddenLogVerbs let Kafka answer as a service that does not show its internal topics.
func hiddenLogVerbs(w *world) {
	w.act("kafka show-logs", func([]string) { w.kafka.Lie(nil) })
	w.act("kafka hide-logs", func([]string) {
		w.hidesLogs = true
		w.kafka.Lie(func(resp kmsg.Response) {
			metadata, is := resp.(*kmsg.MetadataResponse)
			for i := 0; is && i < len(metadata.Topics); i++ {
				if t := metadata.Topics[i]; t.Topic != nil && kafka.IsInternal(*t.Topic) {
					metadata.Topics[i] = kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: int16(kafka.UnknownTopicOrPartition)}
				}
			}
		})
	})
}
