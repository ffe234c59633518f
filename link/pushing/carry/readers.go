package carry

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Blockers says which groups keep a failback from finishing.
type Blockers struct {
	*GroupPlan
	reading, active []string
	// Expired has those of both that have gone on here. A source that returns keeps their members until their sessions time out.
	Expired    []string
	Hidden     []string // the principal may not describe them
	Unreadable bool     // the offsets of some hidden groups are hidden too. Of the others, only some topics are
}

// Problem says why the failback of a topic must wait. It is empty if it need not.
func (b Blockers) Problem(topic string) string {
	const expire = " If none runs, wait for their session timeout."
	switch {
	case len(b.reading) > 0:
		return fmt.Sprintf("Topic '%s' is being read on the source by the groups %s. Stop their consumers there."+expire, topic, brief.Quoted(b.reading))
	case len(b.active) > 0:
		return fmt.Sprintf("The groups %s have members on the source, so their offsets for topic '%s' cannot be committed there. Stop their "+
			"consumers there."+expire, brief.Quoted(b.active), topic)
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
				b.Needed = append(b.Needed, Permission{Operation: "READ", ResourceType: "GROUP", Resource: group})
			}
		}
	}
	r.findExpired(ctx, v, topics, found)
	return found, nil
}

// Waits reports whether only expired members are in the way.
func (b Blockers) Waits() bool { return len(b.Expired) > 0 && len(b.Expired) == len(b.groups()) }

func (b Blockers) groups() []string { return distinct(slices.Concat(b.reading, b.active)) }

// findExpired finds the blocking groups of a whole link that have members on this cluster, or have read on here.
func (r Groups) findExpired(ctx context.Context, v groupView, topics []*Topic, found []Blockers) {
	prefix := v.set.Offsets.GroupPrefix
	var names []string
	arrived := map[string]bool{}
	for i, t := range topics {
		for _, group := range found[i].groups() {
			names = append(names, prefix+group)
		}
		stop := stored.AtStop(v.img, v.img.Mirrors[t.Topic])
		for _, c := range v.own[t] {
			arrived[c.Group] = arrived[c.Group] || stop != nil && c.Offset != offsetIn(stop.Groups[c.Group], c.Partition)
		}
	}
	if r.Broker.Streams == nil {
		names = nil
	}
	used, _ := leaders.InUse(ctx, r.Broker, distinct(names)) // without an answer, they block
	for _, name := range used {
		arrived[name] = true
	}
	for i, t := range topics {
		found[i].Expired = slices.DeleteFunc(found[i].groups(), func(group string) bool {
			return !stored.PolicyOf(t.Push).Leads || !arrived[prefix+group] || v.separate(t, prefix+group)
		})
	}
}
