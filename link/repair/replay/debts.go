package replay

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// This file decides from the metadata what the live cluster lacks.

type debtKind int

const (
	unmirrored debtKind = iota
	lostEnd
	deletedTopic
	heldBack
	ofStandby
	purged
)

// debt is the records of one origin that a live topic lacks.
type debt struct {
	*job
	kind             debtKind
	aside            *stored.Aside // nil for unmirrored records
	atMs, returnedMs int64
	// torn says that the groups of the live side need not agree with the transactions that it has.
	torn bool
	// into is the deleted topic that a lost log end belongs to. obsolete says that this topic stays deleted.
	into     *debt
	obsolete bool
	parts    []*owed
	heldIn   *meta.Topic // guarded by repairRun.holding
	counts   counts
	inUse    bool // clients have written to the deleted topic again
	// isNamed says that a replay asks for records which no repair owes.
	isNamed bool
	// unreadOnly leaves out the held-back records that every reader has.
	unreadOnly bool
	// limits has the configs of the live topic in a dry run. admitsOld says that the repair lifts those on timestamps.
	limits    map[string]string
	admitsOld bool
	// targetGroups is set if the live topic is on a target.
	targetGroups sourceGroups
}

// owed is one partition of a debt.
type owed struct {
	span
	first kafka.Offset // no record below is owed
	base  kafka.Offset // the log start of an emptied topic
	// The live log went on without the records at cut. What it has from since on is newer. With inPlace, since is the end of the span.
	cut, since kafka.Offset
	inPlace    bool
	// pushed is where a failback may have written old values again.
	pushed           kafka.Offset
	atMs, generation int64
	tail             meta.Tail
	groups           []meta.GroupOffset // of a deleted topic
	rereaders        []delivery.Group   // those of them that cannot get their positions back
	// keptOnly limits it to the records that an earlier repair has skipped, because a topic kept them that was deleted since.
	keptOnly bool
	// moved and processed are as in meta.Replay, for a dry run too.
	moved     bool
	processed kafka.Offset
	planned   kafka.Offset // where the last piece has ended
}

// ledger lists the debts of a link.
type ledger struct {
	img    *meta.Image
	link   *meta.Link
	asides map[string][]stored.Aside // by the name of the original, oldest first
	losses stored.Losses
}

func newLedger(img *meta.Image, link *meta.Link) ledger {
	l := ledger{img, link, map[string][]stored.Aside{}, stored.LossesOf(img, link.ID)}
	for _, a := range stored.SetAside(img, link.ID) {
		l.asides[a.Name] = append(l.asides[a.Name], a)
	}
	return l
}

func (l ledger) names() []string {
	list := slices.Collect(maps.Keys(l.asides))
	for _, m := range stored.Mirrors(l.img, l.link.ID) {
		list = append(list, m.Topic.Name)
	}
	return distinct(list)
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func wasDeleted(a stored.Aside) bool {
	return a.Whole != nil && (a.Cause == meta.CauseDeleted || a.Cause == meta.CauseReplaced)
}

// debtsOf returns the debts of a topic. wanted is a deleted topic to bring back, or the zero ID.
func (l ledger) debtsOf(name string, wanted kafka.TopicID) (list []*debt) {
	var into *debt
	var obsolete bool
	for _, a := range slices.Backward(l.asides[name]) {
		switch {
		case wasDeleted(a):
			into = nil
			if a.Owed(l.img) || a.Topic.ID == wanted && (!a.Settled || l.lacksHere(name)) {
				into = l.wholeDebt(a)
				list = append(list, into)
			}
			obsolete = into == nil && !a.Settled
		case a.Cause == meta.CauseLostEnd && (a.Owed(l.img) || l.wasSkipped(a, into)):
			deletedHere := l.lacksHere(name) && l.img.Topics[a.Original] == nil
			list = append(list, l.lostDebt(a, into, obsolete || deletedHere))
		case a.Cause == meta.CauseOverlap && a.Owed(l.img):
			list = append(list, l.overlapDebt(a))
		}
	}
	slices.Reverse(list)
	return append(list, l.outageDebts(name)...)
}

// lacksHere reports whether this cluster is live without a topic.
func (l ledger) lacksHere(name string) bool {
	return l.img.TopicByName(name) == nil && !liveOnSource(l.img, l.link.ID, name)
}

// wasSkipped reports whether a lost log end was settled unwritten, because its topic was deleted. into brings that topic back, or is nil.
func (l ledger) wasSkipped(a stored.Aside, into *debt) bool {
	return into != nil && a.Settled && a.Original == into.quarantine.ID && !slices.ContainsFunc(a.Tails, func(t meta.Tail) bool {
		return stored.ReplayOf(l.img, a.Original, t.Partition, a.Topic.ID, 0).Done.Next > 0
	})
}

// outageDebts returns the unmirrored records of a topic.
func (l ledger) outageDebts(name string) (list []*debt) {
	rec := l.img.Mirrors[l.img.TopicIDs[name]]
	if rec == nil || rec.Link != l.link.ID {
		return nil
	}
	outages := stored.Unmirrored(l.img, rec)
	if p := returned(l.img, rec); p != nil && !p.Merged().Remembered { // an earlier version has completed it
		outages = stored.WithUnmirrored(l.img, rec, p)
	}
	for _, u := range outages {
		list = append(list, l.returnedDebt(name, u))
	}
	isReturning := stored.ReturnRuns(stored.ReturnOfCopy(l.img, rec)) // it began with nothing to repair
	if rec.State == mirror.Stopped.String() && !stored.Recovered(rec) && !isReturning && !stored.Unfenced(rec) {
		list = append(append(list, l.leftDebts(name, rec)...), l.stoppedDebt(name, rec))
	}
	return list
}

// newDebt returns a debt of the topic that has the name now. It has an error if that topic cannot take records.
func (l ledger) newDebt(kind debtKind, name string, saved *meta.Topic, atMs int64) *debt {
	j := &job{Outcome: Outcome{Topic: name}, topic: l.img.TopicByName(name), link: l.link.Name, quarantine: saved}
	d := &debt{job: j, kind: kind, atMs: atMs}
	if saved != nil {
		j.Origin = saved.Name
		j.origin = saved.ID
	}
	j.mirror = l.img.Mirrors[l.img.TopicIDs[name]]
	j.OnSource = liveOnSource(l.img, l.link.ID, name)
	switch {
	case j.topic == nil, j.OnSource && j.mirror == nil:
		j.Err = errors.New("the topic does not exist, or is not mirrored again yet")
	case j.mirror != nil && j.mirror.Link != l.link.ID:
		j.Err = errors.New("the name belongs to another link now")
	case saved != nil && saved.Partitions > j.topic.Partitions && stored.IsPair(l.link):
		j.Err = fmt.Errorf("the topic had %d partitions, but has only %d now. Add the others on the live Kafka first, as with "+
			"'kafka-topics.sh --alter --partitions %[1]d'", saved.Partitions, j.topic.Partitions)
	case saved != nil && saved.Partitions > j.topic.Partitions:
		j.Err = fmt.Errorf("the topic had %d partitions, but has only %d now. Add the others first", saved.Partitions, j.topic.Partitions)
	case j.mirror != nil:
		j.Err = j.checkState(l.img)
	}
	return d
}

// liveOnSource reports on which side applications use a name.
func liveOnSource(img *meta.Image, link kafka.TopicID, name string) bool {
	if rec := img.Mirrors[img.TopicIDs[name]]; rec != nil {
		return stored.NewMirror(rec, nil).State.Live()
	}
	return !stored.StepOf(img, link).Open()
}

func (l ledger) owe(d *debt, o owed) {
	o.atMs = cmp.Or(o.atMs, d.atMs)
	o.pushed = cmp.Or(o.pushed, kafka.NoOffset)
	if d.topic != nil {
		o.generation = generationOf(l.img, d.topic.ID, o.partition)
	}
	d.parts = append(d.parts, &o)
}

func generationOf(img *meta.Image, topic kafka.TopicID, partition int32) int64 {
	if states := img.Partitions[topic]; states != nil && int(partition) < len(states.List) {
		return states.List[partition].Generation
	}
	return -1
}

// detach makes a debt independent of the mirror topic, which may not exist before its source topic has been created again.
func (d *debt) detach(of meta.Mirror) {
	d.topic = new(*d.quarantine)
	d.mirror = &meta.Mirror{Link: of.Link, SourceTopic: of.SourceTopic}
	d.Err = topicplan.MayChange(of.SourceTopic)
}

func (l ledger) wholeDebt(a stored.Aside) *debt {
	d := l.newDebt(deletedTopic, a.Name, a.Topic, a.AtMs)
	d.aside = &a
	if d.OnSource {
		d.detach(a.Whole.Mirror)
	}
	groups := map[int32][]meta.GroupOffset{}
	for _, c := range l.img.GroupOffsets(a.Whole) {
		groups[c.Partition] = append(groups[c.Partition], c)
	}
	for p := range a.Topic.Partitions {
		l.owe(d, owed{span: span{partition: p, to: noEnd, rescued: true}, groups: groups[p]})
	}
	d.beginAt(a.Whole.Emptied)
	return d
}

func (l ledger) lostDebt(a stored.Aside, into *debt, obsolete bool) *debt {
	d := l.newDebt(lostEnd, a.Name, a.Topic, a.AtMs)
	d.aside = &a
	d.obsolete = obsolete
	d.torn = !d.OnSource || d.mirror == nil || d.mirror.LastStop != nil && d.mirror.LastStop.AtMs > a.AtMs
	switch {
	case obsolete:
		d.Err = nil
		return d
	case into != nil && into.OnSource:
		d.into = into
		d.torn = true
		d.detach(*into.mirror)
	}
	for _, t := range a.Unreplayed(l.img) {
		s := span{partition: t.Partition, to: noEnd, mirrored: t.Cut, shared: t.Cut, rescued: true}
		if d.into != nil {
			s.shared = 0
		}
		if first := max(t.From, l.endOnTarget(d, t)); first < t.End {
			l.owe(d, owed{span: s, first: first, cut: t.Reused(), since: t.Reused(), atMs: t.AtMs, tail: t})
		}
	}
	return d
}

// A target can have got records before the source lost them. If a failover has opened the target as it was, it still has those. endOnTarget
// returns where they end, or 0. The copy stops at the first loss, so the target has nothing of a later one at the same offset.
func (l ledger) endOnTarget(d *debt, t meta.Tail) kafka.Offset {
	p := stored.MovePush(l.img, d.mirror)
	if p == nil || !p.Merged().Diverged || !stored.MethodOf(p).KeepsOffsets() {
		return 0
	}
	part := stored.PartOf(p, t.Partition)
	isLaterLoss := slices.ContainsFunc(l.asides[d.Topic], func(a stored.Aside) bool {
		other, is := stored.TailOf(a.Tails, t.Partition)
		return is && other.Cut == t.Cut && other.Generation < t.Generation
	})
	if isLaterLoss || part.Local != t.Cut || part.Target <= part.Local {
		return 0
	}
	return part.Target
}

// undone reports whether an operator has returned the topic to a state from before its log end was lost.
func (d *debt) undone() bool {
	if d.kind != lostEnd || d.mirror == nil || !stored.Recovered(d.mirror) {
		return false
	}
	return d.mirror.Rewind.AsOfMs < d.atMs && d.atMs < d.mirror.Rewind.SinceMs
}

func (l ledger) stoppedDebt(name string, rec *meta.Mirror) *debt {
	d := l.newDebt(unmirrored, name, nil, rec.StateMs)
	d.torn = stored.Torn(l.img, rec)
	if d.Err == nil {
		d.planStopped(l.img)
	}
	return d
}

// oweSpans completes the debt of a STOPPED topic, once the source has told which partitions have more records.
func (l ledger) oweSpans(d *debt) {
	for _, s := range d.spans {
		stop := l.img.Partitions[d.topic.ID].List[s.partition].Stop
		o := owed{span: s, cut: stop.Offset, since: stop.Offset}
		if stop.Returned == 0 {
			o.since = max(stop.Offset, stop.GapEnd)
		}
		if d.moved != nil {
			o.since = d.sinceOnTarget(s.partition)
		}
		l.owe(d, o)
	}
}

func (l ledger) returnedDebt(name string, u meta.Unmirrored) *debt {
	var saved *meta.Topic
	if u.Origin != u.Source {
		saved = l.img.Topics[u.Origin]
	}
	d := l.newDebt(unmirrored, name, saved, u.AtMs)
	d.origin = u.Origin
	d.returnedMs = u.ReturnedMs
	d.torn = u.Torn
	d.inTopic = saved == nil && !d.OnSource
	if !u.Released {
		d.offsetsOf = &u.Source
	}
	for _, part := range u.Parts {
		o := owed{span: span{partition: part.Partition, from: part.From, to: noEnd, shared: noEnd, mirrored: part.Stop}, cut: part.Stop, since: part.Stop}
		switch {
		case u.Released:
			o.released = true
			o.cut = part.Pushed
			o.since = part.Pushed
			o.pushed = part.Pushed
		case !u.Recreated:
			o.to = max(part.Pushed, part.End)
			o.shared = 0
			o.undecided = true
			o.untilPush = true
			o.inPlace = true
			o.pushed = part.Pushed
		default:
			if kept := stored.KeptOnSource(l.img, l.img.TopicIDs[name], u, part); kept > 0 {
				o.to = kept
				o.keptOnly = true
			}
		}
		l.owe(d, o)
	}
	return d
}

var errOneSchemaID = errors.New("these records could give one schema ID to two schemas. Register the missing schemas again")

// heldDebts returns the records that earlier repairs of a topic have held back.
func (l ledger) heldDebts(name string) (list []*debt) {
	for _, a := range l.asides[name] {
		if a.Held(l.img) == 0 {
			continue
		}
		d := l.newDebt(heldBack, name, a.Topic, a.AtMs)
		d.aside = &a
		if name == config.SchemasTopic {
			d.Err = errOneSchemaID
		}
		for _, t := range a.Tails {
			l.owe(d, owed{span: span{partition: t.Partition, to: noEnd, rescued: true}})
		}
		list = append(list, d)
	}
	return list
}

// step is one piece of a debt.
type step struct {
	delivery.Piece
	debt *debt
	owed *owed
}

// chains returns the steps for each partition of a topic, with the oldest records first.
func (l ledger) chains(name string, debts []*debt) (chains [][]step) {
	var byPartition [][]step
	for _, d := range debts {
		for _, o := range d.parts {
			for len(byPartition) <= int(o.partition) {
				byPartition = append(byPartition, nil)
			}
			byPartition[o.partition] = append(byPartition[o.partition], step{debt: d, owed: o})
		}
	}
	for p, steps := range byPartition {
		if len(steps) > 0 {
			chains = append(chains, chain(steps, l.breaks(name, int32(p))))
		}
	}
	return chains
}

func chain(steps []step, others []delivery.Break) (list []step) {
	type entry struct {
		delivery.Break
		step step
	}
	var entries []entry
	for _, s := range steps {
		if s.debt.kind == purged { // the live log has not used their offsets again, so they are no break
			s.Piece = purgedPiece
			list = append(list, s)
			continue
		}
		entries = append(entries, entry{delivery.Break{AtMs: s.owed.atMs, Cut: s.owed.cut, Owed: true}, s})
	}
	for _, b := range others {
		if !slices.ContainsFunc(steps, func(s step) bool { return s.owed.atMs == b.AtMs || s.debt.returnedMs == b.AtMs }) {
			entries = append(entries, entry{Break: b})
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.AtMs, b.AtMs) })
	breaks := make([]delivery.Break, len(entries))
	for i, e := range entries {
		breaks[i] = e.Break
	}
	for _, piece := range delivery.Pieces(breaks) {
		s := entries[piece.Break].step
		s.Piece = piece
		list = append(list, s)
	}
	return list
}

// breaks lists when the live log of a partition has used offsets again, whether or not records are owed for that.
func (l ledger) breaks(name string, partition int32) (list []delivery.Break) {
	for _, a := range l.asides[name] {
		if t, is := stored.TailOf(a.Tails, partition); is && a.Cause == meta.CauseLostEnd {
			list = append(list, delivery.Break{AtMs: t.AtMs, Cut: t.Reused()})
		} else if wasDeleted(a) {
			list = append(list, delivery.Break{AtMs: a.AtMs})
		}
	}
	rec := l.img.Mirrors[l.img.TopicIDs[name]]
	if rec == nil {
		return list
	}
	if w := rec.Rewind; w != nil && stored.Recovered(rec) && int(partition) < len(w.Parts) {
		list = append(list, delivery.Break{AtMs: w.SinceMs, Cut: w.Parts[partition].To})
	}
	if p := returned(l.img, rec); p != nil && stored.MethodOf(p) == pushplan.TranslateOffsets && int(partition) < len(p.Parts) {
		list = append(list, delivery.Break{AtMs: p.StageMs, Cut: max(p.Parts[partition].Kept, 0)})
	}
	return list
}
