package forward

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

var errUnanswered = kafka.Errorf(kafka.RequestTimedOut, "The source has not responded in time. It may or may not have stored the forwarded batch.")

// unsent returns an error after which producers try again, for a batch that was not stored.
func unsent(err error) error {
	return kafka.Errorf(kafka.NotEnoughReplicas, "The batch cannot be forwarded to the source now: %v", err)
}

// send queues batches for their leaders on the source. No batch is sent twice. Its producer repeats it, because only that knows whether
// duplicates are harmless, and which batches must follow.
func (f *Forwarder) send(w Write, batches []*Batch) {
	byBroker, seen := map[int32][]*Batch{}, make(map[kafka.PartitionID]bool, len(batches))
	for _, b := range batches {
		x := b.flight
		if x.awaitsMirror() {
			f.link.Prefer(x.mirror, x.to.Partition)
		}
		switch broker, err := f.leaderOf(x); {
		case err != nil:
			defer x.fail(err) // not yet, or each batch of the request would look for the leaders again
		case seen[b.To]:
			x.fail(kafka.Errorf(kafka.InvalidRequest, "The request has partition %s twice.", x.source()))
		case x.strict && x.isLate(f.broker.Now()):
			x.fail(errLate)
		default:
			byBroker[broker], seen[b.To] = append(byBroker[broker], b), true
		}
	}
	for broker, some := range byBroker {
		if rq := f.newRequest(some); rq != nil {
			f.enqueue(route{broker, w.Client % StreamsMax}, rq)
		}
	}
}

func (x *flight) source() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: x.mirror.Rec.SourceTopic, Partition: x.to.Partition}
}

func (f *Forwarder) leaderOf(x *flight) (broker int32, _ error) {
	src, err := f.link.ForwardSource()
	if err != nil {
		return 0, unsent(err)
	}
	tp, id := x.source(), x.mirror.Rec.SourceTopicID
	f.mu.Lock()
	refresh := f.stale[tp.Topic]
	delete(f.stale, tp.Topic)
	f.mu.Unlock()
	switch found, err := src.Leaders(x.pending, tp.Topic, refresh); {
	case kafka.CodeOf(err) == kafka.TopicAuthorizationFailed:
		return 0, refusal(kafka.TopicAuthorizationFailed, nil)
	case err != nil:
		return 0, unsent(err)
	case !id.IsZero() && !found.TopicID.IsZero() && found.TopicID != id:
		return 0, kafka.Errorf(kafka.UnknownTopicOrPartition, "The source topic '%s' was deleted and created again.", tp.Topic)
	case int(tp.Partition) >= len(found.List) || found.List[tp.Partition].Broker < 0:
		return 0, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %d of the source topic '%s' has no leader.", tp.Partition, tp.Topic)
	default:
		return found.List[tp.Partition].Broker, nil
	}
}

// request has the batches of one client's request for one broker of the source.
type request struct {
	flights []*flight
	records [][]byte // of each flight, until they are sent
	bytes   int64    // taken from Forwarder.memory
}

// newRequest waits for memory, and copies the batches. It returns nil if all of them have ended meanwhile.
func (f *Forwarder) newRequest(batches []*Batch) *request {
	rq := &request{}
	for _, b := range batches {
		rq.bytes = min(rq.bytes+int64(len(b.Records))+flightBytes, queuedMax)
	}
	for len(batches) > 0 {
		if err := f.memory.Acquire(batches[0].flight.pending, rq.bytes); err != nil {
			batches = batches[1:]
			continue
		}
		for _, b := range batches {
			rq.flights, rq.records = append(rq.flights, b.flight), append(rq.records, slices.Clone(b.Records))
		}
		return rq
	}
	return nil
}

// topics leaves out the batches that have ended in the queue. Their topics may accept writes here by now.
func (rq *request) topics() (topics []kmsg.ProduceRequestTopic) {
	for i, x := range rq.flights {
		if x.pending.Err() != nil {
			continue
		}
		tp := x.source()
		if len(topics) == 0 || topics[len(topics)-1].Topic != tp.Topic {
			topics = append(topics, kmsg.ProduceRequestTopic{Topic: tp.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, kmsg.ProduceRequestTopicPartition{Partition: tp.Partition, Records: rq.records[i]})
	}
	return topics
}

func (rq *request) fail(err error) {
	for _, x := range rq.flights {
		x.fail(err)
	}
}

// uncertain returns the error for a batch that was sent.
func uncertain(why any) error {
	return kafka.Errorf(kafka.RequestTimedOut, "The source may or may not have stored the forwarded batch: %v", why)
}

func (rq *request) answer(resp *kmsg.ProduceResponse) {
	answers := make(map[kafka.TopicPartition]kmsg.ProduceResponseTopicPartition, len(rq.flights))
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			answers[kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] = p
		}
	}
	for _, x := range rq.flights {
		if p, is := answers[x.source()]; is {
			x.end(p, refusal(kafka.ErrorCode(p.ErrorCode), p.ErrorMessage))
		} else {
			x.fail(uncertain("its response lacks the partition"))
		}
	}
}

func refusal(code kafka.ErrorCode, text *string) error {
	switch {
	case code == kafka.None:
		return nil
	case code == kafka.TopicAuthorizationFailed:
		return kafka.Errorf(code, "The source refuses the forwarded batch. Give the link's user WRITE on the source topic.")
	case text != nil:
		return kafka.Errorf(code, "The source refuses the forwarded batch: %.300s", *text)
	}
	return kafka.Errorf(code, "The source refuses the forwarded batch.")
}
