package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Flink's checkpoint decides a transaction, and the commit follows. So the transaction of a lost commit is owed even if the source has died
// in between, and has aborted it later (rule P8).

// sinks has the epochs of such transactions.
type sinks map[kafka.ProducerID]int16

func (s sinks) wrote(b batch.Batch) bool {
	epoch, is := s[b.ProducerID()]
	return is && epoch == b.ProducerEpoch()
}

// findSinks marks the topics that have records of lost commits. The source may have nothing more of them until it aborts their transactions.
func (r *repairRun) findSinks(ctx context.Context, debts []*debt) error {
	r.sinks = sinks{}
	for _, c := range stored.OwedCommits(r.img, r.link.ID) {
		r.sinks[c.Producer] = c.Epoch
	}
	writers, err := leaders.Writers(ctx, r.Broker, r.names(), slices.Collect(maps.Keys(r.sinks)))
	if err != nil {
		return fmt.Errorf("find the topics of lost commits: %w", err)
	}
	for _, d := range debts {
		d.hasSink = slices.ContainsFunc(writers, func(w leaders.Writer) bool { return w.Topic == d.Topic })
	}
	return nil
}

// settleSinks ends the debt for the commits that were known when the repair began.
func (r *repairRun) settleSinks(ctx context.Context, debts []*debt) error {
	failed := slices.ContainsFunc(debts, func(d *debt) bool { return d.kind == unmirrored && d.Err != nil })
	if len(r.sinks) == 0 || r.ValidateOnly || len(r.cmd.Topics) > 0 || r.sinksWait || failed {
		return nil
	}
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Outages[r.link.ID] == nil {
			return nil, nil
		}
		o := *img.Outages[r.link.ID]
		o.LostCommits = slices.Clone(o.LostCommits)
		for i, c := range o.LostCommits {
			if epoch, is := r.sinks[c.Producer]; is && epoch == c.Epoch {
				o.LostCommits[i].Repaired = true
			}
		}
		return []meta.Change{meta.PutOutage(o)}, nil
	})
}

// sinkLog is a log in which the transactions of lost commits count as committed.
type sinkLog struct {
	log
	plain *reader
	sinks sinks
	owed  map[kafka.Aborted]bool
}

func (r *reader) commitSinks(s sinks) {
	if len(s) > 0 {
		r.log = &sinkLog{r.log, r.patient(), s, map[kafka.Aborted]bool{}}
	}
}

func (l *sinkLog) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	read, aborted, err := l.log.Fetch(from, isolation)
	ofSink := func(a kafka.Aborted) bool {
		_, is := l.sinks[a.Producer]
		return is
	}
	if err != nil || !slices.ContainsFunc(aborted, ofSink) {
		return read, aborted, err
	}
	read = slices.Clone(read) // the search for markers fetches again
	aborted = slices.Clone(aborted)
	for _, a := range aborted {
		if _, known := l.owed[a]; !known && ofSink(a) {
			if err := l.decide(a); err != nil {
				return nil, nil, err
			}
		}
	}
	return read, slices.DeleteFunc(aborted, func(a kafka.Aborted) bool { return l.owed[a] }), nil
}

// decide takes only the last transaction of the epoch, whose abort has raised that. A producer that merely looks like Flink can have aborted
// earlier ones on purpose.
func (l *sinkLog) decide(a kafka.Aborted) error {
	var owed bool
	_, err := l.plain.scan(a.FirstOffset, noEnd, func(b batch.Batch) bool {
		if b.ProducerID() != a.Producer {
			return true
		}
		owed = b.IsControl() && b.ProducerEpoch() > l.sinks[a.Producer]
		return !b.IsControl() && l.sinks.wrote(b)
	})
	if err == nil {
		l.owed[a] = owed
	}
	return err
}
