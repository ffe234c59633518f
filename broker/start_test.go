package broker_test

import (
	"testing"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A crash at the end of a failback leaves a topic that the link deletes at once after the start. That needs parts that are created after the links.
func TestLinksFinishInterruptedWorkAfterASlowStart(t *testing.T) {
	t.Parallel()
	_, b := twoSites(t)
	b.create("t", 1)
	b.create("staged", 1)
	b.kgo.Close()
	b.b.CloseLinks()
	b.must(b.b.Metadata().Update(within(t), func(img *meta.Image) (changes []meta.Change, _ error) {
		for link := range img.Links {
			changes = append(changes, meta.PutPush(&meta.Push{Link: link, Topic: img.TopicIDs["t"], Run: kafka.NewTopicID(), Failback: true,
				Stage: string(pushplan.Complete), Staging: "staged"}))
		}
		return changes, nil
	}))
	stop(t, b.b)

	again, err := broker.Start(t.Context(), broker.Config{Dir: b.dir, Kafka: "127.0.0.1:0", NodeID: 1}.Slowly())
	b.must(err)
	defer stop(t, again)
	eventually.True(t, "the link has deleted its topic", func() bool { return again.Image().TopicByName("staged") == nil })
}
