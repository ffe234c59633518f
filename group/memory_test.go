package group

import (
	"context"
	"runtime"
	"testing"
	"weak"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// watchedLog remembers the buffers that it returns, without keeping them in memory.
type watchedLog struct {
	*fakeLog
	buffers []weak.Pointer[byte]
}

func (l *watchedLog) Batches(from kafka.Offset) (batch.Batches, error) {
	bs, err := l.fakeLog.Batches(from)
	l.buffers = append(l.buffers, weak.Make(&bs[0]))
	return bs, err
}

// A partition is read in buffers of 1 MiB. A few bytes of each group must not keep one of them in memory.
func TestLoadedGroupsDoNotKeepTheReadBuffers(t *testing.T) {
	for _, mixed := range []bool{false, true} {
		b := newBroker(t, "t")
		if mixed {
			need(t, "join", (&consumer{b: b, group: "g", id: "m1"}).join(t, "t"), kafka.None)
		}
		b.member(t, "g")
		log := &watchedLog{fakeLog: b.groupLog("g")}
		c := newCoordinator(b.cfg, b.env(), func(context.Context, int32) (coordinator.Log, error) { return log, nil })
		if err := c.Take(t.Context(), kafka.PartitionFor("g", fakePartitions)); err != nil {
			t.Fatal(err)
		}
		runtime.GC()
		for _, buffer := range log.buffers {
			if buffer.Value() != nil {
				t.Errorf("mixed %v: a read buffer is still in memory", mixed)
			}
		}
		c.Close()
	}
}
