package wayback

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that the source has committed an order together with a new value of the table stock, and has died before either was mirrored. A return
// keeps the order, but replaces the table. The source then has half of that transaction (rule F7).

// Transactions describes the committed transactions that only the source has in one returning topic.
type Transactions struct {
	Topic     string
	Producers []kafka.ProducerID // sorted
	AreKept   bool               // otherwise, the topic is replaced
}

// Tear names two topics that share such transactions, directly or through other topics.
type Tear struct{ Kept, Replaced string }

func (t Tear) String() string {
	return fmt.Sprintf("The source has transactions that the target lacks. Topic '%s' keeps its part of them, but '%s' loses its part, because it is "+
		"replaced.", t.Kept, t.Replaced)
}

// Torn returns the topics of a command that would tear transactions. earlier has the other returns of the move, which can no longer change.
func Torn(topics []Transactions, earlier map[string]*meta.TopicReturn) map[string]Tear {
	isOfCommand := map[string]bool{}
	var all []pushplan.Returning
	for _, t := range topics {
		isOfCommand[t.Topic] = true
		all = append(all, pushplan.Returning{Topic: t.Topic, Producers: t.Producers, Refused: !t.AreKept})
	}
	for _, name := range slices.Sorted(maps.Keys(earlier)) {
		ret := earlier[name]
		hasChangedNothing := ret.Stage == stored.ReturnCanceled && ret.Replacement.IsZero()
		if !isOfCommand[name] && !hasChangedNothing {
			all = append(all, pushplan.Returning{Topic: name, Producers: ret.Producers, Refused: ret.Recreate != nil || !ret.Replacement.IsZero()})
		}
	}
	all = slices.DeleteFunc(all, func(r pushplan.Returning) bool { return len(r.Producers) == 0 })
	torn := map[string]Tear{}
	connected := pushplan.RefuseTogether(all, false)
	for _, kept := range slices.Sorted(maps.Keys(connected)) {
		switch tear := (Tear{Kept: kept, Replaced: connected[kept]}); {
		case isOfCommand[kept]:
			torn[kept] = tear
		case isOfCommand[tear.Replaced]:
			torn[tear.Replaced] = tear
		}
	}
	return torn
}
