package manifest

import (
	"fmt"
	"regexp"

	"github.com/hawserio/hawser/rest/api"
)

// A side has two values, so an old manifest looks like a new order. The mark of a link changes with each step of a switch, whoever has begun
// that, and never returns. A manifest with the present mark was therefore written after the last switch. See ADR 68.

// OwnConfig reports whether a link config follows the field live, so that it is never exported, imported or pruned.
func OwnConfig(name string) bool { return name == AppliedConfig || name == "live.from.required" }

var markForm = regexp.MustCompile(`^(source|here|target|both)-[0-9]+$`)

func (l Link) checkMark() error {
	if l.LiveFrom != "" && !markForm.MatchString(l.LiveFrom) {
		return refuse("link %q: live_from is %q. Use the value that 'hawser export' writes, such as source-1767225600000", l.Name, l.LiveFrom)
	}
	return nil
}

// planMarked is planLive for an existing link whose standby is hawser.
func planMarked(want Link, have LinkState) ([]Step, error) {
	s := *have.Status
	current := want.LiveFrom != "" && want.LiveFrom == s.LiveFrom
	switch {
	case want.Live == Source && current && copies(s):
		return failbackStep(want), nil
	case want.Live == Source && Moves(s), leaves(s):
		return nil, switching(s)
	case want.Live == Here && (s.Live == api.LiveHere || have.startsLive()):
		if have.FailedOver() || have.appliedHere() {
			return nil, nil
		}
		return liveStep(RecordIt, want, Source, nothingMoves), nil // commands for single topics have moved it
	case want.Live == Source && (have.onSource() || have.bidirectional() && current): // the other hawser takes the topics itself
		if !have.appliedHere() {
			return nil, nil
		}
		return liveStep(RecordIt, want, Here, nothingMoves), nil
	case !current:
		return nil, Outdated(want, s)
	case want.Live == Here:
		return failoverStep(want), nil
	}
	return failbackStep(want), nil
}

// howToStay has the change of a manifest that agrees with each live side.
var howToStay = map[string]string{api.LiveSource: "Set live to source", api.LiveHere: "Set live to here", api.LiveTarget: "Set live to target",
	api.LiveBoth: "Remove live"}

// Outdated says that a manifest lacks the present mark of a link.
func Outdated(want Link, s api.LinkStatus) error {
	why := fmt.Sprintf("live_from is %s, and the link has switched since, or has tried to", want.LiveFrom)
	if want.LiveFrom == "" {
		why = "live_from is missing, so this may be an old file"
	}
	return refuse("link %q is not moved to %s: %s. %s to leave it where it is. To move it now, set live_from to %s", want.Name, want.Live, why,
		howToStay[s.Live], s.LiveFrom)
}

// checkStopMark refuses the failback of a topic unless the manifest was written after its last failover. Otherwise, the entry of an earlier
// failback would undo the next failover.
func checkStopMark(want Mirror, have *MirrorState) error {
	if mark := fmt.Sprintf("%s-%d", Here, have.StateMs); want.LiveFrom != mark {
		return refuse("mirror topic %q is not failed back, because the file may be older than its failover. Set its status to stopped to leave it "+
			"where it is. To fail it back now, set its live_from to %s", want.Topic, mark)
	}
	return nil
}
