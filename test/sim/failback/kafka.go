package failback

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/share/ranges"
)

// stock is an unmodified Kafka. It applies Kafka's checks of sequence numbers, producer epochs and coordinator epochs, and cannot truncate.
type stock struct {
	topics  map[string]*stockTopic
	acls    []plan.ACL
	commits map[string]map[kafka.TopicPartition]plan.Commit     // by group
	others  map[string]plan.TargetGroup                         // share groups and streams groups
	shares  map[string]map[kafka.TopicPartition]ranges.Snapshot // of those share groups
	// members has the groups that have a member on all topics, and whether that still runs.
	members map[string]bool
	// refused has configs as name=value that a policy refuses. With hidden, hawser may not describe any topic.
	refused           []string
	hidden, noMarkers bool
	ignoresACLs       bool // for hawser
	noDeletions       bool // delete.topic.enable=false
	restarts          int  // each ends all connections
}

type stockTopic struct {
	id      kafka.TopicID
	configs map[string]string // those that are set
	logs    []*stockLog
}

var stockDefaults = map[string]string{
	"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1", "compression.type": "producer",
	"message.timestamp.type": "CreateTime", "message.timestamp.after.max.ms": "3600000", "max.message.bytes": "1048588",
	"segment.ms": "604800000", "min.cleanable.dirty.ratio": "0.5",
}

func (t *stockTopic) effective() map[string]string {
	all := maps.Clone(stockDefaults)
	maps.Copy(all, t.configs)
	return all
}

func (t *stockTopic) widen(partitions int32) {
	for len(t.logs) < int(partitions) {
		t.logs = append(t.logs, &stockLog{topic: t, producers: map[kafka.ProducerID]*producer{}})
	}
}

type stockLog struct {
	topic      *stockTopic
	start, end kafka.Offset
	epoch      kafka.LeaderEpoch
	batches    []batch.Batch
	aborted    []abortedRange
	producers  map[kafka.ProducerID]*producer
	segments
}

type abortedRange struct {
	kafka.Aborted
	marker kafka.Offset
}

type producer struct {
	epoch            int16
	coordinatorEpoch int32
	recent           []batch.Batch // Kafka recognizes duplicates of the last five
	open             kafka.Offset  // first offset of its transaction, or NoOffset
}

func (l *stockLog) producer(id kafka.ProducerID) *producer {
	if l.producers[id] == nil {
		l.producers[id] = &producer{open: kafka.NoOffset}
	}
	return l.producers[id]
}

func (l *stockLog) add(b batch.Batch) {
	l.roll(b)
	b.SetBaseOffset(l.end)
	b.SetLeaderEpoch(l.epoch)
	l.batches, l.end = append(l.batches, b), b.NextOffset()
}

func (l *stockLog) produce(b batch.Batch) (kafka.Offset, error) {
	switch configs := l.topic.effective(); {
	case b.CheckCRC() != nil:
		return 0, kafka.CorruptMessage
	case !b.IsPlain(), b.ProducerID() == plan.PushProducer && plan.Compacts(configs["cleanup.policy"]) && lacksKey(b):
		return 0, kafka.InvalidRecord
	case len(b) > plan.BatchMax(configs):
		return 0, kafka.MessageTooLarge
	case configs["segment.bytes"] != "" && len(b) > plan.BatchMax(map[string]string{plan.MaxMessageBytes: configs["segment.bytes"]}):
		return 0, kafka.RecordListTooLarge
	case configs["message.timestamp.type"] == "LogAppendTime":
		b.SetLogAppendTime(time.Now().UnixMilli())
	}
	if b.ProducerID() != kafka.NoProducerID {
		p := l.producer(b.ProducerID())
		for _, before := range p.recent {
			if before.BaseSequence() == b.BaseSequence() && before.LastSequence() == b.LastSequence() {
				return before.BaseOffset(), nil
			}
		}
		if next, known := p.nextSequence(); known && next != b.BaseSequence() {
			return 0, kafka.OutOfOrderSequenceNumber
		}
	}
	l.accept(b)
	return b.BaseOffset(), nil
}

func (l *stockLog) accept(b batch.Batch) {
	if b.ProducerID() != kafka.NoProducerID {
		p := l.producer(b.ProducerID())
		p.recent = append(p.recent[max(len(p.recent)-4, 0):], b)
		if b.IsTransactional() && p.open == kafka.NoOffset {
			p.open = l.end
		}
	}
	l.add(b)
}

func (p *producer) nextSequence() (next int32, known bool) {
	if len(p.recent) == 0 {
		return 0, false
	}
	return batch.AddSequence(p.recent[len(p.recent)-1].LastSequence(), 1), true
}

// mark writes a marker whether or not a transaction is open, and also if it repeats the last one.
func (l *stockLog) mark(m plan.Marker, kind batch.Marker) kafka.ErrorCode {
	p := l.producer(m.Producer)
	switch {
	case m.Epoch < p.epoch:
		return kafka.InvalidProducerEpoch
	case m.CoordinatorEpoch < p.coordinatorEpoch:
		return kafka.TransactionCoordinatorFenced
	case kind == batch.Abort && p.open != kafka.NoOffset:
		l.aborted = append(l.aborted, abortedRange{kafka.Aborted{Producer: m.Producer, FirstOffset: p.open}, l.end})
	}
	p.epoch, p.coordinatorEpoch, p.open = m.Epoch, m.CoordinatorEpoch, kafka.NoOffset
	l.add(batch.BuildMarker(batch.Spec{ProducerID: m.Producer, ProducerEpoch: m.Epoch}, kind, m.CoordinatorEpoch, time.Now().UnixMilli()))
	return kafka.None
}

func (l *stockLog) bounds() plan.Bounds {
	b := plan.Bounds{Start: l.start, Stable: l.end, High: l.end, End: l.end}
	for _, p := range l.producers {
		if p.open != kafka.NoOffset {
			b.Stable = min(b.Stable, p.open)
		}
	}
	return b
}

// fetch returns at most n batches.
func (l *stockLog) fetch(from kafka.Offset, isolation kafka.Isolation, n int) (read batch.Batches, aborted []kafka.Aborted, _ error) {
	if from < l.start || from > l.end {
		return nil, nil, kafka.OffsetOutOfRange
	}
	end := l.end
	if isolation == kafka.ReadCommitted {
		end = l.bounds().Stable
		for _, a := range l.aborted {
			if a.marker >= from {
				aborted = append(aborted, a.Aborted)
			}
		}
	}
	first, _ := slices.BinarySearchFunc(l.batches, from, func(b batch.Batch, at kafka.Offset) int { return int(b.LastOffset() - at) })
	for _, b := range l.batches[first:min(first+n, len(l.batches))] {
		if b.BaseOffset() < end {
			read = append(read, b...)
		}
	}
	return read, aborted, nil
}

// lets reports whether a principal may write to a topic. One without ACLs is open.
func (k *stock) lets(principal, topic string) bool {
	allowed := slices.ContainsFunc(k.acls, func(a plan.ACL) bool { return a.Principal == principal && a.LetsWrite(topic) })
	return (allowed || plan.Unlisted(k.acls, topic)) && !k.shuts(principal, topic)
}

// shuts reports whether a principal may not write even with a role.
func (k *stock) shuts(principal, topic string) bool {
	return slices.ContainsFunc(k.acls, func(a plan.ACL) bool {
		return (a.Principal == principal || a.Principal == "User:*") && a.Resource == topic && a.Permission == "DENY" && !a.IsReadLock()
	})
}

// denied lists what hawser may not do to a topic.
func (k *stock) denied(topic string) []string {
	if k.ignoresACLs || !k.shuts("User:hawser", topic) {
		return nil
	}
	return []string{"WRITE"}
}

// deleteTopic also deletes the topic's group offsets.
func (k *stock) deleteTopic(name string) {
	delete(k.topics, name)
	for _, states := range k.shares {
		maps.DeleteFunc(states, func(tp kafka.TopicPartition, _ ranges.Snapshot) bool { return tp.Topic == name })
	}
	for _, commits := range k.commits {
		maps.DeleteFunc(commits, func(tp kafka.TopicPartition, _ plan.Commit) bool { return tp.Topic == name })
	}
}

const stockBrokers = 3

func (k *stock) checkTopic(t plan.NewTopic) error {
	if t.Replicas > stockBrokers {
		return kafka.Errorf(kafka.InvalidReplicationFactor, "there are only %d brokers", stockBrokers)
	}
	for name, value := range t.Configs {
		if err := k.checkConfigs(map[string]*string{name: &value}); err != nil {
			return err
		}
	}
	return nil
}

func (k *stock) checkConfigs(changes map[string]*string) error {
	for name, value := range changes {
		if value != nil && slices.Contains(k.refused, name+"="+*value) {
			return kafka.Errorf(kafka.PolicyViolation, "the policy refuses %s", name)
		}
	}
	return nil
}

// lose removes the last batches, as a power cut does. It keeps at most n, and no part of a transaction without its marker.
func (l *stockLog) lose(n int) {
	if l.batches[n].IsControl() {
		n--
	}
	l.end = l.batches[n].BaseOffset()
	l.batches = l.batches[:n]
	l.aborted = slices.DeleteFunc(l.aborted, func(a abortedRange) bool { return a.marker >= l.end })
	clear(l.producers)
}
