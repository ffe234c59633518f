package topics

import (
	"cmp"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// roleChangeState returns the state of a topic with a mirror record. is is false if it has none, or one of a newer version.
func (t *Topics) roleChangeState(id kafka.TopicID) (state mirror.State, is bool) {
	rec := t.env.Metadata.Image().Mirrors[id]
	if rec == nil {
		return mirror.Stopped, false
	}
	state, err := mirror.ParseState(rec.State)
	return state, err == nil
}

// RefuseAppend returns an error if producers may not write to a topic because it has moved on, or a reversal, a restore or a failback has started,
// although its partitions still accept records (rule R5).
func (t *Topics) RefuseAppend(id kafka.TopicID) error {
	img := t.env.Metadata.Image()
	if err := cmp.Or(stored.RefuseMoved(img, id), outage.RefuseReleased(img, id, kafka.NotEnoughReplicas)); err != nil {
		return err
	}
	switch state, is := t.roleChangeState(id); {
	case !is:
		return nil
	case state == mirror.Stopped:
		return stored.RefuseWrite(t.env.Metadata.Image(), id, kafka.NotEnoughReplicas)
	case state == mirror.PendingMirror || state == mirror.HandedOver || state == mirror.PendingSetup || state == mirror.PendingRestore:
		name := id.String()
		if topic := t.env.Metadata.Image().Topics[id]; topic != nil {
			name = topic.Name
		}
		return kafka.Errorf(kafka.InvalidRequest, "Cannot append records to read-only mirror topic '%s'", name)
	}
	return nil
}

// RefuseTransaction returns an error if a partition cannot be added to a transaction (rule R5).
func (t *Topics) RefuseTransaction(tp kafka.TopicPartition) error {
	id, _ := t.IDOf(tp.Topic)
	img := t.env.Metadata.Image()
	const code = kafka.CoordinatorLoadInProgress
	return cmp.Or(stored.RefuseWrite(img, id, code), outage.RefuseReleased(img, id, code), t.RefuseAppend(id))
}

// RefuseCommit returns an error if no offset may be committed for the partition. During a restore, members would commit positions in
// records that are being removed (rule T8). After the hand-over in a reversal, the new source has already read the offsets (rule
// R8). Clients retry after this error code.
func (t *Topics) RefuseCommit(tp kafka.TopicPartition, transactional bool) error {
	id, _ := t.IDOf(tp.Topic)
	switch state, is := t.roleChangeState(id); {
	case !is:
		return nil
	case state == mirror.PendingSetup || state == mirror.PendingRestore:
		return kafka.Errorf(kafka.CoordinatorLoadInProgress, "Topic '%s' is being restored.", tp.Topic)
	case stored.StageOf(t.env.Metadata.Image().FailbackOf(id)).HoldsCommits():
		return kafka.Errorf(kafka.CoordinatorLoadInProgress, "Topic '%s' is returning to its source, which has got its offsets.", tp.Topic)
	case state == mirror.HandedOver:
		return kafka.Errorf(kafka.CoordinatorLoadInProgress, "Topic '%s' is being reversed: the other cluster becomes its source.", tp.Topic)
	case transactional && state != mirror.Stopped && stored.ReturnedEarly(t.env.Metadata.Image(), id):
		return kafka.Errorf(kafka.CoordinatorLoadInProgress, "Topic '%s' has returned to its source, and other topics are still returning.", tp.Topic)
	}
	return nil
}
