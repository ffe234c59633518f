package switching

import (
	"testing"

	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestTheRateOfASmallTopicPredictsNoLargeOne(t *testing.T) {
	large := &pushplan.CopyProgress{Bytes: 1e9}
	j := &judging{Facts: &Facts{}}
	j.Target = &moveplan.TargetState{Topics: map[string]moveplan.TargetCopy{
		"small": {Progress: &pushplan.CopyProgress{Bytes: 1e5, Copied: 9e4, Rate: 2000}}, "large": {Progress: large}}}
	topics := []Topic{{Name: "small"}, {Name: "large"}}
	if !j.isBulkUnmeasured(topics) {
		t.Error("the large topic has no rate, but gets a time")
	}
	large.Rate = 1e7
	if j.isBulkUnmeasured(topics) {
		t.Error("both topics have a rate, but get no time")
	}
}
