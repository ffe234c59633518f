//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestBucket_OutageWithFewerAcks has no bucket for producers with acks=1 and acks=0. The first gets no acknowledgment, and the second
// cannot fill the memory.
func TestBucket_OutageWithFewerAcks(t *testing.T) {
	t.Parallel()
	bucket := newFront(t, startS3(t))
	h := StartHawser(t, bucketArgs(startEtcd(t), &bucketServer{URL: bucket.URL})...)
	o := &outage{t: t, h: h}
	one, none := o.withAcks(kgo.LeaderAck()), o.withAcks(kgo.NoAck())
	admin := Client(t, h.Kafka)
	CreateTopic(t, admin, "probe", 1, 1, nil)
	CreateTopic(t, admin, "flood", 1, 1, nil)
	works := func() (bool, error) {
		err := one.send("probe", 1, 1000, 10)
		return err == nil, err
	}
	eventually.Within(t, time.Minute, "a record is acknowledged", works)

	bucket.set(storeFaults["unreachable"])
	if err := one.send("probe", 1, 1000, 10); err == nil {
		t.Error("a record was acknowledged that is not in the bucket")
	}
	none.flood(o.h)
	pending, _ := h.Metric("hawser_store_pending_bytes")
	peak := statusKB(t, h.Pid, "VmHWM:") >> 10
	t.Logf("%.0f bytes wait for the bucket, at most %d MiB of memory", pending, peak)
	if peak > 800 {
		t.Errorf("hawser used %d MiB of memory", peak)
	}
	bucket.set(nil)
	eventually.Within(t, time.Minute, "a record is acknowledged again", works)
}
