package push

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
)

// Hawser restarts while the source hangs. The records of that outage arrive after the target has had all others.
func TestRecordsThatArriveAfterARestartAreUndatedUntilTheirTimestampsAreRead(t *testing.T) {
	t.Parallel()
	ends := func(here, there kafka.Offset) map[int32]writer.Progress {
		return map[int32]writer.Progress{0: {Known: true, Stable: here, End: here, Landed: there}}
	}
	began := time.Unix(1000, 0)
	rd := reading{isEarly: true}.next(ends(41, 41), began)
	if rd.lacksUndated() {
		t.Error("a target that has all records lacks undated ones")
	}
	rd.isEarly = false
	rd = rd.next(ends(60, 41), began.Add(time.Second))
	if !rd.lacksUndated() {
		t.Errorf("the records of the outage count as %v old", rd.behind())
	}
	rd.oldestAt = began.Add(-time.Minute)
	if rd.lacksUndated() || *rd.late() != 61*time.Second {
		t.Errorf("with their timestamps, the target is %v behind", rd.late())
	}
}
