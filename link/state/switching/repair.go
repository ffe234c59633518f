package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// repairs names what the live cluster lacks, and where a person must choose.
func (j *judging) repairs() {
	img := j.link.Image
	j.Warnings.about(Unrepaired, names(j.topics, func(t Topic) bool { return j.Protects && len(stored.Unmirrored(img, t.Rec)) > 0 }))
	var disputed []string
	for _, a := range stored.SetAside(img, j.link.Link.ID) {
		if a.Owed(img) && a.Disputed {
			disputed = append(disputed, a.Topic.Name)
		}
	}
	j.Warnings.about(Disputed, disputed)
	j.Warnings = append(j.Warnings, OpenChoices(img, j.link.Link)...)
}

// owesRepair reports whether a repair has work that needs no choice.
func (j *judging) owesRepair() bool {
	img := j.link.Image
	if j.findsMoreSoon() {
		return false
	}
	return j.Warnings.has(Unrepaired) || j.pairAwaitsRepair() || slices.ContainsFunc(stored.SetAside(img, j.link.Link.ID), func(a stored.Aside) bool {
		return a.Owed(img) && !a.Disputed || a.Temporary != nil && (j.Live == api.LiveSource || j.NotAStandby)
	})
}

// lacksRecords reports whether a repair would bring records from the old source.
func (j *judging) lacksRecords() bool {
	return j.count(j.awaitsRepair) > 0 || len(stored.OwedCommits(j.link.Image, j.link.Link.ID)) > 0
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

// awaitsRepair is false after one repair. A producer that has stayed on the source would otherwise keep the failback away forever.
func (j *judging) awaitsRepair(t Topic) bool {
	return j.Seen[t.Name].Stranded > 0 && !stored.Recovered(t.Rec) && !stored.RepairedSinceStop(j.link.Image, t.Rec)
}
