package carry

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// Blockers says which groups keep a failback from finishing.
type Blockers struct {
	*GroupPlan
	reading, active []string
	Hidden          []string // the principal may not describe them
	Unreadable      bool     // the offsets of some hidden groups are hidden too. Of the others, only some topics are
}

// Problem says why the failback of a topic must wait. It is empty if it need not.
func (b Blockers) Problem(topic string) string {
	switch {
	case len(b.reading) > 0:
		return fmt.Sprintf("Topic '%s' is being read on the source by the groups %s. Stop their consumers there.", topic, brief.Quoted(b.reading))
	case len(b.active) > 0:
		return fmt.Sprintf("The groups %s have members on the source, so their offsets for topic '%s' cannot be committed there. Stop their "+
			"consumers there.", brief.Quoted(b.active), topic)
	}
	return ""
}

// Preview describes the source's groups of all kinds once for several failbacks. Only those that write have blockers.
func (r Groups) Preview(ctx context.Context, img *meta.Image, target source.Target, topics []*Topic) ([]Blockers, error) {
	v, err := r.viewGroups(ctx, img, target, topics, slices.ContainsFunc(topics, func(t *Topic) bool { return t.method().Writes() }))
	if err != nil {
		return nil, err
	}
	found := make([]Blockers, len(topics))
	for i, t := range topics {
		b := &found[i]
		b.GroupPlan = v.plan(t)
		b.moveEdges(t.estimateEdges(b.shareEdges()))
		v.mergeShares(t, b.GroupPlan)
		v.foreseeRepeats(b.GroupPlan)
		if !t.method().Writes() {
			continue
		}
		for name, g := range v.described {
			if slices.Contains(g.Topics, t.Target.Name) {
				b.reading = append(b.reading, name)
			}
			if g.Hidden {
				b.Hidden, b.Unreadable = append(b.Hidden, name), b.Unreadable || g.Denied
			}
		}
		changed := slices.Collect(maps.Keys(b.shares))
		for _, c := range slices.Concat(b.carried, b.kept) {
			changed = append(changed, c.Group)
		}
		for _, group := range distinct(changed) {
			if v.described[group].Active {
				b.active = append(b.active, group)
			}
			if v.described[group].Denied {
				b.Needed = append(b.Needed, Permission{"READ", "GROUP", group})
			}
		}
	}
	return found, nil
}
