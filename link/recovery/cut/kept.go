package cut

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A standby that is a Kafka cannot take a record back. Usually, it has only records that each later cut keeps. But while a partition was left
// out of the cuts, the standby may have got one half of a transaction. It can also have one whose missing marker a later cut waits for again (see
// missing.go). Such a transaction stays, and the cut names it as torn (rule B1).

// keepPushed marks the transactions of which the standby has a record, and the earlier ones of their IDs, on which those build.
func (d *deciding) keepPushed() {
	for _, list := range d.byID {
		isKept := false
		for _, t := range slices.Backward(list) {
			isKept = isKept || t.freed
			for tp, r := range t.runs {
				isKept = isKept || r.First < r.Next && r.First < max(d.Logs[tp].Pushed, d.Logs[tp].Freed.To)
			}
			t.kept = isKept
		}
	}
}

// excuseKept marks the kept transactions that are not whole in the finished cut, and reports whether there are any.
func (d *deciding) excuseKept() (some bool) {
	for t := range d.transactions {
		if t.kept && !d.canStay(t) {
			t.excused, some = true, true
		}
	}
	return some
}

// droppedIDs lists the transactional IDs that lose a transaction. No other ID could be torn, however many records a standby had.
func (d *deciding) droppedIDs() (ids []string) {
	for id, list := range d.byID {
		if slices.ContainsFunc(list, func(t *transaction) bool { return t.dropped }) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// causeOf returns the partition that keeps a transaction from staying. That is the transaction log if it lacks the PrepareCommit.
func (d *deciding) causeOf(t *transaction) kafka.TopicPartition {
	if t.unknown {
		return kafka.TopicPartition{Topic: kafka.TransactionStateTopic, Partition: -1}
	}
	if i := d.firstAwaited(t); i >= 0 {
		return t.partitions[i]
	}
	for _, tp := range t.partitions {
		r := t.runs[tp]
		if r == nil {
			continue
		}
		if r.First < r.Next && r.Next > d.to[tp] {
			return d.causes[tp]
		}
		if i := slices.IndexFunc(r.Consumed, func(c Consumed) bool { return d.lacksInput(t, c) }); i >= 0 {
			if cause, isCut := d.causes[r.Consumed[i].Partition]; isCut {
				return cause
			}
			return r.Consumed[i].Partition
		}
	}
	return kafka.TopicPartition{}
}
