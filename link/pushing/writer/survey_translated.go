package writer

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// What is left on the target of an earlier push with translated offsets.

// continueTranslated finds the last record that an earlier push with translated offsets has written.
func (s *surveyor) continueTranslated(e meta.PushPart) error {
	f := &s.found
	if to, is := s.log.Entry().TruncatedTo(e.Truncations); is && to < e.Local {
		return errTruncated(to, e.Local)
	}
	lost, err := s.hasLost(e)
	if err != nil {
		return err
	}
	if lost && (e.From < f.Start || e.From < f.CleanedTo || e.Base < f.Target.Start) {
		return errcode.Differs("the target has lost pushed records below offset %d, and the others can no longer be counted. Its topic must be "+
			"deleted and created again", e.Target)
	}
	if lost {
		e.Local, e.Target = e.From, e.Base
	}
	next, err := s.passDeleted(Position{e.Local, e.Target})
	if err != nil {
		return err
	}
	found, err := compare.Visible{Dense: true, Ours: ours(s.ctx, s.log, next.Local, s.log.Offsets().LastStable),
		Theirs: theirs(s.remote, f.Target.Start, next.Target, f.Target.Stable)}.Run()
	if found.Records == 0 && next.Target > e.Target { // nothing shows that the deleted records were those of this cluster
		found = compare.Agreement{Ours: e.Local, Theirs: e.Target}
	}
	f.Local, f.Same, f.Tail = found.Ours, found.Theirs, e.Tail
	return err
}

// passDeleted passes as many records as the target has deleted before they were compared. Otherwise, the later ones would be written twice.
func (s *surveyor) passDeleted(at Position) (Position, error) {
	start := s.found.Target.Start
	if at.Target >= start {
		return at, nil
	}
	err := ours(s.ctx, s.log, at.Local, s.log.Offsets().LastStable).Offsets(func(from, to kafka.Offset) bool {
		n := min(to-from, start-at.Target)
		at = Position{from + n, at.Target + n}
		return at.Target < start
	})
	return at, err
}

// hasLost reports whether the last record that an earlier push has compared is gone, as after a crash of an unreplicated Kafka. Others may have
// used its offset since.
func (s *surveyor) hasLost(e meta.PushPart) (lost bool, _ error) {
	t := s.found.Target
	if t.End < e.Target || e.Target <= e.Base {
		return t.End < e.Target, nil
	}
	return usedByOthers(s.remote, t, e.Target-1)
}

// shiftedPages is how far after a foreign record the batches of an earlier push are looked for. Its writer has stopped at the first of them.
const shiftedPages = 32

// passShifted passes the records that an earlier push had in flight when someone else wrote. With translated offsets, they would be duplicates.
func (s *surveyor) passShifted() error {
	f := &s.found
	if !s.Translate || f.Same >= f.Target.Stable {
		return nil
	}
	if pushed, err := s.remote.Producer(pushplan.PushProducer); !pushed.Known || err != nil {
		return err
	}
	rest := theirs(s.remote, f.Target.Start, f.Same, f.Target.Stable)
	for at, pages := rest.From, 0; at < rest.To && pages < shiftedPages; pages++ {
		page, err := rest.Read(at)
		if err != nil {
			return err
		}
		for _, b := range page.Batches {
			// A page can have batches that arrived after the target was asked for its end. The writer will find them there.
			if b.ProducerID() != pushplan.PushProducer || b.BaseOffset() >= rest.To && !plant.On("late-batch-passed-twice") {
				continue
			}
			one := compare.Range{From: max(b.BaseOffset(), at), To: b.NextOffset(), Restamped: restamped,
				Read: func(kafka.Offset) (compare.Page, error) {
					return compare.Page{Batches: []batch.Batch{b}, Next: b.NextOffset()}, nil
				}}
			found, err := compare.Visible{Dense: true, Ours: ours(s.ctx, s.log, f.Local, s.log.Offsets().LastStable), Theirs: one}.Run()
			if err != nil || !found.Done {
				return err
			}
			f.Local = found.Ours
		}
		at = page.Next
	}
	return nil
}
