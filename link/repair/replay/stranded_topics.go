package replay

import (
	"context"
	"fmt"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// An emergency can open the old Kafka of a pair before that has got the new topics of the other one. The repair creates them on the live Kafka.
// Hawser then finds their records as an overlap, and the next repair delivers them (rule B4).

func (r *repairRun) createStranded(ctx context.Context) error {
	names := stored.Stranded(r.link)
	if len(names) == 0 || len(r.cmd.Topics) > 0 || stored.StepOf(r.img, r.link.ID).Open() {
		return nil
	}
	standby, err := r.standby()
	if err != nil {
		return err
	}
	found, err := standby.Describe(ctx, names)
	if err != nil {
		return fmt.Errorf("describe the topics that only the standby has: %w", err)
	}
	for _, name := range names {
		if t := found[name]; t.Exists && t.ID == r.link.Pair.Stranded[name] {
			if err := r.createLike(ctx, standby, name, t); err != nil {
				return fmt.Errorf("create topic '%s' on the live Kafka: %w", name, err)
			}
		}
	}
	return nil
}

// createLike gives the live Kafka an empty topic like one of the standby, unless it has one with that name.
func (r *repairRun) createLike(ctx context.Context, standby source.Target, name string, like pushplan.Target) error {
	if err := r.cover("create", name, like.ID); err != nil {
		return err
	}
	live, err := r.admin()
	if err != nil {
		return err
	}
	if found, err := live.Describe(ctx, []string{name}); err != nil || found[name].Exists {
		return err
	}
	topic, left, err := source.FitTopic(ctx, live, name, configplan.NewTopic{Partitions: like.Partitions, Replicas: like.Replicas, Configs: like.Set})
	if err != nil {
		return err
	}
	if err := r.copyDenies(ctx, standby, name); err != nil {
		return err
	}
	r.line("Create", "topic %s on the live Kafka, with %s and its configs. The status then advises another repair for its records", name,
		explain.Count(int(like.Partitions), "partition"))
	r.out.Topics = append(r.out.Topics, name)
	if len(left) > 0 {
		r.warn("The live Kafka cannot give topic %s these settings: %s.", name, strings.Join(left, ", "))
	}
	if r.ValidateOnly {
		return nil
	}
	return leaders.Change(ctx, r.Broker, func() error { return source.CreateTopic(ctx, live, name, topic) })
}

// copyDenies keeps a pattern of the live Kafka from opening such a topic to users whom the standby refuses.
func (r *repairRun) copyDenies(ctx context.Context, standby source.Target, topic string) error {
	onStandby, err := standby.ACLs(ctx)
	if code := kafka.CodeOf(err); code == kafka.SecurityDisabled || code == kafka.ClusterAuthorizationFailed { // the check reports that
		return nil
	} else if err != nil {
		return fmt.Errorf("list the ACLs of the standby: %w", err)
	}
	img := r.Broker.Metadata.Image() // it has each lock that was on the standby when that was read
	spared := stored.Locks(img, stored.TargetOf(r.img, r.link.ID).ID)
	for _, one := range stored.OwnersOf(img, r.link.ID).ACLs { // these follow the live Kafka, or hawser has added them
		if kind := access.Kind(one.Kind); kind != access.Own && kind != access.Original {
			spared[stored.PlanACL(&one.ACL)] = true
		}
	}
	var switched []string
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		switched = append(switched, m.Topic.Name)
	}
	var denies []aclplan.ACL
	for _, a := range onStandby {
		if a.AppliesTo(topic) && a.DeniesNoneOf(switched) && !spared[a] && !a.IsMark() {
			denies = append(denies, a.Only(topic))
		}
	}
	if err := r.coverACLs(denies); err != nil {
		return err
	}
	return r.createACLs(ctx, denies)
}
