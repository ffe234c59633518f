package backend

import (
	"errors"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/meta"
)

func TestAnOldCoordinatorLeavesAWayToFailOver(t *testing.T) {
	members := make([]meta.Member, 2)
	members[1].NodeID = 1
	members[1].Level = meta.Level
	for _, call := range []string{statusCall(nil).name, switchCall(nil, plainSwitch).name, protectCall(nil).name, outageReportCall(nil).name} {
		refused, is := errors.AsType[*link.Error](checkCoordinator(members, 0, call, "prod"))
		if !is || refused.Kind != link.BadRequest || !strings.Contains(refused.Hint, "hawser mirror failover") {
			t.Errorf("%s: %v", call, refused)
		}
		if err := checkCoordinator(members, 1, call, "prod"); err != nil {
			t.Errorf("%s on the new broker: %v", call, err)
		}
	}
}
