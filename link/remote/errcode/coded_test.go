package errcode

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestAMoveBlamesTheClusterThatRestarts(t *testing.T) {
	for err, want := range map[error]mirror.Reason{
		kafka.NotLeaderForPartition:        mirror.TargetUnreachable,
		kafka.CoordinatorLoadInProgress:    mirror.TargetUnreachable,
		kafka.BrokerNotAvailable:           mirror.TargetUnreachable,
		kafka.NotEnoughReplicas:            mirror.TargetUnreachable,
		Local(kafka.BrokerNotAvailable):    mirror.BrokerUnavailable,
		Local(kafka.NotLeaderForPartition): mirror.BrokerUnavailable,
		kafka.TopicAuthorizationFailed:     mirror.Authorization,
		errors.New("unexpected"):           mirror.InternalError,
	} {
		if got := OnTarget(Problem(fmt.Errorf("append: %w", err))); got.Code != string(want) {
			t.Errorf("%v has the code %s, want %s", err, got.Code, want)
		}
	}
}
