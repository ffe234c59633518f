package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

const (
	checkpointName = "log-checkpoint"
	markName       = "log-synced"
	// formatVersion is the newest format of checkpoint and mark that this code reads
	// and the one it writes. A directory without a checkpoint has format 1.
	formatVersion = 1

	checkpointMagic = 0x68777263 // "hwrc"
	markMagic       = 0x6877726d // "hwrm"
	headSize        = 12         // magic, version, CRC
	stateSize       = 84
	tailSize        = 8 + stateSize
	epochSize       = 12
	checkpointFixed = 50
	// checkpointMax bounds what is read, in bytes: half a million segments.
	checkpointMax = 64 << 20
)

// errBadFile means that a file of the log is damaged. Its content can be rebuilt.
var errBadFile = errors.New("content fails its check")

// pending is a change that was started. After a crash, the next Open finishes it.
type pending uint8

const (
	pendingNone       pending = 0
	pendingTruncation pending = 1 // segment truncBase ends at truncSize, and later segments are removed
	pendingEmpty      pending = 2 // all segments are removed
	pendingSwap       pending = 3 // a rewritten segment replaces those from truncBase on
)

// checkpoint describes the log beside its segments. It is replaced as a whole: when the start moves, at the first sync after a
// segment is sealed or an epoch begins, and at an orderly close.
type checkpoint struct {
	generation uint64 // rises with every truncation, so that older marks do not count
	start      kafka.Offset
	pending    pending
	truncBase  kafka.Offset
	truncSize  int64
	epochs     []kafka.EpochStart
	sealed     []state // completely synced
	tail       *tail   // the segment after them, if any of its bytes is synced
}

// tail says how far the segment that accepts batches was synced. resume is the state that its index files cover. A checkpoint names
// every segment with a synced byte.
type tail struct {
	size   int64
	resume state
}

// whole reports whether recovery can skip the segment.
func (t *tail) whole() bool { return t.resume.size == t.size }

func appendTail(out []byte, t tail) []byte {
	return appendState(binary.BigEndian.AppendUint64(out, uint64(t.size)), t.resume)
}

func parseTail(raw []byte) (tail, error) {
	resume, err := parseState(raw[8:])
	t := tail{size: int64(binary.BigEndian.Uint64(raw)), resume: resume}
	if err == nil && (t.size < resume.size || t.size > maxPosition) {
		err = fmt.Errorf("segment %d: %w", resume.base, errBadFile)
	}
	return t, err
}

func appendState(out []byte, s state) []byte {
	be := binary.BigEndian
	for _, v := range [...]int64{int64(s.base), s.size, int64(s.next), s.maxTime, int64(s.maxTimeOffset), s.created, s.sinceEntry} {
		out = be.AppendUint64(out, uint64(v))
	}
	out = be.AppendUint64(out, uint64(s.lastTime))
	for _, v := range [...]uint32{s.sums.offsets, s.sums.offsetsCRC, s.sums.times, s.sums.timesCRC} {
		out = be.AppendUint32(out, v)
	}
	return be.AppendUint32(out, 0) // reserved
}

// parseState reads a state and checks that its values are possible.
func parseState(raw []byte) (state, error) {
	be := binary.BigEndian
	var v [8]int64
	for i := range v {
		v[i] = int64(be.Uint64(raw[8*i:]))
	}
	s := state{
		base: kafka.Offset(v[0]), size: v[1], next: kafka.Offset(v[2]), maxTime: v[3], maxTimeOffset: kafka.Offset(v[4]),
		created: v[5], sinceEntry: v[6], lastTime: v[7],
		sums: indexSums{
			offsets: be.Uint32(raw[64:]), offsetsCRC: be.Uint32(raw[68:]),
			times: be.Uint32(raw[72:]), timesCRC: be.Uint32(raw[76:]),
		},
	}
	if s.base < 0 || s.size < 0 || s.next < s.base || s.sinceEntry < 0 || s.sinceEntry > s.size || s.size > maxPosition {
		return state{}, fmt.Errorf("segment %d: %w", s.base, errBadFile)
	}
	return s, nil
}

func (c *checkpoint) encode() []byte {
	be := binary.BigEndian
	out := make([]byte, headSize, headSize+checkpointFixed+len(c.epochs)*epochSize+(len(c.sealed)+2)*stateSize)
	out = be.AppendUint64(out, c.generation)
	out = be.AppendUint64(out, uint64(c.start))
	out = append(out, byte(c.pending), 0)
	out = be.AppendUint64(out, uint64(c.truncBase))
	out = be.AppendUint64(out, uint64(c.truncSize))
	tails := uint32(0)
	if c.tail != nil {
		tails = 1
	}
	out = be.AppendUint32(out, uint32(len(c.epochs)))
	out = be.AppendUint32(out, uint32(len(c.sealed)))
	out = be.AppendUint32(out, tails)
	out = be.AppendUint32(out, 0) // reserved
	for _, e := range c.epochs {
		out = be.AppendUint32(out, uint32(e.Epoch))
		out = be.AppendUint64(out, uint64(e.Start))
	}
	for _, s := range c.sealed {
		out = appendState(out, s)
	}
	if c.tail != nil {
		out = appendTail(out, *c.tail)
	}
	return seal(out, checkpointMagic)
}

// seal writes the header of a file.
func seal(out []byte, magic uint32) []byte {
	binary.BigEndian.PutUint32(out, magic)
	binary.BigEndian.PutUint32(out[4:], formatVersion)
	binary.BigEndian.PutUint32(out[8:], crc32.Checksum(out[headSize:], castagnoli))
	return out
}

// unseal checks the header and returns the content. A newer format has its own error. All other errors are errBadFile.
func unseal(raw []byte, name string, magic uint32) ([]byte, error) {
	if len(raw) < headSize || binary.BigEndian.Uint32(raw) != magic {
		return nil, fmt.Errorf("%s: %w", name, errBadFile)
	}
	if v := binary.BigEndian.Uint32(raw[4:]); v > formatVersion {
		return nil, fmt.Errorf("%s has format %d, and this version of hawser can read formats up to %d. Start the newer version that wrote it",
			name, v, formatVersion)
	}
	if crc32.Checksum(raw[headSize:], castagnoli) != binary.BigEndian.Uint32(raw[8:]) {
		return nil, fmt.Errorf("%s: %w", name, errBadFile)
	}
	return raw[headSize:], nil
}

// parseCheckpoint reads a checkpoint; errors wrap errBadFile unless the format is newer.
func parseCheckpoint(raw []byte) (*checkpoint, error) {
	body, err := unseal(raw, checkpointName, checkpointMagic)
	if err != nil {
		return nil, err
	}
	bad := fmt.Errorf("%s: %w", checkpointName, errBadFile)
	if len(body) < checkpointFixed {
		return nil, bad
	}
	be := binary.BigEndian
	c := &checkpoint{
		generation: be.Uint64(body), start: kafka.Offset(be.Uint64(body[8:])), pending: pending(body[16]),
		truncBase: kafka.Offset(be.Uint64(body[18:])), truncSize: int64(be.Uint64(body[26:])),
	}
	epochs, sealed, tails := int64(be.Uint32(body[34:])), int64(be.Uint32(body[38:])), int64(be.Uint32(body[42:]))
	body = body[checkpointFixed:]
	if c.start < 0 || c.pending > pendingSwap || tails > 1 || int64(len(body)) != epochs*epochSize+sealed*stateSize+tails*tailSize {
		return nil, bad
	}
	for range epochs {
		c.epochs = append(c.epochs, kafka.EpochStart{Epoch: kafka.LeaderEpoch(be.Uint32(body)), Start: kafka.Offset(be.Uint64(body[4:]))})
		body = body[epochSize:]
	}
	for range sealed {
		s, err := parseState(body)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", checkpointName, err)
		}
		c.sealed = append(c.sealed, s)
		body = body[stateSize:]
	}
	if tails == 1 {
		t, err := parseTail(body)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", checkpointName, err)
		}
		c.tail = &t
	}
	return c, nil
}

// readCheckpoint reads the checkpoint of the directory. It returns nil if there is none or, with bad set, if it is damaged.
func readCheckpoint(dir store.Dir) (c *checkpoint, bad bool, err error) {
	raw, err := dir.ReadFile(checkpointName)
	if errors.Is(err, store.ErrNotExist) {
		return nil, false, nil
	}
	if errors.Is(err, store.ErrLost) {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read checkpoint: %w", err)
	}
	if len(raw) > checkpointMax {
		return nil, true, nil
	}
	c, err = parseCheckpoint(raw)
	if errors.Is(err, errBadFile) {
		return nil, true, nil
	}
	return c, false, err
}

// mark says how far the log was synced, at least. It is a hint, which reaches the disk shortly after that sync.
type mark struct {
	generation uint64
	tail       // segments below its base are completely synced
}

func (m *mark) encode(out []byte) []byte {
	out = append(out[:0], make([]byte, headSize)...)
	out = binary.BigEndian.AppendUint64(out, m.generation)
	return seal(appendTail(out, m.tail), markMagic)
}

// readMark reads the mark of the generation. It returns nil if there is none.
func readMark(dir store.Dir, generation uint64) (*mark, error) {
	raw, err := dir.ReadFile(markName)
	if errors.Is(err, store.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read synced mark: %w", err)
	}
	m, err := parseMark(raw)
	if errors.Is(err, errBadFile) || err == nil && m.generation != generation {
		return nil, nil
	}
	return m, err
}

func parseMark(raw []byte) (*mark, error) {
	body, err := unseal(raw, markName, markMagic)
	if err != nil {
		return nil, err
	}
	if len(body) != 8+tailSize {
		return nil, fmt.Errorf("%s: %w", markName, errBadFile)
	}
	t, err := parseTail(body[8:])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", markName, err)
	}
	return &mark{generation: binary.BigEndian.Uint64(body), tail: t}, nil
}
