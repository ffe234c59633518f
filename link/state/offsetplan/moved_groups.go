package offsetplan

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// This file decides where a group is on the target of a push (rules G6 and G9). A committed offset is a snapshot without ranges, so groups of all
// kinds have the same rules.

// GroupPosition is where a group is in one partition of a source.
type GroupPosition struct {
	Group     string
	Partition int32 `json:",omitempty"`
	Share     bool  `json:",omitempty"`
	// Commit is the source's own value. For a share group, it counts the finished offsets.
	Commit kafka.Offset
	// State is where the group continues: not below the log start, and before lost records (rule H3).
	State    ranges.Snapshot
	Metadata string `json:",omitempty"`
	// AtStart says that State begins at the log start, so it rises without a commit.
	AtStart bool `json:",omitempty"`
	// Raised and Lowered say that the group's real commit may be below Commit, or above it.
	Raised, Lowered bool `json:",omitempty"`
}

// CopiedOffset is what a push remembers of one partition of a group.
type CopiedOffset struct {
	Partition int32
	// Offset is the source's position at the last decision, as an offset of the target. Finished counts the later offsets that a share group had.
	Offset   kafka.Offset
	Finished int64
	// Replaces is the progress on the target that it overwrites, until that is known to have happened. Otherwise, it is NoOffset.
	Replaces kafka.Offset
	// UnansweredMs is when the last commit was sent that has no answer, and may still arrive.
	UnansweredMs int64
	Share        bool
	// Source is GroupPosition.Commit at the last decision, or nil if that is unknown. Due says that the target does not have all of it yet.
	Source *kafka.Offset
	Due    bool
	// Moved says that the group has committed on the target since. Unordered says that nobody watched, so another commit on the source may be the
	// older one of the two.
	Moved, Unordered bool
	// Own has the ShareEdges of the last position on the target, if the group has moved. It came with Metadata, when the partition of this cluster
	// had so many Truncations. Missed says that the last look has not found it.
	Own         []kafka.Offset
	Metadata    string
	Truncations int64
	Missed      bool
	// Owed says that the position was deleted together with its topic. Without Own, nobody knows it in the new copy.
	Owed bool
	// Dated says that nobody watched the group before that, so it may have read beyond Own. It ends when the group gets another position.
	Dated bool
}

// NeverCopied is for a group that a push meets for the first time. It only goes forward on the target.
func NeverCopied(partition int32) CopiedOffset {
	return CopiedOffset{Partition: partition, Offset: kafka.NoOffset, Replaces: kafka.NoOffset, Unordered: true}
}

// GroupSides is one partition of a group on both clusters.
type GroupSides struct {
	Source *GroupPosition // nil if it has none, or if that is unknown
	// Want is its state with the offsets of the target. Short says that the target lacks records for all of it.
	Want  ranges.Snapshot
	Short bool
	// There is NoShare without a position. HasEpoch says that it has a leader epoch, which a push never commits.
	There    ranges.Snapshot
	Metadata string
	HasEpoch bool
	// PastOldEnd says that There has a leader epoch, and is beyond the end at which the push has continued the target's log.
	PastOldEnd bool
	// Start and End, which is exclusive, limit the records of the target. Truncations is that of the PushPart.
	Start, End  kafka.Offset
	Truncations int64
	// Doubted says that a commit of the push has had no answer. A lower position on the target may then be that one.
	Doubted bool
	// Unwatched says that the last look is long ago. Final says that the topic opens now.
	Unwatched, Final bool
	// SourceLeads says that the target is a standby, and that the group has no members there. Its own position then counts for nothing (rule B7).
	SourceLeads bool
}

func (s GroupSides) isPlaced() bool { return s.There.Start != kafka.NoOffset }

// Progress returns what Offset and Finished add up to.
func (c *CopiedOffset) Progress() kafka.Offset { return c.Offset + kafka.Offset(c.Finished) }

// Observe notes what the group has done on both clusters since the last look.
func (c *CopiedOffset) Observe(s GroupSides) {
	c.observe(s)
	if s.SourceLeads && (c.Moved || c.Owed) {
		c.Moved, c.Unordered, c.Owed, c.Dated, c.Own = false, false, false, false, nil
		c.Due = s.Source != nil
	}
}

func (c *CopiedOffset) observe(s GroupSides) {
	keepsOwn := c.Own != nil && (!s.isPlaced() || c.isAtOwn(s))
	c.Dated = c.Dated && keepsOwn
	hasLeftCopy := !c.Moved && !c.isCopy(s)
	if s.isPlaced() && (c.Owed || hasLeftCopy) {
		c.Moved, c.Owed, c.Unordered = true, false, c.Unordered || s.Unwatched && !c.Owed
	}
	if s.Source == nil {
		return
	}
	changed := c.hasChanged(s)
	committed := s.Want.Progress()
	if s.Source.AtStart { // the target may still have the records that the source has deleted
		committed = min(committed, s.Source.Commit)
	}
	movedUnseen := c.Unordered && c.Moved
	isAhead := movedUnseen && s.There.Progress() > committed
	mayHaveGoneBack := c.Source == nil && s.Want.Progress() < c.Progress()
	isUnclear := changed && isAhead || mayHaveGoneBack
	// At the log start, only its later jobs show that a share group has worked on the source.
	mayHaveWorked := movedUnseen && s.Source.Raised && s.Source.State.Finished() > 0
	if s.Short && (isUnclear || mayHaveWorked) { // until the target has the records
		return
	}
	hasMoreFinished := c.Moved && s.Source.Raised && s.Want.Finished() > c.Finished // retention only lowers that number
	lacksJobs := s.isPlaced() && s.There.From(s.Want.Start).Progress() < s.Want.Progress()
	if lacksJobs && (mayHaveWorked || hasMoreFinished) {
		changed, isAhead = true, false
	}
	if changed && !isAhead || plant.On("pushed-group-rewound") {
		c.Moved, c.Owed, c.Dated, c.Own, c.Due = false, false, false, nil, true
	}
	c.Unordered = false
	switch {
	case !changed && c.Source != nil:
	case s.Source.Lowered, s.Source.Raised && !c.Share:
		c.Source = nil
	default:
		c.Source = new(s.Source.Commit)
	}
}

// isAtOwn reports whether the target has the remembered position, which the log start may have raised.
func (c *CopiedOffset) isAtOwn(s GroupSides) bool {
	return s.There.From(s.Start).Progress() == ShareOfEdges(c.Own).From(s.Start).Progress()
}

// WasOnSource reports whether the push has ever seen a position on the source.
func (c *CopiedOffset) WasOnSource() bool { return c.Offset != kafka.NoOffset || c.Source != nil }

// isCopy reports whether the push may have written the target's position. A share group may have got only some of its ranges.
func (c *CopiedOffset) isCopy(s GroupSides) bool {
	isLast := s.There.Start == c.Offset && s.There.Finished() <= c.Finished
	isLate := s.Doubted && s.There.Start < max(c.Offset, s.Want.Start)
	wasSent := !s.HasEpoch && (isLast || isLate)
	return wasSent || s.There.Progress() == c.Replaces
}

// hasChanged reports whether the group has really committed on the source.
func (c *CopiedOffset) hasChanged(s GroupSides) bool {
	switch now := s.Want.Progress(); {
	case c.Offset == kafka.NoOffset && c.Source == nil:
		return true
	case plant.On("raised-commit-counts"):
		return now != c.Progress()
	case c.Source == nil && c.Owed: // Offset is about another copy
		return false
	case c.Source == nil:
		return now < c.Progress() || now > c.Progress() && !s.Source.AtStart
	case c.Share && s.Source.Raised: // it has no commit apart from its state, which retention takes forward
		return s.Source.State.Progress() < *c.Source && !s.Source.Lowered
	}
	wentOn := s.Source.Commit > *c.Source && !s.Source.Raised
	wentBack := s.Source.Commit < *c.Source && !s.Source.Lowered
	return wentOn || wentBack
}

// Place returns the state that the target must have, unless it keeps its own. It follows Observe. groupMoved says that any partition of the group
// has Moved.
func (c *CopiedOffset) Place(s GroupSides, groupMoved bool) (_ ranges.Snapshot, is bool) {
	if c.Owed {
		if c.Own == nil {
			return NoShare(), false
		}
		own := ShareOfEdges(c.Own).From(s.Start)
		return own.Cut(s.End), own.End() <= s.End || s.Final
	}
	c.remember(s, groupMoved)
	if s.Source == nil {
		return NoShare(), false
	}
	follows := c.follows(s, groupMoved)
	c.settleRaised(s, follows)
	isUndecided := s.Short && c.Source == nil
	if !follows && (!c.Moved || isUndecided) {
		return NoShare(), false
	}
	differs := follows && (!s.There.Equal(s.Want) || c.hasLostEpoch(s))
	awaitsWrite := differs && (c.Due || len(s.Want.Ranges) > 0)
	c.Due = follows && (s.Short || awaitsWrite)
	c.Offset, c.Finished, c.Replaces = s.Want.Start, s.Want.Finished(), kafka.NoOffset
	if differs {
		c.Replaces = s.There.Progress()
	}
	return s.Want, follows
}

// hasLostEpoch reports whether the target's commit was made on records that the target has lost, and that the push writes again. Its leader epoch
// would take a consumer back to that loss. That is true only of the commit that the push has found. A later one shows that the group has moved.
func (c *CopiedOffset) hasLostEpoch(s GroupSides) bool {
	isFirstDecision := c.Offset == kafka.NoOffset
	awaitsReplacement := c.Replaces == s.There.Progress()
	return s.PastOldEnd && (isFirstDecision || awaitsReplacement)
}

// Renews reports whether the target must get the offset that it has already, so that the commit loses its leader epoch. It follows Place.
func (c *CopiedOffset) Renews(s GroupSides) bool {
	return s.PastOldEnd && c.Replaces == s.There.Progress() && s.There.Equal(s.Want)
}

// settleRaised notes the progress of a share group at the log start, if the target gets or has it. Observe takes that for no commit, and
// OnlyOnSource would take it for one after the move.
func (c *CopiedOffset) settleRaised(s GroupSides, follows bool) {
	isSourcesOwn := c.Share && s.Source.Raised && !s.Source.Lowered
	arrives := follows || !s.Short && s.There.Progress() >= s.Want.Progress()
	if isSourcesOwn && arrives && c.Source != nil {
		c.Source = new(max(*c.Source, s.Source.Commit))
	}
}

// follows reports whether the target gets the position of the source.
func (c *CopiedOffset) follows(s GroupSides, groupMoved bool) bool {
	hasAllItTakes := c.Share && s.There.Start == s.Want.Start && c.Progress() == s.Want.Progress()
	switch {
	case c.Moved: // it has started there before its last commit had arrived
		return c.Due && s.isPlaced() && s.There.Progress() < s.Want.Progress()
	case c.Due:
		return true
	case groupMoved, hasAllItTakes && !s.Final:
		return false
	}
	return !s.Short || s.There.Progress() <= s.Want.Progress()
}

// Written notes that the target has accepted what Place has returned.
func (c *CopiedOffset) Written(s GroupSides) {
	c.Due, c.Replaces = c.Due && s.Short, kafka.NoOffset
}

// Refused gives up a copy that would move a group back whose members have refused it. These have moved before their last commit on the source was
// synced, and have read the records since.
func (c *CopiedOffset) Refused() {
	if c.Progress() < c.Replaces {
		c.Replaces = kafka.NoOffset
	}
}

const (
	// ownEdgesMax and ownMetadataMax limit what is remembered of a position. A share group would repeat the jobs of further ranges.
	ownEdgesMax    = 1 + 2*32
	ownMetadataMax = 256
)

// remember keeps the position of a moved group for a new copy of its topic.
func (c *CopiedOffset) remember(s GroupSides, groupMoved bool) {
	switch {
	case !groupMoved, !s.isPlaced() && (c.Missed || c.Own == nil):
		c.Own, c.Metadata, c.Truncations, c.Missed = nil, "", 0, false
	case !s.isPlaced(): // its coordinator may be the first to know that the topic is deleted
		c.Missed = true
	default:
		compared := s.End
		if len(c.Own) > 0 {
			compared = max(compared, c.Own[len(c.Own)-1])
		}
		edges := ShareEdges(s.There.Cut(compared))
		c.Own, c.Metadata, c.Truncations, c.Missed = edges[:min(len(edges), ownEdgesMax)], "", s.Truncations, false
		if len(s.Metadata) <= ownMetadataMax {
			c.Metadata = s.Metadata
		}
	}
}

// LoseTopic notes that the target has a new copy of the topic. sameOffsets says that both copies keep the offsets of the source.
func (c *CopiedOffset) LoseTopic(sameOffsets bool) {
	isDeleted := c.Own == nil && !c.Owed
	c.Replaces, c.Missed = kafka.NoOffset, false
	switch {
	case isDeleted:
	case sameOffsets:
		c.Owed = true
	case c.Moved || c.Owed:
		c.Owed, c.Own = true, nil
	default: // it is still where the source has it
		c.Due, c.Own = true, nil
	}
}

// LoseRecords takes an owed position back to the offset from which the source has other records now. 0 says nothing, because a table is emptied
// for any loss among its compacted records (rule T2).
func (c *CopiedOffset) LoseRecords(from kafka.Offset) {
	switch {
	case c.Own == nil, ShareOfEdges(c.Own).End() <= from:
	case from == 0:
		c.Own = nil
	default:
		c.Own, c.Metadata = ShareEdges(ShareOfEdges(c.Own).Cut(from)), ""
	}
}

// Matters is false if forgetting the partition changes no later decision.
func (c *CopiedOffset) Matters(s GroupSides, groupMoved bool) bool {
	hasPosition := s.Source != nil || s.isPlaced() || c.Own != nil
	staysDeleted := groupMoved && c.WasOnSource()
	return hasPosition || c.Owed || staysDeleted
}

// OnlyOnSource reports whether a group has committed on the source since its topic has moved, and would not continue there on the target (rule
// G10). It needs a Source.
func (c *CopiedOffset) OnlyOnSource(s GroupSides) bool {
	want, there := s.Want.Progress(), s.There.Progress()
	switch {
	case c.Source != nil && !c.Due && s.Source.Commit == *c.Source, there == want:
		return false
	case c.Source != nil && s.Source.Commit < *c.Source:
		return true
	case c.Source == nil && c.Offset != kafka.NoOffset && !c.Due:
		return want > max(there, c.Progress())
	}
	return there < want
}
