package task

import (
	"context"
	"maps"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// aclsFromHere reports which ACLs of the source come from this cluster: copies, fences and the lock of a failback.
func (t *Tasks) aclsFromHere(ctx context.Context) (func(aclplan.ACL) bool, error) {
	locks := stored.Locks(t.broker.Metadata.Image(), t.id)
	if t.Leftovers != nil {
		maps.Copy(locks, t.Leftovers())
	}
	keys, err := t.copiedFromHere(ctx)
	return func(a aclplan.ACL) bool {
		return locks[a] || len(keys) > 0 && keys[stored.MetaACL(a, kafka.TopicID{}).Key()]
	}, err
}

// copiedFromHere asks the source for the keys of the ACLs and quotas that it has copied from this cluster. Apache Kafka has copied none.
func (t *Tasks) copiedFromHere(ctx context.Context) (map[kafka.TopicID]bool, error) {
	body, err := t.link.Call(ctx, protocol.Ask{Key: protocol.DescribeACLs})
	switch {
	case err != nil && errcode.AnswerOf(err) == errcode.NotHawser:
		return nil, nil
	case err != nil:
		return nil, err
	}
	answer, err := protocol.DecodeACLsAnswer(body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	keys := make(map[kafka.TopicID]bool, len(answer.Keys))
	for _, key := range answer.Keys {
		keys[key] = true
	}
	return keys, nil
}

// remaining returns the topics that a pair still mirrors after its failover.
func (t *Tasks) remaining(img *meta.Image) (topics aclplan.Remaining) {
	if !stored.IsPair(img.Links[t.id]) || !stored.HasLeftSource(img, t.id) {
		return topics
	}
	for _, m := range stored.Mirrors(img, t.id) {
		switch {
		case stored.LeftOut(img, m.Rec):
			topics.Left = append(topics.Left, m.Topic.Name)
		case m.State.Steady() && stored.IsLate(img, t.id, m.Topic.Name):
			topics.Late = append(topics.Late, m.Topic.Name)
		default:
			topics.Switched = append(topics.Switched, m.Topic.Name)
		}
	}
	return topics
}

// PendingACLs returns what ACL sync would change if it ran now.
func (t *Tasks) PendingACLs(ctx context.Context) ([]aclplan.ACLChange, error) {
	if !t.link.Settings().ACLs.Enabled {
		return nil, nil
	}
	read, err := t.acls.read(ctx, &aclplan.Listers{}, false) // a run may be using those of the task
	if kafka.CodeOf(err) == kafka.SecurityDisabled {
		return nil, nil
	}
	return read.changes, err
}
