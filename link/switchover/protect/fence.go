package protect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// controllerMax outlasts the election of a controller.
const controllerMax = 10 * time.Second

// mayFence finds out whether the credentials can fence anybody, and returns the ACLs of the source if so.
func mayFence(ctx context.Context, a admin) (f switching.Fencing, acls []aclplan.ACL, _ error) {
	acls, err := a.ACLs(ctx)
	denied, _ := a.Denied(ctx) // before Kafka 2.8, it is unknown
	f.NoAuthorizer = kafka.CodeOf(err) == kafka.SecurityDisabled
	f.Denied = kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed || err == nil && slices.Contains(denied, string(source.Alter))
	if f.NoAuthorizer || f.Denied {
		return f, nil, nil
	}
	return f, acls, err
}

func (r *Runner) askFence(ctx context.Context, job Job, a admin) error {
	found, acls, err := mayFence(ctx, a)
	f := &job.Facts.Fencing
	*f = found
	if err == nil { // the failover must ignore the releases from before it
		err = r.Pushes.SeeReleases(ctx, acls)
	}
	if err != nil || f.NoAuthorizer || f.Denied || !job.Patient {
		return err
	}
	reader := cmp.Or(job.Principal, r.Pushes.Principal(ctx, nil))
	index := aclplan.IndexACLs(acls)
	for _, m := range job.mirrors() {
		name := m.Rec.SourceTopic
		own := index.Of(name)
		if _, whyNot := aclplan.Fence(own, name, reader); whyNot != "" {
			f.Refusal = "Topic '" + name + "' cannot be fenced: " + whyNot
		}
		if !slices.ContainsFunc(own, func(one aclplan.ACL) bool { return one.LetsWrite(name) }) {
			f.NoWriters = append(f.NoWriters, m.Topic.Name)
		}
	}
	// Brokers answer questions without their controller, but pass on the dry run of a creation. Even a refusal shows that it is there.
	asking, cancel := context.WithTimeout(ctx, controllerMax)
	defer cancel()
	const probe = "hawser.probe.none"
	refusals, _ := a.TryTopics(asking, map[string]configplan.NewTopic{probe: {Partitions: 1, Replicas: 1}})
	code := kafka.CodeOf(refusals[probe])
	f.NoController = asking.Err() != nil || code == kafka.RequestTimedOut || code == kafka.NotController
	return nil
}

// fence stores fences, or that they are lifted. It does not need the source.
func (r *Runner) fence(ctx context.Context, job Job) error {
	_, err := r.Pushes.Fence(ctx, fence.Command{Lift: job.Verb == switching.LiftFences, Topics: job.Topics, Principal: job.Principal,
		OfFailover: true})
	if o := obstacle.Of(err); o.Code == obstacle.CannotFence || o.Code == obstacle.LacksPermissions {
		job.Facts.Fencing.Refusal = o.Reason
		return nil
	}
	return err
}

func (r *Runner) forgetFences(ctx context.Context, _ Job) (err error) {
	for more := true; more && err == nil; {
		err = r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, f := range img.Fences {
				if f.Link == r.ID && switching.EmptyFence(f) && len(changes) < stored.BatchMax {
					changes = append(changes, meta.DeleteFence(f))
				}
			}
			more = len(changes) > 0
			return changes, ctx.Err()
		})
	}
	return err
}

func (r *Runner) moveUncopied(ctx context.Context, job Job) error {
	var topics []*meta.Topic
	for _, name := range job.Topics {
		topics = append(topics, job.State.Image.TopicByName(name))
	}
	if back := job.State.Record.Return; back != nil && back.FalseAlarm {
		return aside.MoveDeleted(ctx, r.Broker, r.ID, topics)
	}
	return aside.MoveUncopied(ctx, r.Broker, r.ID, job.State.Settings.Prefix, topics)
}
