package stored

import (
	"slices"

	"github.com/hawserio/hawser/meta"
)

// MovedGroups returns the groups that a push has seen commit or progress on its target, sorted. p can be nil.
func MovedGroups(p *meta.Push) (groups []string) {
	if p == nil {
		return nil
	}
	for group, list := range p.Merged().Copied {
		if slices.ContainsFunc(list, func(c meta.CopiedOffset) bool { return c.Moved }) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}
