package switching

import (
	"strings"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// After a disaster, an empty Kafka with a new cluster ID can get the address of a move's source. A failback only continues what the old source had.
// An empty Kafka needs whole topics, ACLs and quotas, and so an ordinary move from the target.

const replacedSource = "Another cluster has the address of the source, so no failback is possible. If you have rebuilt the source, fill it with " +
	"a new move from the target. "

// The ways to such a move. SourceIsReplaced has the address of the source in Text, and Yes if the link selects all topics.
var (
	SourceIsReplaced = kind("NEEDS_CLUSTER_ID", replacedSource+"That takes the place of this link and of hawser's copies, and the applications keep "+
		"running on the target. Run '{{.Run `delete` `--with-live-mirrors`}}', '{{.DeleteCopies}}', '{{.MoveBack}}'. If the Kafkas need logins, add "+
		"--config FILE for the present target to the last command, and --target-config FILE for the rebuilt Kafka.")
	FailOverBeforeMoveBack = kind("NEEDS_CLUSTER_ID", replacedSource+"These topics are not writable on the target yet: {{.List}}. First run "+
		"'{{.Run `failover`}}'. The status then has the next commands.")
	RepairBeforeMoveBack = kind("NEEDS_CLUSTER_ID", replacedSource+"That deletes hawser's copies, which have records that the target lacks. So first "+
		"follow the other messages of the status, which then has the next commands.")
)

// IsOtherCluster reports whether a link has the problem that another cluster answers at the address of its source.
func IsOtherCluster(p mirror.Problem) bool {
	return p.Code == string(mirror.Misconfiguration) && strings.Contains(p.Text, "belongs to another cluster")
}

// replacedSource must run after troubles. A move that nothing has left yet only waits for its source.
func (j *judging) replacedSource() {
	hasMoved := func(t Topic) bool { return stored.OnTarget(j.link.Image, t.Rec) }
	if !IsOtherCluster(j.Problem) || j.count(hasMoved) == 0 {
		return
	}
	switch waiting := names(j.topics, not(hasMoved)); {
	case len(waiting) > 0:
		j.Warnings.about(FailOverBeforeMoveBack, waiting)
	case j.awaitsDecision() || j.Errors.hasAny([]Kind{RecordsNotPushed, StrandedHere}):
		j.Warnings.say(RepairBeforeMoveBack)
	default:
		set := j.link.Settings
		selectsAll := !set.Manual && j.Unselected == 0 && set.Selects("hawser.probe.none") // a name that only '*' matches
		j.Warnings.add(Note{Kind: SourceIsReplaced, Names: names(j.topics, every), Text: j.Clusters.Source.Address, Yes: selectsAll})
	}
}
