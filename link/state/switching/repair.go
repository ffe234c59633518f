package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// judgeRepair names what the live cluster lacks. It advises a repair while that cluster accepts writes, and a failover only when the source
// does not. Where a person must choose, it advises nothing.
func (j *judging) judgeRepair() {
	img := j.link.Image
	unrepaired := names(j.topics, func(t Topic) bool { return j.Protects && len(stored.Unmirrored(img, t.Rec)) > 0 })
	j.Warnings.about(Unrepaired, unrepaired)
	owes := len(unrepaired) > 0
	var disputed []string
	for _, a := range stored.SetAside(img, j.link.Link.ID) {
		owes = owes || a.Owed(img) && !a.Disputed || a.Temporary != nil && j.Live == api.LiveSource
		if a.Owed(img) && a.Disputed {
			disputed = append(disputed, a.Topic.Name)
		}
	}
	j.Warnings.about(Disputed, disputed)
	j.Warnings = append(j.Warnings, OpenChoices(img, j.link.Link)...)
	switch j.State {
	case api.SourceDamaged:
		j.Fix = ""
		j.Next = j.afterDamage(owes)
	case api.Protected:
		j.repairFirst(owes)
	case api.NotProtected:
		j.repairFirst(owes && j.sourceAnswers() && (j.Next == "" || j.Next == obstacle.Check) && j.Fix == "")
	case api.FailedOver:
		onSource := j.count(j.awaitsRepair) > 0 || len(stored.OwedCommits(img, j.link.Link.ID)) > 0
		j.repairFirst(j.Live == api.LiveHere && (owes || j.Next == obstacle.Prepare && onSource))
	}
}

// OpenChoices returns a note if a repair has held back records of a link, and nobody has decided about them.
func OpenChoices(img *meta.Image, link *meta.Link) Notes {
	held := Note{Kind: HeldBack, Remedies: []obstacle.Remedy{obstacle.Choose}}
	for _, a := range stored.SetAside(img, link.ID) {
		if n := a.Held(img); n > 0 {
			held.N += n
			held.Names = union(held.Names, []string{a.Name})
			held.Damage.Quarantines = append(held.Damage.Quarantines, a.Topic.Name)
		}
	}
	if held.N == 0 {
		return nil
	}
	return Notes{held}
}

func (j *judging) comparing() bool {
	return j.count(func(t Topic) bool { return t.isHere() && j.Seen[t.Name].Comparing }) > 0
}

func (j *judging) repairFirst(owes bool) {
	if owes {
		j.Next = obstacle.Repair
	}
}

// awaitsRepair is false after one repair. A producer that has stayed on the source would otherwise keep the failback away forever.
func (j *judging) awaitsRepair(t Topic) bool {
	return j.Seen[t.Name].Stranded > 0 && !stored.Recovered(t.Rec) && !stored.RepairedSinceStop(j.link.Image, t.Rec)
}

func (j *judging) afterDamage(owes bool) obstacle.Remedy {
	severe := func(kinds ...loss.Kind) bool {
		return slices.ContainsFunc(j.Damage, func(f loss.Finding) bool { return f.Severe && slices.Contains(kinds, f.Kind) })
	}
	switch {
	case severe(loss.NoLeader, loss.UnderMinISR):
		return obstacle.FailOver
	case severe(loss.NoController): // it accepts writes, but no changes
		return ""
	case !owes && !severe(loss.ACLsRemoved, loss.MassDeletion, loss.RecordsDeleted):
		return ""
	case j.Next == obstacle.ResumeLink:
		return j.Next
	}
	return obstacle.Repair
}
