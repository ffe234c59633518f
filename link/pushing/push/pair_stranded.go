package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that B has become live, gets the new topic news, and dies before hawser mirrors it. An emergency opens A again, which lacks that topic. When
// B returns as the standby, this file lists such topics in meta.Pair.Stranded, and a repair creates them on A. Each then is a copy whose records only
// the standby has, so the next repair delivers them, as in any overlap (rule B4).

// strandedEvery is how often the list loses the topics that somebody has deleted or excluded.
const strandedEvery = 10 * time.Second

// findStranded keeps that list. hasReturned says that no push has taken the standby's copies yet, which is the only time at which it grows.
func (r *Runner) findStranded(ctx context.Context, pair *meta.Link, hasReturned bool) error {
	grows := pair.Pair.Overtook && hasReturned && !stored.StepOf(r.broker.Metadata.Image(), pair.ID).Open()
	if !grows && (len(pair.Pair.Stranded) == 0 || r.broker.Now().Sub(r.strandedAt) < strandedEvery) {
		return nil
	}
	r.strandedAt = r.broker.Now()
	found, err := r.uncopied(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(found, func(name string, id kafka.TopicID) bool { return !grows && pair.Pair.Stranded[name] != id })
	if maps.Equal(found, pair.Pair.Stranded) || r.broker.Metadata.RequireUpgraded(ctx) != nil {
		return nil //nolint:nilerr // until the upgrade has ended, the check names those topics
	}
	return r.changePair(ctx, func(p *meta.Pair) { p.Stranded = found })
}

// uncopied returns the IDs of the standby's topics that the link selects, and that are neither copies nor wait for their deletion.
func (r *Runner) uncopied(ctx context.Context) (map[string]kafka.TopicID, error) {
	names, err := r.link.Uncopied(ctx)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, err
	}
	described, err := source.DescribeEach(ctx, target, names)
	waiting, found := stored.WaitingOn(r.broker.Metadata.Image(), r.id), map[string]kafka.TopicID{}
	for name, t := range described {
		if t.Exists && !slices.ContainsFunc(waiting, func(w meta.WaitingTopic) bool { return w.ID == t.ID }) {
			found[name] = t.ID
		}
	}
	return found, err
}

// adoptStranded makes a copy of each such topic that the live Kafka has by now.
func (r *Runner) adoptStranded(ctx context.Context) error {
	img, pair := r.broker.Metadata.Image(), r.pairLink()
	if pair == nil || pair.Pair == nil {
		return nil
	}
	due := slices.DeleteFunc(slices.Collect(maps.Keys(pair.Pair.Stranded)), func(name string) bool {
		m := img.Mirrors[img.TopicIDs[name]]
		return m == nil || m.Link != pair.ID
	})
	if len(due) == 0 {
		return nil
	}
	return r.changePair(ctx, func(p *meta.Pair) {
		p.Copies, p.Stranded = maps.Clone(p.Copies), maps.Clone(p.Stranded)
		for _, name := range due {
			if id, isListed := p.Stranded[name]; isListed {
				p.Copies = with(p.Copies, name, &meta.StandbyCopy{Seam: meta.Seam{TargetID: id}})
				delete(p.Stranded, name)
			}
		}
	})
}
