package partition

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// The marker of a long transaction can lie beyond a full buffer. Nothing after its first record could then be copied or freed. So the link asks
// the source how the transaction has ended, and the last stable offset passes it once the entry has the answer (rule U4).

// KnowEnd stores such an answer.
func (p *Partition) KnowEnd(ctx context.Context, generation int64, end meta.KnownEnd) error {
	var open []meta.KnownEnd
	w := &transition{p: p, prepare: func() error {
		open = p.openWithKnownEnds()
		return nil
	}}
	w.mutate = func(now meta.Partition) (meta.Partition, error) {
		if now.Generation != generation || now.Role != meta.RoleMirror {
			return now, ErrStale
		}
		now.KnownEnds = append(slices.Clone(open), end)
		return now, nil
	}
	return p.owner.carryOut(ctx, []*transition{w})
}

func (p *Partition) openWithKnownEnds() []meta.KnownEnd {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	return p.visible.known
}

func knownEnd(list []meta.KnownEnd, producer kafka.ProducerID, first kafka.Offset) (_ meta.KnownEnd, is bool) {
	i := slices.IndexFunc(list, func(e meta.KnownEnd) bool { return e.Producer == producer && e.First == first })
	if i < 0 {
		return meta.KnownEnd{}, false
	}
	return list[i], true
}

// showTransactions gives readers the open and aborted transactions of the log. It needs Partition.mu and visible.mu.
func (m *visible) showTransactions(d *derived) {
	m.firstOpen, m.aborted, m.known = kafka.NoOffset, d.aborted, nil
	for _, o := range d.open {
		end, isKnown := knownEnd(m.entry.KnownEnds, o.id, o.start)
		if !isKnown {
			m.firstOpen = o.start
			return
		}
		m.known = append(m.known, end)
	}
}

// abortedBetween is abortedIndex.between, with the transactions whose ABORT markers have not arrived.
func (v *view) abortedBetween(from, upTo kafka.Offset) []kafka.Aborted {
	list := v.aborted.between(from, upTo)
	for _, end := range v.known {
		if end.Aborted && end.First < upTo {
			at, _ := slices.BinarySearchFunc(list, end.First, func(a kafka.Aborted, first kafka.Offset) int { return int(a.FirstOffset - first) })
			list = slices.Insert(list, at, kafka.Aborted{Producer: end.Producer, FirstOffset: end.First})
		}
	}
	return list
}

// checkKnownEnds refuses batches that end a transaction in another way than the source had said. The source has then lost the first marker, and
// the target has the wrong records.
func (p *Partition) checkKnownEnds(batches batch.Batches) error {
	for _, end := range p.openWithKnownEnds() {
		for b, err := range batches.All() {
			marker, _, isMarker := b.Marker()
			if err != nil || !isMarker || b.ProducerID() != end.Producer {
				continue
			}
			if end.Aborted != (marker == batch.Abort) {
				return fmt.Errorf("the source has changed the outcome of the transaction at offset %d of %s after it was copied. Delete the "+
					"mirror topic and the target's topic, and copy it again", end.First, p.name)
			}
			break
		}
	}
	return nil
}
