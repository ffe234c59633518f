package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// blockers says which groups keep a failback from finishing.
type blockers struct {
	*groupPlan
	reading, active, denied, hidden []string
	unreadable                      bool // the offsets of some hidden groups are hidden too. Of the others, only some topics are
}

func (b blockers) problem(topic string) string {
	switch {
	case len(b.reading) > 0:
		return fmt.Sprintf("Topic '%s' is being read on the source by the groups %s. Stop their consumers there.", topic, brief.Quoted(b.reading))
	case len(b.active) > 0:
		return fmt.Sprintf("The groups %s have members on the source, so their offsets for topic '%s' cannot be committed there. Stop their "+
			"consumers there.", brief.Quoted(b.active), topic)
	}
	return ""
}

// findBlockers describes the source's groups of all kinds once for several failbacks. Only those that write have blockers.
func (r *Runner) findBlockers(ctx context.Context, img *meta.Image, target source.Target, jobs []*job) ([]blockers, error) {
	v, err := r.viewGroups(ctx, img, target, jobs, slices.ContainsFunc(jobs, func(j *job) bool { return j.method().Writes() }))
	if err != nil {
		return nil, err
	}
	found := make([]blockers, len(jobs))
	for i, j := range jobs {
		b := &found[i]
		b.groupPlan = v.plan(j)
		b.moveEdges(j.estimateEdges(b.shareEdges()))
		v.mergeShares(j, b.groupPlan)
		v.foreseeRepeats(b.groupPlan)
		if !j.method().Writes() {
			continue
		}
		for name, g := range v.described {
			if slices.Contains(g.Topics, j.Target.Name) {
				b.reading = append(b.reading, name)
			}
			if g.Hidden {
				b.hidden, b.unreadable = append(b.hidden, name), b.unreadable || g.Denied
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
				b.denied = append(b.denied, group)
			}
		}
	}
	return found, nil
}

// groupsInUse means that groups have members on the other cluster, or open transactions on this one.
type groupsInUse struct{ text string }

func (e *groupsInUse) Error() string { return e.text }

// ReasonCode implements errcode.Reasoned.
func (*groupsInUse) ReasonCode() string { return string(mirror.ConsumerGroupInUse) }

// withoutReaders returns the jobs that no group on the other cluster keeps from finishing.
func (r *Runner) withoutReaders(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	guarded := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !j.Failback || !j.method().Writes() })
	if len(guarded) == 0 {
		return jobs, nil
	}
	found, err := r.findBlockers(ctx, r.broker.Metadata.Image(), target, guarded)
	if err != nil {
		return nil, err
	}
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if i := slices.Index(guarded, j); i >= 0 && found[i].problem(j.Target.Name) != "" {
			return false, &groupsInUse{found[i].problem(j.Target.Name)}
		}
		return true, nil
	}), nil
}

// offsetsAreFinal reports whether no open transaction has offsets on the topic of a failback. If it committed after the hand-over, its records
// would reach the source without them (rule F5).
func (r *Runner) offsetsAreFinal(ctx context.Context, j *job) (bool, error) {
	if !j.Failback || j.method() == plan.DiscardWrites {
		return true, nil
	}
	groups, err := leaders.Undecided(ctx, r.broker, j.topic.Name)
	if err != nil || len(groups) == 0 || r.broker.Now().Sub(time.UnixMilli(j.StageMs)) < transactionGrace {
		return len(groups) == 0, err
	}
	return false, &groupsInUse{fmt.Sprintf("Open transactions have offsets of the groups %s for topic '%s'. The failback continues when they "+
		"end or time out.", brief.Quoted(groups), j.topic.Name)}
}
