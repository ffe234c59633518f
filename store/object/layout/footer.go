package layout

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
)

const (
	// BlockBytes is how many bytes of an object share a checksum.
	BlockBytes = 1 << 20
	// Guarded ends the key of a flush or a run that has a footer, and that of an image or a handover that has a twin. It is in the key, so
	// that damage cannot make an object look like one of an earlier version.
	Guarded = ".1"
	// footerFixed is the size of a footer without the checksums of the blocks: where the entries begin, and its own checksum.
	footerFixed = 12
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// IsGuarded reports whether an object has a footer or a twin.
func IsGuarded(key string) bool { return strings.HasSuffix(key, Guarded) }

// Twin names the second object with the same bytes as an image or a handover, or is "" if there is none.
func Twin(key string) string {
	if !IsGuarded(key) {
		return ""
	}
	return key + ".twin"
}

// Footer describes the content of a flush or a run. The object ends with two copies of it, so one damaged byte loses one block at most.
type Footer struct {
	Sums    []uint32 // the CRC-32C of each block of the content
	Entries int64    // where the entries of a flush begin
	Content int64    // the size of the object without the footers, in bytes
}

func blocks(size int64) int64 { return (size + BlockBytes - 1) / BlockBytes }

// FooterBytes is the size of both footers after so many bytes.
func FooterBytes(content int64) int64 { return 2 * (4*blocks(content) + footerFixed) }

// ContentBytes is the size of an object without its footers, or -1 if no such object has this size.
func ContentBytes(size int64) int64 {
	for n := blocks(size); n > 0; n-- {
		if content := size - 2*(4*n+footerFixed); content > 0 && blocks(content) == n {
			return content
		}
	}
	return -1
}

// AppendFooter completes the object with this key.
func AppendFooter(key string, content []byte, entries int64) []byte {
	var footer []byte
	for at := 0; at < len(content); at += BlockBytes {
		footer = binary.BigEndian.AppendUint32(footer, crc32.Checksum(content[at:min(at+BlockBytes, len(content))], castagnoli))
	}
	footer = binary.BigEndian.AppendUint64(footer, uint64(entries))
	footer = binary.BigEndian.AppendUint32(footer, footerSum(key, footer))
	return append(append(content, footer...), footer...)
}

// footerSum covers the key too, so that the bytes of another object do not pass.
func footerSum(key string, footer []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(key), castagnoli), castagnoli, footer)
}

// ParseFooter reads the last bytes of an object of this size, which must include both footers. ok is false if both are damaged.
func ParseFooter(key string, size int64, tail []byte) (f Footer, ok bool) {
	f.Content = ContentBytes(size)
	if f.Content < 0 || int64(len(tail)) < size-f.Content {
		return f, false
	}
	tail = tail[int64(len(tail))-(size-f.Content):]
	for _, one := range [][]byte{tail[:len(tail)/2], tail[len(tail)/2:]} {
		sums := len(one) - footerFixed
		f.Entries = int64(binary.BigEndian.Uint64(one[sums:]))
		if binary.BigEndian.Uint32(one[sums+8:]) != footerSum(key, one[:sums+8]) || f.Entries < 0 || f.Entries > f.Content {
			continue
		}
		for at := 0; at < sums; at += 4 {
			f.Sums = append(f.Sums, binary.BigEndian.Uint32(one[at:]))
		}
		return f, true
	}
	return f, false
}

// Matches reports whether block n of the object is as it was written. The last blocks can include the footers.
func (f Footer) Matches(n int64, block []byte) bool {
	if n >= int64(len(f.Sums)) {
		return true
	}
	want := min(BlockBytes, f.Content-n*BlockBytes)
	return int64(len(block)) >= want && crc32.Checksum(block[:want], castagnoli) == f.Sums[n]
}
