package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An emergency can open the old Kafka of a pair before that has got the topic configs that were changed on the other one. The repair sets them on
// the live Kafka. They need its plan, because a shorter retention deletes records (rule B4).

func (r *repairRun) setStrandedConfigs(ctx context.Context) error {
	names := stored.WithStrandedConfigs(r.link)
	if len(names) == 0 || len(r.cmd.Topics) > 0 || stored.StepOf(r.img, r.link.ID).Open() {
		return nil
	}
	live, err := r.admin()
	if err != nil {
		return err
	}
	found, err := live.Describe(ctx, names)
	if err != nil {
		return fmt.Errorf("describe the topics of the live Kafka: %w", err)
	}
	changes := map[string]map[string]*string{}
	for _, name := range names {
		if err := r.cover("configure", name, r.link.Pair.StrandedConfigs[name]); err != nil {
			return err
		}
		if set := r.planConfigs(name, found[name]); len(set) > 0 {
			changes[name] = set
		}
	}
	if r.ValidateOnly {
		return nil
	}
	if err := r.configureLive(ctx, live, changes); err != nil {
		return err
	}
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		return stored.ForgetStrandedConfigs(img.Links[r.link.ID], names), nil
	})
}

// planConfigs leaves out the configs that somebody has changed on the live Kafka meanwhile.
func (r *repairRun) planConfigs(topic string, onLive pushplan.Target) map[string]*string {
	set, stranded := map[string]*string{}, r.link.Pair.StrandedConfigs[topic]
	for _, name := range slices.Sorted(maps.Keys(stranded)) {
		if c := stranded[name]; onLive.Exists && configplan.SameValue(onLive.Configs[name], c.OnLive) {
			set[name] = &c.Wanted
			r.line("Set", "%s=%s on topic %s of the live Kafka, which has %s. It was changed on the standby while that was live", name, c.Wanted,
				topic, c.OnLive)
		} else {
			r.line("Keep", "%s of topic %s as the live Kafka has it, because it has changed there since the emergency", name, topic)
		}
	}
	return set
}

// configureLive only warns of a value that the live Kafka refuses, because no later repair could set it.
func (r *repairRun) configureLive(ctx context.Context, live source.Target, changes map[string]map[string]*string) error {
	if len(changes) == 0 {
		return nil
	}
	return leaders.Change(ctx, r.Broker, func() error {
		failed, err := live.Configure(ctx, changes)
		for _, topic := range slices.Sorted(maps.Keys(failed)) {
			if why := failed[topic]; source.IsRefusal(why) {
				r.warn("The live Kafka refuses the configs of topic %s: %v. Set them yourself.", topic, why)
			} else if why != nil {
				return fmt.Errorf("set the configs of topic '%s' on the live Kafka: %w", topic, why)
			}
		}
		return err
	})
}
