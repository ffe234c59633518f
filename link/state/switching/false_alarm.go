package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// An emergency failover that no client has followed is undone by a failback that writes nothing to the source (rule H8).

// Use is what clients have done here since a failover.
type Use struct {
	Known          bool
	Topics, Groups []string // that have got records, and the groups of the source that have committed
	// Lost has the topics of which the source lacks mirrored records, or all that a mass deletion has taken. Gone has those that it has deleted
	// otherwise. They are set aside, as if the link had never failed over.
	Lost, Gone []string
}

func (u Use) none() bool { return u.Known && len(u.Topics)+len(u.Groups)+len(u.Lost) == 0 }

// LiveBefore reports whether applications were meant to use a stopped topic before its link failed over. No undo of that failover takes it.
func LiveBefore(rec *meta.Mirror, failoverMs int64) bool {
	return rec.Promoted || rec.StateMs < failoverMs
}

// movedBefore lists the topics that were live here before the failover of the link.
func (s State) movedBefore() []string {
	return names(s.Topics, func(t Topic) bool {
		return t.isHere() && (s.Settings.SplitOff(t.Name) || LiveBefore(t.Rec, s.Record.FailoverMs))
	})
}

// whyNoFalseAlarm returns what the metadata has against that, or a note without a kind.
func (s State) whyNoFalseAlarm() Note {
	if s.Settings.TwoWay || s.Step != pushplan.StepHere && !s.undoesAlarm() || s.Record.Planned || s.Record.FailoverMs == 0 || s.released() {
		return Note{Kind: NoEmergency}
	}
	lost := names(s.Topics, func(t Topic) bool {
		if s.isPair() { // purged records that have returned without a mass deletion are no loss
			return t.Rec.Spared.Lost() || stored.MassDeletion(s.Image, s.Link.ID) != nil
		}
		return stored.Recovers(s.Image, t.Rec)
	})
	for _, a := range stored.SetAside(s.Image, s.Link.ID) {
		repairedHere := a.Settled && a.SinceMs >= s.Record.FailoverMs && a.Cause != meta.CauseHeld && a.Cause != meta.CauseSwitch
		if a.Owed(s.Image) || repairedHere {
			lost = append(lost, a.Name)
		}
	}
	rewound := func(t Topic) bool {
		return stored.AsOfMs(t.Rec) != 0 || t.isHere() && t.Rec.StateMs >= s.Record.FailoverMs && stored.Recovered(t.Rec)
	}
	switch {
	case len(lost) > 0 || s.Record.LostACLs:
		return Note{Kind: AlarmWasReal, Names: union(lost, nil)}
	case slices.ContainsFunc(s.Topics, rewound):
		return Note{Kind: AlarmWasReal, Yes: true}
	case len(s.Pushed()) > 0:
		return Note{Kind: AlarmMovedOn}
	}
	return Note{}
}

// mayAdviseUndo reports whether the status offers to undo a false alarm.
func (s State) mayAdviseUndo() bool {
	return s.Link.HoldsRecords && !s.undoesAlarm() && s.whyNoFalseAlarm().Kind == None && len(stored.OwedCommits(s.Image, s.Link.ID)) == 0
}

func (s State) undoesAlarm() bool { return s.Record.Return != nil && s.Record.Return.FalseAlarm }

func (s State) askUse(cached bool) Action {
	return Action{Verb: AskUse, Topics: s.away(s.movedBefore()).old, Cached: cached}
}

// usedHere returns the obstacle of a cluster that clients may have used, or a note without a kind.
func (a *asking) usedHere() Note {
	away := a.away(a.movedBefore())
	if used := slices.Concat(a.Use.Topics, away.created, away.staying, away.deleted); len(used) > 0 {
		return Note{Kind: ClientsWrote, Names: union(used, nil)}
	}
	if len(a.Use.Groups) > 0 {
		return Note{Kind: ClientsCommitted, Names: a.Use.Groups}
	}
	if len(a.Use.Lost) > 0 {
		return Note{Kind: AlarmWasReal, Names: a.Use.Lost}
	}
	if !a.Use.Known {
		return Note{Kind: UseUnknown, Text: a.Results[AskUse].Text}
	}
	return Note{}
}

// falseAlarm notes that applications seem to have stayed on the source.
func (j *judging) falseAlarm() {
	if j.phase != failedOver || !j.sourceAnswers() || !j.Use.none() || !j.link.mayAdviseUndo() ||
		(&asking{State: j.link, Facts: j.Facts}).usedHere().Kind != None {
		return
	}
	moved := j.link.movedBefore()
	inUse := j.count(func(t Topic) bool {
		return j.Seen[t.Name].Stranded > 0 && !topicplan.MayBeService(t.Name) && !has(moved, t.Name)
	}) > 0
	if j.Census != nil {
		if len(moved) == 0 && apps.Locate(*j.Census).Arrived > 0 {
			return
		}
		inUse = inUse || len(j.Census.OnSource) > 0
	}
	if inUse && len(moved) < j.TopicsHere {
		j.Warnings.say(LooksLikeFalseAlarm)
	}
}

// planFalseAlarm plans the failback that leaves the source as it is.
func (f *failback) planFalseAlarm() {
	if why := f.whyNoFalseAlarm(); why.Kind != None {
		f.block(why)
		return
	}
	if f.Cluster != f.Link.RemoteClusterID {
		f.block(Note{Kind: OtherCluster, Names: []string{f.Cluster}, Text: f.Link.RemoteClusterID})
		return
	}
	if f.needs(f.askUse(false)) {
		return
	}
	if used := f.usedHere(); used.Kind != None {
		f.block(used)
		return
	}
	moved := f.options.Leave
	f.options.Leave = union(moved, f.Use.Gone)
	f.topics = f.away(f.options.Leave)
	if len(f.topics.old) > 0 && f.needs(Action{Verb: Assess, Topics: f.topics.old, Return: f.options}) || !f.compared(Assess) {
		return
	}
	if lost := LostOnSource(f.Assessed); len(lost) > 0 {
		f.block(Note{Kind: AlarmWasReal, Names: lost})
		return
	}
	f.Report.Assessed = f.Assessed
	f.planRefusals()
	f.reportTopics()
	f.Summary.about(UndoesFailover, f.topics.old)
	f.Lines.say(ChecksUseAgain)
	f.Lines.about(MirrorsAsItIs, f.topics.old)
	f.Lines.about(SetsGoneAside, f.Use.Gone)
	f.Lines.about(Leaves, moved)
	f.options.AtMs = f.nowMs()
	f.options.Finish = true
	f.rec.Undone = ""
	f.rec.Return = &f.options
	f.Change = &Change{Event: FailbackAsked, Record: f.rec}
}

// LostOnSource lists the topics of which the assessments of a false alarm have found that the source lacks something that was mirrored.
func LostOnSource(list []Assessment) (topics []string) {
	for _, a := range list {
		if a.Obstacle.Code == obstacle.TopicReplaced || a.Assessed && (!a.Known || a.Method != pushplan.DiscardWrites) {
			topics = append(topics, a.Topic)
		}
	}
	return topics
}

// awaitsGone sets the topics aside that a false alarm has left out because the source has deleted them. A fence must not outlast its topic's name.
func (d *stepping) awaitsGone() bool {
	if !d.undoesAlarm() {
		return false
	}
	gone := those(d.Topics, func(t Topic) bool {
		return t.isHere() && has(d.Record.Return.Leave, t.Name) && !has(d.movedBefore(), t.Name)
	})
	fenced := func(t Topic) bool { return t.Fence != nil && aclplan.FenceState(t.Fence.State) != aclplan.FenceLifting }
	return d.awaitsFor(LiftFences, names(gone, fenced)) || d.awaitsFor(MoveUncopied, names(gone, every))
}

// staysUnused checks again while the topics are read-only. If a client has come meanwhile, they accept writes again.
func (d *stepping) staysUnused() bool {
	if d.needs(d.askUse(false)) {
		return false
	}
	used := d.usedHere()
	if used.Kind == None {
		return true
	}
	if used.Kind == UseUnknown && d.since(d.Record.StepMs) < switchMax {
		d.wait(used)
		return false
	}
	d.giveUpFalseAlarm(used)
	return false
}

// giveUpFalseAlarm ends the failbacks of the topics first, because no other command may continue them: they discard what is written here.
func (d *stepping) giveUpFalseAlarm(why Note) {
	if !d.awaitsFor(Abandon, names(d.returning(), Topic.returns)) {
		d.Record.Return = nil
		d.store(StaysHere).Undone = &why
	}
}
