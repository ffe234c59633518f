package protocol

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// Bounds of the messages of reversals and restores.
const (
	roleChangeIDMax = 64      // bytes of the id of a role change
	wordMax         = 32      // bytes of a word about a reversal
	partitionsMax   = 200_000 // partitions of a topic
	epochsMax       = 100_000 // leader epochs of a partition
	fingerprintsMax = 64      // batches of a partition (rule T5)
	openMax         = 100     // open transactions listed
)

// FreezeRequest asks to freeze a topic for a reversal; DescribeFreeze asks with the same body how far that is.
type FreezeRequest struct {
	RoleChange string        // the reversal's id
	Topic      kafka.TopicID // at the answering side
	Mirror     kafka.TopicID // at the asking side
	MirrorName string
	Paused     bool // the new mirror shall begin paused
	Validate   bool // change nothing: only say what stands in the way
}

// OpenTransaction is one that the freeze waits for, and then aborts.
type OpenTransaction struct {
	TransactionalID string
	Producer        kafka.ProducerID
}

// FreezeAnswer says where the topic's partitions ended, or what is waited for.
type FreezeAnswer struct {
	Ready      bool // Ends are stated; they never change again for this role change
	Text       string
	Partitions int32
	Ends       []kafka.Offset // by partition, exclusive
	Open       []OpenTransaction
}

// HandOverRequest reports that the mirror topic has reached the end offsets, and requests the role of the source.
type HandOverRequest struct {
	RoleChange string
	Topic      kafka.TopicID
	Ends       []kafka.Offset
}

// ReverseRequest requests the state of a reversal from the cluster of the mirror topic.
type ReverseRequest struct {
	RoleChange string
	Topic      kafka.TopicID // at the answering side
	End        bool          // end it if it is not decided yet, and answer then
}

// ReverseAnswer tells.
type ReverseAnswer struct {
	Word   string         // link/state/roleplan.Word's name
	Halted bool           // paused by an operator
	Ends   []kafka.Offset // once completed: the stop points, by partition
}

// HoldRequest asks the other cluster to keep a topic for a restore (rule T1). Release has the same body and ends that.
type HoldRequest struct {
	RoleChange string
	Topic      kafka.TopicID // at the asking side: what is to be restored
	Name       string        // of that topic
	Validate   bool
}

// HoldAnswer describes the topic that gave it.
type HoldAnswer struct {
	Topic             kafka.TopicID
	Partitions        int32
	StoppedMs         int64 // Unix ms at which it stopped mirroring
	Compacted         bool
	DeleteRetentionMs int64
}

// LineageRequest asks for the histories of partitions from First on.
type LineageRequest struct {
	First int32
	Below []kafka.Offset // by partition from First on: fingerprints of the last batches that begin below it are wanted; empty for none
}

// Minted is link/state/fetchplan.Minted.
type Minted struct {
	Start   kafka.Offset
	Epoch   kafka.LeaderEpoch
	Cluster string
}

// Log is one partition's history. Entries is the stored lineage; Born says that what lies below it was copied from the
// topic's first source.
type Log struct {
	Start, End, CleanedTo, Stop kafka.Offset
	Born                        bool
	Epochs                      []kafka.EpochStart
	Entries                     []Minted
	Fingerprints                []kafka.Fingerprint
}

// LineageAnswer has as many partitions as fit, at least one. The caller asks again for the others.
type LineageAnswer struct {
	Partitions int32
	Logs       []Log
}

func appendOffsets(b []byte, list []kafka.Offset) []byte {
	b = wire.AppendInt32(b, int32(len(list)))
	for _, o := range list {
		b = wire.AppendInt64(b, int64(o))
	}
	return b
}

func readOffsets(in *wire.Reader) []kafka.Offset {
	n := in.Count(partitionsMax, 8)
	list := make([]kafka.Offset, n)
	for i := range list {
		list[i] = kafka.Offset(in.Int64())
	}
	if n == 0 {
		return nil
	}
	return list
}

// Encode is the body.
func (m FreezeRequest) Encode() []byte {
	b := wire.AppendString(nil, m.RoleChange)
	b = append(b, m.Topic[:]...)
	b = append(b, m.Mirror[:]...)
	b = wire.AppendString(b, m.MirrorName)
	return wire.AppendBool(wire.AppendBool(b, m.Paused), m.Validate)
}

// DecodeFreezeRequest reads a body.
func DecodeFreezeRequest(b []byte) (FreezeRequest, error) {
	in := wire.Reader{Rest: b}
	m := FreezeRequest{RoleChange: in.String(roleChangeIDMax), Topic: in.ID(), Mirror: in.ID(), MirrorName: in.String(nameMax), Paused: in.Bool(),
		Validate: in.Bool()}
	return m, in.End()
}

// Encode is the body.
func (m FreezeAnswer) Encode() []byte {
	b := wire.AppendBool(nil, m.Ready)
	b = wire.AppendString(b, m.Text[:min(len(m.Text), wordsMax)])
	b = wire.AppendInt32(b, m.Partitions)
	b = appendOffsets(b, m.Ends)
	open := m.Open[:min(len(m.Open), openMax)]
	b = wire.AppendInt32(b, int32(len(open)))
	for _, o := range open {
		b = wire.AppendInt64(wire.AppendString(b, o.TransactionalID[:min(len(o.TransactionalID), wordsMax)]), int64(o.Producer))
	}
	return b
}

// DecodeFreezeAnswer reads a body.
func DecodeFreezeAnswer(b []byte) (FreezeAnswer, error) {
	in := wire.Reader{Rest: b}
	m := FreezeAnswer{Ready: in.Bool(), Text: in.String(wordsMax), Partitions: in.Int32(), Ends: readOffsets(&in)}
	for range in.Count(openMax, 10) {
		m.Open = append(m.Open, OpenTransaction{TransactionalID: in.String(wordsMax), Producer: kafka.ProducerID(in.Int64())})
	}
	return m, in.End()
}

// Encode is the body.
func (m HandOverRequest) Encode() []byte {
	b := wire.AppendString(nil, m.RoleChange)
	b = append(b, m.Topic[:]...)
	return appendOffsets(b, m.Ends)
}

// DecodeHandOverRequest reads a body.
func DecodeHandOverRequest(b []byte) (HandOverRequest, error) {
	in := wire.Reader{Rest: b}
	m := HandOverRequest{RoleChange: in.String(roleChangeIDMax), Topic: in.ID(), Ends: readOffsets(&in)}
	return m, in.End()
}

// Encode is the body.
func (m ReverseRequest) Encode() []byte {
	b := wire.AppendString(nil, m.RoleChange)
	b = append(b, m.Topic[:]...)
	return wire.AppendBool(b, m.End)
}

// DecodeReverseRequest reads a body.
func DecodeReverseRequest(b []byte) (ReverseRequest, error) {
	in := wire.Reader{Rest: b}
	m := ReverseRequest{RoleChange: in.String(roleChangeIDMax), Topic: in.ID(), End: in.Bool()}
	return m, in.End()
}

// Encode is the body.
func (m ReverseAnswer) Encode() []byte {
	b := wire.AppendString(nil, m.Word)
	b = wire.AppendBool(b, m.Halted)
	return appendOffsets(b, m.Ends)
}

// DecodeReverseAnswer reads a body.
func DecodeReverseAnswer(b []byte) (ReverseAnswer, error) {
	in := wire.Reader{Rest: b}
	m := ReverseAnswer{Word: in.String(wordMax), Halted: in.Bool(), Ends: readOffsets(&in)}
	return m, in.End()
}

// Encode is the body.
func (m HoldRequest) Encode() []byte {
	b := wire.AppendString(nil, m.RoleChange)
	b = append(b, m.Topic[:]...)
	return wire.AppendBool(wire.AppendString(b, m.Name), m.Validate)
}

// DecodeHoldRequest reads a body.
func DecodeHoldRequest(b []byte) (HoldRequest, error) {
	in := wire.Reader{Rest: b}
	m := HoldRequest{RoleChange: in.String(roleChangeIDMax), Topic: in.ID(), Name: in.String(nameMax), Validate: in.Bool()}
	return m, in.End()
}

// Encode is the body.
func (m HoldAnswer) Encode() []byte {
	b := wire.AppendInt32(append([]byte(nil), m.Topic[:]...), m.Partitions)
	b = wire.AppendInt64(b, m.StoppedMs)
	return wire.AppendInt64(wire.AppendBool(b, m.Compacted), m.DeleteRetentionMs)
}

// DecodeHoldAnswer reads a body.
func DecodeHoldAnswer(b []byte) (HoldAnswer, error) {
	in := wire.Reader{Rest: b}
	m := HoldAnswer{Topic: in.ID(), Partitions: in.Int32(), StoppedMs: in.Int64(), Compacted: in.Bool(), DeleteRetentionMs: in.Int64()}
	return m, in.End()
}

// Encode is the body.
func (m LineageRequest) Encode() []byte {
	return appendOffsets(wire.AppendInt32(nil, m.First), m.Below)
}

// DecodeLineageRequest reads a body.
func DecodeLineageRequest(b []byte) (LineageRequest, error) {
	in := wire.Reader{Rest: b}
	m := LineageRequest{First: in.Int32(), Below: readOffsets(&in)}
	if m.First < 0 || m.First > partitionsMax {
		in.Fail("partition %d to begin with, where 0 to %d may be", m.First, partitionsMax)
	}
	return m, in.End()
}

// Encode returns the body.
func (m LineageAnswer) Encode() []byte {
	b := wire.AppendInt32(nil, m.Partitions)
	b = wire.AppendInt32(b, int32(len(m.Logs)))
	for _, l := range m.Logs {
		b = l.append(b)
	}
	return b
}

// Size returns the bytes that the log needs in a response.
func (l Log) Size() int { return len(l.append(nil)) }

func (l Log) append(b []byte) []byte {
	for _, o := range []kafka.Offset{l.Start, l.End, l.CleanedTo, l.Stop} {
		b = wire.AppendInt64(b, int64(o))
	}
	b = wire.AppendBool(b, l.Born)
	b = wire.AppendInt32(b, int32(len(l.Epochs)))
	for _, e := range l.Epochs {
		b = wire.AppendInt32(wire.AppendInt64(b, int64(e.Start)), int32(e.Epoch))
	}
	b = wire.AppendInt32(b, int32(len(l.Entries)))
	for _, m := range l.Entries {
		b = wire.AppendString(wire.AppendInt32(wire.AppendInt64(b, int64(m.Start)), int32(m.Epoch)), m.Cluster)
	}
	b = wire.AppendInt32(b, int32(len(l.Fingerprints)))
	for _, m := range l.Fingerprints {
		b = wire.AppendInt64(wire.AppendInt64(b, int64(m.Base)), int64(m.Next))
		b = wire.AppendInt32(wire.AppendInt32(b, int32(m.Epoch)), int32(m.CRC))
	}
	return b
}

// DecodeLineageAnswer reads a body.
func DecodeLineageAnswer(b []byte) (LineageAnswer, error) {
	in := wire.Reader{Rest: b}
	m := LineageAnswer{Partitions: in.Int32()}
	for range in.Count(partitionsMax, 45) {
		m.Logs = append(m.Logs, readLog(&in))
	}
	return m, in.End()
}

func readLog(in *wire.Reader) Log {
	l := Log{
		Start: kafka.Offset(in.Int64()), End: kafka.Offset(in.Int64()), CleanedTo: kafka.Offset(in.Int64()), Stop: kafka.Offset(in.Int64()),
		Born: in.Bool(),
	}
	for range in.Count(epochsMax, 12) {
		start := kafka.Offset(in.Int64())
		l.Epochs = append(l.Epochs, kafka.EpochStart{Start: start, Epoch: kafka.LeaderEpoch(in.Int32())})
	}
	for range in.Count(epochsMax, 14) {
		start := kafka.Offset(in.Int64())
		l.Entries = append(l.Entries, Minted{Start: start, Epoch: kafka.LeaderEpoch(in.Int32()), Cluster: in.String(idMax)})
	}
	for range in.Count(fingerprintsMax, 24) {
		m := kafka.Fingerprint{Base: kafka.Offset(in.Int64()), Next: kafka.Offset(in.Int64())}
		m.Epoch, m.CRC = kafka.LeaderEpoch(in.Int32()), uint32(in.Int32())
		l.Fingerprints = append(l.Fingerprints, m)
	}
	return l
}
