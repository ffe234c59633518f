package pushplan

// Stage is the stored state of a push or failback. Its name is stored and shown, so it never changes.
type Stage string

// The stages. StageTable explains them.
const (
	Locking     Stage = "LOCKING"
	Checking    Stage = "CHECKING"
	Saving      Stage = "SAVING"
	Deleting    Stage = "DELETING"
	Preparing   Stage = "PREPARING"
	Copying     Stage = "COPYING"
	Draining    Stage = "DRAINING"
	HandingOver Stage = "HANDING_OVER"
	Opening     Stage = "OPENING"
	Fetching    Stage = "FETCHING"
	Replacing   Stage = "REPLACING"
	Complete    Stage = "COMPLETE"
	Canceling   Stage = "CANCELING"
	Canceled    Stage = "CANCELED"
	PushFailed  Stage = "FAILED"
)

// Event is a reason to store the record of a push or failback.
type Event string

// The events. The documentation shows their texts.
const (
	OnAmended   Event = "" // the stage stays
	OnBegun     Event = "begun"
	OnNoCopy    Event = "begun without a copy"
	OnDone      Event = "done"
	OnRecreate  Event = "recreate"
	OnYielded   Event = "only the source has a writer"
	OnReopened  Event = "switch given up"
	OnPushed    Event = "push done"
	OnPushLost  Event = "topic of a push lost"
	OnFailed    Event = "done after an error"
	OnCanceled  Event = "cancel"
	OnError     Event = "final error"
	OnLost      Event = "topic lost"
	OnAbandoned Event = "failover"
	OnReleased  Event = "release"
	OnDiscarded Event = "discard" // the source was replaced, or this cluster was restored from a backup
)

// Accepts is what the topic of a failback accepts on this cluster.
type Accepts string

// The documentation shows these texts.
const (
	AcceptsAll     Accepts = "records and commits"
	AcceptsCommits Accepts = "commits"
	AcceptsNothing Accepts = "nothing"
)

// StageRow is one stage. An event that Next lacks is refused.
type StageRow struct {
	Stage   Stage
	Work    string
	Accepts Accepts
	Deleted bool // the method Recreate may have deleted the source's topic, and so refuses OnCanceled
	Next    moves
}

type moves = map[Event]Stage

// endable adds the ways out of a stage in which the target is still closed. Later, only a failover ends a failback, because both clusters would
// accept writes.
func endable(next moves) moves {
	for _, e := range []Event{OnCanceled, OnError, OnAbandoned, OnReleased} {
		next[e] = Canceling
	}
	next[OnDiscarded] = Canceled
	return next
}

var stageTable = []StageRow{
	{Next: moves{OnBegun: Locking, OnNoCopy: Preparing}},
	{Locking, "keep other writers out of the target's topic", AcceptsAll, false, endable(moves{OnDone: Checking})},
	{Checking, "compare both logs", AcceptsAll, false, endable(moves{OnDone: Preparing, OnRecreate: Saving, OnYielded: Copying})},
	{Saving, "save the source's own records, and check that it would accept the new topic", AcceptsAll, false,
		endable(moves{OnDone: Deleting, OnLost: Canceling})},
	{Deleting, "delete the source's topic", AcceptsAll, true,
		moves{OnDone: Preparing, OnError: Canceling, OnAbandoned: Canceling, OnReleased: Canceling, OnDiscarded: Canceled}},
	{Preparing, "give the target's topic its partitions, and the configs for the copy", AcceptsAll, true,
		endable(moves{OnDone: Copying, OnYielded: Copying, OnLost: Canceling})},
	{Copying, "copy and compare, until the copy keeps up and a command asks for the end", AcceptsAll, true,
		endable(moves{OnDone: Draining, OnYielded: Copying, OnLost: Canceling})},
	{Draining, "give open transactions 1 s to end, and copy the rest", AcceptsCommits, true,
		endable(moves{OnDone: HandingOver, OnYielded: Draining, OnReopened: Copying, OnLost: Canceling})},
	{HandingOver, "give the target's groups their offsets, states and configs", AcceptsNothing, true,
		endable(moves{OnDone: Opening, OnReopened: Copying, OnLost: Canceling})},
	{Opening, "restore the target's configs, and remove the lock", AcceptsNothing, false,
		moves{OnDone: Fetching, OnPushed: Complete, OnPushLost: Canceling, OnLost: Opening, OnAbandoned: Canceling, OnDiscarded: Canceled}},
	{Fetching, "read the pushed records back", AcceptsNothing, false,
		moves{OnDone: Replacing, OnLost: Fetching, OnAbandoned: Canceling, OnDiscarded: Canceled}},
	{Replacing, "replace hawser's own records with them", AcceptsNothing, false, moves{OnDone: Complete, OnAbandoned: Replacing}},
	{Stage: Complete},
	{Canceling, "restore the target's configs and ACLs", AcceptsAll, false,
		moves{OnDone: Canceled, OnFailed: PushFailed, OnReleased: Canceling, OnDiscarded: Canceled}},
	{Stage: Canceled},
	{Stage: PushFailed},
}

// StageTable returns all stages in their order, for reading only. The first row is that of a push without a record.
func StageTable() []StageRow { return stageTable }

func (s Stage) row() StageRow {
	for i := range stageTable {
		if stageTable[i].Stage == s {
			return stageTable[i]
		}
	}
	return StageRow{}
}

// After returns the stage that follows an event, or "" if the event is refused.
func (s Stage) After(e Event) Stage { return s.row().Next[e] }

// Ended reports whether nothing is left to do or to undo on the target.
func (s Stage) Ended() bool { return s.row().Stage == s && s.row().Next == nil }

// Writes reports whether records are written to the target.
func (s Stage) Writes() bool { return s == Copying || s == Draining }

// ReadOnly reports whether the topic of a failback refuses producers.
func (s Stage) ReadOnly() bool { return s.row().Accepts == AcceptsCommits || s.HoldsCommits() }

// HoldsCommits reports whether the topic of a failback refuses commits, because they would not reach the source any more.
func (s Stage) HoldsCommits() bool { return s.row().Accepts == AcceptsNothing }

// Opened reports whether the target may accept writes already.
func (s Stage) Opened() bool { return s.HoldsCommits() && s.After(OnReopened) == "" }

// CannotCancel says why a push or failback cannot be canceled any more. It is empty if it can.
func CannotCancel(stage Stage, method Method) string {
	switch {
	case stage.Opened():
		return "the other cluster may accept writes already"
	case method == Recreate && stage.row().Deleted:
		return "the source's topic has been deleted"
	}
	return ""
}
