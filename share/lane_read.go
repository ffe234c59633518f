package share

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// readsMost limits the reads of the log for one partition in one attempt. Most need one.
	readsMost = 32
	// A read has room for the wanted number of records, and readSpare bytes more. Until their size is known, it has readFirst bytes.
	readSpare = 4 << 10
	readFirst = 64 << 10
)

// haul is what a member may get from one lane, and what it has got.
type haul struct {
	ranges.Take
	session   *session
	settings  settings
	bytesMost int
	first     bool // nothing else is in the response, so one batch may exceed bytesMost
	records   []byte
}

// take acquires records. more means that it has given up before the end of the log, and can be called again at once.
func (n *lane) take(h *haul) (more bool, err error) {
	n.fetching.Lock()
	defer n.fetching.Unlock()
	var took *ranges.Window
	for range readsMost {
		if h.Done {
			return false, nil
		}
		w, from := n.next(h.From)
		if w == nil || took != nil && w != took {
			return false, nil
		}
		size := readFirst
		if n.bytesEach > 0 {
			size = readSpare + int(min(h.Records-h.Count, h.settings.limits.Records))*n.bytesEach*9/8
		}
		room := h.bytesMost - len(h.records)
		answer, err := n.readLog(from, min(size, room), h.settings)
		var data batch.Batches
		if err == nil && (answer.Slice.Length <= int64(room) || h.first && h.Count == 0) {
			data, err = answer.Slice.Bytes()
		}
		answer.Slice.Close()
		if err != nil || len(data) == 0 {
			return false, err
		}
		h.From, took = from, w
		if err := n.offer(w, h, data, answer.Aborted); err != nil {
			return false, err
		}
	}
	return true, nil
}

// next returns the window with its first available offset from one on, or nil if the log has no such offset.
func (n *lane) next(from kafka.Offset) (*ranges.Window, kafka.Offset) {
	offsets, _ := n.p.Shown() // the read reports an error
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.window
	if w == nil {
		return nil, 0
	}
	if offsets.LogStart > w.Start() {
		w.Follow(offsets.LogStart)
		n.settle()
	}
	if at, ok := w.Next(from); ok {
		return w, at
	}
	return nil, 0
}

// readLog returns nothing for an offset that the log does not have. The start of the log may have just moved, or a user has set a start above its end.
func (n *lane) readLog(from kafka.Offset, bytes int, s settings) (partition.Answer, error) {
	answer, err := n.p.Read(partition.Read{From: from, MaxBytes: max(bytes, 0), AtLeastOne: true, Isolation: s.isolation,
		CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch, Consumer: true, Client: true, ToEnd: true})
	if kafka.CodeOf(err) == kafka.OffsetOutOfRange {
		return partition.Answer{}, nil
	}
	return answer, err
}

// available returns how many bytes follow the first available offset, up to a limit.
func (n *lane) available(most int, s settings) int {
	w, from := n.next(0)
	if w == nil {
		return 0
	}
	answer, err := n.readLog(from, most, s)
	if err != nil {
		return most // so that the fetch reports it now
	}
	defer answer.Slice.Close()
	return int(answer.Slice.Length)
}

// offer acquires what it can of batches that were read from h.From on, and keeps those with acquired records. It reuses the memory of data.
func (n *lane) offer(w *ranges.Window, h *haul, data batch.Batches, aborted []kafka.Aborted) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	// A session that has ended since could not release the records.
	if n.window != w || h.session.hasEnded() {
		h.Done = true
		return nil
	}
	defer n.settle()
	if h.records == nil {
		h.records = data[:0]
	}
	h.Until = time.Now().Add(h.settings.lock)
	filter, bytes, count := abortFilter{waiting: aborted}, 0, 0
	for b, err := range data.All() {
		if err != nil {
			return kafka.Errorf(kafka.KafkaStorageError, "Partition %s cannot be read at offset %d: %v", n.p.Name(), h.From, err)
		}
		void := filter.drops(b) || b.Count() == 0
		bytes, count = bytes+len(b), count+int(b.Count())
		if w.Offer(&h.Take, ranges.Batch{First: b.BaseOffset(), Last: b.LastOffset(), Void: void}) {
			h.records = append(h.records, b...)
		}
		if h.Done {
			break
		}
	}
	if count > 0 {
		n.bytesEach = bytes / count
	}
	return nil
}

// abortFilter finds the batches that a consumer with read_committed would drop.
type abortFilter struct {
	waiting []kafka.Aborted // that begin later
	open    map[kafka.ProducerID]bool
}

// drops must see the batches in order. It reports markers too.
func (f *abortFilter) drops(b batch.Batch) bool {
	for ; len(f.waiting) > 0 && f.waiting[0].FirstOffset <= b.LastOffset(); f.waiting = f.waiting[1:] {
		if f.open == nil {
			f.open = map[kafka.ProducerID]bool{}
		}
		f.open[f.waiting[0].Producer] = true
	}
	if b.IsControl() {
		delete(f.open, b.ProducerID())
		return true
	}
	return b.IsTransactional() && f.open[b.ProducerID()]
}
