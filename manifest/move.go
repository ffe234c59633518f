package manifest

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// A move is two links, and the migration names the other one. So that one is created first, and deleted last.

// Target returns the link that this one names as its target, or "".
func (l Link) Target() string { return strings.TrimSpace(l.Configs[config.TargetLink]) }

func (s LinkState) target() string { return strings.TrimSpace(s.Configs[config.TargetLink].Value) }

// IsTarget reports whether a link names this one as its target.
func (c Cluster) IsTarget(link string) bool {
	return slices.ContainsFunc(sorted(c.Links), func(name string) bool { return c.Links[name].target() == link })
}

// BeginsMove reports whether the step gives a link its target.
func (s Step) BeginsMove() bool {
	return s.Kind == KindLink && slices.ContainsFunc(s.Changes, func(c Change) bool { return c.Name == config.TargetLink && c.To != "" })
}

// EndsMove reports whether the step can take a link's target away.
func (s Step) EndsMove() bool {
	return s.Kind == KindLink && slices.ContainsFunc(s.Changes, func(c Change) bool { return c.Name == config.TargetLink && (c.Reset || c.From != "") })
}

// inTwo returns the entries for which first is true, and then the others.
func inTwo[T any](list []T, first func(T) bool) []T {
	return slices.Concat(slices.DeleteFunc(slices.Clone(list), func(one T) bool { return !first(one) }), slices.DeleteFunc(slices.Clone(list), first))
}

func targetsFirst(links []Link) []Link {
	return inTwo(links, func(l Link) bool { return l.Target() == "" })
}

func movesFirst(links map[string]LinkState) []string {
	return inTwo(sorted(links), func(name string) bool { return links[name].target() != "" })
}

// CheckMoveEnds refuses to end a move whose topics would open on the target while their source is live, and to end a pair. status can be nil.
func CheckMoveEnds(name string, status *api.LinkStatus) error {
	if status != nil && status.Standby != nil {
		return checkPairEnds(name)
	}
	if status == nil || status.Migration == nil || len(status.Migration.Incomplete) == 0 {
		return nil
	}
	return refuse("link %q and its target.link stay, because %d of its topics have not moved to its target. Keep both until you have promoted them, "+
		"or give up with 'hawser link delete %s --with-live-mirrors'", name, status.Migration.Topics-status.Migration.TopicsMoved, shellword.Quote(name))
}
