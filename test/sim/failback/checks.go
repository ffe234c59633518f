package failback

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// visible returns the records of a log from an offset on that are outside of transactions or committed. It does not use link/state/compare, which is
// under test.
func (w *world) visible(log []batch.Batch, from kafka.Offset) (list []record) {
	open := map[kafka.ProducerID][]record{}
	for _, b := range log {
		if marker, _, is := b.Marker(); is {
			if marker == batch.Commit {
				list = append(list, open[b.ProducerID()]...)
			}
			delete(open, b.ProducerID())
			continue
		}
		for r, err := range b.Records(1 << 24) {
			w.must(err)
			switch {
			case r.Offset < from:
			case b.IsTransactional():
				open[b.ProducerID()] = append(open[b.ProducerID()], record{r.Offset, string(r.Value)})
			default:
				list = append(list, record{r.Offset, string(r.Value)})
			}
		}
	}
	return byOffset(list)
}

func byOffset(list []record) []record {
	return slices.SortedFunc(slices.Values(list), func(a, b record) int { return cmp.Compare(a.offset, b.offset) })
}

func (w *world) readKafka(n int) []record {
	l := w.kafka.topics[w.name].logs[n]
	return w.visible(l.batches, l.start)
}

// batchesOf returns a partition of a topic of hawser, or nothing if there is no such topic.
func (w *world) batchesOf(name string, n int) (log []batch.Batch) {
	topic := w.process.Image().TopicByName(name)
	if topic == nil {
		return nil
	}
	part := w.part(topic.ID, n)
	for at := part.Offsets().LogStart; at < part.Offsets().HighWatermark && w.Failure == ""; {
		read, err := part.Batches(at)
		w.must(err)
		if len(read) == 0 {
			break // the log ends with unused offsets
		}
		for b, err := range read.All() {
			w.must(err)
			if err == nil {
				log, at = append(log, b), b.NextOffset()
			}
		}
	}
	return log
}

// checkOneWritable is called when Kafka's topic opens.
func (w *world) checkOneWritable() {
	if rec := w.push(); stored.Running(rec) && rec.Failback && !w.process.dead() && w.writeToHawser(0, kafka.NoProducerID) {
		w.fail("both sides accept writes in the stage %s", rec.Stage)
	}
}

// checkRestored checks that nothing temporary is left on Kafka.
func (w *world) checkRestored() {
	others := maps.Clone(w.kafka.topics)
	var acls []plan.ACL
	for range w.eachTopic {
		if topic := others[w.name]; topic != nil && !maps.Equal(topic.configs, w.configs) {
			w.fail("Kafka has topic %s with the configs %v, and not %v", w.name, topic.configs, w.configs)
		}
		delete(others, w.name)
		acls = append(acls, applicationWrites(w.name))
	}
	if !slices.Equal(w.kafka.acls, acls) || len(others) > 0 {
		w.fail("Kafka has the ACLs %v, and the other topics %v", w.kafka.acls, slices.Collect(maps.Keys(others)))
	}
}

func (w *world) checkEnd(rec *meta.Push) {
	w.process.planCrash(0)
	for len(w.stalls) > 0 {
		w.deliver()
	}
	w.checkRestored()
	method := plan.Method(rec.Method)
	w.Ending = string(w.command.Verb) + " " + rec.Method + " " + rec.Stage
	if stored.StageOf(rec) == plan.PushFailed {
		w.checkFailed(rec)
		return
	}
	for n := range w.partitions {
		w.acked[n] = byOffset(w.acked[n])
		theirs := w.readKafka(n)
		if method.Writes() {
			w.checkPushed(n, method, theirs)
			w.checkGroups(n, theirs)
		}
		if rec.Failback {
			w.checkMirror(n, method, theirs, w.batchesOf(rec.Quarantine, n))
		}
	}
}

// checkFailed accepts only failures that have a cause, and wants the topic of hawser whole and writable.
func (w *world) checkFailed(rec *meta.Push) {
	if !w.intruded && plan.Method(rec.Method) != plan.MirrorAgain {
		w.fail("failed without a foreign write: %s", rec.ErrorText)
	}
	for n := range w.partitions {
		w.checkHas("hawser", values(w.visible(w.batchesOf(w.name, n), 0)), w.acked[n])
		if !w.writeToHawser(n, kafka.NoProducerID) {
			w.fail("partition %d of hawser is not writable after the failure", n)
		}
	}
}

func values(list []record) (all []string) {
	for _, r := range list {
		all = append(all, r.value)
	}
	return all
}

func (w *world) checkHas(where string, has []string, want []record) {
	for _, r := range want {
		if !slices.Contains(has, r.value) {
			w.fail("%s lacks the record %v", where, r)
		}
	}
}

// own returns those records that were written to hawser.
func (w *world) own(n int, list []record) []record {
	acked := values(w.acked[n])
	return slices.DeleteFunc(slices.Clone(list), func(r record) bool { return !slices.Contains(acked, r.value) })
}

// checkPushed wants each record of hawser once on Kafka, in order, and at its offset unless offsets are translated.
func (w *world) checkPushed(n int, method plan.Method, theirs []record) {
	all := slices.Sorted(slices.Values(values(theirs)))
	if len(slices.Compact(all)) != len(theirs) || slices.Contains(all, "") {
		w.fail("partition %d of Kafka has duplicates or fillers: %v", n, theirs)
	}
	pushed := w.own(n, theirs)
	if !slices.Equal(values(pushed), values(w.acked[n])) || method != plan.TranslateOffsets && !slices.Equal(pushed, w.acked[n]) {
		w.fail("partition %d of Kafka has %v, but hawser has acknowledged %v", n, pushed, w.acked[n])
	}
}

// checkGroups wants each group to continue on Kafka with exactly those records of hawser that it has not read.
func (w *world) checkGroups(n int, theirs []record) {
	from := func(list []record, offset kafka.Offset) []string {
		return values(slices.DeleteFunc(slices.Clone(list), func(r record) bool { return r.offset < offset }))
	}
	for _, name := range slices.Sorted(maps.Keys(w.committed)) {
		there, is := w.kafka.commits[name][kafka.TopicPartition{Topic: w.name, Partition: int32(n)}]
		want, got := from(w.acked[n], w.committed[name][n]), from(w.own(n, theirs), there.Offset)
		if w.intruded { // a group can go back to the foreign record
			got = got[max(len(got)-len(want), 0):]
		}
		if !is || !slices.Equal(want, got) {
			w.fail("group %s has not read %v of partition %d, but gets %v from offset %d on Kafka", name, want, n, got, there.Offset)
		}
	}
}

// checkMirror wants the topic of hawser to be the beginning of Kafka's again, and no record of either side to be lost.
func (w *world) checkMirror(n int, method plan.Method, theirs []record, quarantine []batch.Batch) {
	l, log := w.kafka.topics[w.name].logs[n], w.batchesOf(w.name, n)
	for _, b := range log {
		if !slices.ContainsFunc(l.batches, func(other batch.Batch) bool { return bytes.Equal(b, other) }) {
			w.fail("the batch at offset %d of partition %d differs from Kafka's", b.BaseOffset(), n)
		}
	}
	if w.part(w.id, n).Offsets().Role != meta.RoleMirror {
		w.fail("partition %d is no mirror", n)
	}
	var saved []string
	for _, b := range quarantine {
		for r := range b.Records(1 << 24) {
			saved = append(saved, string(r.Value))
		}
	}
	w.checkHas("Kafka, with the quarantine topic,", append(values(theirs), saved...), w.original[n])
	if method == plan.DiscardWrites {
		w.checkHas("the quarantine topic", saved, w.acked[n])
	} else {
		w.checkHas("hawser", values(w.visible(log, 0)), w.acked[n])
	}
	if method == plan.SameOffsets || method == plan.MirrorAgain {
		w.checkHas("Kafka", values(theirs), w.mirrored[n])
		// A group that has passed an offset here never reads a record that appears there.
		w.checkHas("the former log of hawser", values(w.mirrored[n]), slices.DeleteFunc(slices.Clone(theirs), func(r record) bool {
			return r.offset >= w.stops[n]
		}))
	}
}
