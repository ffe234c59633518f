package source

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Writes is what the request versions of a cluster say about a copy into it.
type Writes struct {
	// NoRecords says why it cannot take a copy, and NoMarkers why none at the same offsets. Each is empty if it can.
	NoRecords, NoMarkers string
	// AlterMarks says that ALTER on the cluster suffices for transaction markers.
	AlterMarks bool
	// TellsPrincipal says that it has the request with which hawser asks for its own principal.
	TellsPrincipal bool
	RoundTrip      time.Duration
}

// Writes only reads.
func (c *Cluster) Writes(ctx context.Context) (Writes, error) {
	const tries = 3 // some may have to open a connection
	var w Writes
	for i := range tries {
		began := time.Now()
		offered, err := c.apiVersions(ctx)
		if err != nil {
			return Writes{}, err
		}
		if took := time.Since(began); i == 0 || took < w.RoundTrip {
			w = writesOf(offered)
			w.RoundTrip = took
		}
	}
	return w, nil
}

func writesOf(offered []kmsg.ApiVersionsResponseApiKey) Writes {
	lacks := func(keys ...kmsg.Key) string {
		for _, key := range keys {
			if _, whyNot := negotiate(offered, key); whyNot != "" {
				return whyNot
			}
		}
		return ""
	}
	const produceOf38 = 11 // the same release of Kafka has changed the permission
	return Writes{
		TellsPrincipal: tellsPrincipal(offered),
		NoRecords:      lacks(kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.DescribeProducers),
		NoMarkers:      lacks(kmsg.WriteTxnMarkers, kmsg.DeleteRecords),
		AlterMarks: slices.ContainsFunc(offered, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == kmsg.Produce.Int16() && k.MaxVersion >= produceOf38
		}),
	}
}
