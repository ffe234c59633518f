package layout

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
)

// Op is what an entry does. The numbers are stored.
type Op byte

// The operations of the journal.
const (
	OpMakeDir   Op = 1
	OpRemoveDir Op = 2
	OpSetAside  Op = 3 // the directory becomes To
	OpWrite     Op = 4 // Name means a new file: Inline, then Len bytes at At
	OpAppend    Op = 5 // Len bytes at At are added to Node
	OpRename    Op = 6 // Name becomes To
	OpRemove    Op = 7
	OpPrefix    Op = 8  // To means a new file: the first Len bytes of Name
	OpMove      Op = 9  // the bytes of files were copied to other objects
	OpAdopt     Op = 10 // Listings are directories of another journal, which replace those that exist
	OpNear      Op = 11 // Inline is added to Node, and kept with the tree
	OpSpill     Op = 12 // as OpAppend, in the place of what OpNear has added since
)

// inDir reports whether the operation needs its directory.
func (o Op) inDir() bool { return o == OpWrite || o == OpRename || o == OpRemove || o == OpPrefix }

// hasDir reports whether the directory is stored with the entry.
func (o Op) hasDir() bool {
	return o != OpAppend && o != OpMove && o != OpAdopt && o != OpNear && o != OpSpill
}

// Entry is one change of a tree.
type Entry struct {
	Op       Op
	Cold     bool // nobody reads the appended bytes soon. This is not stored
	Dir      kafka.PartitionID
	Name, To string
	Node     NodeID
	At, Len  int64
	Inline   []byte
	Moves    []Move // sorted by Node
	Listings []Listing
	tail     []byte // of the file after an OpNear, so that all trees that apply the entry share it. This is not stored
}

// Listing is a directory with its files.
type Listing struct {
	Dir   kafka.PartitionID
	Files map[string]*Node // they belong to nobody: a tree makes its own of them
}

// Move says that bytes of a file were copied to another object.
type Move struct {
	Node NodeID
	From ObjectID
	At   int64
	Len  int64
	To   ObjectID
	ToAt int64
}

// entryVersion is the version of encoded entries and images.
const entryVersion = 1

// errDamaged says that encoded entries or an image cannot be read.
var errDamaged = errors.New("damaged")

// Flush is what the entries region of a flush says.
type Flush struct {
	Object  ObjectID // the number of the flush's own object
	Entries []Entry
	// Others are objects that the entries refer to and that were written by a merge.
	Others map[ObjectID]Object
}

// Encode appends the flush to b.
func (f *Flush) Encode(b []byte) []byte {
	b = binary.AppendUvarint(b, entryVersion)
	b = binary.AppendUvarint(b, uint64(f.Object))
	b = appendObjects(b, f.Others)
	b = binary.AppendUvarint(b, uint64(len(f.Entries)))
	for i := range f.Entries {
		b = f.Entries[i].encode(b)
	}
	return b
}

func (e *Entry) encode(b []byte) []byte {
	b = append(b, byte(e.Op))
	if e.Op.hasDir() {
		b = appendID(b, e.Dir)
	}
	switch e.Op {
	case OpSetAside:
		b = appendText(b, e.To)
	case OpWrite:
		b = appendText(b, e.Name)
		b = appendNumbers(b, int64(e.Node), e.At, e.Len)
		b = appendText(b, string(e.Inline))
	case OpAppend, OpSpill:
		b = appendNumbers(b, int64(e.Node), e.At, e.Len)
	case OpNear:
		b = appendText(appendNumbers(b, int64(e.Node)), string(e.Inline))
	case OpRename:
		b = appendText(appendText(b, e.Name), e.To)
	case OpRemove:
		b = appendText(b, e.Name)
	case OpPrefix:
		b = appendText(appendText(b, e.Name), e.To)
		b = appendNumbers(b, int64(e.Node), e.Len)
	case OpMove:
		b = appendNumbers(b, int64(len(e.Moves)))
		for _, m := range e.Moves {
			b = appendNumbers(b, int64(m.Node), int64(m.From), m.At, m.Len, int64(m.To), m.ToAt)
		}
	case OpAdopt:
		b = appendNumbers(b, int64(len(e.Listings)))
		for _, l := range e.Listings {
			b = appendDir(appendID(b, l.Dir), l.Files)
		}
	}
	return b
}

// DecodeFlush reads what Encode wrote.
func DecodeFlush(b []byte) (*Flush, error) {
	r := &reader{rest: b}
	r.version()
	f := &Flush{Object: ObjectID(r.number()), Others: r.objects()}
	for range r.count(2) {
		f.Entries = append(f.Entries, r.entry())
	}
	if r.bad || len(r.rest) > 0 {
		return nil, fmt.Errorf("read the entries of a flush: %w", errDamaged)
	}
	return f, nil
}

func (r *reader) entry() Entry {
	e := Entry{Op: Op(r.byte())}
	if e.Op.hasDir() {
		e.Dir = r.id()
	}
	switch e.Op {
	case OpMakeDir, OpRemoveDir:
	case OpSetAside:
		e.To = r.text()
	case OpWrite:
		e.Name = r.text()
		e.Node, e.At, e.Len = NodeID(r.number()), r.number(), r.number()
		e.Inline = []byte(r.text())
	case OpAppend, OpSpill:
		e.Node, e.At, e.Len = NodeID(r.number()), r.number(), r.number()
	case OpNear:
		e.Node, e.Inline = NodeID(r.number()), []byte(r.text())
	case OpRename:
		e.Name, e.To = r.text(), r.text()
	case OpRemove:
		e.Name = r.text()
	case OpPrefix:
		e.Name, e.To = r.text(), r.text()
		e.Node, e.Len = NodeID(r.number()), r.number()
	case OpMove:
		e.Moves = make([]Move, r.count(6))
		for i := range e.Moves {
			e.Moves[i] = Move{NodeID(r.number()), ObjectID(r.number()), r.number(), r.number(), ObjectID(r.number()), r.number()}
		}
	case OpAdopt:
		for range r.count(17) {
			e.Listings = append(e.Listings, Listing{r.id(), r.files()})
		}
	default:
		r.bad = true
	}
	return e
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendID(b []byte, id kafka.PartitionID) []byte {
	return binary.AppendUvarint(append(b, id.Topic[:]...), uint64(id.Partition))
}

// reader reads numbers and texts until something is wrong; from then on all is zero.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) take(n int) []byte {
	if r.bad || n < 0 || n > len(r.rest) {
		r.bad, r.rest = true, nil
		return nil
	}
	head := r.rest[:n:n]
	r.rest = r.rest[n:]
	return head
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// number is a number that is not negative.
func (r *reader) number() int64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || int64(n) < 0 {
		r.bad, r.rest = true, nil
		return 0
	}
	r.take(size)
	return int64(n)
}

// count is how many things follow that take at least size bytes each.
func (r *reader) count(size int) int {
	n := r.number()
	if n > int64(len(r.rest)/size) {
		r.bad = true
		return 0
	}
	return int(n)
}

func (r *reader) text() string { return string(r.take(r.count(1))) }

func (r *reader) id() kafka.PartitionID {
	var id kafka.PartitionID
	copy(id.Topic[:], r.take(len(id.Topic)))
	n := r.number()
	r.bad = r.bad || n > 1<<31-1
	id.Partition = int32(n)
	return id
}

func (r *reader) version() { r.bad = r.number() != entryVersion || r.bad }
