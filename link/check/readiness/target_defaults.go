package readiness

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// MovingTopic is a topic that a move creates on its target.
type MovingTopic struct {
	Name     string
	Original moveplan.OriginalConfigs
	Opened   bool
}

// MovingTopics lists those of a migration, without the ones that have a definition of their own on the target.
func MovingTopics(img *meta.Image, move kafka.TopicID) (list []MovingTopic) {
	target := stored.TargetOf(img, move)
	for _, m := range stored.Mirrors(img, move) {
		p := img.Pushes[meta.PushID(target.ID, m.Topic.ID)]
		if stored.Moves(img, m.Rec, target.ID) && (p == nil || !p.Merged().Declared) {
			list = append(list, MovingTopic{m.Topic.Name, stored.OriginalOf(m.Topic, m.Rec), stored.OnTarget(img, m.Rec)})
		}
	}
	return list
}

func readMoved(ctx context.Context, target Source, topics []MovingTopic) (map[string]pushplan.Target, error) {
	var names []string
	for _, t := range topics {
		if t.Opened {
			names = append(names, t.Name)
		}
	}
	return target.Describe(ctx, names)
}

// targetDefaults finds the defaults that would delete records of a topic, and those that version 0.8 has weakened for one (rule F24).
func (f *findings) targetDefaults(topics []MovingTopic, target There) {
	defaults := moveplan.TopicDefaults(target.Brokers.Configs)
	losing, inherited := map[string][]string{}, map[string]string{}
	for _, t := range topics {
		for _, name := range t.Original.DeletingDefaults(defaults) {
			losing[name], inherited[name] = append(losing[name], t.Name), t.Original.Values[name]
		}
		if weak := strings.Join(t.Original.Weakened(target.Moved[t.Name], defaults), ","); weak != "" {
			const fix = "on the target, run kafka-configs.sh --bootstrap-server %s --alter --topic %s --delete-config %s"
			f.add(Warning, "REPLICATION_WEAKENED", t.Name, fmt.Sprintf(fix, target.Brokers.Addresses[0], t.Name, weak),
				"The copy overrides %s with the source's default, which is less safe than the target's.", weak)
			f.forAll(fmt.Sprintf(fix, target.Brokers.Addresses[0], "TOPIC", weak))
		}
	}
	for name, names := range losing {
		key, _ := config.Topic.Key(name)
		*f = slices.DeleteFunc(*f, func(one Finding) bool { return one.Code == codeConfigDiffers && one.Subject == key.BrokerKey })
		fix := fmt.Sprintf("put %s into the definitions of these topics, if a tool manages them, and acknowledge this. Or set on the target's brokers: %s",
			line(name, inherited[name]), line(key.BrokerKey, inherited[name]))
		f.add(Error, codeConfigDiffers, key.BrokerKey, fix, "The target's default %s deletes records that these topics keep on the source: %s. Hawser "+
			"sets %s on them, but a tool that applies their definitions removes it.", line(name, defaults[name]), brief.Quoted(names), line(name, inherited[name]))
	}
}
