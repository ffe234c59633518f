package life

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// judgeRecords follows each record that a cluster has acknowledged.
func judgeRecords(w *world) {
	w.afterLine = append(w.afterLine, w.checkFailovers)
	w.act("judge copies", func([]string) { w.checkLastCopies() })
	w.judges = append(w.judges, w.checkLastCopies, w.checkTransactions, func() {
		for _, tp := range w.partitions() {
			w.checkReturned(tp)
			w.checkValues(tp)
			w.checkMirror(tp)
		}
	})
}

// checkFailovers notes what each topic lacks when it opens on hawser. Its plan may have promised that this is nothing (rule S1).
func (w *world) checkFailovers() {
	for name, t := range w.topics {
		was := t.wasHere
		t.wasHere = w.live(name) == w.here()
		if was || !t.wasHere {
			continue
		}
		has := map[string]bool{}
		offsets := map[int32][]kafka.Offset{}
		for n := range w.image().TopicByName(name).Partitions {
			for _, r := range read(w.here(), kafka.TopicPartition{Topic: name, Partition: n}) {
				has[textOf(r)] = true
				offsets[n] = append(offsets[n], r.Offset)
			}
		}
		for _, e := range w.needed() {
			if e.tp.Topic == name && !has[e.text] && w.promised && !e.unmirrored && !e.hit && !t.discarded {
				w.fail("S1: %s opens without %s, although the plan loses no record", name, e.text)
			}
		}
		for _, e := range w.entries {
			if e.tp.Topic == name {
				mirrored := has[e.text]
				if e.text == e.key { // the tombstones of a key look alike
					mirrored = e.held || !e.unmirrored && slices.Contains(offsets[e.tp.Partition], e.offset)
				}
				e.held = e.held || mirrored
				e.unmirrored = e.unmirrored || !mirrored && !e.here
			}
		}
	}
}

// needed returns the committed records that neither compaction nor a known loss may have removed.
func (w *world) needed() (list []*entry) {
	newer := map[string]bool{}
	for _, e := range slices.Backward(w.entries) {
		key := e.tp.String() + " " + e.key
		replaced := w.topic(e.tp.Topic).compacted() && (newer[key] || e.text == e.key)
		if e.committed() && !e.gone && !replaced {
			list = append(list, e)
		}
		newer[key] = newer[key] || e.committed()
	}
	slices.Reverse(list)
	return list
}

func (w *world) onKafka() map[string]bool {
	has := map[string]bool{}
	for _, tp := range w.partitions() {
		for _, r := range read(w.there(), tp) {
			has[textOf(r)] = true
		}
	}
	return has
}

// checkLastCopies wants each record to be readable on one of the clusters, at least after a repair.
func (w *world) checkLastCopies() {
	has := w.onKafka()
	maps.Copy(has, w.onHawser("", kafka.ReadUncommitted))
	for _, e := range w.needed() {
		if !has[e.text] && !slices.Contains(texts(w.hidden(e.tp)), e.text) {
			w.fail("no cluster has %s of %s", e.text, e.tp)
		}
	}
}

// checkTransactions wants Kafka to have all parts of each transaction, or none.
func (w *world) checkTransactions() {
	has := w.onKafka()
	first := map[*transaction]*entry{}
	for _, e := range w.needed() {
		t := w.topic(e.tp.Topic)
		if e.in == nil || w.accepted || e.hit || t.compacted() || t.discarded && e.here {
			continue
		}
		first[e.in] = cmp.Or(first[e.in], e)
		if other := first[e.in]; has[other.text] != has[e.text] {
			w.fail("Kafka has only one of %s and %s, which are of one transaction", other.text, e.text)
		}
	}
}

// checkReturned wants Kafka to have the records of the live side: once, in order, and at their offsets unless those were translated.
func (w *world) checkReturned(tp kafka.TopicPartition) {
	t := w.topic(tp.Topic)
	rewritten := func(e *entry) bool { return w.rewritten(tp) || t.compacted() && e.hit }
	copies := map[string]int{}
	at := map[string]kafka.Offset{}
	for _, r := range slices.Backward(read(w.there(), tp)) {
		text := textOf(r)
		copies[text]++
		at[text] = r.Offset
		switch e := w.byText[text]; {
		case t.compacted() && r.Key != nil && r.Value == nil: // a failback deletes keys that only Kafka had
		case e == nil || e.tp != tp || !e.committed():
			w.fail("Kafka has %q at offset %d of %s, which nobody has committed there", text, r.Offset, tp)
		case copies[text] == 2 && e.unmirrored && w.repaired:
		case copies[text] == 2 && !e.here && t.abortedByHand && t.translated: // the copy begins at the aborted record, as docs/failback.md says
		case copies[text] > 1 && !rewritten(e):
			w.fail("Kafka has %s twice in %s", text, tp)
		}
	}
	last := kafka.NoOffset
	for _, e := range w.needed() {
		offset, has := at[e.text]
		switch {
		case e.tp != tp || e.dropped || t.discarded && (e.here || e.hit):
		case e.unmirrored && (t.recreated || t.compacted() || e.hit):
		case !has:
			w.fail("Kafka lacks %s of %s", e.text, tp)
		case rewritten(e) || !e.here && (e.unmirrored || e.hit):
		case offset != e.offset && !t.translated && !e.hit:
			w.fail("Kafka has %s at offset %d of %s, and its producer was told %d", e.text, offset, tp, e.offset)
		case offset < last:
			w.fail("Kafka has %s of %s before an older record", e.text, tp)
		default:
			last = offset
		}
	}
}

// checkValues wants each key of a compacted topic to have the last value of the live side. A repair can bring a later one.
func (w *world) checkValues(tp kafka.TopicPartition) {
	t := w.topic(tp.Topic)
	if !t.compacted() || t.discarded || t.intruded {
		return
	}
	allowed := map[string][]string{} // the key alone means that it has no value
	for _, e := range w.entries {
		if e.tp != tp || !e.committed() {
			continue
		}
		if allowed[e.key] == nil {
			allowed[e.key] = []string{e.key}
		}
		switch {
		case e.hit:
			allowed[e.key] = append(allowed[e.key], e.key, e.text)
		case e.gone:
			allowed[e.key] = []string{e.key, e.text}
		case !e.unmirrored:
			allowed[e.key] = []string{e.text}
		case w.repaired || !w.liveWins:
			allowed[e.key] = append(allowed[e.key], e.text)
		}
	}
	values := table(read(w.there(), tp))
	for key, want := range allowed {
		if got := cmp.Or(values[key], key); !slices.Contains(want, got) {
			w.fail("the key %s of %s ends with %s on Kafka, and not with one of %s", key, tp, got, want)
		}
	}
}

// checkMirror wants a mirror topic to have Kafka's bytes, or its values where each side compacts by itself.
func (w *world) checkMirror(tp kafka.TopicPartition) {
	img := w.image()
	if m := img.Mirrors[img.TopicIDs[tp.Topic]]; m == nil || m.State != mirror.Active.String() {
		return
	}
	theirs, _ := w.there().log(tp)
	ours, err := w.here().log(tp)
	w.must(err)
	ours.start = theirs.start
	want := theirs.records(kafka.ReadCommitted)
	got := ours.records(kafka.ReadCommitted)
	compacted := w.topic(tp.Topic).compacted()
	if !maps.Equal(table(got), table(want)) || !compacted && !slices.Equal(texts(got), texts(want)) {
		w.fail("the mirror of %s has %s, and Kafka has %s", tp, texts(got), texts(want))
	}
	originals := map[string]bool{}
	for _, b := range theirs.batches {
		originals[string(b)] = true
	}
	for _, b := range ours.batches {
		if !compacted && b.BaseOffset() >= theirs.start && !originals[string(b)] {
			w.fail("the batch at offset %d of %s differs from Kafka's", b.BaseOffset(), tp)
		}
	}
}
