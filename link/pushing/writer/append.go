package writer

import (
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// A client cannot choose an offset, so it must use up each one: with a record, a marker or a filler. This file makes sure that each is used once.

const (
	// flightMax is how many batches may wait for their response. Kafka takes the requests of a connection in order, and after one that it refuses,
	// the sequence numbers make it refuse the others.
	flightMax = 64
)

// appender is the state of the appends of one round.
type appender struct {
	sequence int32 // of the next batch
	// knownProducer is false while the target may accept any sequence number. Then only one batch is in flight.
	knownProducer bool
	flight        []kafka.Offset // where the batches without a response must land
	filler        batch.Batch
	sent          sent
	// unjoined is the CPU time that the last batch has saved by keeping its compressed bytes. It is 0 if there was no such choice.
	unjoined time.Duration
	costs    *joinCosts
	// joined is how many batches it has joined since a time, and peers how many partitions work in its waves; 0 if unknown.
	joined, peers int
	joinedSince   time.Time
}

// appendPage sends the records of a page, and passes its holes. It can stop early, when the round's time is over.
func (r *round) appendPage(page compare.Page) error {
	share, err := r.remote.Share()
	if err != nil {
		return err
	}
	from := r.Pushed.Local
	isOver := func() bool { return r.Pushed.Local > from && r.enough() } // each hole, and each old batch, costs a round trip
	for list := page.Batches; len(list) > 0; {
		if isOver() {
			return nil
		}
		runs, n, err := r.nextRuns(list, r.Pushed.Local, share)
		if err != nil {
			return err
		}
		list = list[n:]
		for i, run := range runs {
			if i > 0 && isOver() {
				return nil
			}
			if err := r.passHole(run.BaseOffset()); err != nil || r.Pushed.Local < run.BaseOffset() {
				return err
			}
			if err := r.append(run); err != nil {
				return err
			}
		}
	}
	return r.passHole(page.Next)
}

// append sends a batch for the offset Pushed.Local. Its bytes must be in room, or never be used again.
func (r *round) append(b batch.Batch) error {
	if err := r.mayWrite(); err != nil {
		return err
	}
	old := r.isOld(b) || r.repairs // a late second batch of a repair could follow the first one of another writer
	n := b.Count()
	b.Stamp(r.producer(), r.sequence)
	if plant.On("sequence-unchecked") {
		b.Stamp(kafka.NoProducerID, -1)
	}
	r.remote.Send(b)
	r.sent.bytes += len(b)
	r.flight = append(r.flight, r.Pushed.Target)
	r.Pushed = Position{r.Pushed.Local + kafka.Offset(n), r.Pushed.Target + kafka.Offset(n)}
	r.sequence = batch.AddSequence(r.sequence, n)
	alone := !r.knownProducer || old
	r.knownProducer = !old
	r.producerKeptUntil = r.oldFrom(b)
	if alone {
		return r.drain(0)
	}
	return r.drain(flightMax - 1)
}

// isOld reports whether Kafka may forget the producer after a batch. It goes by the timestamp, and not by the time of the append.
func (r *round) isOld(b batch.Batch) bool {
	return r.leader.Broker.Now().After(r.oldFrom(b))
}

func (r *round) oldFrom(b batch.Batch) time.Time {
	return time.UnixMilli(b.MaxTimestamp()).Add(r.oldAfter)
}

// drain waits until at most keep batches have no response.
func (r *round) drain(keep int) error {
	for len(r.flight) > keep {
		want := r.flight[0]
		r.flight = r.flight[1:] // also after an error, because each response comes only once
		base, err := r.remote.Landed()
		if err != nil {
			return err
		}
		if base != want {
			return errcode.Differs("the batch for offset %d has landed at offset %d, so someone else has written to the topic", want, base)
		}
		r.noteLanded()
	}
	return nil
}

// fill sends one batch of records that only use up offsets below end. They are removed before anybody reads them.
func (r *round) fill(end kafka.Offset, timestamp func() (int64, error)) error {
	share, err := r.remote.Share()
	if err != nil {
		return err
	}
	// Small batches cost Kafka three times as much for each offset. So partitions take turns, instead of sharing the memory evenly.
	full := min(pushplan.FillersAtOnce, max(r.rec.Target.BatchMax/batch.FillerBytes/2, 1))
	n := int(min(end-r.Pushed.Local, kafka.Offset(full)))
	if r.filler == nil || int(r.filler.Count()) != n {
		ms, err := timestamp()
		if err != nil {
			return err
		}
		kind := fillerKind{n, stored.StandsBy(r.rec) && !stored.FillStep(r.rec).Open()}
		if r.filler, err = r.leader.fillers.get(kind, ms, n == full); err != nil {
			return err
		}
		r.remote.Hold(n * batch.FillerBytes) // Kafka's work follows the decompressed size, and a wave must not outlast the round
	}
	if err := r.append(slices.Clone(r.filler)); err != nil {
		return err
	}
	return r.drain(share / (n * batch.FillerBytes))
}

// fillerTime returns the timestamp of the first batch. Kafka searches by time only in the first segment that has a high enough timestamp, also if
// that is below its log start. After later fillers, it would find nothing. After earlier ones, it would forget the producer sooner.
func (r *round) fillerTime(start kafka.Offset) (ms int64, _ error) {
	ms = r.leader.Broker.Now().UnixMilli()
	if start < r.filled.To {
		ms = min(ms, r.filled.Ms-pushplan.RollAge)
	}
	rest := ours(r.ctx, r.log, start, r.log.Offsets().LastStable)
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		if b.MaxTimestamp() >= 0 {
			ms = min(ms, b.MaxTimestamp())
		}
		return false, nil
	})
	return ms, err
}

// skipTo passes the offsets below end, which have no visible record. It can stop early, when the round's time is over.
func (r *round) skipTo(end kafka.Offset) error {
	if r.Pushed.Local >= end {
		return nil
	}
	if r.dense() {
		if r.Pushed == r.Compared {
			r.Compared.Local = end
		}
		r.Pushed.Local = end
		return nil
	}
	// Sequence numbers do not order markers, so nothing else may be in flight.
	if !plant.On("markers-pipelined") {
		if err := r.drain(0); err != nil {
			return err
		}
	}
	for more := true; more && r.Pushed.Local < end; more = !r.enough() {
		if err := r.mark(min(int64(end-r.Pushed.Local), r.remote.MarkersMax()), 0); err != nil {
			return err
		}
	}
	return nil
}

// chooseAttempt comes before markers. It changes their number if earlier ones may still arrive.
func (r *round) chooseAttempt() (err error) {
	if r.markersInDoubt && (r.attempt == 0 || !plant.On("attempt-repeated")) {
		r.attempt, err = r.leader.attemptAfter(r.ctx, r.rec, r.attempt)
	}
	return err
}

// mark uses up at most n offsets with markers.
func (r *round) mark(n int64, idRange int) error {
	if err := r.chooseAttempt(); err != nil {
		return err
	}
	if err := r.mayWrite(); err != nil {
		return err
	}
	at := r.Pushed.Target
	markers := pushplan.Markers(at, r.sequence, n, r.attempt, idRange)
	want := at + kafka.Offset(len(markers))
	// A single marker has an error code of its own. That suffices once the round has seen that markers land, and that no late one is on its way.
	isSingle := len(markers) == 1 && idRange == 0
	isProven := isSingle && r.sent.markerRuns > 0 && !r.markersInDoubt
	r.markersInDoubt, r.Marked = true, true
	r.sent.markerRuns++
	if isProven {
		return r.markOne(markers[0])
	}
	high, refusal, err := r.remote.Mark(markers)
	if err != nil {
		return err
	}
	// One error code stands for all markers, and a later success hides an earlier error. Only the end offset counts.
	fenced := refusal == kafka.InvalidProducerEpoch || refusal == kafka.TransactionCoordinatorFenced
	r.markersInDoubt = !fenced && (refusal != kafka.None || high < want)
	switch {
	case !fenced && refusal != kafka.None:
		return kafka.Errorf(refusal, "the other cluster refuses the transaction markers that use up offset %d", at)
	case fenced && high == at && idRange+1 < pushplan.MarkerRanges:
		// If nothing is in flight, an earlier request has lost a marker, and the one for this offset has taken its place.
		if now, err := r.remote.Bounds(); err != nil || now.End != at {
			return errMoving
		}
		return r.mark(1, idRange+1)
	case refusal == kafka.None && high == at:
		if now, err := r.remote.Bounds(); err != nil || now.End != at {
			return errMoving
		}
		return errcode.Invalid(fmt.Sprintf("the other cluster accepts transaction markers without writing them, so offset %d cannot be used up", at))
	case high != want:
		return errMoving
	}
	r.Pushed = Position{want, want}
	return nil
}

// markOne leaves a refusal to the next round, which asks for the end.
func (r *round) markOne(marker pushplan.Marker) error {
	refusal, err := r.remote.MarkOne(marker)
	if err != nil {
		return err
	}
	if refusal != kafka.None {
		return errMoving
	}
	r.markersInDoubt = false
	r.Pushed = Position{r.Pushed.Target + 1, r.Pushed.Target + 1}
	return nil
}
