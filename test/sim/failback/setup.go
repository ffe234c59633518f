package failback

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	firstTopic  = "t"
	application = "User:app"
)

var linkID = kafka.TopicID{'l'}

func applicationWrites(topic string) plan.ACL {
	return plan.ACL{ResourceType: "TOPIC", Resource: topic, PatternType: "LITERAL", Principal: application, Host: "*", Operation: "WRITE",
		Permission: "ALLOW"}
}

func (w *world) addTopic(name string, partitions int32, configs map[string]string) {
	topic := &stockTopic{id: w.newID(), configs: map[string]string{}}
	maps.Copy(topic.configs, configs)
	topic.widen(partitions)
	w.kafka.topics[name] = topic
}

// startHawser starts it with the topic and a link.
func (w *world) startHawser(role meta.Role, linkConfigs map[string]string) {
	linkConfigs["bootstrap.servers"] = "kafka.invalid:9092"
	var err error
	w.settings, err = settings.Read("link", linkConfigs)
	w.must(err)
	empty, err := meta.NewMemory()
	w.must(err)
	w.img = empty.Image()
	w.img.Links[linkID] = &meta.Link{ID: linkID, Name: "link", RemoteClusterID: "kafka", Configs: linkConfigs}
	for range w.eachTopic {
		w.img.Topics[w.id], w.img.TopicIDs[w.name] = &meta.Topic{ID: w.id, Name: w.name, Partitions: int32(w.partitions)}, w.id
		w.img.Partitions[w.id] = &meta.Partitions{Topic: w.id, List: slices.Repeat([]meta.Partition{{Role: role, Generation: 1}}, w.partitions)}
	}
	w.start()
}

// setUpPush gives hawser a topic that Kafka lacks. Its first records may be gone.
func (w *world) setUpPush() {
	w.startHawser(meta.RoleOpen, map[string]string{"link.mode": "PUSH", "consumer.offset.sync.enable": "true",
		"consumer.offset.group.filters": `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`})
	for n := range w.partitions {
		for range w.random.IntN(5) {
			w.writeToHawser(n, kafka.NoProducerID)
		}
		start, err := w.part(w.id, n).DeleteRecords(kafka.Offset(w.random.IntN(len(w.acked[n]) + 1)))
		w.must(err)
		w.acked[n] = w.acked[n][start:]
	}
}

// setUpFailover mirrors a topic of Kafka and fails it over. Kafka may have a transaction open then, and may get more records afterwards.
func (w *world) setUpFailover() {
	w.configs = []map[string]string{{}, {"retention.ms": "86400000"}, {"message.timestamp.type": "LogAppendTime"}}[w.random.IntN(3)]
	w.gap = []int64{0, 0, 4, 30}[w.random.IntN(4)]
	w.addTopic(w.name, int32(w.partitions), w.configs)
	topic := w.kafka.topics[w.name]
	w.startHawser(meta.RoleMirror, map[string]string{})
	w.img.Mirrors[w.id] = &meta.Mirror{Topic: w.id, Link: linkID, SourceTopic: w.name, SourceTopicID: topic.id,
		State: mirror.Stopped.String(), Gap: w.gap}
	const interrupted = 1 << 20
	for n, l := range topic.logs {
		for range w.random.IntN(6) {
			w.writeToKafka(n, w.newProducer(), w.anyEnd())
		}
		isolated := w.chance(5)
		if isolated {
			w.writeToKafka(n, interrupted, nil)
		}
		if part := w.part(w.id, n); l.end > 0 {
			w.must(part.AppendMirrored(w.process.ctx, partition.Mirrored{Generation: part.Offsets().Generation,
				Batches: batch.Batches(slices.Concat(l.batches...))}))
		}
		w.stops, w.mirrored = append(w.stops, l.end), append(w.mirrored, w.readKafka(n))
		if isolated {
			w.endOnKafka(l, interrupted, *w.anyEnd())
		}
		if w.seed%5 == 4 && !isolated && len(l.batches) > 0 {
			l.lose(w.random.IntN(len(l.batches)))
			w.log("partition %d of Kafka has lost its records from offset %d on", n, l.end)
		}
		for l.end >= w.stops[n] && w.chance(4) {
			w.writeToKafka(n, w.newProducer(), w.anyEnd())
		}
		w.original = append(w.original, w.readKafka(n))
	}
	w.must(w.process.owner.StopMirrors(w.process.ctx, []kafka.TopicID{w.id}, "link"))
	w.log("hawser fails over with a gap of %d", w.gap)
}
