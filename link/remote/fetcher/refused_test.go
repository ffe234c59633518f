package fetcher_test

import (
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// TestLeaderThatKeepsRefusingShowsAFault uses metadata that still names this leader, as when its disk has failed or it has lost its controller.
func TestLeaderThatKeepsRefusingShowsAFault(t *testing.T) {
	for _, code := range []kafka.ErrorCode{kafka.NotLeaderForPartition, kafka.KafkaStorageError, kafka.UnknownTopicID} {
		t.Run(code.String(), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				b.stub.Create("t", topicID, 1)
				p := b.stub.Partition(zero)
				p.Produce(1, "v")
				target := b.mirror(topicID, zero)[0]
				b.reach(target, 1)
				p.Deny(code)
				p.Produce(1, "v")
				fault, at := b.await(fetcher.Failed, 0)
				if fault.Fault != fetchplan.SourceUnreachable || kafka.CodeOf(fault.Err) != code {
					t.Errorf("fault is %v", fault)
				}
				p.Deny(0)
				b.await(fetcher.Healed, at)
				b.reach(target, 2)
			})
		})
	}
}
