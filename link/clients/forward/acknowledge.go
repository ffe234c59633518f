package forward

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

const (
	// patienceMax is for how long a mirror can lack a record before it counts as far behind.
	patienceMax = 5 * time.Second
	// lookEvery is how often a waiting batch looks whether its mirror is late.
	lookEvery = 100 * time.Millisecond
)

var (
	errLate = kafka.Errorf(kafka.NotEnoughReplicas, "The mirror topic is paused or far behind, and its link has %s=true. Resume it, or wait "+
		"until it has caught up.", settings.KeyForwardStrict)
	errUnmirrored = kafka.Errorf(kafka.RequestTimedOut, "The source has stored the forwarded batch, but the mirror topic does not have it.")
	errNoOffset   = kafka.Errorf(kafka.RequestTimedOut, "The source has not named the offset of the forwarded batch, which %s=true needs.",
		settings.KeyForwardStrict)
)

// mirrorLog is a partition.Partition.
type mirrorLog interface {
	WaitMirrored(ctx context.Context, next kafka.Offset) error
	Entry() meta.Partition
	HeaderAt(at kafka.Offset) (batch.Batch, error)
}

// Wait returns the offsets that the source gave to a batch that is not Local, when its producer may know them (rule W4).
func (b *Batch) Wait(ctx context.Context) (none kmsg.ProduceResponseTopicPartition, _ error) {
	x := b.flight
	if x == nil {
		return none, b.Refused
	}
	select {
	case <-x.ended:
	case <-ctx.Done():
		return none, errUnanswered
	}
	if x.err != nil || !x.awaitsMirror() {
		return x.answer, x.err
	}
	return x.answer, x.awaitMirror(ctx)
}

func (x *flight) awaitsMirror() bool { return x.AcksAll || x.strict }

// next returns the offset after the stored batch.
func (x *flight) next() kafka.Offset {
	return kafka.Offset(x.answer.BaseOffset) + kafka.Offset(x.header.Count())
}

func (x *flight) awaitMirror(ctx context.Context) error {
	f := x.forwarder
	log, here := f.broker.Partitions.Mirror(x.to).(mirrorLog)
	switch {
	case !here:
		return errMoved
	case x.answer.BaseOffset < 0 && x.strict:
		return errNoOffset
	}
	for wait := time.Duration(0); ; wait = lookEvery {
		// This is read first, because the mirror of a promoted topic gets all batches before it stops.
		stopped := x.part.mirrors.Err() != nil || hasStopped(f.broker.Metadata.Image(), x.to.Topic)
		bounded, cancel := context.WithTimeout(x.part.mirrors, wait)
		err := log.WaitMirrored(bounded, x.next())
		failed := bounded.Err() == nil
		cancel()
		switch {
		case err == nil:
			return x.checkMirrored(log)
		case stopped:
			return errMoved
		case failed: // the partition was truncated, has left this broker, or is offline
			return errUnmirrored
		case !x.strict && x.isLate(x.at):
			if x.acknowledgeEarly() == nil {
				f.early.Add(1)
				return nil
			}
		}
		if ctx.Err() != nil || !time.Now().Before(x.Deadline) {
			return errUnmirrored
		}
	}
}

// checkMirrored returns an error if a log has other records at the offsets of the batch: those of producers after a failover, or those
// of another leader of the source after an unclean election.
func (x *flight) checkMirrored(log mirrorLog) error {
	if entry := log.Entry(); entry.Role == meta.RoleOpen && (entry.Stop == nil || entry.Stop.Offset < x.next()) {
		return errMoved
	}
	if !x.strict {
		return nil // not every service with Kafka's protocol keeps the batches of producers
	}
	found, err := log.HeaderAt(kafka.Offset(x.answer.BaseOffset))
	switch {
	case err != nil:
		return err
	case found == nil || found.BaseOffset() >= x.next():
		return nil // retention or compaction has removed it since
	case found.NextOffset() != x.next() || found.ProducerID() != x.header.ProducerID(),
		found.ProducerID() != kafka.NoProducerID && found.BaseSequence() != x.header.BaseSequence():
		return errUnmirrored
	}
	return nil
}

// isLate reports whether the mirror will not soon have a batch that the source has stored at a time.
func (x *flight) isLate(at time.Time) bool {
	f := x.forwarder
	img, status := f.broker.Metadata.Image(), f.link.Status(x.mirror, x.to.Partition)
	rec, link := img.Mirrors[x.to.Topic], img.Links[f.id]
	paused := rec != nil && (rec.Paused || rec.State == mirror.Paused.String()) || link != nil && settings.IsTrue(link.Configs[settings.KeyPaused])
	return apps.Awaited{Paused: paused, Stored: at, Heard: status.LastContact, Behind: status.Behind, Patience: x.patience}.Late()
}

// acknowledgeEarly returns nil if the mirror can still get the batch (rule W2). It counts the batch before it looks, so each failover either
// reports the records or makes their producer send them again.
func (x *flight) acknowledgeEarly() error {
	f := x.forwarder
	if log := f.broker.Partitions.Mirror(x.to); log != nil && x.answer.BaseOffset >= 0 {
		f.link.NoteAcknowledged(x.mirror, x.to.Partition, x.header.Count(), x.next(), log.Offsets().HighWatermark)
	}
	if hasStopped(f.broker.Metadata.Image(), x.to.Topic) || f.broker.Cluster != nil && leaders.CheckAlive(f.broker.Cluster) != nil {
		return errMoved
	}
	return nil
}
