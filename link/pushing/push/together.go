package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Some topics must not return without others.

func returning(topic *meta.Topic, rec *meta.Push) pushplan.Returning {
	return pushplan.Returning{Topic: topic.Name, Producers: rec.Merged().Producers, Drops: stored.MethodOf(rec) == pushplan.Recreate}
}

// returnedBefore lists the topics with unmirrored transactions whose failback has begun since a topic stopped.
func (e *execution) returnedBefore(a *assessment) (list []pushplan.Returning) {
	m := a.img.Mirrors[a.topic.ID]
	if !a.rec.Failback {
		return nil
	}
	for _, rec := range a.img.Pushes {
		if topic := a.img.Topics[rec.Topic]; rec.Link == e.id && len(rec.Merged().Producers) > 0 && stored.Decided(rec) && topic != nil && rec.SinceMs >= m.StateMs {
			list = append(list, returning(topic, rec))
		}
	}
	slices.SortFunc(list, func(a, b pushplan.Returning) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}

// returningLater lists the STOPPED topics of the link that are in no failback, with the producers of their unmirrored transactions.
func (e *execution) returningLater(ctx context.Context, target source.Target, img *meta.Image) (later []pushplan.Returning, _ error) {
	var list []*assessment
	for _, m := range stored.Mirrors(img, e.id) {
		if !m.State.Live() && !stored.Running(img.FailbackOf(m.Topic.ID)) {
			rec := &meta.Push{Link: e.id, Topic: m.Topic.ID, Failback: true, Target: meta.PushTarget{Name: m.Rec.SourceTopic, ID: m.Rec.SourceTopicID}}
			list = append(list, &assessment{rec: rec, topic: m.Topic, asked: pushplan.Recreate, img: img})
		}
	}
	err := e.assessNew(ctx, target, list)
	for _, a := range list {
		if !errcode.IsFinal(a.err) { // a topic that the principal may never read must not block the others
			err = cmp.Or(err, a.err)
		}
		later = append(later, pushplan.Returning{Topic: a.topic.Name, Producers: a.facts.Unmirrored().Producers})
	}
	return later, err
}

// decideTogether refuses the failbacks that must not begin or finish without a refused one.
func (e *execution) decideTogether(img *meta.Image, begun []*assessment, outcomes []Outcome) {
	producers, inputs := map[string][]kafka.ProducerID{}, map[string]bool{}
	for _, a := range begun {
		producers[a.topic.Name], inputs[a.topic.Name] = a.rec.Merge.Producers, a.input
	}
	var list []pushplan.Returning
	for _, out := range outcomes {
		if m := img.Mirrors[img.TopicIDs[out.Topic]]; m != nil && m.Link == e.id && !stored.NewMirror(m, nil).State.Live() {
			list = append(list, pushplan.Returning{Topic: out.Topic, Producers: producers[out.Topic], Refused: out.Code != 0, Input: inputs[out.Topic]})
		}
	}
	movesClients := img.Links[e.id] != nil && settings.ClientsOf(img.Links[e.id].Configs).Moves() && !e.cmd.Prepare
	tied, all := pushplan.RefuseTogether(list, false), pushplan.RefuseTogether(list, movesClients)
	for i := range outcomes {
		switch out := &outcomes[i]; {
		case tied[out.Topic] != "" && len(producers[out.Topic]) == 0:
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' waits for topic '%s', which was refused. Groups have read further on the source, and must go back if "+
				"'%[2]s' loses their transactions. Fail that topic back first, with the option that it needs.", out.Topic, tied[out.Topic]))
		case tied[out.Topic] != "":
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' shares unmirrored transactions with topic '%s', which was refused. Fail both back with the option "+
				"that '%[2]s' needs.", out.Topic, tied[out.Topic]))
		case all[out.Topic] != "":
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' waits for topic '%s', which was refused. Clients move only when all topics have returned, so they "+
				"could not write to it. Prepare the failback of '%[2]s' with the option that it needs, then repeat this command.", out.Topic, all[out.Topic]))
		default:
			continue
		}
		delete(e.changes, &outcomes[i])
	}
}

// decideWhole describes the new failbacks, and refuses those that would keep a part of a transaction whose other parts the source loses (rule F7).
// It reports whether all topics can return.
func (e *execution) decideWhole(begun []*assessment, theirs []*Outcome, outcomes []Outcome) bool {
	var list []pushplan.Returning
	for i, a := range begun {
		if a.err == nil {
			a.summarize(&theirs[i].Found, e.link.Settings().Configs.Include)
		}
		r := returning(a.topic, a.rec)
		r.Refused = r.Drops || theirs[i].Found.NeedsMethod
		list = append(list, r)
	}
	tied := pushplan.RefuseTogether(list, false)
	for i, a := range begun {
		if other := tied[a.topic.Name]; other != "" && !e.cmd.AcceptDifference {
			theirs[i].Found.NeedsMethod = true
			theirs[i].refuse(obstacle.New(obstacle.TearsTransactions, "Topic '%s' shares unmirrored transactions with topic '%s'.", a.topic.Name, other).
				With(obstacle.AcceptDifference, obstacle.Recreate))
		}
	}
	return !slices.ContainsFunc(outcomes, func(out Outcome) bool { return out.Code != 0 })
}
