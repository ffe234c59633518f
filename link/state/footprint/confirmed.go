package footprint

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Closers returns the DENYs that the lock of a push needs now.
func Closers(p *meta.Push) []meta.ACL {
	return slices.DeleteFunc(slices.Clone(p.Target.Lock), func(entry meta.ACL) bool {
		a := stored.PlanACL(&entry)
		return !a.Denies() || !isNeeded(p, a)
	})
}

// Gone returns those that the target of a move has had, and has no more (rule F26). Below feature level 8, none is stored as confirmed. Then all
// count if the push has compared records.
func Gone(p *meta.Push, exists map[aclplan.ACL]bool) (gone []aclplan.ACL) {
	m := p.Merged()
	hasCopied := m.Settled || slices.ContainsFunc(p.Parts, func(part meta.PushPart) bool { return part.Target > part.Base })
	allCount := len(m.Confirmed) == 0 && !m.Readable && hasCopied
	for _, entry := range Closers(p) {
		if a := stored.PlanACL(&entry); !exists[a] && (allCount || slices.Contains(m.Confirmed, entry)) {
			gone = append(gone, a)
		}
	}
	return gone
}
