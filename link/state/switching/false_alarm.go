package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An emergency failover that no client has followed is undone by a failback that writes nothing to the source (rule H8).

// Use is what clients have done here since a failover.
type Use struct {
	Known          bool
	Topics, Groups []string // that have got records, and that have committed
	// SourceLost says that the source lacks topics or records that this cluster has mirrored.
	SourceLost bool
}

func (u Use) none() bool { return u.Known && !u.SourceLost && len(u.Topics)+len(u.Groups) == 0 }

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

// whyNoFalseAlarm returns what the metadata has against that, or None.
func (s State) whyNoFalseAlarm() Kind {
	lost := slices.ContainsFunc(stored.SetAside(s.Image, s.Link.ID), func(a stored.Aside) bool {
		repairedHere := a.Settled && a.SinceMs >= s.Record.FailoverMs && a.Cause != meta.CauseHeld && a.Cause != meta.CauseSwitch
		return a.Owed(s.Image) || repairedHere
	})
	recovers := func(t Topic) bool {
		return stored.Recovers(s.Image, t.Rec) || stored.AsOfMs(t.Rec) != 0 || t.isHere() && t.Rec.StateMs >= s.Record.FailoverMs && stored.Recovered(t.Rec)
	}
	switch {
	case s.Settings.TwoWay || s.Step != plan.StepHere && !s.undoesAlarm() || s.Record.Planned || s.Record.FailoverMs == 0 || s.released():
		return NoEmergency
	case lost || s.Record.LostACLs || slices.ContainsFunc(s.Topics, recovers):
		return AlarmWasReal
	}
	return None
}

// mayAdviseUndo knows that all brokers have feature level 6 only of a link that holds records.
func (s State) mayAdviseUndo() bool {
	return s.Link.HoldsRecords && !s.undoesAlarm() && s.whyNoFalseAlarm() == None && len(stored.OwedCommits(s.Image, s.Link.ID)) == 0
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
	if a.Use.SourceLost {
		return Note{Kind: AlarmWasReal}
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
		return j.Seen[t.Name].Stranded > 0 && !plan.MayBeService(t.Name) && !has(moved, t.Name)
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
	if why := f.whyNoFalseAlarm(); why != None {
		f.block(Note{Kind: why})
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
	if f.needs(Action{Verb: Assess, Topics: f.topics.old, Return: f.options}) || !f.compared(Assess) {
		return
	}
	if LostOnSource(f.Assessed) {
		f.block(Note{Kind: AlarmWasReal})
		return
	}
	f.Report.Assessed = f.Assessed
	f.planRefusals()
	f.reportTopics()
	f.Summary.about(UndoesFailover, f.topics.old)
	f.Lines.say(ChecksUseAgain)
	f.Lines.about(MirrorsAsItIs, f.topics.old)
	f.Lines.about(Leaves, f.options.Leave)
	f.options.AtMs = f.nowMs()
	f.options.Finish = true
	f.rec.Undone = ""
	f.rec.Return = &f.options
	f.Change = &Change{Event: FailbackAsked, Record: f.rec}
}

// LostOnSource reports whether the assessments of a false alarm have found that the source lacks something that was mirrored.
func LostOnSource(list []Assessment) bool {
	return slices.ContainsFunc(list, func(a Assessment) bool {
		return a.Obstacle.Code == obstacle.TopicReplaced || a.Assessed && (!a.Known || a.Method != plan.DiscardWrites)
	})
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
