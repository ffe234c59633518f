package link

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func (r *runner) newOutages() *outage.Keeper {
	return &outage.Keeper{Broker: r.ls.broker, Link: r.id, Answers: r.sourceAnswers, Resumed: r.tasks.Poke,
		Placed: r.tasks.HasPlaced, Forgotten: r.sourceLacksGroup, Doubts: r.tasks.Doubts, Wakes: make(chan struct{}, 1)}
}

func (r *runner) sourceLacksGroup(group string) bool {
	if !stored.OffsetsLogOf(r.ls.env.Metadata.Image(), r.id).Whole() { // it may have lost the group (rule G8)
		return false
	}
	src, err := r.remote.KnownSource()
	name, synced := strings.CutPrefix(group, r.remote.Settings().Offsets.GroupPrefix)
	return err == nil && synced && src.Unlisted(name)
}

func (r *runner) sourceAnswers(ctx context.Context) bool {
	src, err := r.remote.Source()
	if err == nil {
		_, err = src.Probe(ctx)
	}
	return err == nil
}

// rewindAndRecord is what a stop does before its topics open. Group offsets that the operator takes back to an earlier time are changes of this
// cluster, which a failback carries. So those topics are recorded first.
func (r *runner) rewindAndRecord(ctx context.Context, stopping []stored.Mirror) []stored.Mirror {
	stopping, err := r.tasks.SettleConfigs(ctx, stopping) // before the record, so that a failback does not take them for changes of an operator
	if err != nil {
		r.ls.env.Logger.Warn("cannot store the configs of topics that are about to accept writes. Hawser tries again", "link", r.name, "error", err)
		return nil
	}
	r.outages.Record(ctx, slices.DeleteFunc(slices.Clone(stopping), func(m stored.Mirror) bool {
		return !stored.Rewinding(m.Rec) || m.Rec.Rewind.Consistent && m.Rec.Rewind.AsOfMs == 0
	}))
	stopping = r.rewinder.Finish(ctx, stopping)
	r.outages.Record(ctx, stopping)
	return stopping
}

// ResumeSync lets ACL sync and auto-mirroring follow the source again after a failover. It returns the changes of ACLs that follow.
func (ls *Links) ResumeSync(ctx context.Context, link string, validateOnly bool) ([]aclplan.ACLChange, error) {
	img, rec, err := ls.named(link)
	if err != nil || outage.FollowsSource(img, rec.ID) {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, failure.NotRunning(link)
	}
	asking, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	changes, err := r.tasks.PendingACLs(asking)
	if err != nil {
		return nil, failure.OfSource("compare the ACLs with those of the source", err)
	}
	if validateOnly {
		return changes, nil
	}
	if err := outage.Resume(ctx, ls.env.Metadata, rec.ID); err != nil {
		return nil, failure.OfBroker("store the command", err)
	}
	r.tasks.Poke()
	return changes, nil
}

// Originals implements push.Link.
func (l procedureLink) Originals(ctx context.Context, topics []*meta.Topic) map[kafka.TopicID]pushplan.Target {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	img, byLink := l.runner.ls.env.Metadata.Image(), map[*runner]map[string]*meta.Mirror{}
	for _, topic := range topics {
		if m := img.Mirrors[topic.ID]; m != nil {
			r := l.runner.ls.runner(m.Link)
			if byLink[r] == nil {
				byLink[r] = map[string]*meta.Mirror{}
			}
			byLink[r][m.SourceTopic] = m
		}
	}
	originals := map[kafka.TopicID]pushplan.Target{}
	for r, mirrors := range byLink {
		if r == nil || !r.remote.Reachable() {
			continue
		}
		if cluster, err := r.remote.Source(); err == nil { // here and below, the caller names the topics that are missing
			found, _ := cluster.Describe(ctx, slices.Collect(maps.Keys(mirrors)))
			for name, m := range mirrors {
				if t := found[name]; t.Configs != nil && t.ID == m.SourceTopicID {
					originals[m.Topic] = t
				}
			}
		}
	}
	return originals
}
