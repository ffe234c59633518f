package life

import (
	"cmp"
	"encoding/binary"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/stubtest"
)

// here is a Kafka client of hawser. It repeats no request and has no goroutines, so each line has one known result.
type here struct{ *world }

// ask sends a request. Hawser does not crash meanwhile: package sim covers that.
func ask[R kmsg.Response](h here, user string, rq kmsg.Request) R {
	if h.hawser.process == nil {
		h.t.Fatal("hawser is stopped")
	}
	planned := h.hawser.planCrash(0)
	h.hawser.supervise()
	p := h.hawser.process
	defer p.planCrash(planned)
	if p.conns[user] != nil {
		if resp, err := exchange(p.conns[user], rq); err == nil { // otherwise, hawser has closed an idle connection
			return resp.(R)
		}
	}
	conn, err := h.network.Dial(h.t.Context(), "tcp", p.broker.KafkaAddress())
	h.must(err)
	p.conns[user] = conn
	var resp kmsg.Response
	for _, next := range []kmsg.Request{&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"},
		&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + user + "\x00" + password)}, rq} {
		resp, err = exchange(conn, next)
		h.must(err)
	}
	return resp.(R)
}

func exchange(conn net.Conn, rq kmsg.Request) (kmsg.Response, error) {
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(app)).AppendRequest(nil, rq, 1)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	resp := rq.ResponseKind()
	if resp.IsFlexible() && rq.Key() != kmsg.ApiVersions.Int16() {
		frame = frame[1:]
	}
	return resp, resp.ReadFrom(frame[4:])
}

func refusal(code int16) error {
	if code == 0 {
		return nil
	}
	return kafka.ErrorCode(code)
}

func (h here) Write(user string, tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error) {
	return h.produce(user, nil, batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, tp, records)
}

func (h here) produce(user string, id *string, spec batch.Spec, tp kafka.TopicPartition, records []batch.Record) (kafka.Offset, error) {
	b, err := batch.Build(spec, records)
	h.must(err)
	result := ask[*kmsg.ProduceResponse](h, user, &kmsg.ProduceRequest{Version: 8, TransactionID: id, Acks: -1, TimeoutMillis: 30_000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: tp.Partition, Records: b}}}},
	}).Topics[0].Partitions[0]
	return kafka.Offset(result.BaseOffset), refusal(result.ErrorCode)
}

func (h here) Commit(user, group string, tp kafka.TopicPartition, offset kafka.Offset) error {
	return refusal(ask[*kmsg.OffsetCommitResponse](h, user, &kmsg.OffsetCommitRequest{Version: 5, Group: group, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: tp.Topic,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: tp.Partition, Offset: int64(offset)}}}},
	}).Topics[0].Partitions[0].ErrorCode)
}

func (h here) Committed(group string) map[kafka.TopicPartition]kafka.Offset {
	all := map[kafka.TopicPartition]kafka.Offset{}
	for _, t := range ask[*kmsg.OffsetFetchResponse](h, stubtest.Admin, &kmsg.OffsetFetchRequest{Version: 5, Group: group}).Topics {
		for _, p := range t.Partitions {
			all[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = kafka.Offset(p.Offset)
		}
	}
	return all
}

func (h here) position(group string, tp kafka.TopicPartition) kafka.Offset {
	if offset, has := h.Committed(group)[tp]; has {
		return offset
	}
	return kafka.NoOffset
}

func (h here) trim(tp kafka.TopicPartition, start kafka.Offset) error {
	return refusal(ask[*kmsg.DeleteRecordsResponse](h, stubtest.Admin, &kmsg.DeleteRecordsRequest{Version: 1, TimeoutMillis: 30_000,
		Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: tp.Topic,
			Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: tp.Partition, Offset: int64(start)}}}},
	}).Topics[0].Partitions[0].ErrorCode)
}

func (h here) log(tp kafka.TopicPartition) (log, error) { return h.logFrom(tp, 0) }

// logFrom leaves out the records below an offset.
func (h here) logFrom(tp kafka.TopicPartition, from kafka.Offset) (l log, _ error) {
	first := ask[*kmsg.ListOffsetsResponse](h, stubtest.Admin, &kmsg.ListOffsetsRequest{Version: 2, ReplicaID: -1,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, Timestamp: -2}}}},
	}).Topics[0].Partitions[0]
	l.start = kafka.Offset(first.Offset)
	for at := max(l.start, from); first.ErrorCode == 0; at = l.batches[len(l.batches)-1].NextOffset() {
		got := ask[*kmsg.FetchResponse](h, stubtest.Admin, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 26, SessionEpoch: -1,
			Topics: []kmsg.FetchRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition,
				CurrentLeaderEpoch: -1, FetchOffset: int64(at), PartitionMaxBytes: 1 << 26}}}},
		}).Topics[0].Partitions[0]
		l.stable = kafka.Offset(got.LastStableOffset)
		l.end = kafka.Offset(got.HighWatermark)
		if len(got.RecordBatches) == 0 {
			return l, refusal(got.ErrorCode)
		}
		l.add(got.RecordBatches)
	}
	return l, refusal(first.ErrorCode)
}

// hereProducer has one transaction on hawser.
type hereProducer struct {
	h        here
	user, id string
	given    *kmsg.InitProducerIDResponse
	sent     map[kafka.TopicPartition]int32
}

func (h here) producer(user, id string) producer {
	given := ask[*kmsg.InitProducerIDResponse](h, user, &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: &id, TransactionTimeoutMillis: 60_000})
	return &hereProducer{h, user, id, given, map[kafka.TopicPartition]int32{}}
}

func (p *hereProducer) Write(tp kafka.TopicPartition, records ...batch.Record) (kafka.Offset, error) {
	added := ask[*kmsg.AddPartitionsToTxnResponse](p.h, p.user, &kmsg.AddPartitionsToTxnRequest{Version: 2, TransactionalID: p.id,
		ProducerID: p.given.ProducerID, ProducerEpoch: p.given.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}})
	if err := refusal(cmp.Or(p.given.ErrorCode, added.Topics[0].Partitions[0].ErrorCode)); err != nil {
		return 0, err
	}
	spec := batch.Spec{ProducerID: kafka.ProducerID(p.given.ProducerID), ProducerEpoch: p.given.ProducerEpoch, BaseSequence: p.sent[tp], Transactional: true}
	p.sent[tp] += int32(len(records))
	return p.h.produce(p.user, &p.id, spec, tp, records)
}

func (p *hereProducer) Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) error {
	added := ask[*kmsg.AddOffsetsToTxnResponse](p.h, p.user, &kmsg.AddOffsetsToTxnRequest{Version: 2, TransactionalID: p.id,
		ProducerID: p.given.ProducerID, ProducerEpoch: p.given.ProducerEpoch, Group: group})
	if added.ErrorCode != 0 {
		return refusal(added.ErrorCode)
	}
	return refusal(ask[*kmsg.TxnOffsetCommitResponse](p.h, p.user, &kmsg.TxnOffsetCommitRequest{Version: 1, TransactionalID: p.id, Group: group,
		ProducerID: p.given.ProducerID, ProducerEpoch: p.given.ProducerEpoch, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: tp.Topic,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: tp.Partition, Offset: int64(offset)}}}},
	}).Topics[0].Partitions[0].ErrorCode)
}

func (p *hereProducer) End(commit bool) error {
	return refusal(ask[*kmsg.EndTxnResponse](p.h, p.user, &kmsg.EndTxnRequest{Version: 2, TransactionalID: p.id, ProducerID: p.given.ProducerID,
		ProducerEpoch: p.given.ProducerEpoch, Commit: commit}).ErrorCode)
}

// hidden returns the records that a live topic keeps for a repair, because Kafka had purged them.
func (w *world) hidden(tp kafka.TopicPartition) []batch.Record {
	if w.hawser.process == nil {
		return nil
	}
	p := w.hawser.process.broker.Partition(kafka.PartitionID{Topic: w.image().TopicIDs[tp.Topic], Partition: tp.Partition})
	if p == nil || p.Entry().ShownStart <= p.Offsets().LogStart {
		return nil
	}
	l := log{start: p.Offsets().LogStart}
	for at := l.start; at < p.Entry().ShownStart; at = l.batches[len(l.batches)-1].NextOffset() {
		got, err := p.Read(partition.Read{From: at, MaxBytes: 1 << 26, AtLeastOne: true, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
		if err != nil || got.Slice.Length == 0 {
			break
		}
		data, err := got.Slice.Bytes()
		got.Slice.Close()
		w.must(err)
		l.add(data)
	}
	return l.records(kafka.ReadUncommitted)
}
