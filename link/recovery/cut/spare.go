package cut

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// If only a part of the source fails, its other partitions work until someone fails over. A log can lose only its end, so the price of removing
// a torn transaction from them grows with each second.

const (
	// HealthyMs is how much of the end of a partition a cut may always remove. Partitions that stop together differ by less.
	HealthyMs = 10_000
	// A longer cut may remove so many other records for each record of a torn transaction. Applications write those of a transaction with
	// input offsets again, so these cost less.
	lostPerTorn   = 2
	redonePerTorn = 100
)

// Torn describes the transactions of one transactional ID that stay, although they may be committed in only some partitions.
type Torn struct {
	ID           string
	Transactions int
	Topics       []string // of the source, sorted
}

// touched lists the partitions that a transaction has written, or is known to have read.
func (t *transaction) touched() (list []kafka.TopicPartition) {
	list = append(list, t.partitions...)
	for tp, r := range t.runs {
		list = append(list, tp)
		for _, c := range r.Consumed {
			list = append(list, c.Partition)
		}
	}
	return list
}

func (t *transaction) hasInput() bool {
	for _, r := range t.runs {
		if len(r.Consumed) > 0 {
			return true
		}
	}
	return false
}

// tangle is a set of transactional IDs and partitions whose cuts depend on each other, with the offsets that these remove.
type tangle struct {
	into *tangle // the one that it has become a part of
	torn int64
	// These count only partitions that lose more than HealthyMs.
	redone, lost int64
	aheadMs      int64
}

func (g *tangle) whole() *tangle {
	if g.into == nil {
		return g
	}
	g.into = g.into.whole()
	return g.into
}

func (d *deciding) tangles() (map[string]*tangle, map[kafka.TopicPartition]*tangle) {
	byID := map[string]*tangle{}
	byPartition := map[kafka.TopicPartition]*tangle{}
	for t := range d.transactions {
		if !t.dropped {
			continue
		}
		if byID[t.id] == nil {
			byID[t.id] = &tangle{}
		}
		own := byID[t.id].whole()
		for _, tp := range t.touched() {
			switch other := byPartition[tp]; {
			case d.to[tp] == d.Logs[tp].End:
			case other == nil:
				byPartition[tp] = own
			case other.whole() != own:
				other.whole().into = own
			}
		}
	}
	return byID, byPartition
}

// losesHealthy reports whether the cut so far takes more than HealthyMs from a topic.
func (d *deciding) losesHealthy(tp kafka.TopicPartition) bool {
	return tp.Topic != kafka.ConsumerOffsetsTopic && d.undoneMs[tp] < d.Logs[tp].AheadMs-HealthyMs
}

// excuse marks the torn transactions for which the cut so far removes too much, and reports whether there are any. Those of other applications,
// and those of the last HealthyMs, are still dropped.
func (d *deciding) excuse() (some bool) {
	byID, byPartition := d.tangles()
	for tp, g := range byPartition {
		if d.losesHealthy(tp) {
			g = g.whole()
			g.lost += int64(d.Logs[tp].End - d.to[tp])
			g.aheadMs = max(g.aheadMs, d.Logs[tp].AheadMs)
		}
	}
	for t := range d.transactions {
		if t.dropped && (t.torn || t.hasInput()) {
			d.deduct(t, byID[t.id].whole())
		}
	}
	for t := range d.transactions {
		if !t.torn || !t.dropped {
			continue
		}
		g := byID[t.id].whole()
		costly := g.lost > lostPerTorn*g.torn || g.redone > redonePerTorn*g.torn
		t.excused = costly && t.preparedMs < g.aheadMs-HealthyMs
		some = some || t.excused
	}
	return some
}

// deduct takes a transaction that is torn, or will be written again, out of the lost offsets.
func (d *deciding) deduct(t *transaction, g *tangle) {
	for tp, r := range t.runs {
		offsets := cmp.Or(r.Records, int64(r.Next-r.First)) + 1 // with the marker
		if t.torn && tp.Topic != kafka.ConsumerOffsetsTopic {
			g.torn += offsets
		}
		if !d.losesHealthy(tp) {
			continue
		}
		above := min(offsets, max(int64(r.Marker+1-d.to[tp]), 0))
		g.lost -= above
		if !t.torn {
			g.redone += above
		}
	}
}

// removed counts the offsets that the cut so far takes from topics.
func (d *deciding) removed() (offsets int64) {
	for tp, log := range d.Logs {
		if tp.Topic != kafka.ConsumerOffsetsTopic {
			offsets += int64(log.End - d.to[tp])
		}
	}
	return offsets
}

func (d *deciding) keptTorn() (list []Torn) {
	for _, id := range slices.Sorted(maps.Keys(d.byID)) {
		torn := Torn{ID: id}
		topics := map[string]bool{}
		for _, t := range d.byID[id] {
			if t.excused && !t.dropped {
				torn.Transactions++
				for _, tp := range t.touched() {
					topics[tp.Topic] = true
				}
			}
		}
		if torn.Transactions > 0 {
			delete(topics, kafka.ConsumerOffsetsTopic)
			torn.Topics = slices.Sorted(maps.Keys(topics))
			list = append(list, torn)
		}
	}
	return list
}
