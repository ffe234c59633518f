package writer

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
)

// failing is a partition whose requests are lost.
type failing struct {
	source.Partition
	asked int
}

func (f *failing) Landed() (kafka.Offset, error) {
	f.asked++
	return kafka.NoOffset, kafka.NetworkException
}

func TestAFailedBatchIsAwaitedOnce(t *testing.T) {
	remote := &failing{}
	r := &round{remote: remote, appender: appender{flight: []kafka.Offset{7}}}
	first := r.drain(0)
	if err := r.drain(0); first == nil || err != nil || remote.asked != 1 {
		t.Errorf("%v, then %v, after %d responses", first, err, remote.asked)
	}
}
