//go:build e2e

package e2e

import (
	"fmt"
	"testing"
)

// librdkafka sends hundreds of requests during one flush interval. They must not queue for one upload after the other.
func TestBucket_RequestsInFlightShareAnUpload(t *testing.T) {
	t.Parallel()
	const interval = 250
	h := StartHawser(t, append(bucketArgs(startEtcd(t), startS3(t)), "--set", fmt.Sprint("hawser.store.flush.interval.ms=", interval))...)
	CreateTopic(t, Client(t, h.Kafka), "wide", 20, 1, nil)
	var produce, commit, offset int
	_, err := fmt.Sscan(python(t, "in_flight.py", h.Kafka, "wide", "20"), &produce, &commit, &offset)
	fatal(t, err)
	t.Logf("median response time: %d ms for records, %d ms for offset commits", produce, commit)
	if max(produce, commit) > 8*interval {
		t.Errorf("requests waited for more than 8 uploads")
	}
	if offset != 1000 {
		t.Errorf("the group is at offset %d, but its last commit was 1000", offset)
	}
}
