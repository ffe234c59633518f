package footprint

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// storedMax limits each list of meta.LateChanges, so that the record of the link stays small.
const storedMax = 500

// Record returns the doubts that must outlast this process, or nil. Patterns come first, because a late one closes the most topics.
func (d *Doubts) Record(undos []meta.UnansweredUndo) *meta.LateChanges {
	rec := meta.LateChanges{Undos: undos}
	literal := func(a aclplan.ACL) int {
		if a.PatternType == "LITERAL" && a.Resource != "*" {
			return 1
		}
		return 0
	}
	for _, a := range slices.SortedFunc(maps.Keys(d.acls), func(a, b aclplan.ACL) int {
		return cmp.Or(literal(a)-literal(b), cmp.Compare(a.String(), b.String()))
	}) {
		if one := d.acls[a]; one.sent && len(rec.ACLs) < storedMax {
			rec.ACLs = append(rec.ACLs, meta.UnansweredACL{ACL: *stored.MetaACL(a, kafka.TopicID{}), Copies: one.copies, UntilMs: one.until.UnixMilli()})
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(d.configs)) {
		own := d.configs[topic]
		for _, key := range slices.SortedFunc(maps.Keys(own), func(a, b config) int {
			return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.value, b.value), slices.Compare(a.id[:], b.id[:]))
		}) {
			if one := own[key]; one.sent && len(rec.Configs) < storedMax {
				rec.Configs = append(rec.Configs, meta.UnansweredConfig{Topic: topic, ID: key.id, Name: key.name, Value: key.value,
					Known: one.known, Back: one.back, Copies: one.copies, UntilMs: one.until.UnixMilli()})
			}
		}
	}
	if len(rec.ACLs)+len(rec.Configs)+len(undos) == 0 {
		return nil
	}
	return &rec
}

// UndoRecords returns the doubts about undos that a restart would not find by itself.
func (d *Doubts) UndoRecords() (list []meta.UnansweredUndo) {
	for _, name := range slices.Sorted(maps.Keys(d.undos)) {
		if one := d.undos[name]; (one.sent || one.known) && len(list) < storedMax {
			list = append(list, meta.UnansweredUndo{Name: name, Deleted: one.known, UntilMs: one.until.UnixMilli()})
		}
	}
	return list
}

// load takes over the doubts of the last process. A change may have arrived while nobody looked, so each gets at least restartMax.
func (d *Doubts) load(l Link, now time.Time) (full bool) {
	link := l.Image.Links[l.ID]
	if link == nil || link.Unanswered == nil {
		return false
	}
	until := func(ms int64) time.Time { return time.UnixMilli(max(ms, now.Add(restartMax).UnixMilli())) }
	owned := l.owned()
	for _, one := range link.Unanswered.ACLs {
		a := stored.PlanACL(&one.ACL)
		put(&d.acls, a, doubt{until: until(one.UntilMs), copies: one.Copies, sent: true, known: !owned[a]})
	}
	for _, one := range link.Unanswered.Configs {
		own := d.configs[one.Topic]
		put(&own, config{one.ID, one.Name, one.Value}, doubt{until: until(one.UntilMs), copies: one.Copies, sent: true, known: one.Known, back: one.Back})
		put(&d.configs, one.Topic, own)
	}
	for _, one := range link.Unanswered.Undos {
		put(&d.undos, one.Name, doubt{until: until(one.UntilMs), copies: 1, sent: true, known: one.Deleted})
	}
	return max(len(link.Unanswered.ACLs), len(link.Unanswered.Configs)) >= storedMax
}
