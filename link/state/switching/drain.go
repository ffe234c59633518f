package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/meta"
)

// The step FENCING does all that can fail or take long in a planned failover. No topic has opened yet, so all of it can be undone.

const (
	// nearRPO is how far a topic may be behind when a planned failover takes the source from its producers.
	nearRPO = 10 * time.Second
	// graceMax is how long a drain waits for what its plan allows to lose. A partition may only be electing a leader.
	graceMax = 10 * time.Second
	// missingMax is how many names of missing topics a record stores.
	missingMax = 2000
)

func (d *stepping) fence() {
	terms := d.terms()
	// A fence can also be that of an earlier attempt, or of a command that was repeated without one.
	fenced := slices.ContainsFunc(d.Topics, func(t Topic) bool { return t.Fence != nil && t.mirrors() })
	switch {
	case fenced && d.Record.Terms == nil:
		terms.DrainMs = max(d.Record.StepMs, d.Memory.SinceMs)
	case fenced && terms.DrainMs == 0:
		terms.DrainMs = d.Record.StepMs
	}
	if terms.DrainMs == 0 {
		if !d.prepare(terms) {
			return
		}
		terms.DrainMs = d.nowMs()
		if d.Record.Terms != nil && !d.stopsProducers() {
			d.Record.Terms = &terms
			d.store(Amended) // before the fence, so that no crash loses the limit
			return
		}
	}
	if d.stopsProducers() {
		d.drained(Drained)
		return
	}
	closed := fenced || d.fencesFirst()
	left := terms.Pause() - d.since(terms.DrainMs)
	if closed {
		d.within = left
	}
	d.drain(terms)
	// Each drain waits a moment. Advice to accept a loss would only tempt the operator.
	if usual := min(d.Settings.Quiet+graceMax, terms.Pause()/4); d.since(terms.DrainMs) < usual {
		d.Memory.Wait.Remedies = nil
		if d.Memory.Wait.Kind == StillWritten && closed {
			d.Memory.Wait.Kind = RecordsLeft
		}
	}
	if closed && left <= 0 && d.Change == nil && !plant.On("fence-without-limit") {
		d.action = nil
		d.giveUp(d.lastCause(), terms)
	}
}

func (s State) fencesFirst() bool {
	return s.Record.Fence && !s.terms().FenceLater && !s.stopsProducers()
}

// lastCause prefers what a whole look has found to the timeout of a look that the limit has cut short.
func (d *stepping) lastCause() Note {
	for _, w := range []Wait{d.before, d.Memory.Wait} {
		if w.Kind != None {
			return w.Note
		}
	}
	return Note{Kind: TookTooLong, Remedies: []obstacle.Remedy{obstacle.LongerPause}}
}

// giveUp ends a planned failover that has opened no topic. The fences go by themselves, because their topics still mirror the source.
func (d *stepping) giveUp(why Note, terms meta.Terms) {
	d.Change = withdrawal(d.State)
	why.Span = new(terms.Pause())
	d.Change.Undone = &why
}

func withdrawal(s State) *Change {
	rec := s.Record
	rec.Fence = false
	if s.Arrived { // other topics have failed over before
		return &Change{Event: StaysHere, Record: rec}
	}
	rec.Report = nil
	rec.Terms = nil
	return &Change{Event: Withdrawn, Record: rec}
}

func follows(t Topic) bool { return t.State.Follows() }

// prepare reports whether all is done that does not need the fence. The source accepts writes meanwhile, so this has no limit.
func (d *stepping) prepare(terms meta.Terms) bool {
	if d.rests() || d.followsDeletions() && d.needs(Action{Verb: FollowSource, Within: lookMax}) || d.awaitsTopics() || d.needs(Action{Verb: Observe}) {
		return false
	}
	if d.awaitsNewCopy(terms) {
		return false
	}
	sound := func(t Topic) bool { return follows(t) && !terms.MayLoseAny(t.Name) }
	if behind := names(d.Topics, func(t Topic) bool { return sound(t) && d.Seen[t.Name].behind(nearRPO) }); len(behind) > 0 {
		d.wait(Note{Kind: CatchingUp, Names: behind})
		if slices.ContainsFunc(behind, func(name string) bool { return d.Seen[name].lacksRoom() }) { // waiting may never end that
			d.Memory.Wait.Remedies = []obstacle.Remedy{obstacle.AcceptLoss}
		}
		return false
	}
	if d.awaitsNearStandby(those(d.Topics, sound)) || d.awaitsStorage() {
		return false
	}
	if d.stopsProducers() || terms.Damaged {
		return !d.needsUrgentPurges(d.Now.Add(urgentSaveMax))
	}
	if d.awaitsFor(SyncBefore, names(d.Topics, sound)) {
		d.Memory.Wait.Remedies = []obstacle.Remedy{obstacle.AcceptLoss}
		d.retryLater()
		return false
	}
	if d.fencesFirst() && 2*d.Results[SyncBefore].Took > terms.Pause() {
		d.giveUp(Note{Kind: SyncTooSlow, Remedies: []obstacle.Remedy{obstacle.LongerPause}}, terms)
		return false
	}
	// Hawser mirrors no topic from its beginning while it keeps purged records of it, so the purges come first.
	return !d.awaitsPurges(names(d.Topics, sound)) && !d.awaitsDeletions() && !d.replacesNextTail(terms)
}

// awaitsStorage reports whether a topic could not take the records of its producers.
func (d *stepping) awaitsStorage() bool {
	if d.needs(Action{Verb: AskHere}) {
		return true
	}
	moving := those(d.Topics, Topic.mirrors)
	if list := d.unwritable(moving); len(list) > 0 {
		d.wait(aboutEach(CannotWrite, list))
		return true
	}
	if unknown := names(moving, func(t Topic) bool { return !d.Here[t.Name].Known }); len(unknown) > 0 {
		d.wait(Note{Kind: NoLeaderHere, Names: unknown})
		return true
	}
	return false
}

func (f *Facts) unwritable(topics []Topic) (list []TopicText) {
	for _, t := range topics {
		if why := f.Here[t.Name].Unwritable; why != "" {
			list = append(list, TopicText{t.Name, why})
		}
	}
	return list
}

// drain fences the source, and decides that this cluster is live once it has all that the plan has promised.
func (d *stepping) drain(terms meta.Terms) {
	if d.awaitsQuiet() || d.awaitsTopics() || d.fencesFirst() && d.awaitsFences(terms) {
		return
	}
	if d.awaitsCoordinators(terms) || d.awaits(Action{Verb: AskEnds, Topics: names(d.Topics, follows)}) || d.awaitsStorage() {
		return
	}
	gone := names(d.Topics, func(t Topic) bool {
		return t.mirrors() && (d.Ends[t.Name].Gone || t.State == mirror.Failed) && !terms.MayLoseAll(t.Name)
	})
	if len(gone) > 0 && d.needs(Action{Verb: FollowSource, Topics: gone, Within: lookMax}) {
		return
	}
	grace := min(graceMax, terms.Pause()/4)
	late := d.since(terms.DrainMs) >= grace
	event := Drained
	var complete, incomplete []string
	lacking := map[Kind][]string{}
	for _, t := range those(d.Topics, Topic.mirrors) {
		switch kind, allowed := d.lacks(t, terms); {
		case kind == None:
			complete = append(complete, t.Name)
		case allowed && kind == TopicGone:
		case allowed && late:
			incomplete = append(incomplete, t.Name)
			if terms.Damaged {
				event = DrainedInPart
			}
		default:
			lacking[kind] = append(lacking[kind], t.Name)
		}
	}
	for _, kind := range []Kind{TopicGone, EndsUnknown, StillWritten, RecordsLeft, TransactionOpen} {
		if list := lacking[kind]; len(list) > 0 {
			n := Note{Kind: kind, Names: list, Text: d.Ends[list[0]].Why}
			if ids := d.Unended[list[0]]; kind == TransactionOpen && len(ids) > 0 {
				n.Cause = &Note{Kind: OfTransactionalIDs, Names: ids}
			}
			d.waitInDrain(n)
			if kind == StillWritten {
				d.Memory.Written = those(list, func(name string) bool { return !terms.MayLoseAll(name) })
			}
			return
		}
	}
	if !terms.Damaged && d.awaitsStandbyRecords(complete) { // transactions can wait for a damaged partition, so its last cut decides
		return
	}
	if d.yieldsToRival() {
		return
	}
	last := Action{Verb: SyncLast, Topics: complete, Incomplete: incomplete}
	if terms.Damaged { // a dead coordinator must not use up the whole limit
		last.Within = grace
	}
	if d.needs(last) {
		return
	}
	refused := d.Refused[SyncLast]
	switch {
	case !d.failed(SyncLast) && len(refused) == 0:
		// An administrator can purge a topic until the last moment, because the fence stops only applications.
		if terms.Damaged || !d.awaitsPurges(those(complete, not(terms.MayLoseAny))) {
			d.drained(event)
		}
	case terms.Damaged && late:
		d.drained(DrainedInPart)
	case len(refused) > 0:
		d.waitInDrain(aboutEach(Quoted, refused))
	default:
		d.awaits(last)
	}
}

// awaitsCoordinators asks the live Kafka of a pair for its open transactions. One without a record shows in no log, but still ends with a marker,
// which would take an offset that the standby gives to a new record. The log ends must be asked for afterwards, so that they include the markers
// of the transactions that have ended. A switch from a damaged source leaves a gap instead.
func (d *stepping) awaitsCoordinators(terms meta.Terms) bool {
	return d.isPair() && !terms.Damaged && d.awaits(Action{Verb: AskTransactions, Topics: names(d.Topics, follows)})
}

// awaitsQuiet lets the look begin at the moment when the quiet time ends. It decides nothing, because all questions follow.
func (d *stepping) awaitsQuiet() bool {
	within := min(d.Settings.Quiet, graceMax)
	if d.within != 0 {
		within = min(within, d.within/2) // the questions need time too
	}
	return len(d.written) > 0 && within > 0 && d.needs(Action{Verb: AwaitQuiet, Topics: d.written, Within: within})
}

func (d *stepping) waitInDrain(n Note) {
	if len(n.Names) < len(d.Topics) {
		n.Remedies = []obstacle.Remedy{obstacle.Leave}
	}
	d.wait(n, obstacle.AcceptLoss)
}

// lacks says what this cluster does not have of a topic yet, and whether the plan allows to open the topic without that.
func (d *stepping) lacks(t Topic, terms meta.Terms) (_ Kind, allowed bool) {
	e, asked := d.Ends[t.Name]
	broken := slices.Concat(e.Unreadable, e.Hidden, e.Shorter)
	switch {
	case t.State == mirror.Failed || e.Gone:
		return TopicGone, terms.MayLoseAll(t.Name) || d.Record.Terms == nil || slices.Contains(d.Deleted, t.Name)
	case !follows(t): // a command for this topic is stopping it
		return TopicGone, true
	case !asked:
		return RecordsLeft, false
	case e.Written:
		return StillWritten, terms.MayLoseAll(t.Name)
	case len(e.Behind) > 0: // they can be read, so they get more time
		return RecordsLeft, terms.MayLose(t.Name, slices.Concat(broken, e.Behind)) && d.since(terms.DrainMs) > terms.Pause()/2
	case len(broken) > 0:
		return EndsUnknown, terms.MayLose(t.Name, broken) || plant.On("loss-not-confirmed")
	case d.Here[t.Name].OpenTransaction || len(d.Unended[t.Name]) > 0:
		return TransactionOpen, terms.Damaged || terms.MayLoseAll(t.Name)
	}
	return None, false
}

func (d *stepping) drained(e Event) {
	missing := those(d.Missing, func(name string) bool { return d.Image.TopicByName(name) == nil })
	d.Record.Missing = missing[:min(len(missing), missingMax)]
	d.Record.Fence = d.Record.Fence && (!d.fencesFirst() || len(d.returnable(0)) > 0) // topics that return have no fence yet
	d.store(e)
}

// awaitsFences reports whether the source of a topic is not fenced yet.
func (d *stepping) awaitsFences(terms meta.Terms) bool {
	// The fences of an earlier attempt may be half lifted, so each drain stores all of them once.
	again := d.Memory.FencedMs != terms.DrainMs
	topics := those(d.Topics, not(Topic.returns))
	todo := names(topics, func(t Topic) bool { return again || t.Fence == nil })
	if len(todo) > 0 && d.awaits(Action{Verb: FenceTopics, Topics: todo, Principal: terms.Principal}) {
		return true
	}
	if why := d.Fencing.Refusal; why != "" { // the plan has promised a fence
		d.giveUp(Note{Kind: FenceRefused, Text: why, Remedies: []obstacle.Remedy{obstacle.NoFence}}, terms)
		return true
	}
	d.Memory.FencedMs = terms.DrainMs
	pending := those(topics, func(t Topic) bool { return t.Fence == nil || aclplan.FenceState(t.Fence.State) != aclplan.Fenced })
	if len(pending) > 0 && !d.needs(Action{Verb: Observe}) {
		d.wait(Note{Kind: FencePending, Names: names(pending, every), Text: d.FenceProblems[pending[0].Rec.SourceTopic]}, obstacle.NoFence)
	}
	return len(pending) > 0
}
