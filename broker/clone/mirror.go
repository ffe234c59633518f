package clone

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/client"
)

const (
	// readFor is how long a read is repeated while the cluster does not answer. Consumers then get an error that they retry.
	readFor   = 10 * time.Second
	readPause = 200 * time.Millisecond
	// copyBytes is the size of the reads that copy open transactions.
	copyBytes = 4 << 20
)

// Mirror is the cluster that has the mirror topics, as a clone uses it.
type Mirror struct {
	Client   *client.Client
	Link, ID string
	// Fail ends the rehearsal, because the clone can no longer show what it was made of.
	Fail func(error)
}

// isFinal reports whether the cluster has refused a request, so that repeating it does not help.
func isFinal(err error) bool {
	var refused *client.Error
	return errors.As(err, &refused) && refused.Status >= http.StatusBadRequest && refused.Status < http.StatusInternalServerError &&
		refused.Status != http.StatusTooManyRequests
}

// Retry repeats a request to the cluster until it is answered, or ctx ends.
func Retry(ctx context.Context, send func() error) error {
	for {
		err := send()
		if err == nil || isFinal(err) {
			return err
		}
		if !backoff.Sleep(ctx, readPause) {
			return err
		}
	}
}

func (m *Mirror) read(ctx context.Context, in rehearsal.Read) (out rehearsal.Records, err error) {
	ctx, cancel := context.WithTimeout(ctx, readFor)
	defer cancel()
	err = Retry(ctx, func() error { return m.Client.ReadForRehearsal(ctx, m.Link, m.ID, in, &out) })
	if out.Changed != "" {
		err = errors.New(out.Changed)
	}
	if out.Changed != "" || isFinal(err) {
		m.Fail(err)
	}
	if err != nil {
		return out, kafka.Errorf(kafka.KafkaStorageError, "The clone cannot read its mirror topic: %v", err)
	}
	return out, nil
}

// KeepAlive renews the rehearsal until ctx ends.
func (m *Mirror) KeepAlive(ctx context.Context, lease time.Duration) {
	const renewals = 6 // in each lease
	for ctx.Err() == nil {
		if !backoff.Sleep(ctx, lease/renewals) {
			return
		}
		bounded, cancel := context.WithTimeout(ctx, lease)
		if err := Retry(bounded, func() error { return m.Client.RenewRehearsal(bounded, m.Link, m.ID) }); err != nil && ctx.Err() == nil {
			m.Fail(err)
		}
		cancel()
	}
}

// CopyOpen copies the records from the first open transaction on into a partition of the clone, which is still a mirror.
func (m *Mirror) CopyOpen(ctx context.Context, of kafka.PartitionID, part rehearsal.Part, into *partition.Partition) error {
	for at := into.Offsets(); at.LogEnd < part.Fork; at = into.Offsets() {
		out, err := m.read(ctx, rehearsal.Read{Partition: of, History: part.History, From: at.LogEnd, Below: part.Fork, MaxBytes: copyBytes})
		if err != nil || len(out.Batches) == 0 { // the rest is a gap
			return err
		}
		if err := into.AppendMirrored(ctx, partition.Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: out.Batches}); err != nil {
			return err
		}
	}
	return nil
}

// Inherited returns the records that a partition of the clone reads from the mirror until ctx ends.
func (m *Mirror) Inherited(ctx context.Context, of kafka.PartitionID, part rehearsal.Part) partition.Inherited {
	return partition.Inherited{Start: part.Start, Base: part.Base, Epochs: part.Epochs,
		Read: func(from kafka.Offset, maxBytes int, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
			out, err := m.read(ctx, rehearsal.Read{Partition: of, History: part.History, From: from, Below: part.Base, MaxBytes: maxBytes,
				Isolation: isolation})
			return out.Batches, out.Aborted, err
		},
		Search: func(ms int64) (commitlog.TimedOffset, error) {
			out, err := m.read(ctx, rehearsal.Read{Partition: of, History: part.History, Below: part.Base, SearchMs: &ms})
			return out.Found, err
		}}
}
