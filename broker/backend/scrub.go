package backend

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// skipTime is how long a request waits for the leader that rewrites the damaged segments of a partition.
const skipTime = 10 * time.Minute

// restScrubs has the damage that all brokers have found. It implements rest.Scrubs.
type restScrubs struct{ b *Backend }

type scrubAnswer struct {
	State   api.BrokerScrub
	Damaged []api.DamagedObject
}

// Scrub implements rest.Scrubs. An object can have records of several brokers.
func (s restScrubs) Scrub(ctx context.Context, start bool) (brokers []api.BrokerScrub, damaged []api.DamagedObject) {
	asked := map[int32]bool{}
	for _, node := range s.b.Router.Nodes() {
		asked[node] = start
	}
	answers, failed := routing.OnEach(ctx, s.b.Router, asked, callScrub, s.scrubHere)
	for node, err := range failed {
		answers[node] = scrubAnswer{State: api.BrokerScrub{State: api.ScrubUnknown, Error: *kafka.MessageOf(err)}}
	}
	byKey := map[string]int{}
	for _, node := range slices.Sorted(maps.Keys(asked)) {
		answer := answers[node]
		answer.State.BrokerID = node
		brokers = append(brokers, answer.State)
		for _, o := range answer.Damaged {
			if i, seen := byKey[o.Key]; seen {
				damaged[i].Lost = slices.Concat(damaged[i].Lost, o.Lost)
				continue
			}
			byKey[o.Key], damaged = len(damaged), append(damaged, o)
		}
	}
	slices.SortFunc(damaged, func(a, b api.DamagedObject) int { return cmp.Compare(a.Key, b.Key) })
	return brokers, damaged
}

func (s restScrubs) scrubHere(_ context.Context, start bool) (answer scrubAnswer, err error) {
	answer.State, answer.Damaged = s.b.Damage.Scrub(start)
	return answer, nil
}

type skipAsked struct {
	Partition    kafka.PartitionID
	ValidateOnly bool
}

// SkipLost implements rest.Scrubs.
func (s restScrubs) SkipLost(ctx context.Context, tp kafka.TopicPartition, validateOnly bool) ([]api.LostRecords, error) {
	topic := s.b.Metadata.Image().TopicByName(tp.Topic)
	if topic == nil || tp.Partition < 0 || tp.Partition >= topic.Partitions {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "Partition %d of topic '%s' does not exist.", tp.Partition, tp.Topic)
	}
	ctx, cancel := context.WithTimeout(ctx, skipTime)
	defer cancel()
	return routing.OnLeader(ctx, s.b.Router, tp, callSkipLost, skipAsked{kafka.PartitionID{Topic: topic.ID, Partition: tp.Partition}, validateOnly}, s.skipHere)
}

func (s restScrubs) skipHere(ctx context.Context, asked skipAsked) ([]api.LostRecords, error) {
	return s.b.Damage.Skip(ctx, asked.Partition, asked.ValidateOnly)
}
