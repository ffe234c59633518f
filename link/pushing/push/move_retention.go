package push

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The stored configs of a mirror topic are old after a start or a pause. The owner may have raised the retention on both clusters since.

// withholdUnconfirmed removes the changes that would let the target of a move remove more, unless the source has those values now.
func (r *shaper) withholdUnconfirmed(ctx context.Context, jobs []*job, found map[string]pushplan.Target, changes map[string]map[string]*string) {
	var topics []*meta.Topic
	jobs = where(jobs, func(j *job) bool { return stored.OfMove(j.Push) })
	for _, j := range jobs {
		j.live.shape.withheld = nil
		for name, value := range changes[j.Target.Name] {
			mirrored, isMirrored := j.topic.Configs[name]
			follows := isMirrored && (value == nil || *value == mirrored)
			if follows && moveplan.RemovesMore(name, found[j.Target.Name].Configs[name], mirrored) && !j.fillStep().Open() {
				j.live.shape.withheld = append(j.live.shape.withheld, name)
			}
		}
		if j.live.shape.withheld != nil {
			topics = append(topics, j.topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	originals := r.link.Originals(ctx, topics)
	for _, j := range jobs {
		isConfirmed := func(name string) bool {
			if m := r.broker.Metadata.Image().Mirrors[j.Topic]; m != nil && slices.Contains(m.Repeated, name) {
				return true // the plan has named it, and the switch has saved what it removes
			}
			now, known := originals[j.Topic].Configs[name]
			return originals[j.Topic].Configs != nil && (!known || !moveplan.RemovesMore(name, now, j.topic.Configs[name]))
		}
		if !slices.ContainsFunc(j.live.shape.withheld, func(name string) bool { return !isConfirmed(name) }) {
			j.live.shape.withheld = nil // otherwise, all wait: a retention without its policy would delete the keys of a table
		}
		for _, name := range j.live.shape.withheld {
			delete(changes[j.Target.Name], name)
		}
	}
}

// spareRecords leaves out the last changes of configs that rest on old knowledge: after a failover, and for a topic that is left to the target.
func (r *shaper) spareRecords(j *job, t pushplan.Target, final map[string]*string) {
	if j.policy().Final && j.Merged().Settled && j.stage() != pushplan.Opening {
		keepRetention(j, t, final)
	}
	m := r.broker.Metadata.Image().Mirrors[j.Topic]
	if m == nil || j.stage() != pushplan.Opening {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(final)) {
		now, mirrored := t.Configs[name], j.topic.Configs[name]
		isOwn := slices.Contains(j.Merged().Temporary[name], now)
		isUnconfirmed := !m.Promoted && !isOwn && slices.Contains(j.live.shape.withheld, name)
		switch left := j.Merged().Left; {
		case left && !isOwn:
			delete(final, name)
		case isUnconfirmed, left && moveplan.RemovesMore(name, now, mirrored):
			delete(final, name)
			j.live.notes = withNew(j.live.notes, []string{fmt.Sprintf("The target keeps %s=%s, because %s would remove more. Set that "+
				"yourself if it is still right.", name, now, mirrored)})
		}
	}
}

// keepRetention is for a standby whose push ends without a failover. Its topic has the retention of the source. The one from before the push can
// be much shorter, because it is old, or because the topic was there before the link.
func keepRetention(j *job, t pushplan.Target, final map[string]*string) {
	maps.DeleteFunc(final, func(name string, _ *string) bool {
		was, isChanged := j.Target.Changed[name]
		return isChanged && moveplan.RemovesMore(name, t.Configs[name], was.Value)
	})
}
