package migrate

import (
	"fmt"
	"hash/crc32"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// batches checks a log segment that it sees in pieces: the offsets must rise, and the checksum of each record batch must be right.
type batches struct {
	next  kafka.Offset // the least offset that the next batch may have
	count int64
	err   error // the first thing that is wrong

	head  []byte // of the current batch, as far as it was seen
	left  int    // bytes of the batch behind its head that were not seen
	sum   uint32
	start batch.Batch // the whole head of the current batch
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// crcFrom is where the part of a batch begins that its checksum covers.
const crcFrom = 21

func (b *batches) write(p []byte) {
	for len(p) > 0 && b.err == nil {
		if b.start == nil {
			n := min(len(p), batch.HeaderSize-len(b.head))
			b.head = append(b.head, p[:n]...)
			p = p[n:]
			if len(b.head) == batch.HeaderSize {
				b.begin()
			}
			continue
		}
		n := min(len(p), b.left)
		b.sum = crc32.Update(b.sum, castagnoli, p[:n])
		b.left -= n
		p = p[n:]
		b.finish()
	}
}

// begin reads the head of a batch.
func (b *batches) begin() {
	head, size, err := batch.Head(b.head)
	switch {
	case err != nil:
		b.err = err
	case head.BaseOffset() < b.next:
		b.err = fmt.Errorf("a record batch has offset %d, but %d or more must follow", head.BaseOffset(), b.next)
	}
	if b.err != nil {
		return
	}
	b.start, b.left, b.sum = head, size-batch.HeaderSize, crc32.Checksum(head[crcFrom:], castagnoli)
	b.finish()
}

func (b *batches) finish() {
	if b.left > 0 {
		return
	}
	if b.sum != b.start.CRC() {
		b.err = fmt.Errorf("offset %d: %w", b.start.BaseOffset(), batch.ErrCRC)
		return
	}
	b.count++
	b.next = b.start.NextOffset()
	b.start, b.head = nil, b.head[:0]
}

// end returns the damage that was found. An incomplete batch at the end of the last segment is no damage: it was never acknowledged,
// and the next start removes it.
func (b *batches) end(isLast bool) error {
	if isLast {
		return nil
	}
	if b.err == nil && len(b.head) > 0 {
		return batch.ErrShort
	}
	return b.err
}
