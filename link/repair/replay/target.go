package replay

import (
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic that has moved to the target of its link is live there, so that cluster gets the records (rule F23).

// findTarget sets the push that has opened the live topic on a target, if there is one.
func (j *job) findTarget(img *meta.Image) error {
	if j.mirror.Move == nil {
		return nil
	}
	if stored.Underway(img, j.mirror) {
		return errors.New("the topic is not writable on the target yet. Run the command when it is")
	}
	j.moved = stored.MovePush(img, j.mirror)
	if j.moved == nil {
		return errors.New("the topic has moved to a target whose link or push was deleted")
	}
	j.OnTarget = true
	return nil
}

// sinceOnTarget returns where the records begin that applications have written to the target.
func (j *job) sinceOnTarget(partition int32) kafka.Offset {
	return stored.PartOf(j.moved, partition).Target
}

// leftDebts returns the records that a restored cluster has mirrored after their topic had moved. They need no source.
func (l ledger) leftDebts(name string, rec *meta.Mirror) []*debt {
	d := l.newDebt(unmirrored, name, nil, rec.StateMs)
	if d.moved == nil {
		return nil
	}
	d.origin, d.inTopic = rec.Topic, true
	for p := range d.topic.Partitions {
		if rest, is := stored.LeftHere(l.img, d.moved, p); is && rest.From < rest.To {
			from := stored.PartOf(d.moved, p).Local
			l.owe(d, owed{span: span{partition: p, from: from, to: rest.To, mirrored: from, unpushed: true}, cut: from, since: d.sinceOnTarget(p)})
		}
	}
	if len(d.parts) == 0 {
		return nil
	}
	return []*debt{d}
}

// openTarget uses the login of the target's link. Credentials of the command are for the source.
func (p *partitionRun) openTarget() (*reader, error) {
	t := p.job.moved.Target
	cluster, err := p.Admin(p.job.moved.Link, nil)
	if err != nil {
		return nil, err
	}
	part, err := cluster.Partition(p.ctx, kafka.TopicPartition{Topic: t.Name, Partition: p.partition}, t.ID, true)
	if err != nil {
		return nil, fmt.Errorf("the target: %w", err)
	}
	return open(remoteLog{part}, p.late)
}

// readTargets reads the groups and, for a dry run, the limits of the topics that are live on a target.
func (r *repairRun) readTargets(ctx context.Context, debts []*debt) error {
	byLink := map[kafka.TopicID][]*debt{}
	for _, d := range debts {
		if d.Err == nil && d.moved != nil && len(d.parts) > 0 {
			byLink[d.moved.Link] = append(byLink[d.moved.Link], d)
		}
	}
	for link, some := range byLink {
		topics := map[string]bool{}
		var names []string
		for _, d := range some {
			topics[d.Topic], names = true, append(names, d.Topic)
		}
		target, err := r.Admin(link, nil)
		if err != nil {
			return err
		}
		groups, err := readGroupsOf(ctx, target, "the target", topics)
		var found map[string]pushplan.Target
		if err == nil && r.ValidateOnly {
			found, err = target.Describe(ctx, distinct(names))
		}
		if err != nil {
			return err
		}
		for _, d := range some {
			d.targetGroups, d.limits = groups, found[d.Topic].Configs
		}
	}
	return nil
}

// mayHaveReturned reports whether another move can have copied records between the origin and the target, at the same offsets.
func (j *job) mayHaveReturned() bool {
	return j.moved != nil && j.quarantine == nil && stored.MethodOf(j.moved).KeepsOffsets()
}

// lacksOnTarget is false for such a record. Equal records of two producers are no copies of each other.
func (p *partitionRun) lacksOnTarget(b batch.Batch, record batch.Record) (bool, error) {
	if p.moved == nil {
		target, err := p.openTarget()
		if err != nil {
			return false, err
		}
		p.moved = &twin{reader: target.patient()}
	}
	if record.Offset < p.moved.Start {
		return !pushplan.Pushed(b), nil
	}
	has, err := p.moved.has(record)
	return !has || !pushplan.Pushed(b) && !p.moved.pushed, err
}
