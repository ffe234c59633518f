package txn

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// mirroredLogs has the last batch of one producer in each mirrored partition.
type mirroredLogs struct {
	last   []partition.LastWrite
	listed bool
	err    error
}

func (m *mirroredLogs) Linked() bool         { return true }
func (m *mirroredLogs) Confirms(string) bool { return m.listed }

func (m *mirroredLogs) Drained(context.Context, kafka.TopicID) bool { return false }

func (m *mirroredLogs) Trace(_ context.Context, _ kafka.ProducerID, epoch int16) (all Trace, _ error) {
	for _, last := range m.last {
		all = all.And(TraceOf(epoch, last))
	}
	return all, m.err
}

// arriving is a producer of another cluster.
var arriving = identity{7, 5}

func linkedWorld(t *testing.T, last ...partition.LastWrite) (*world, *mirroredLogs) {
	w, logs := newWorld(t), &mirroredLogs{last: last}
	w.env.Mirrored, w.env.IDPrefix = logs, 1<<8
	return w, logs
}

func TestRepeatedCommitOfAnotherCluster(t *testing.T) {
	t.Parallel()
	var (
		committed     = partition.LastWrite{Epoch: 6, Committed: true}
		aborted       = partition.LastWrite{Epoch: 6}
		open          = partition.LastWrite{Epoch: 5, Records: true} // or aborted by the failover
		earlier       = partition.LastWrite{Epoch: 5, Committed: true}
		oldCommitted  = partition.LastWrite{Epoch: 5, Records: true, Committed: true}
		nextBegun     = partition.LastWrite{Epoch: 6, Records: true}
		nextCommitted = partition.LastWrite{Epoch: 7, Committed: true}
	)
	for name, c := range map[string]struct {
		last   []partition.LastWrite
		listed bool
		want   kafka.ErrorCode
	}{
		"committed everywhere":               {[]partition.LastWrite{committed, committed, earlier}, false, kafka.None},
		"one marker was not mirrored":        {[]partition.LastWrite{committed, open}, true, kafka.UnknownProducerID},
		"aborted on the source":              {[]partition.LastWrite{aborted}, true, kafka.UnknownProducerID},
		"only the one before is mirrored":    {[]partition.LastWrite{earlier}, true, kafka.UnknownProducerID},
		"nothing is mirrored":                {nil, true, kafka.UnknownProducerID},
		"before KIP-890":                     {[]partition.LastWrite{oldCommitted}, false, kafka.UnknownProducerID},
		"before KIP-890, listed":             {[]partition.LastWrite{oldCommitted}, true, kafka.None},
		"before KIP-890, listed and aborted": {[]partition.LastWrite{oldCommitted, open}, true, kafka.UnknownProducerID},
		"a later epoch has records":          {[]partition.LastWrite{committed, nextBegun}, true, kafka.ProducerFenced},
		"a later epoch has ended":            {[]partition.LastWrite{committed, nextCommitted}, true, kafka.ProducerFenced},
	} {
		w, logs := linkedWorld(t, c.last...)
		logs.listed = c.listed
		for _, version := range []int16{3, 5} {
			_, code := w.endTo(t.Context(), "id", arriving, true, version)
			want(t, name, code, c.want)
		}
	}
}

func TestArrivingProducerAbortsAndContinues(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{3, 5} {
		w, logs := linkedWorld(t, partition.LastWrite{Epoch: 5, Records: true})
		ctx := t.Context()
		want(t, "add", w.addTo(ctx, "id", arriving, tp("a", 0)), kafka.UnknownProducerID)
		want(t, "write", kafka.CodeOf(w.Confirm(ctx, "id", tp("a", 0), arriving.producer, arriving.epoch, EnlistImplicit)), kafka.InvalidTxnState)
		takeOver := func() (identity, kafka.ErrorCode) {
			who, code := w.endTo(ctx, "id", arriving, false, version)
			if version >= 5 || code != kafka.None {
				return who, code
			}
			return w.initFrom(ctx, "id", arriving)
		}
		logs.err = errors.New("a partition is moving")
		_, code := takeOver()
		want(t, "without the logs", code, kafka.CoordinatorLoadInProgress)
		logs.err = nil
		who, code := takeOver()
		want(t, "abort", code, kafka.None)
		if again, code := takeOver(); again != who || code != kafka.None || who.producer == arriving.producer {
			t.Errorf("it continues as %v, and after a lost response as %v (%v)", who, again, code)
		}
		want(t, "the next transaction", w.addTo(ctx, "id", who, tp("a", 0)), kafka.None)
		_, code = takeOver()
		want(t, "the old identity, after the new one was used", code, kafka.ProducerFenced)
	}
}

func TestZombiesOfAnotherClusterStayFenced(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	w, _ := linkedWorld(t, partition.LastWrite{Epoch: 6, Records: true})
	_, code := w.initFrom(ctx, "id", arriving)
	want(t, "its successor has written to the source", code, kafka.ProducerFenced)

	w, _ = linkedWorld(t, partition.LastWrite{Epoch: 5, Records: true, AtMs: time.Now().Add(-time.Minute).UnixMilli()})
	successor := w.mustInit(t, "id")
	for _, version := range []int16{3, 5} {
		_, code = w.endTo(ctx, "id", arriving, false, version)
		want(t, "its successor has started here", code, kafka.ProducerFenced)
	}
	want(t, "that successor", w.addTo(ctx, "id", successor, tp("a", 0)), kafka.None)

	// The logs do not show a successor that has not written yet. It fences the zombie when it arrives.
	w, _ = linkedWorld(t)
	zombie, code := w.initFrom(ctx, "id", arriving)
	want(t, "the zombie", code, kafka.None)
	_, code = w.initFrom(ctx, "id", identity{arriving.producer, arriving.epoch + 1})
	want(t, "the later epoch", code, kafka.None)
	want(t, "the zombie's transaction", w.addTo(ctx, "id", zombie, tp("a", 0)), kafka.ProducerFenced)
	_, code = w.initFrom(ctx, "id", arriving)
	want(t, "the zombie again", code, kafka.ProducerFenced)
}

func TestProducerReturnsFromAnotherCluster(t *testing.T) {
	t.Parallel()
	w, _ := linkedWorld(t, partition.LastWrite{Epoch: 5, Committed: true, AtMs: time.Now().Add(time.Hour).UnixMilli()})
	before := w.mustInit(t, "id")
	who, code := w.endTo(t.Context(), "id", arriving, false, 5)
	want(t, "abort", code, kafka.None)
	want(t, "the next transaction", w.addTo(t.Context(), "id", who, tp("a", 0)), kafka.None)
	want(t, "its identity before it left", w.addTo(t.Context(), "id", before, tp("a", 0)), kafka.ProducerFenced)
}
