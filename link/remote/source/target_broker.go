package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Exchanger is a connection to a broker of a target.
type Exchanger interface {
	// Exchange carries out calls for different partitions in one round trip, and sets their results. No request is sent twice. After the
	// connection has failed, all calls fail.
	Exchange(calls []*Call)
	// Relays reports whether an agent takes RelayAppends.
	Relays() bool
	// Opened returns when the connection was opened.
	Opened() time.Time
	Close()
}

// Step is what a call does after its batches. Each is a method of Partition.
type Step int

// The steps.
const (
	NoStep Step = iota
	AskBounds
	AskProducer
	WriteMarkers
	FetchRecords
	DeleteRecords
	RelayAppends
	AskTip
)

// Call is what one partition asks in a wave.
type Call struct {
	Partition    kafka.TopicPartition
	Batches      []batch.Batch
	Step         Step
	Producer     kafka.ProducerID
	Markers      []pushplan.Marker
	Offset       kafka.Offset
	Isolation    kafka.Isolation
	MaxBytes     int
	Appends      []Append
	Time         time.Duration // in which they may begin
	skipsHigh    bool          // after its markers
	guard        Guard
	onLanded     func(end kafka.Offset)
	contact      *Contact  // the same for all calls of a wave
	patientUntil time.Time // the same too; see Waves

	// The results. Landings has an entry for each batch, and Err belongs to the step.
	Landings []Landing
	Err      error
	Producing
	Done    int // of Appends
	Refusal kafka.ErrorCode
	Read    batch.Batches // valid until the next Exchange
	Aborted []kafka.Aborted
	// Crowded says that a fetch has returned no batch, perhaps only because those of other partitions came first.
	Crowded bool
	// Dropped says that it has returned none although there are some. Kafka does that if its tiered storage is too slow for the size.
	Dropped bool
	// Throttled says that it has returned none because of a quota.
	Throttled bool
}

func (c *Call) changes() bool {
	return len(c.Batches) > 0 || c.Step == WriteMarkers || c.Step == DeleteRecords || c.Step == RelayAppends
}

// refuse gives a call its errors if it would change a topic of the cluster itself.
func (c *Call) refuse() (refused bool) {
	err := topicplan.MayChange(c.Partition.Topic)
	if !c.changes() || err == nil {
		return false
	}
	c.failWhole(err)
	return true
}

// failWhole is for a call of which nothing is sent.
func (c *Call) failWhole(err error) {
	c.Err = err
	c.Landings = slices.Repeat([]Landing{{Base: kafka.NoOffset, Err: err}}, len(c.Batches))
}

// Landing is the result of a batch.
type Landing struct {
	Base kafka.Offset
	Err  error
}

// ErrRestamped means that a batch has landed, but with the time of the broker.
var ErrRestamped = kafka.Errorf(kafka.InvalidConfig, "the other cluster has replaced timestamps, because its topic has LogAppendTime")

// spoken has the versions of requests that an Exchanger can use. The lowest are the first with transactions. Only zstd needs more.
var spoken = map[kmsg.Key]struct{ lowest, highest int16 }{
	kmsg.Produce: {3, 8}, kmsg.Fetch: {4, 11}, kmsg.ListOffsets: {2, 5}, kmsg.DescribeProducers: {0, 0}, kmsg.WriteTxnMarkers: {0, 1},
	kmsg.DeleteRecords: {0, 1},
}

// negotiate returns the highest version of a request that both sides have, or says that there is none.
func negotiate(offered []kmsg.ApiVersionsResponseApiKey, key kmsg.Key) (version int16, whyNot string) {
	ours := spoken[key]
	for _, k := range offered {
		if both := min(k.MaxVersion, ours.highest); k.ApiKey == key.Int16() && both >= max(k.MinVersion, ours.lowest) {
			return both, ""
		}
	}
	return 0, fmt.Sprintf("it lacks version %d of the request %s, which Kafka 2.8 and later have", ours.highest, key.Name())
}

func (p *pipe) version(key kmsg.Key) (int16, error) {
	version, whyNot := negotiate(p.offered, key)
	if whyNot != "" {
		return 0, kafka.Errorf(kafka.UnsupportedVersion, "the other cluster cannot be used, because %s", whyNot)
	}
	return version, nil
}

// produceBytes is the size from which the batches of a wave continue in another request.
const produceBytes = 4 << 20

type leader struct {
	*pipe
	id   int32
	ctx  context.Context
	stop func() bool
	// The requests of the present wave, and the function that takes the response to each, or the reason why there is none.
	requests []kmsg.Request
	takers   []func(kmsg.Response, error)
}

// Broker implements Brokers.
func (c *Cluster) Broker(ctx context.Context, id int32) (Exchanger, error) {
	p, err := c.pipe(ctx, id)
	if err != nil {
		return nil, err
	}
	l := &leader{pipe: p, id: id, ctx: ctx, stop: context.AfterFunc(ctx, func() { p.conn.Close() })}
	if c.cfg.Dial != nil && !p.probed { // the other side has opened the connection
		p.probeRelay()
	}
	return l, nil
}

func (l *leader) Opened() time.Time { return l.opened }

func (l *leader) Close() {
	if l.stop() {
		l.release()
	}
}

// Replica IDs and timestamps in ListOffsets. A debugging replica also sees records that are not replicated yet.
const (
	consumer, debuggingReplica = -1, -2
	latest, earliest           = -1, -2
)

func (l *leader) Exchange(calls []*Call) {
	if len(calls) > 0 {
		l.contact = calls[0].contact
	}
	calls = l.admit(calls)
	l.contact.expect(bytesToSend(calls))
	defer l.contact.rest()
	with := func(steps ...Step) []*Call {
		return slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return !slices.Contains(steps, c.Step) })
	}
	l.relay(with(RelayAppends))
	l.produce(calls)
	l.mark(with(WriteMarkers))
	l.deleteRecords(with(DeleteRecords))
	l.listOffsets(with(AskProducer), consumer, kafka.ReadUncommitted, latest, func(c *Call) *kafka.Offset { return &c.HighBefore })
	described := slices.DeleteFunc(with(AskProducer, AskTip), func(c *Call) bool { return c.Producer == kafka.NoProducerID })
	for some := range slices.Chunk(described, describedAtOnce) {
		l.describeProducers(some)
	}
	bounded := with(AskBounds, AskProducer)
	l.listOffsets(bounded, consumer, kafka.ReadUncommitted, earliest, func(c *Call) *kafka.Offset { return &c.Start })
	l.listOffsets(bounded, consumer, kafka.ReadCommitted, latest, func(c *Call) *kafka.Offset { return &c.Stable })
	needHigh := slices.DeleteFunc(with(AskBounds, AskProducer, WriteMarkers), func(c *Call) bool { return c.skipsHigh })
	l.listOffsets(needHigh, consumer, kafka.ReadUncommitted, latest, func(c *Call) *kafka.Offset { return &c.High })
	l.listOffsets(with(AskBounds, AskProducer, AskTip), debuggingReplica, kafka.ReadUncommitted, latest, func(c *Call) *kafka.Offset { return &c.End })
	for _, same := range grouped(with(FetchRecords), func(c *Call) kafka.Isolation { return c.Isolation }) {
		l.fetch(same)
	}
	throttled := false
	l.exchange(l.requests, func(i int, resp kmsg.Response, err error) {
		if err == nil {
			throttled = l.noteResponse(resp) || throttled
		}
		l.takers[i](resp, err)
	})
	if !throttled {
		l.noteUnthrottled(calls)
	}
	l.contact.limitWrites(l.cluster.throttles.of(l.id, WriteQuota).waveBytes)
	l.requests, l.takers = nil, nil
}

func bytesToSend(calls []*Call) (n int) {
	for _, c := range calls {
		for _, b := range c.Batches {
			n += len(b)
		}
		for _, a := range c.Appends {
			n += len(a.Batch)
		}
	}
	return n
}

// answers has the calls of a request that its response has not named yet.
type answers map[kafka.TopicPartition]*Call

// of returns the call for a partition of a response. What nobody has asked for goes to a call that nobody reads.
func (a answers) of(topic string, partition int32) *Call {
	tp := kafka.TopicPartition{Topic: topic, Partition: partition}
	c := cmp.Or(a[tp], &Call{})
	delete(a, tp)
	return c
}

var errNoPartition = kafka.Errorf(kafka.UnknownServerError, "The response of the other cluster lacks the partition.")

// add puts a request into the wave. read gets its response, and fail the calls that have none in it.
func add[R kmsg.Response](l *leader, rq kmsg.Request, calls []*Call, fail func(*Call, error), read func(R, answers)) {
	if len(calls) == 0 {
		return
	}
	take := func(resp kmsg.Response, err error) {
		open := make(answers, len(calls))
		for _, c := range calls {
			open[c.Partition] = c
		}
		if err == nil {
			read(resp.(R), open)
		}
		for _, c := range calls {
			if open[c.Partition] != nil {
				fail(c, cmp.Or(err, errNoPartition))
			}
		}
	}
	version, err := l.version(kmsg.Key(rq.Key()))
	if err != nil {
		take(nil, err)
		return
	}
	rq.SetVersion(version)
	l.requests, l.takers = append(l.requests, rq), append(l.takers, take)
}

func (c *Call) fail(err error) { c.Err = cmp.Or(c.Err, err) }

func (c *Call) refused(code int16, what string, text *string) error {
	if code == 0 {
		return nil
	}
	if text != nil && *text != "" {
		return kafka.Errorf(kafka.ErrorCode(code), "the other cluster refuses to %s %s: %.300s", what, c.Partition, *text)
	}
	return kafka.Errorf(kafka.ErrorCode(code), "the other cluster refuses to %s %s", what, c.Partition)
}

// byTopic builds the topics of a request.
func byTopic[T, P any](calls []*Call, partition func(*Call) P, topic func(string, []P) T) (topics []T) {
	for _, same := range grouped(calls, func(c *Call) string { return c.Partition.Topic }) {
		partitions := make([]P, len(same))
		for i, c := range same {
			partitions[i] = partition(c)
		}
		topics = append(topics, topic(same[0].Partition.Topic, partitions))
	}
	return topics
}

// produce sends the first batch of each partition, then the second, and so on. Kafka takes only one batch of a partition in a request.
func (l *leader) produce(calls []*Call) {
	for n := 0; len(calls) > 0; n++ {
		calls = slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return len(c.Batches) <= n })
		first, size := 0, 0
		for i, c := range calls {
			size += len(c.Batches[n])
			if size >= produceBytes || i == len(calls)-1 {
				l.produceOne(calls[first:i+1], n)
				first, size = i+1, 0
			}
		}
	}
}

func (l *leader) produceOne(calls []*Call, n int) {
	rq := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: l.cluster.timeoutMillis(), Topics: byTopic(calls,
		func(c *Call) kmsg.ProduceRequestTopicPartition {
			return kmsg.ProduceRequestTopicPartition{Partition: c.Partition.Partition, Records: c.Batches[n]}
		},
		func(name string, list []kmsg.ProduceRequestTopicPartition) kmsg.ProduceRequestTopic {
			return kmsg.ProduceRequestTopic{Topic: name, Partitions: list}
		})}
	add(l, rq, calls, func(c *Call, err error) { c.Landings[n].Err = err }, func(resp *kmsg.ProduceResponse, open answers) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if c := open.of(t.Topic, p.Partition); n < len(c.Landings) {
					c.Landings[n] = Landing{kafka.Offset(p.BaseOffset), c.refused(p.ErrorCode, "append to", p.ErrorMessage)}
					// For a duplicate, Kafka puts the timestamp of the batch there.
					if p.ErrorCode == 0 && p.LogAppendTime > 0 && p.LogAppendTime != c.Batches[n].MaxTimestamp() {
						c.Landings[n].Err = ErrRestamped
					}
					if landed := c.Landings[n]; landed.Err == nil && c.onLanded != nil {
						c.onLanded(landed.Base + kafka.Offset(c.Batches[n].Count()))
					}
				}
			}
		}
	})
}

// markersOf lists the first marker of each partition, then the second, and so on. Partitions with the same marker share an entry, because Kafka
// appends and replicates each entry by itself. The transactions of an application usually leave the same holes in many of them.
func markersOf(calls []*Call) (list []kmsg.WriteTxnMarkersRequestMarker) {
	for n := 0; len(calls) > 0; n++ {
		calls = slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return len(c.Markers) <= n })
		for _, same := range grouped(calls, func(c *Call) pushplan.Marker { return c.Markers[n] }) {
			m := same[0].Markers[n]
			list = append(list, kmsg.WriteTxnMarkersRequestMarker{ProducerID: int64(m.Producer), ProducerEpoch: m.Epoch, Committed: true,
				CoordinatorEpoch: m.CoordinatorEpoch, Topics: byTopic(same, func(c *Call) int32 { return c.Partition.Partition },
					func(name string, partitions []int32) kmsg.WriteTxnMarkersRequestMarkerTopic {
						return kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: name, Partitions: partitions}
					})})
		}
	}
	return list
}

func (l *leader) mark(calls []*Call) {
	rq, asked := &kmsg.WriteTxnMarkersRequest{Markers: markersOf(calls)}, answers{}
	for _, c := range calls {
		asked[c.Partition] = c
	}
	add(l, rq, calls, (*Call).fail, func(resp *kmsg.WriteTxnMarkersResponse, open answers) {
		maps.DeleteFunc(open, func(_ kafka.TopicPartition, c *Call) bool { return !c.skipsHigh }) // only the end offset says what has landed
		for _, m := range resp.Markers {
			for _, t := range m.Topics {
				for _, p := range t.Partitions {
					if c := asked[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]; c != nil {
						delete(open, c.Partition)
						c.Refusal = cmp.Or(c.Refusal, kafka.ErrorCode(p.ErrorCode))
					}
				}
			}
		}
	})
}

func (l *leader) listOffsets(calls []*Call, replica int32, isolation kafka.Isolation, timestamp int64, into func(*Call) *kafka.Offset) {
	rq := &kmsg.ListOffsetsRequest{ReplicaID: replica, IsolationLevel: int8(isolation), Topics: byTopic(calls,
		func(c *Call) kmsg.ListOffsetsRequestTopicPartition {
			return kmsg.ListOffsetsRequestTopicPartition{Partition: c.Partition.Partition, CurrentLeaderEpoch: -1, Timestamp: timestamp}
		},
		func(name string, list []kmsg.ListOffsetsRequestTopicPartition) kmsg.ListOffsetsRequestTopic {
			return kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: list}
		})}
	add(l, rq, calls, (*Call).fail, func(resp *kmsg.ListOffsetsResponse, open answers) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				c := open.of(t.Topic, p.Partition)
				*into(c) = kafka.Offset(p.Offset)
				if replica == debuggingReplica {
					c.Epoch = kafka.LeaderEpoch(p.LeaderEpoch)
				}
				c.fail(c.refused(p.ErrorCode, "list the offsets of", nil))
				if p.Offset < 0 {
					c.fail(kafka.Errorf(kafka.OffsetNotAvailable, "the other cluster does not know the offsets of %s yet", c.Partition))
				}
			}
		}
	})
}

// describedAtOnce limits the size of a response. Kafka lists all producers of the last day, which can take 100 KB for one partition.
const describedAtOnce = 200

func (l *leader) describeProducers(calls []*Call) {
	rq := &kmsg.DescribeProducersRequest{Topics: byTopic(calls, func(c *Call) int32 { return c.Partition.Partition },
		func(name string, list []int32) kmsg.DescribeProducersRequestTopic {
			return kmsg.DescribeProducersRequestTopic{Topic: name, Partitions: list}
		})}
	add(l, rq, calls, (*Call).fail, func(resp *kmsg.DescribeProducersResponse, open answers) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				c := open.of(t.Topic, p.Partition)
				c.fail(c.refused(p.ErrorCode, "describe the producers of", p.ErrorMessage))
				for _, active := range p.ActiveProducers {
					if active.ProducerID == int64(c.Producer) && active.LastSequence >= 0 {
						c.Sequence, c.Known = batch.AddSequence(active.LastSequence, 1), true
					}
				}
			}
		}
	})
}

// deletionWait is how long a deletion waits for the followers. One with a failed disk never answers, and all partitions of the connection wait
// meanwhile. The leader has deleted the records by then, and a follower that is in sync learns that with its next fetch.
const deletionWait = time.Second

func (l *leader) deleteRecords(calls []*Call) {
	rq := &kmsg.DeleteRecordsRequest{TimeoutMillis: min(l.cluster.timeoutMillis(), int32(deletionWait.Milliseconds())), Topics: byTopic(calls,
		func(c *Call) kmsg.DeleteRecordsRequestTopicPartition {
			return kmsg.DeleteRecordsRequestTopicPartition{Partition: c.Partition.Partition, Offset: int64(c.Offset)}
		},
		func(name string, list []kmsg.DeleteRecordsRequestTopicPartition) kmsg.DeleteRecordsRequestTopic {
			return kmsg.DeleteRecordsRequestTopic{Topic: name, Partitions: list}
		})}
	add(l, rq, calls, (*Call).fail, func(resp *kmsg.DeleteRecordsResponse, open answers) {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				c := open.of(t.Topic, p.Partition)
				if kafka.ErrorCode(p.ErrorCode) != kafka.RequestTimedOut {
					c.fail(c.refused(p.ErrorCode, "delete records of", nil))
				}
			}
		}
	})
}

// remoteWait is the wait of a fetch. Without a minimum size, it only gives Kafka 3.6 and 3.7 time to read from tiered storage.
const remoteWait = 5 * time.Second

func (l *leader) fetch(calls []*Call) {
	most := cmp.Or(l.cluster.throttles.of(l.id, ReadQuota).waveBytes, fetchBytes)
	rq := &kmsg.FetchRequest{ReplicaID: consumer, MaxWaitMillis: int32(remoteWait.Milliseconds()), MaxBytes: int32(most), IsolationLevel: int8(calls[0].Isolation), SessionEpoch: -1,
		Topics: byTopic(calls,
			func(c *Call) kmsg.FetchRequestTopicPartition {
				return kmsg.FetchRequestTopicPartition{Partition: c.Partition.Partition, CurrentLeaderEpoch: -1, FetchOffset: int64(c.Offset),
					LogStartOffset: -1, PartitionMaxBytes: int32(c.MaxBytes)}
			},
			func(name string, list []kmsg.FetchRequestTopicPartition) kmsg.FetchRequestTopic {
				return kmsg.FetchRequestTopic{Topic: name, Partitions: list}
			})}
	add(l, rq, calls, (*Call).fail, func(resp *kmsg.FetchResponse, open answers) {
		for _, c := range calls {
			c.fail(c.refused(resp.ErrorCode, "read", nil))
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				c := open.of(t.Topic, p.Partition)
				c.Read = p.RecordBatches
				c.Dropped = p.ErrorCode == 0 && len(c.Read) == 0 && int64(c.Offset) < min(p.HighWatermark, p.LastStableOffset)
				if p.ErrorCode != 0 {
					c.fail(c.refused(p.ErrorCode, fmt.Sprintf("read offset %d of", c.Offset), nil))
				}
				for _, a := range p.AbortedTransactions {
					c.Aborted = append(c.Aborted, kafka.Aborted{Producer: kafka.ProducerID(a.ProducerID), FirstOffset: kafka.Offset(a.FirstOffset)})
				}
			}
		}
		if resp.ThrottleMillis > 0 {
			for _, c := range open {
				c.Throttled = c.Err == nil
			}
			clear(open)
		}
		// Only the first partition with records may exceed the limits. So each response serves at least one.
		if slices.ContainsFunc(calls, (*Call).hasBatch) {
			for _, c := range calls {
				c.Crowded = c.Err == nil && !c.hasBatch()
			}
		}
	})
}

func (c *Call) hasBatch() bool {
	for _, err := range c.Read.All() {
		return !errors.Is(err, batch.ErrShort)
	}
	return false
}
