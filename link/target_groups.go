package link

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// remarksShown is how many groups of a topic get their commands in a warning.
const remarksShown = 5

var heardCall = leaders.Call[*runner, []kafka.TopicID, map[kafka.TopicID][]offsetplan.GroupPosition]{Name: "groups.heard",
	Here: func(_ context.Context, r *runner, topics []kafka.TopicID) (map[kafka.TopicID][]offsetplan.GroupPosition, error) {
		return r.tasks.Heard(topics), nil
	}}

// Heard implements push.Link. It asks the coordinator of the migration.
func (l pushingLink) Heard(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID][]offsetplan.GroupPosition, error) {
	ls := l.runner.ls
	move := stored.MoveOver(ls.env.Metadata.Image(), l.runner.id)
	if move == nil {
		return nil, nil
	}
	r := ls.runner(move.ID)
	node, here := ls.coordinator(move.ID)
	if r == nil || !here && node < 0 {
		return nil, nil
	}
	if r.isHidden {
		return r.heardOnTarget(ctx, topics)
	}
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	return heardCall.On(ctx, r, node, topics)
}

// compareGroups adds to some readers what the target has of them, if the link has one.
func (r *runner) compareGroups(ctx context.Context, mirrors []stored.Mirror, readers map[string]promoteplan.Readers) error {
	if target := r.targetRunner(r.ls.env.Metadata.Image()); target != nil {
		return target.pushes.CompareGroups(ctx, mirrors, readers)
	}
	return nil
}

// warnOfTargetGroups names the groups that would not continue on the target where they are on the source.
func (e *execution) warnOfTargetGroups(ctx context.Context, r *runner, list []stored.Mirror, readers map[string]promoteplan.Readers, w readerWarnings) {
	err := r.compareGroups(ctx, list, readers)
	address := e.ls.clusters(e.link).Target.Address
	for topic, found := range readers {
		t := promoteplan.MovingTopic{Link: e.link.Name, Name: topic, Address: address}
		warn := func(code mirror.Reason, remarks []promoteplan.Remark) {
			var others []string
			for i, one := range remarks {
				if i < remarksShown {
					w[topic] = append(w[topic], Coded{string(code), one.String()})
				} else {
					others = append(others, one.Subject)
				}
			}
			w.about(topic, code, others, "The same holds for %s.")
		}
		warn(mirror.GroupAhead, t.Own(found.Target))
		warn(mirror.DiffersFromSource, t.Stale(found.Target))
		warn(mirror.DiffersFromSource, t.Lost(found.Target))
		if err != nil && !found.Target.Compared {
			w.about(topic, mirror.DiffersFromSource, []string{phrase.AboutTarget(err.Error())}, "The groups cannot be compared with those of the target: %s")
		}
	}
}

// aboutOldShares names the share groups that this cluster has, and that the push has last seen on neither Kafka. No sync deletes their states, and
// a topic that opens after a restart gets those of this cluster (rule G8).
func (w readerWarnings) aboutOldShares(ctx context.Context, r *runner, list []stored.Mirror) {
	img := r.ls.env.Metadata.Image()
	target := stored.TargetOf(img, r.id)
	if target == nil {
		return
	}
	states, _ := leaders.SharesOn(ctx, r.ls.broker, list) // a warning must not keep a topic from opening
	byTopic := map[string][]string{}
	for _, group := range slices.Sorted(maps.Keys(states)) {
		for _, s := range states[group] {
			rec := img.Pushes[meta.PushID(target.ID, img.TopicIDs[s.Topic])]
			if rec != nil && len(rec.Merged().Copied[group]) == 0 {
				byTopic[s.Topic] = append(byTopic[s.Topic], group)
			}
		}
	}
	for topic, groups := range byTopic {
		w.about(topic, mirror.DiffersFromSource, slices.Compact(groups), "Hawser has positions of these share groups, and the target may get them: %s. "+
			"If one was deleted in order to start again, delete it on the target when the topic has moved.")
	}
}
