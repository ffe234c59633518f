package source

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// meteredController charges partitions as Kafka's controller does: it refuses a topic while its credit is negative.
type meteredController struct {
	perSecond, charged int32
	since              time.Time
}

func (c *meteredController) try(_ context.Context, topics map[string]configplan.NewTopic) (map[string]error, error) {
	failed := map[string]error{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		switch t := topics[name]; {
		case name == "forbidden", name == "wide" && t.Partitions < 3:
			failed[name] = kafka.PolicyViolation
		case c.charged > c.perSecond*int32(time.Since(c.since).Seconds()):
			failed[name] = kafka.ThrottlingQuotaExceeded
		default:
			c.charged += t.Partitions
		}
	}
	return failed, nil
}

func TestTrialsOfConfigsSpareTheQuotaOfTheController(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		topics := map[string]configplan.NewTopic{"a": {Partitions: 100}, "b": {Partitions: 100}, "wide": {Partitions: 3}, "forbidden": {Partitions: 2}}
		slow := &meteredController{perSecond: 1, since: time.Now()}
		failed, err := TopicTrial(slow.try).ForConfigs(t.Context(), topics)
		if want := (map[string]error{"forbidden": kafka.PolicyViolation}); err != nil || !maps.Equal(failed, want) || slow.charged != 5 {
			t.Errorf("%v, %v, after a charge of %d partitions", failed, err, slow.charged)
		}
		exhausted := &meteredController{charged: 1, since: time.Now()}
		if failed, err = TopicTrial(exhausted.try).ForConfigs(t.Context(), topics); err != nil || kafka.CodeOf(failed["a"]) != kafka.ThrottlingQuotaExceeded {
			t.Errorf("with a quota that does not recover: %v, %v", failed, err)
		}
	})
}
