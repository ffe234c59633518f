package metalog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"strconv"
)

// Dir begins the keys of all objects of the log.
const Dir = "hawser-metadata/"

const (
	ownersDir    = Dir + "owner/"
	entriesDir   = Dir + "log/"
	snapshotsDir = Dir + "snapshot/"
	probesDir    = Dir + "probe/"
)

func ownerKey(life int64) string  { return fmt.Sprintf("%s%016x", ownersDir, life) }
func entryKey(n uint64) string    { return fmt.Sprintf("%s%016x", entriesDir, n) }
func snapshotKey(n uint64) string { return fmt.Sprintf("%s%016x", snapshotsDir, n) }

// numberOf returns the number at the end of a key, or 0 if it has none.
func numberOf(key string) uint64 {
	n, err := strconv.ParseUint(path.Base(key), 16, 64)
	if err != nil {
		return 0
	}
	return n
}

// Owner is one run of a broker.
type Owner struct {
	Life      int64  `json:"life"`      // one more than that of the previous owner
	Name      string `json:"name"`      // for messages
	Directory string `json:"directory"` // the random id of its data directory
	Token     string `json:"token"`     // random, so that no two owners are equal
}

// entry is an object of the log. It has either changes or a seal.
type entry struct {
	N       uint64            `json:"n"`
	Changes map[string][]byte `json:"changes,omitempty"`
	// Seal is the owner of the following entries. It takes the number that the previous owner would use next.
	Seal *Owner `json:"seal,omitempty"`
}

// state is the result of all entries up to N. A snapshot stores it.
type state struct {
	N       uint64            `json:"n"`
	Owner   Owner             `json:"owner"`
	Seals   []uint64          `json:"seals"` // the entries that must never be deleted, in ascending order
	Records map[string][]byte `json:"records"`

	snapshot      uint64 // N of the latest snapshot
	snapshotBytes int
	entryBytes    int // of the entries after it
}

// apply adds the next entry, which has this size in bytes.
func (s *state) apply(e entry, size int) error {
	if e.N != s.N+1 {
		return missing(entryKey(s.N + 1))
	}
	s.N = e.N
	s.entryBytes += size
	if e.Seal != nil {
		s.Owner, s.Seals = *e.Seal, append(s.Seals, e.N)
	}
	for key, value := range e.Changes {
		if value == nil {
			delete(s.Records, key)
		} else {
			s.Records[key] = value
		}
	}
	return nil
}

const (
	version = 1
	// header is the first line of an object: the version, and the CRC-32C of the JSON after it.
	header = "hawser %d %08x\n"
	repair = "Restore it from a backup or an older version of the bucket"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errUnreadable marks objects that another attempt cannot read either.
var errUnreadable = errors.New("cannot be read")

func missing(key string) error { return fmt.Errorf("object %s is missing. %s", key, repair) }

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic("BUG: encode metadata: " + err.Error())
	}
	return append(fmt.Appendf(nil, header, version, crc32.Checksum(text, castagnoli)), text...)
}

func decode(key string, body []byte, value any) error {
	var format, sum uint32
	first, text, _ := bytes.Cut(body, []byte("\n"))
	_, err := fmt.Sscanf(string(first)+"\n", header, &format, &sum)
	if format > version {
		return fmt.Errorf("object %s %w: it has format %d. Start the newer hawser version that wrote it", key, errUnreadable, format)
	}
	if err != nil || sum != crc32.Checksum(text, castagnoli) || json.Unmarshal(text, value) != nil {
		return fmt.Errorf("object %s %w: it is damaged. %s", key, errUnreadable, repair)
	}
	return nil
}
