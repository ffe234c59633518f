package switching

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// An emergency switch of a pair that no application has followed is undone by new links in the old direction (rule H8). The standby has filled its
// gap with markers by then, at offsets that the live Kafka gives to records. So each topic with a gap is an overlap, and this plan is the consent
// to its new copy (rule B4).

// The plan of that command, and the status that offers it.
var (
	PairUndoesSwitch = kind("", "This undoes the emergency switch, so {{.SourceName}} stays live. No application has written to {{.TargetName}}.")
	LocksAgain       = kind("Lock", "{{.TargetName}} as the standby again. If a producer is faster, a repair delivers its records")
	ReplacesGaps     = kind("Replace", "{{.Count `topic`}} on {{.TargetName}} with new copies, because the gap has used offsets there that {{.SourceName}} "+
		"needs: {{.List}}")
	UnprotectedInCopy = kind("", "The replaced topics have no standby until their new copies are complete, which takes as long as their first copy.")
	UndoesAdminWork   = kind("", "Hawser copies the ACLs, quotas and group offsets of {{.SourceName}} to {{.TargetName}} again, so changes there "+
		"can be overwritten. To keep a change, make it on {{.SourceName}} too. Access that was revoked on {{.TargetName}} ends on both Kafkas.")
	PairWasUsed = kind("CLIENTS_ARRIVED", "Applications have written to, created or deleted {{.Count `topic`}} on {{.TargetName}} since the switch: "+
		"{{.List}}. So it is not undone. {{.UseFirst `REPAIR`}}.")
	NoSwitchToUndo = kind("", "{{.SourceName}} is live already, and there is no emergency switch to undo. To make {{.TargetName}} live, stop the "+
		"applications, and {{.Use `FAIL_OVER`}}.")
	PairWasRepaired = kind("NO_FALSE_ALARM", "A repair has begun to make {{.SourceName}} the standby, so the switch is not undone. "+
		"'{{.Run `status`}}' shows the way back.")
	OldKafkaIsBack = kind("NO_STANDBY", "{{.SourceName}} answers again, and becomes the standby after a repair.{{if .Yes}} If your applications have "+
		"stayed there, and none has written to {{.TargetName}}, skip the repair, and {{.Use `UNDO_FAILOVER`}}.{{end}}")
)

func (d *deciding) undoPairSwitch() {
	d.Mode = api.FalseAlarm
	if !d.Step.Open() {
		d.Done = true
		d.Summary.add(Note{Kind: NoSwitchToUndo, Clusters: d.Clusters})
		return
	}
	if why := d.whyPairStays(); why.Kind != None {
		why.Clusters = d.Clusters
		d.block(why, why.Remedies...)
		return
	}
	if !d.mayReplace(Probe, d.Clusters) || d.needs(d.askTargetUse(false)) {
		return
	}
	switch {
	case d.failed(AskTargetUse):
		d.block(Note{Kind: CannotCompare, Code: d.Results[AskTargetUse].Code, Text: d.Results[AskTargetUse].Text}, obstacle.Wait)
	case len(d.Use.Topics) > 0:
		d.block(Note{Kind: PairWasUsed, Names: d.Use.Topics, Clusters: d.Clusters})
	case len(d.Use.Lost) > 0:
		d.block(Note{Kind: AlarmWasReal, Names: d.Use.Lost})
	default:
		d.planPairUndo()
	}
}

func (s State) askTargetUse(cached bool) Action {
	return Action{Verb: AskTargetUse, Topics: names(s.Topics, Topic.isHere), Cached: cached}
}

// whyPairStays returns what the stored records have against an undo, or a note without a kind.
func (s State) whyPairStays() Note {
	isHeld := func(a stored.Aside) bool { return a.AtMs >= s.Record.FailoverMs && a.Held(s.Image) > 0 }
	wait, _ := reversal.Awaits(s.Image, s.Link)
	switch why := s.whyNoFalseAlarm(); {
	case s.Step != pushplan.StepHere, wait == reversal.Opening:
		return Note{Kind: StillFailingOver, Remedies: []obstacle.Remedy{obstacle.Wait}}
	case why.Kind != None && why.Kind != AlarmMovedOn: // the pushes of a pair are complete after each switch
		return why
	case !stored.AwaitsRepair(s.Image, s.Link.ID), slices.ContainsFunc(stored.SetAside(s.Image, s.Link.ID), isHeld):
		return Note{Kind: PairWasRepaired}
	}
	return Note{}
}

func (d *deciding) planPairUndo() {
	overlaps := map[string]*meta.Overlap{}
	for _, t := range d.Topics {
		if o := d.gapOverlap(t); o != nil {
			overlaps[t.Name] = o
		}
	}
	replaced := slices.Sorted(maps.Keys(overlaps))
	d.Summary.add(Note{Kind: PairUndoesSwitch, Clusters: d.Clusters})
	d.Lines.add(Note{Kind: LiftsOldFence, Clusters: d.Clusters})
	d.Lines.add(Note{Kind: LocksAgain, Clusters: d.Clusters})
	d.Warnings.add(Note{Kind: UndoesAdminWork, Clusters: d.Clusters})
	if len(replaced) > 0 {
		d.Lines.add(Note{Kind: ReplacesGaps, Names: replaced, Clusters: d.Clusters})
		d.Warnings.say(UnprotectedInCopy)
	}
	d.risk(api.RiskDeleteTopic, replaced)
	d.Report.Topics = len(d.Topics)
	d.Replacement = &Replacement{Urgent: true, WasLive: true, FalseAlarm: true, Overlaps: overlaps}
}

// gapOverlap returns the overlap of a topic in which hawser has used offsets of the standby beyond the common records, or nil.
func (d *deciding) gapOverlap(t Topic) *meta.Overlap {
	p, ends := stored.MovePush(d.Image, t.Rec), d.Facts.Pushed[t.Topic.ID]
	var common []kafka.Offset
	hasGap := false
	for n, end := range ends {
		common = append(common, max(stored.CommonEnd(d.Image, t.Rec, int32(n)), 0))
		hasGap = hasGap || end > common[n]
	}
	if p == nil || !hasGap {
		return nil
	}
	o := &meta.Overlap{TargetID: p.Target.ID, From: common, Why: "a switch that was undone has left its gap there", FoundMs: d.nowMs(), Confirmed: true}
	if configplan.Compacts(t.Topic.Configs[configplan.CleanupPolicy]) { // its gap ends with a copy of a record, which no repair must deliver
		o.Repaired = ends
	}
	return o
}

// oldKafkaIsBack explains why the status advises a repair, even if no record is missing. It offers the undo unless that is known to
// be refused.
func (j *judging) oldKafkaIsBack() {
	if j.phase == failedOver && j.sourceAnswers() && !j.Target.IsSilent && j.link.whyPairStays().Kind == None {
		j.Warnings.add(Note{Kind: OldKafkaIsBack, Clusters: j.Clusters, Yes: len(j.Use.Topics)+len(j.Use.Lost) == 0})
	}
}
