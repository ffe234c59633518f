package userfiles

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// This file reads the files of a KRaft cluster. They hold ordinary record batches.

const (
	metadataDir = "__cluster_metadata-0"
	// batchMax limits a batch, in bytes. Kafka's own limit is 8 MiB.
	batchMax = 64 << 20
	// snapshotFooter is the type of the control record that ends a snapshot (KIP-630).
	snapshotFooter = 4
)

// Both names begin with an offset: the end of the snapshot, or the start of the segment.
var (
	snapshotName = regexp.MustCompile(`^\d{20}-\d{10}\.checkpoint$`)
	segmentName  = regexp.MustCompile(`^\d{20}\.log$`)
)

func (r *reader) directory(dir string) error {
	if info, err := os.Stat(filepath.Join(dir, metadataDir)); err == nil && info.IsDir() {
		dir = filepath.Join(dir, metadataDir)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var names []string
	newest := ""
	for _, entry := range entries { // sorted by name, and so by offset
		if name := entry.Name(); segmentName.MatchString(name) {
			names = append(names, name)
		} else if snapshotName.MatchString(name) {
			newest = name
		}
	}
	if newest != "" {
		names = append(names, newest)
	}
	if len(names) == 0 {
		return fmt.Errorf("it has neither %s nor the files of that directory. Look in metadata.log.dir, or in the first of log.dirs. With "+
			"ZooKeeper, import the output of '%s'", metadataDir, describeZooKeeper)
	}
	for _, name := range names {
		if err := r.path(filepath.Join(dir, name), nil); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// file reads a snapshot or a segment. A segment can end within a batch, because it was copied while Kafka wrote.
func (m *metadata) file(name string, file io.Reader) error {
	first, err := strconv.ParseInt(name[:20], 10, 64)
	if err != nil {
		return errors.New("the offset in its name is too high")
	}
	snapshot, whole := inLog, true
	if snapshotName.MatchString(name) {
		snapshot, whole = kafka.Offset(first), false
	} else {
		m.cover(span{kafka.Offset(first), kafka.Offset(first)}) // an empty segment shows a gap before it too
	}
	m.begin(snapshot)
	for in := bufio.NewReader(file); ; {
		b, err := nextBatch(in)
		switch {
		case err != nil:
			return fmt.Errorf("%w. Copy the file again", err)
		case b == nil && !whole:
			return errors.New("the snapshot is not complete. Copy the file again")
		case b == nil:
			return nil
		case snapshot == inLog:
			m.cover(span{b.BaseOffset(), b.NextOffset()})
		default:
			whole = isFooter(b)
		}
		if err := m.batch(snapshot, b); err != nil {
			return err
		}
	}
}

func isFooter(b batch.Batch) bool {
	for record, err := range b.Records(batchMax) {
		return b.IsControl() && err == nil && len(record.Key) == 4 && binary.BigEndian.Uint16(record.Key[2:]) == snapshotFooter
	}
	return false
}

// nextBatch returns nil at the end of the file, at a batch that is cut off, and at space that Kafka has only reserved.
func nextBatch(in *bufio.Reader) (batch.Batch, error) {
	head, err := in.Peek(batch.HeaderSize)
	if errors.Is(err, io.EOF) || err == nil && bytes.Count(head, []byte{0}) == len(head) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	size, err := batch.SizeOf(head)
	if err != nil || size > batchMax {
		return nil, errors.New("it is damaged, or is not a file of Kafka")
	}
	raw, err := io.ReadAll(io.LimitReader(in, int64(size)))
	if err != nil || len(raw) < size {
		return nil, err
	}
	b, _, err := batch.Split(raw)
	if err != nil {
		return nil, err
	}
	return b, b.CheckCRC()
}

func (m *metadata) batch(snapshot kafka.Offset, b batch.Batch) error {
	if b.IsControl() {
		return nil
	}
	for record, err := range b.Records(batchMax) {
		if err != nil {
			return err
		}
		c, matters, err := decodeRecord(record.Value)
		if err != nil {
			return fmt.Errorf("offset %d: %w", record.Offset, err)
		}
		if matters {
			c.offset = b.BaseOffset()
			if err := m.add(snapshot, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// fields reads a record in Kafka's flexible encoding. After an error, all reads return zero values.
type fields struct {
	rest []byte
	bad  bool
}

func (f *fields) uvarint() uint64 {
	v, n := binary.Uvarint(f.rest)
	if n <= 0 {
		f.rest, f.bad = nil, true
		return 0
	}
	f.rest = f.rest[n:]
	return v
}

// fixed returns n bytes, or n zeros.
func (f *fields) fixed(n int) []byte {
	if n > len(f.rest) {
		f.rest, f.bad = nil, true
		return make([]byte, n)
	}
	taken := bytes.Clone(f.rest[:n])
	f.rest = f.rest[n:]
	return taken
}

// compact reads bytes whose length is stored plus one.
func (f *fields) compact() []byte {
	n := f.uvarint()
	if n == 0 || n-1 > uint64(len(f.rest)) {
		f.rest, f.bad = nil, true
		return nil
	}
	return f.fixed(int(n - 1))
}

// decodeRecord reads a value, which begins with the version of its frame, its type and the version of that type.
func decodeRecord(value []byte) (c change, matters bool, err error) {
	f := &fields{rest: value}
	frame := f.uvarint()
	c.kind = f.uvarint()
	switch version := f.uvarint(); {
	case f.bad || frame != 1:
		return c, false, errors.New("the record is not one of Kafka's metadata. Name the directory " + metadataDir)
	case c.kind != setCredential && c.kind != removeCredential:
		return c, c.kind >= beginTransaction && c.kind <= abortTransaction, nil
	case version != 0:
		return c, false, fmt.Errorf("a credential has the unknown version %d. Upgrade hawser", version)
	}
	c.user = string(f.compact())
	number := int8(f.fixed(1)[0])
	if c.kind == setCredential {
		c.Salt, c.StoredKey, c.ServerKey = f.compact(), f.compact(), f.compact()
		c.Iterations = int32(binary.BigEndian.Uint32(f.fixed(4)))
	}
	if f.bad {
		return c, false, errors.New("a credential is cut off")
	}
	c.Mechanism, err = mechanismOf(number)
	return c, true, err
}
