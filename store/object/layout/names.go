package layout

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
)

// Writer is one life of a journal. Nobody else writes to the journal meanwhile.
type Writer struct {
	Stream string `json:"stream"` // the journal's name: the node ID of its broker
	Life   Life   `json:"life"`
}

func (w Writer) String() string { return fmt.Sprintf("life %d of journal %s", w.Life, w.Stream) }

// ErrLaterLife says that a journal has begun a later life than the one that was to be ended: its broker runs again.
var ErrLaterLife = errors.New("the journal has begun a later life")

// Committed is a journal as the ledger has it: an image, and the flushes after it.
type Committed struct {
	Life    Life   `json:"life"` // that wrote it; 0 for a new journal
	Image   Ref    `json:"image"`
	Covered uint64 `json:"covered"` // number of the last flush that the image holds
	Flushes []Ref  `json:"flushes"` // the next ones
	// Notes have acknowledged changes that can be in none of the flushes. Only Take, Seal and the snapshot for a backup read them.
	Notes [][]byte `json:"-"`
	// Token and Entry are the ledger's own. They say which record was read, and when the next life was let in.
	Token, Entry int64 `json:"-"`
}

// Last is the number of the last flush.
func (c *Committed) Last() uint64 { return c.Covered + uint64(len(c.Flushes)) }

// References is what all journals refer to, at one moment.
type References struct {
	Position int64                `json:"position"` // it is higher at a later moment
	Streams  map[string]Committed `json:"streams"`
	// Alive are the lives that may still commit something.
	Alive map[Life]bool `json:"alive"`
}

// FlushPrefix begins the names of all flushes of a journal.
func FlushPrefix(stream string) string { return "wal/" + stream + "/" }

// FlushKey names the object of a flush. committed is the last flush that its writer knew to be committed, and random makes the name
// unique: a life that was restored from a backup may use its numbers again.
func FlushKey(w Writer, n, committed uint64, random string) string {
	return fmt.Sprintf("%s%016x/%016x-%016x-%s", FlushPrefix(w.Stream), w.Life, n, committed, random)
}

// ImageKey names an image.
func ImageKey(life Life, n uint64, random string) string {
	return fmt.Sprintf("image/%016x/%016x-%s", life, n, random)
}

// RunKey names an object that a merge has written.
func RunKey(life Life, random string) string { return fmt.Sprintf("run/%016x/%s", life, random) }

// HandoverKey names the file lists of partitions that another broker takes.
func HandoverKey(life Life, random string) string {
	return fmt.Sprintf("handover/%016x/%s", life, random)
}

// LifeOf is the life that wrote an object, 0 for other objects.
func LifeOf(key string) Life {
	var life Life
	if parts := strings.Split(key, "/"); len(parts) >= 3 && len(parts[len(parts)-2]) == 16 {
		if _, err := fmt.Sscanf(parts[len(parts)-2], "%x", &life); err != nil {
			return 0
		}
	}
	return life
}

// parseFlush is FlushKey backwards.
func parseFlush(key string) (w Writer, n, committed uint64, ok bool) {
	parts := strings.Split(key, "/")
	if len(parts) != 4 || parts[0] != "wal" {
		return w, 0, 0, false
	}
	w = Writer{Stream: parts[1], Life: LifeOf(key)}
	_, err := fmt.Sscanf(parts[3], "%x-%x-", &n, &committed)
	return w, n, committed, err == nil && w.Life > 0
}

// FlushNumber is the number of a flush of this life by its object's key.
func FlushNumber(life Life, key string) (n uint64, ok bool) {
	w, n, _, ok := parseFlush(key)
	return n, ok && w.Life == life
}

// ErrOldMetadata says that the metadata is older than the bucket. That does not pass by itself.
var ErrOldMetadata = errors.New("the bucket holds records that the metadata does not know")

// CheckHistory looks for objects that were written after what the ledger knows: then the ledger was restored from an old backup, and
// records that producers were promised would be lost. keys were listed before the ledger was read.
func CheckHistory(known map[string]Committed, keys []string) error {
	for _, key := range keys {
		w, _, committed, ok := parseFlush(key)
		if !ok {
			continue
		}
		now := known[w.Stream]
		if w.Life > now.Life || w.Life == now.Life && committed > now.Last() {
			return fmt.Errorf("%w (object %s; the last known flush of node %s is %d of life %d). "+
				"Probably etcd was restored from an old backup, or this is the wrong etcd. Restore its newest state, or run 'hawser recover'",
				ErrOldMetadata, key, w.Stream, now.Last(), now.Life)
		}
	}
	return nil
}

// Continue returns the flushes of a journal after its image: those of an old copy of its ledger, and then the listed ones up to the first
// gap, unless the life had ended. confirmed is the last flush that is known to have been committed.
func Continue(at Committed, ended bool, listed []Ref) (flushes []Ref, confirmed uint64, err error) {
	flushes, confirmed = slices.Clone(at.Flushes), at.Last()
	for _, ref := range listed {
		w, n, committed, ok := parseFlush(ref.Key)
		switch next := at.Covered + uint64(len(flushes)) + 1; {
		case !ok || w.Life < at.Life || w.Life == at.Life && (ended || n <= at.Last()):
			continue
		case w.Life > at.Life:
			return nil, 0, fmt.Errorf("object %s is newer than every copy of the ledger. The newest copy is lost, or an earlier version wrote the object", ref.Key)
		case n == next-1:
			return nil, 0, fmt.Errorf("two brokers wrote the same flush: %s and %s", flushes[len(flushes)-1].Key, ref.Key)
		case n == next:
			flushes = append(flushes, ref)
		}
		confirmed = max(confirmed, committed)
	}
	return flushes, confirmed, nil
}

// Unneeded lists the objects of ended lives that no journal refers to. Nothing can begin to refer to them: a life that has ended
// commits nothing, and the others only take over what a journal refers to. objects must have been listed before refs were read, else the
// objects of a life that began in between would look like those of an ended one.
func Unneeded(objects []string, refs References, used map[string]bool) []string {
	var list []string
	for _, key := range objects {
		needed := used[key] || refs.mayName(key) && !plant.On("sweep-takes-named-notes")
		if life := LifeOf(key); life > 0 && !refs.Alive[life] && !needed {
			list = append(list, key)
		}
	}
	return list
}

// Names lists the journals, sorted.
func (r References) Names() []string { return slices.Sorted(maps.Keys(r.Streams)) }
