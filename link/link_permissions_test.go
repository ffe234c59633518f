package link

import (
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/settings"
)

// A dry run lists the rights that the order needs at the source, also those that only make it better.
func TestDryRunsListMissingRights(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.topic("well", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		r.mirror("l", "well")
		r.status("t", "ACTIVE")
		r.source.Grant(topicACL("DENY", "DESCRIBE_CONFIGS", "t"), topicACL("DENY", "ALL", kafka.ConsumerOffsetsTopic))
		for verb, want := range map[Verb][2][]string{
			Promote:  {{"DESCRIBE_CONFIGS t", "READ __consumer_offsets"}, {"READ __consumer_offsets"}},
			Failover: {nil, nil},
			Pause:    {nil, nil},
		} {
			out, err := r.links.Command(t.Context(), "l", Command{Verb: verb, Topics: []string{"t", "well"}, ValidateOnly: true})
			if err != nil {
				t.Fatal(err)
			}
			for i, one := range out {
				var got []string
				for _, m := range one.Missing {
					if m.Need == "" {
						t.Errorf("%s: %+v does not say what it is for", verb, m)
					}
					got = append(got, m.Operation+" "+m.Topic)
				}
				if !slices.Equal(got, want[i]) {
					t.Errorf("%s of %s: missing %q, want %q", verb, one.Topic, got, want[i])
				}
			}
		}
		if out := r.order("l", Pause, "t"); out[0].Missing != nil {
			t.Errorf("a command that is carried out lists %v", out[0].Missing)
		}
	})
}

// Kafka returns the configs and offsets of a topic without READ.
func TestAutoCreateSkipsTopicsWithoutREAD(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, name := range []string{"denied", "allowed", "unreported"} {
			r.source.topic(name, 1)
		}
		r.source.Grant(topicACL("DENY", "READ", "denied"))
		lie(r.source, math.MaxInt, func(resp *kmsg.MetadataResponse) {
			if len(resp.Topics) == 1 && *resp.Topics[0].Topic == "unreported" {
				resp.Topics[0].AuthorizedOperations = 0
			}
		})
		r.link("l", settings.KeyAutoCreate, "true", settings.KeyTopicFilters, `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.eventually("a run has ended", func() bool { return r.taskState(task.AutoCreateMirror) == task.StateActive })
		if info, _ := r.links.Describe("l"); !slices.Equal(info.Topics, []string{"allowed", "unreported"}) {
			t.Errorf("mirror topics %v, want allowed and unreported", info.Topics)
		}
		if _, err := r.links.CreateMirror(t.Context(), "l", MirrorSpec{SourceTopic: "denied"}); err != nil {
			t.Errorf("by hand: %v", err)
		}
	})
}
