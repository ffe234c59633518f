package footprint

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair closes a topic that returns, and lets it take old timestamps (rule H7). It sends and undoes these changes itself, through package fence.

// Repairs returns the temporary changes of the link's repairs, by source topic.
func Repairs(img *meta.Image, link kafka.TopicID) map[string]*meta.Temporary {
	all := map[string]*meta.Temporary{}
	for _, t := range img.Topics {
		a := t.Aside
		ofLink := a != nil && a.Link == link
		if ofLink && a.Temporary != nil && a.Whole != nil {
			all[a.Whole.Mirror.SourceTopic] = a.Temporary
		}
	}
	return all
}

func (l Link) repairThings() (list []Thing) {
	const until = "the repair of the topic ends. If it was interrupted, run it again"
	all := Repairs(l.Image, l.ID)
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		t := all[topic]
		if t.Lock != nil {
			list = append(list, aclThing(Owner{OfLock, topic}, stored.PlanACL(t.Lock), "a topic without ACLs can be open to everybody", until))
		}
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			list = append(list, Thing{Kind: OfConfig, Topic: topic, What: name + "=" + unknownValue, Why: "the repaired records keep their timestamps", Until: until,
				Command: ConfigCommand([]string{"--entity-type", "topics", "--entity-name", topic}, name, t.Configs[name])})
		}
	}
	return list
}
