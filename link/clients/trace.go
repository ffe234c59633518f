package clients

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/txn"
)

type traceAsked struct {
	Producer kafka.ProducerID
	Epoch    int16
}

type traced struct {
	Trace txn.Trace
	// Read counts the partitions that the broker has read, and All those of the cluster.
	Read, All int
}

// lastWriter is a partition.Partition.
type lastWriter interface {
	LastWrite(kafka.ProducerID) (partition.LastWrite, bool)
}

// TraceCall reads what a producer has written to the partitions of a broker that are or were mirrors.
var TraceCall = leaders.Call[*local.Broker, traceAsked, traced]{Name: "clients.trace",
	Here: func(_ context.Context, b *local.Broker, in traceAsked) (out traced, _ error) {
		img := b.Metadata.Image()
		for id, rec := range img.Mirrors {
			topic := img.Topics[id]
			if topic == nil || kafka.IsInternal(topic.Name) { // the mirror of the source's offsets has transactions that a failover has removed
				continue
			}
			for n := range topic.Partitions {
				out.All++
				if p := b.Partitions.Mirror(kafka.PartitionID{Topic: id, Partition: n}); p != nil {
					out.Read++
					one := traceOf(p, in)
					one.Mirroring = one != txn.Trace{} && stored.NewMirror(rec, topic).State.Live()
					if one.SomeCommitted {
						one.Link = rec.Link
					}
					out.Trace = out.Trace.And(one)
				}
			}
		}
		return out, nil
	}}

func traceOf(p local.MirrorPartition, in traceAsked) txn.Trace {
	log, is := p.(lastWriter)
	if !is || p.Err() != nil {
		return txn.Trace{Unfinished: true}
	}
	if last, known := log.LastWrite(in.Producer); known {
		return txn.TraceOf(in.Epoch, last)
	}
	return txn.Trace{}
}

// Trace returns what all partitions that are or were mirrors show of a producer.
func Trace(ctx context.Context, b *local.Broker, id kafka.ProducerID, epoch int16) (trace txn.Trace, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	shares, err := TraceCall.All(ctx, b, traceAsked{id, epoch})
	read, all := 0, 0
	for _, share := range shares {
		trace, read, all = trace.And(share.Trace), read+share.Read, max(all, share.All)
	}
	if err == nil && read != all {
		err = kafka.Errorf(kafka.LeaderNotAvailable, "Only %d of %d mirror partitions have a leader.", read, all)
	}
	return trace, err
}
