package stubtest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
)

// The contract test has one broker, and does no damage.
func TestDamageReachesTheClient(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var network bubble.Network
		k, tp := NewKafka(t, network.Listen, 3), at("t", 0)
		client := must(source.Dial(source.Config{Bootstrap: k.Bootstrap(), Dial: network.Dial}))
		defer client.Close()
		same := func(want string, got ...any) {
			t.Helper()
			if fmt.Sprintf("%v", got) != want {
				t.Errorf("got %v, want %s", got, want)
			}
		}
		same("[<nil>]", k.CreateTopic("t", 1, map[string]string{"min.insync.replicas": "3"}))
		p := k.Producer(Admin, "pay")
		must(p.Write(tp, batch.Record{}))
		same("[<nil> <nil> <nil> 1]", k.Commit(Admin, "g", tp, 0), p.Commit("g", tp, 1), p.End(true), k.Committed("g")[tp])

		k.Partition(tp).Lose(1) // both lose their marker
		k.Partition(at(kafka.ConsumerOffsetsTopic, kafka.PartitionFor("g", 2))).Lose(2)
		same("[0 0]", must(client.LastStable(t.Context(), tp)), must(client.GroupOffsets(t.Context(), []string{"g"}, nil))["g"].List[0].Offset)

		k.Broker(1).Down()
		same("[[0] [{2 2}]]", must(client.Conditions(t.Context(), []string{"t"}))["t"].UnderMinISR, must(client.Leaders(t.Context(), "t", true)).List)
		k.Partition(tp).Elect(k.Replace(1).ID())
		same("[1 2]", must(k.Write(Admin, tp, batch.Record{})), must(client.ListOffset(t.Context(), tp, -1)))

		k.Controller(false)
		same("[true]", must(client.LacksController(t.Context(), time.Second)))
	})
}

type complaints struct {
	*testing.T
	count int
}

func (c *complaints) Errorf(string, ...any) { c.count++ }

func TestARequestWithoutAHandlerFailsTheTest(t *testing.T) {
	seen := &complaints{T: t}
	c := connection{Cluster: NewKafka(seen, new(bubble.Network).Listen, 1)}
	if resp := c.answer(&kmsg.JoinGroupRequest{}); resp != nil || seen.count != 1 {
		t.Errorf("the response is %v, with %d errors", resp, seen.count)
	}
}
