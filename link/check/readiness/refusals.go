package readiness

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Refusals is what the source has answered to questions that change nothing. An empty text means that it has not refused.
type Refusals struct {
	ACLs string // why hawser cannot change them
	Undo string // why it cannot store one
	// Topic is why it would not create a deleted topic again.
	Topic string
	// Unbound names a topic that the link's user may write to, although no ACL allows that.
	Unbound string
}

func (f *findings) refusals(there There) {
	r := there.Refusals
	if r.ACLs != "" {
		f.add(Warning, "NO_ACL_CHANGES", "", "stop the producers yourself. Fail over with --no-fence, and fail back with --no-lock",
			"Hawser cannot fence or lock the source, and a repair cannot restore its ACLs: %s.", strings.TrimSuffix(r.ACLs, "."))
	}
	if r.Undo != "" {
		f.add(Warning, "NO_UNDO_TOPIC", "", "allow compacted topics that begin with '"+topicplan.UndoPrefix+"'. Otherwise, release the source with --topics",
			"The source refuses the topic that says how to unlock it: %s. A fence then covers no new topics. If hawser is lost during a failback, "+
				"you must remove its lock and configs by hand.", strings.TrimSuffix(r.Undo, "."))
	}
	if r.Topic != "" {
		f.add(Warning, "REPAIR_CANNOT_CREATE", "", "before a repair, create a deleted topic yourself. The repair then fills it",
			"The source would refuse a topic as a repair creates it: %s.", strings.TrimSuffix(r.Topic, "."))
	}
	if r.Unbound != "" {
		f.add(Warning, "ACLS_MAY_NOT_BIND", "", "if the link's user is a super user, acknowledge this. Otherwise, stop the producers yourself before a switch",
			"The link's user may write to topic '%s', although no ACL allows that. If producers log in the same way, a fence or lock does not stop them.", r.Unbound)
	}
}

// leftOn returns the ACLs of the source that hawser has created, and that nothing will remove by itself.
func (h Here) leftOn(acls []aclplan.ACL, topics []topicplan.SourceTopic) (left []aclplan.ACL) {
	undos := map[string]bool{h.Undo: true}
	for _, t := range topics {
		undos[t.Name] = true
	}
	for _, a := range acls {
		id, rest, _ := strings.Cut(strings.TrimPrefix(a.Resource, topicplan.UndoPrefix), ".")
		orphan := a.OfUndo() && !undos[topicplan.UndoPrefix+id] && (rest == "" || strings.HasPrefix(rest, "sha256-")) && len(h.Stopped) == 0
		if orphan || h.Left[a] {
			left = append(left, a)
		}
	}
	return left
}

func (f *findings) leftovers(here Here, there There) {
	if len(there.Left) == 0 {
		return
	}
	names := map[string]bool{}
	for _, a := range there.Left {
		names[a.Resource] = true
	}
	fix := "if no hawser cluster needs them, remove each one, as in: " + footprint.Typed(footprint.ACLCommand(aclplan.ACLChange{ACL: there.Left[0], Remove: true}), "SOURCE")
	if here.Left[there.Left[0]] {
		fix = "fail their topics back, or run the commands of: " + shellword.Command("hawser link fences", here.Link, "--all")
	}
	f.add(Warning, "SOURCE_LEFTOVER", "", fix, "An earlier fence or lock has left ACLs for %s on the source. ACL sync does not copy them.",
		brief.Quoted(slices.Sorted(maps.Keys(names))))
}
