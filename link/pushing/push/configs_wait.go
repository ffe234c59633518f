package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

// shownMax is how long the brokers of the target get to show a change of configs, before each topic is looked at alone.
const shownMax = 15 * time.Second

// outwait returns the jobs that can go on although the brokers do not show all changes. The others name what they wait for.
func (r *shaper) outwait(ctx context.Context, target source.Target, jobs []*job) []*job {
	overdue := topicChanges{}
	jobs = where(jobs, func(j *job) bool {
		j.live.awaitedSince = cmp.Or(j.live.awaitedSince, r.broker.Now())
		return r.broker.Now().Sub(j.live.awaitedSince) >= shownMax
	})
	for _, j := range jobs {
		if len(j.live.awaited) > 0 {
			overdue[j.Target.Name] = j.live.awaited
		}
	}
	// While a large link begins, only the changes of its newest topics are missing. After an error, each topic gets its own.
	areAllShown, err := target.Settled(ctx, overdue, nil)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if areAllShown && err == nil {
			j.live.awaited = nil
		}
		for _, name := range slices.Sorted(maps.Keys(j.live.awaited)) {
			if err := r.checkShown(ctx, target, j, name); err != nil {
				return false, err
			}
		}
		j.live.awaited, j.live.awaitedSince = nil, time.Time{}
		return true, nil
	})
}

// checkShown accepts an override that equals the default in place of its removal. A restarted broker can show one of an earlier topic with the same
// name, which the controller does not know, and so does not remove.
func (r *shaper) checkShown(ctx context.Context, target source.Target, j *job, name string) error {
	values, fallback := []*string{j.live.awaited[name]}, r.defaults[name]
	if was, changed := j.Target.Changed[name]; changed && !was.Set {
		fallback = was.Value
	}
	if values[0] == nil && fallback != "" {
		values = append(values, &fallback)
	}
	for _, value := range values {
		if shown, err := target.Settled(ctx, topicChanges{j.Target.Name: {name: value}}, nil); shown || err != nil {
			return err
		}
	}
	return errcode.New(mirror.LagNotZero, fmt.Sprintf("a broker of the other cluster does not show the change of %s. If a tool manages the topic, pause "+
		"that tool. Otherwise, set that config on the topic with kafka-configs.sh, or restart the broker that is behind", name))
}
