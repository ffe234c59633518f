//go:build e2e

package e2e

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestAfterAFailoverAGapIsNoLagAndAnyFactorIsAccepted also has the leader and the coordinator on different brokers, when it runs on three.
func TestAfterAFailoverAGapIsNoLagAndAnyFactorIsAccepted(t *testing.T) {
	t.Parallel()
	source, h := StartHawser(t), StartHawser(t)
	there, here := Client(t, source.Kafka), Client(t, h.Kafka)
	CreateTopic(t, there, "orders", 1, 1, nil)
	write(t, there, "orders", 0, 5, "before")
	h.CreateLink("dr", source.Kafka, map[string]string{"failover.offset.gap": "100"})
	h.CreateMirror("dr", "orders")
	values(t, h.Kafka, "orders", kgo.ReadUncommitted(), 5)
	create := func() error {
		rs, err := kadm.NewClient(here).CreateTopic(testContext(t), 1, 5, nil, "new")
		return errors.Join(err, rs.Err)
	}
	if err := create(); !errors.Is(err, kerr.InvalidReplicationFactor) {
		t.Errorf("five replicas on a standby: %v", err)
	}
	h.Command("dr", "failover", "orders")
	h.WaitStatus("dr", "orders", "STOPPED", time.Minute)
	eventually.Within(t, time.Minute, "five replicas are accepted", func() (bool, error) {
		err := create()
		return err == nil, err
	})
	commit(t, here, "billing", "orders", 5)
	if at := committed(t, here, "billing", "orders"); at != 105 {
		t.Errorf("at a quiet gap, the group is at %d", at)
	}
	write(t, here, "orders", 0, 1, "after")
	waitCommitted(t, here, "billing", "orders", 105)
}
