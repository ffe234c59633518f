package pushplan

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Method is how records get to the target. Its name is stored and shown, so it never changes.
type Method string

// The methods.
const (
	SameOffsets      Method = "SAME_OFFSETS"
	TranslateOffsets Method = "TRANSLATE_OFFSETS" // they follow the target's own records, without gaps
	Recreate         Method = "RECREATE"          // the source's topic is deleted, and gets all records at the same offsets
	DiscardWrites    Method = "DISCARD_WRITES"    // they go to a quarantine topic instead
	MirrorAgain      Method = "MIRROR_AGAIN"      // nothing was written since the failover
)

// Writes reports whether the method writes records to the target.
func (m Method) Writes() bool { return m != DiscardWrites && m != MirrorAgain }

// PushPart is one partition of a push. Ends are exclusive.
type PushPart struct {
	// Up to Kept, a group's offset means the same on both clusters. NoOffset: none does.
	Kept kafka.Offset
	// Floor is the target's offset for a group above Kept that has read none of the records that this push writes. With DiscardWrites, it is
	// below Kept if the target has committed a transaction that this cluster has aborted. With SameOffsets, it is below Kept if the
	// bytes or the visible records of both clusters differ from there on.
	Floor kafka.Offset
	// From is the first offset that the push writes, and Base is where it lands.
	From, Base kafka.Offset
	// Cut is where the topic is truncated before it mirrors the source again. NoOffset: it is copied again from the source's start.
	// PlanReplacement has the last word.
	Cut kafka.Offset
	// Tail is the first of the records that only the target has, or NoOffset.
	Tail kafka.Offset
	// The records below Local were compared with the target's below Target.
	Local, Target kafka.Offset
	// Truncations is how often the partition had been truncated then.
	Truncations int64
}

// GroupEnds returns where the consumer groups and the share groups of this cluster go back to, in a failback that does not keep the offsets. Both
// can have passed a transaction that the failover aborted, and that the source has committed (rule G4). Translate places the consumer groups
// of a failback that writes.
func (p PushPart) GroupEnds(method Method) (commits, shares kafka.Offset) {
	commits = max(p.Kept, 0)
	switch {
	case method == DiscardWrites:
		commits = min(commits, p.Floor)
	case method == TranslateOffsets && p.Tail != kafka.NoOffset:
		return commits, min(commits, p.Tail)
	}
	return commits, commits
}

// Translate returns the target's offset for a group at an offset of this cluster. pushed is the offset that the group's next record has on the
// target. A group that has read none of the pushed records also gets the target's own.
func (p PushPart) Translate(offset, pushed kafka.Offset) kafka.Offset {
	switch {
	case offset <= p.Kept:
		return offset
	case offset < p.From, pushed <= p.Base:
		return p.Floor
	}
	return pushed
}

const (
	// PushProducer is the producer ID of all writers of all pushes. So the sequence number makes an append conditional: of all batches that are
	// ever sent for one position, one lands (rule F1). Kafka counts its own IDs up from 0.
	PushProducer kafka.ProducerID = 1 << 62
	// RepairProducer writes the values of this cluster into a gap. They are neither copies at their offsets nor records of the source.
	RepairProducer = PushProducer - 1
	// markerAttempts is how many attempts at one offset exclude each other. MarkersAtOnce markers share a producer ID: together, they use all
	// positive producer epochs.
	markerAttempts = 32
	MarkersAtOnce  = 1024
	// MarkerRanges is how many ranges of producer IDs there are for markers.
	MarkerRanges = 8
)

// Pushed reports whether a push has written a batch: records, a filler or a marker. The IDs around those of a push are not reserved, because
// another hawser assigns random ones to its producers.
func Pushed(b batch.Batch) bool {
	id := b.ProducerID()
	return id == PushProducer || id == RepairProducer || b.IsControl() && InMarkerRange(id)
}

// InMarkerRange reports whether the markers of a push can have this producer ID.
func InMarkerRange(id kafka.ProducerID) bool {
	return id > PushProducer && id <= PushProducer+MarkerRanges<<40
}

// Marker is a transaction marker that uses up one offset of the target.
type Marker struct {
	Producer         kafka.ProducerID
	Epoch            int16
	CoordinatorEpoch int32
}

// Markers returns the markers for at most n offsets without a record, from the target's end on. sequence is that of the next batch, so all
// writers give each such offset the same number. Kafka refuses a marker if its producer epoch or its coordinator epoch is below that of the last
// one. The first rises with the attempt and the second falls, so two attempts at one offset exclude each other (rule F2). Both are higher for
// the next offset.
func Markers(end kafka.Offset, sequence int32, n, attempt int64, idRange int) []Marker {
	hole := int64(end) - int64(sequence)
	attempt %= markerAttempts
	list := make([]Marker, min(n, MarkersAtOnce-hole%MarkersAtOnce))
	for i := range list {
		first := (hole%MarkersAtOnce + int64(i)) * markerAttempts
		list[i] = Marker{Producer: PushProducer + kafka.ProducerID(1+int64(idRange)<<40+hole/MarkersAtOnce),
			Epoch: int16(first + attempt), CoordinatorEpoch: int32(first + markerAttempts - 1 - attempt)}
		if plant.On("markers-unprotected") {
			list[i].Epoch, list[i].CoordinatorEpoch = 0, 0
		}
	}
	return list
}

// Bounds has the offsets of a partition on the target. All ends are exclusive.
type Bounds struct {
	Start, Stable, High, End kafka.Offset // log start, last stable offset, high watermark and log end
}

// AtRest reports whether no append and no transaction is under way, so that the next record gets the offset End.
func (b Bounds) AtRest() bool { return b.Stable == b.End && b.High == b.End }

// FillsAnother reports whether a failback gives the records to another topic than the one that was mirrored. known says that the source still has
// that one.
func (m Method) FillsAnother(known bool) bool {
	return m == Recreate || m == TranslateOffsets && !known
}
