package loss

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/plan"
)

// Removal is an ACL that the source has removed.
type Removal struct {
	plan.ACL
	At time.Time
}

// Together is the longest pause between removals that count as one action.
const Together = 10 * time.Minute

// JudgeRemovals finds the removals that look like accidents. left has the ACLs that the source still has. A failover restores those of severe
// findings. It restores no others, because that would give back access that somebody has revoked (rule L3).
func JudgeRemovals(removed []Removal, left []plan.ACL, hold time.Duration) (list []Finding) {
	removed = slices.SortedFunc(slices.Values(removed), func(a, b Removal) int {
		if !a.At.Equal(b.At) {
			return a.At.Compare(b.At)
		}
		return cmp.Compare(a.String(), b.String())
	})
	allowed := map[string]bool{}
	allows := 0
	for _, a := range left {
		if !a.Denies() {
			allowed[a.Principal] = true
			allows++
		}
	}
	for len(removed) > 0 {
		n := 1
		for n < len(removed) && removed[n].At.Sub(removed[n-1].At) <= Together {
			n++
		}
		if f := judgeAction(removed[:n], allowed, allows); len(f.ACLs) > 0 {
			f.Until = removed[0].At.Add(hold)
			f.ACLs = append(deniesFor(f.ACLs, removed), f.ACLs...)
			list = append(list, f)
		}
		removed = removed[n:]
	}
	return list
}

// judgeAction looks at the ALLOWs that were removed together. It is an accident if most are gone, or a fifth and with them all access of their users.
func judgeAction(removed []Removal, allowed map[string]bool, left int) Finding {
	var all, lockedOut []plan.ACL
	for _, r := range removed {
		if r.Denies() {
			continue
		}
		all = append(all, r.ACL)
		if !allowed[r.Principal] {
			lockedOut = append(lockedOut, r.ACL)
		}
	}
	before := left + len(all)
	switch {
	case len(lockedOut) < 2: // users that keep some access got other ACLs, or lost one on purpose
		return Finding{}
	case most(len(all), before):
		return Finding{Kind: ACLsRemoved, Severe: true, ACLs: all}
	}
	return Finding{Kind: ACLsRemoved, Severe: 5*len(lockedOut) >= before, ACLs: lockedOut}
}

// deniesFor returns the removed DENYs that may have limited some ALLOWs.
func deniesFor(allows []plan.ACL, removed []Removal) (denies []plan.ACL) {
	const everybody = "User:*"
	principals := map[string]bool{}
	for _, a := range allows {
		principals[a.Principal] = true
	}
	for _, r := range removed {
		if r.Denies() && (principals[r.Principal] || principals[everybody] || r.Principal == everybody) {
			denies = append(denies, r.ACL)
		}
	}
	return denies
}
