// Package delivery decides what a repair does with one record: write it, skip it, or ask its owner. It has no clock and no I/O.
//
// Invariants:
//   - A record is skipped only if its application writes it again, or if a regular topic keeps it and every reader has it. A table
//     needs only the last value of a key.
//   - Without a choice, a repair writes no record that a group has committed, except the last value of a key in a table. A group that gets the
//     record at its old offset anyway does not count.
//   - An own topic of a Streams application is not written while that application gets its input again.
//   - What is not known leads to a question.
//
// For example, Kafka has the unmirrored offsets 10 to 19, and keeps them through the failback. The group mail has committed 15 there, and the
// group billing 12. The offsets 10 and 11 are skipped, the owner chooses for 12 to 14, and 15 to 19 are written.
package delivery

import "github.com/hawserio/hawser/kafka"

// Action is what happens to a record.
type Action int

// The actions.
const (
	Write Action = iota
	Skip
	Ask // the record is held back in a quarantine topic, until its owner chooses
)

// Reason says why a record gets its action.
type Reason int

// The reasons. Lacking is written, those up to Declined are skipped, and the others are asked about.
const (
	Lacking  Reason = iota
	Derived         // its application writes it again
	Kept            // every reader has it, and a regular topic keeps it
	Replaced        // a group has it, and its table gets a later value of its key
	Declined        // every reader has it, and the owner wants only unread records

	Outdated  // its key has a newer record
	Unproven  // its key may have had one
	Output    // of a transaction whose input may be read again
	Processed // by an exactly-once application, whose results have survived
	Schema    // its ID may belong to another schema by now
	Rewound   // a failover has returned to an earlier time
	OwnTopic  // of a Streams application that may read its input again
	WasRead   // a group would get it twice
	MayRepeat // a group may get it twice
	NoGroup   // it may have readers whose positions are unknown
	Rewritten // a service without transactions reads its input again, and may write it again

	Reasons // their number
)

// Action returns what follows from a reason.
func (r Reason) Action() Action {
	switch {
	case r == Lacking:
		return Write
	case r <= Declined:
		return Skip
	}
	return Ask
}

// Record is what the logs say about a record that the live topic lacks.
type Record struct {
	Offset               kafka.Offset // in the log that has it
	AtMs                 int64        // its timestamp
	Keyed, Transactional bool
	Replaced             bool // a later record of its key is owed too
	// Harm is what its key, its transaction and its schema say, whoever reads it (rules H1 and H2). It is Lacking if they allow it.
	Harm Reason
}

// Group is a reader with a known name.
type Group struct {
	Name string
	// Read is its last commit that still counts: it has the records below. A commit does not count if the source has lost it, or if the state of its
	// application has gone back.
	Read kafka.Offset
	// Maybe is the end of the later records that a commit in doubt covers, or 0.
	Maybe kafka.Offset
	// Unsure says that it may have the later records too, or may still get them at their old offsets.
	Unsure bool
	// Waits says that it gets them at their old offsets only if none of them is written again.
	Waits bool
	// InPlace says that it has no members and stands before the records, so it gets them at their old offsets. It keeps none from being written.
	InPlace bool
}

// Partition is what is known around the records of one partition.
type Partition struct {
	// Chosen says that the records were held back, and that their owner has chosen to deliver them, whoever has read them.
	Chosen bool
	Table  bool // it is compacted
	Kept   bool // the source keeps these records at their old offsets, and a failback makes it live again
	// Own is Derived or OwnTopic for a changelog or a repartition topic whose application reads its input again, or may do so.
	// A record is derived only from DerivedFromMs on, which is the time of the first input that is read again. Streams gives it that of its input.
	Own           Reason
	DerivedFromMs int64
	Groups        []Group
	// Unseen says that there may be readers without a consumer group.
	Unseen bool
	// Rereading says that a group without transactions reads another topic again.
	Rereading bool
}

// Decide returns the reason for what happens to a record.
func Decide(p Partition, r Record) Reason {
	harm := r.Harm
	if p.Own != Lacking && !r.Transactional && harm != Rewound { // a transaction tells more than the name of its topic
		harm = p.Own
		if r.AtMs < p.DerivedFromMs {
			harm = OwnTopic
		}
	}
	if p.Chosen || harm == Derived {
		return harm
	}
	var has, unsure bool
	for _, g := range p.Groups {
		if g.InPlace {
			continue
		}
		has = has || r.Offset < g.Read
		mayHaveRead := r.Offset >= g.Read && (g.Unsure || r.Offset < g.Maybe)
		unsure = unsure || mayHaveRead
	}
	switch isValue := harm == Lacking && p.Table && r.Keyed; {
	case isValue && has && r.Replaced:
		return Replaced
	case isValue:
		return Lacking
	case p.Kept && !r.Transactional && p.ReadByAll(r.Offset): // the rest of a transaction may be delivered
		return Kept
	case harm != Lacking:
		return harm
	case has:
		return WasRead
	case unsure:
		return MayRepeat
	case p.Unseen:
		return NoGroup
	case p.Rereading && !r.Transactional:
		return Rewritten
	}
	return Lacking
}

// ReadByAll reports whether every reader is known to have the record at an offset.
func (p Partition) ReadByAll(offset kafka.Offset) bool {
	for _, g := range p.Groups {
		if offset >= g.Read {
			return false
		}
	}
	return len(p.Groups) > 0 && !p.Unseen
}

// Readers says who has a record. The lists have the order of Partition.Groups.
type Readers struct {
	Lack    []string `json:"lack,omitempty"`
	Have    []string `json:"have,omitempty"`
	Unsure  []string `json:"unsure,omitempty"`
	InPlace []string `json:"in_place,omitempty"`
	Unseen  bool     `json:"unseen,omitempty"`
}

// ReadersOf returns those of the record at an offset.
func (p Partition) ReadersOf(offset kafka.Offset) Readers {
	r := Readers{Unseen: p.Unseen}
	for _, g := range p.Groups {
		switch {
		case g.InPlace:
			r.InPlace = append(r.InPlace, g.Name)
		case offset < g.Read:
			r.Have = append(r.Have, g.Name)
		case g.Unsure, g.Waits, offset < g.Maybe:
			r.Unsure = append(r.Unsure, g.Name)
		default:
			r.Lack = append(r.Lack, g.Name)
		}
	}
	return r
}

// Unread reports whether some reader may lack the record.
func (r Readers) Unread() bool { return len(r.Lack)+len(r.Unsure) > 0 || r.Unseen || len(r.Have) == 0 }
