package disk

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/hawserio/hawser/internal/plant"
)

// docs/format/log.md describes the files of the journal. Sizes are in bytes.
const (
	journalMagic = "hwrj"
	// block aligns the frames, so that a torn one cannot damage the one before it.
	block     = 4 << 10
	headSize  = 24
	frameHead = 16
	entryHead = 14
	// growthMost limits the zeros that follow a frame at the end of a file. The next frames overwrite them, so their syncs need no commit of
	// the file system.
	growthMost = 1 << 20
	// uncacheEvery is after how many bytes the page cache of frames is released. Only a recovery reads them.
	uncacheEvery = 4 << 20
)

var (
	journalNames = [2]string{"journal-a", "journal-b"}
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	be           = binary.BigEndian
)

func hasJournal(root string) bool {
	_, err := os.Lstat(filepath.Join(root, journalNames[0]))
	return err == nil
}

// journalFile is one of the two files that the journal fills in turn. It has a head, and a frame for each round.
type journalFile struct {
	f          *os.File
	generation uint64 // the file with the lower one has the older frames
	// salt tells the frames of this generation from older bytes. It is random, because those include the values of records.
	salt [8]byte
	end  int64 // where the next frame begins
	size int64
}

func wholeBlocks(n int64) int64 { return (n + block - 1) / block * block }

// renew durably empties the file. It keeps only the blocks that this generation has used, so the next one overwrites or frees all bytes
// of deleted records.
func (jf *journalFile) renew(generation uint64) error {
	if err := jf.f.Truncate(jf.end); err != nil {
		return err
	}
	if !plant.On("journal-keeps-salt") || jf.size == 0 {
		_, _ = rand.Read(jf.salt[:]) // it never fails
	}
	jf.generation = generation
	jf.size = max(jf.end, block)
	jf.end = block
	head := append(make([]byte, 0, block), journalMagic...)
	head = be.AppendUint64(head, generation)
	head = append(head, jf.salt[:]...)
	head = be.AppendUint32(head, crc32.Checksum(head, castagnoli))
	return writeSynced(jf.f, head[:block], 0)
}

// write durably adds a frame, whose first frameHead bytes it fills in. It asks room before the file grows, and returns the buffer.
func (jf *journalFile) write(frame []byte, room func(int64) error) ([]byte, error) {
	copy(frame, jf.salt[:])
	be.PutUint32(frame[12:], uint32(len(frame)))
	be.PutUint32(frame[8:], crc32.Checksum(frame[12:], castagnoli))
	end := jf.end + wholeBlocks(int64(len(frame)))
	padded := end
	if end > jf.size {
		padded += min(jf.size, growthMost)
		if err := room(padded - jf.size); err != nil {
			return frame, err
		}
		jf.size = padded
	}
	frame = append(frame, make([]byte, int(padded-jf.end)-len(frame))...)
	if err := writeSynced(jf.f, frame, jf.end); err != nil {
		return frame, err
	}
	if end/uncacheEvery > jf.end/uncacheEvery {
		uncache(jf.f, 0, end)
	}
	jf.end = end
	return frame, nil
}

// appendEntry adds the bytes that a file has at a position. An entry without bytes cancels all earlier ones of that name.
func appendEntry(frame []byte, name string, at int64, p []byte) []byte {
	frame = be.AppendUint16(frame, uint16(len(name)))
	frame = be.AppendUint32(frame, uint32(len(p)))
	frame = be.AppendUint64(frame, uint64(at))
	return append(append(frame, name...), p...)
}

func (jf *journalFile) readHead() error {
	info, err := jf.f.Stat()
	if err != nil {
		return err
	}
	head := make([]byte, headSize)
	if _, err := jf.f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if string(head[:4]) != journalMagic || crc32.Checksum(head[:20], castagnoli) != be.Uint32(head[20:]) {
		return jf.damaged(0)
	}
	jf.generation = be.Uint64(head[4:])
	jf.salt = [8]byte(head[12:])
	jf.size = info.Size()
	return nil
}

func (jf *journalFile) damaged(at int64) error {
	return fmt.Errorf("%s is damaged at position %d", jf.f.Name(), at)
}

// frameAt returns nil if no complete frame of this generation begins at the position.
func (jf *journalFile) frameAt(at int64) ([]byte, error) {
	var head [frameHead]byte
	if _, err := jf.f.ReadAt(head[:], at); err != nil {
		return nil, err
	}
	size := int64(be.Uint32(head[12:]))
	if !bytes.Equal(head[:8], jf.salt[:]) || size < frameHead || size > jf.size-at {
		return nil, nil
	}
	frame := make([]byte, size)
	if _, err := jf.f.ReadAt(frame, at); err != nil {
		return nil, err
	}
	if crc32.Checksum(frame[12:], castagnoli) != be.Uint32(head[8:]) && !plant.On("journal-replays-torn") {
		return nil, nil
	}
	return frame, nil
}

// eachFrame passes the frames to yield, with their positions. A frame is written only after the one before it is synced. So only the last
// one can be torn, and a frame after a damaged one proves corruption.
func (jf *journalFile) eachFrame(yield func(frame []byte, at int64) error) error {
	end := int64(block)
	for at := end; at+frameHead <= min(jf.size, end+2*roundMost); at = max(at+block, end) {
		frame, err := jf.frameAt(at)
		switch {
		case err != nil:
			return err
		case frame == nil:
			continue
		case at > end:
			return jf.damaged(end)
		}
		if err := yield(frame, at); err != nil {
			return err
		}
		end += wholeBlocks(int64(len(frame)))
	}
	return nil
}
