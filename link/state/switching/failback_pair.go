package switching

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Both commands of a pair name a destination: a failover the Kafka that was typed as the target, and a failback the one that was typed as the
// source. If that Kafka stands by now, either command is the failover of the link. Otherwise, the link mirrors that Kafka, and the command has
// nothing to do, or takes back a switch that the reversal has not followed yet.

// SwitchRequest returns the options of a failover, or those of a failback that mean the same.
func (c Command) SwitchRequest() api.FailoverRequest {
	switch rq := c.Failback; {
	case c.Failover != nil:
		return *c.Failover
	case rq != nil:
		return api.FailoverRequest{Mode: rq.Mode, ConfirmedMode: rq.ConfirmedMode, MaxRPOMs: rq.MaxRPOMs, MaxPauseMs: rq.MaxPauseMs, NoFence: rq.NoFence,
			KeepTails: rq.KeepTails, Leave: rq.Leave, SourcePrincipal: rq.SourcePrincipal, Confirmed: rq.Confirmed}
	}
	return api.FailoverRequest{}
}

// optionsOfCopy lists the flags of a failback that are about its copy, which a pair does not have.
func optionsOfCopy(rq *api.FailbackRequest) []string {
	if rq == nil {
		return nil
	}
	given := map[string]bool{"--prepare": rq.Prepare, "--recreate": len(rq.Recreate) > 0, "--translate-offsets": len(rq.TranslateOffsets) > 0,
		"--delete": len(rq.Delete) > 0, "--no-lock": rq.NoLock, "--accept-difference": rq.AcceptDifference}
	return those(slices.Sorted(maps.Keys(given)), func(flag string) bool { return given[flag] })
}

func (d *deciding) switchPair() {
	rq, toStandby := d.cmd.SwitchRequest(), (d.cmd.Failover != nil) != d.Link.Swapped
	hasOnlyCopies := len(d.Topics) == 0 && len(reversal.Unmirrored(d.Image, d.Link)) > 0
	switch {
	case len(optionsOfCopy(d.cmd.Failback)) > 0:
		d.Mistake = Note{Kind: NoPairOption, Names: optionsOfCopy(d.cmd.Failback)}
	case stored.PairEnd(d.Link) != "":
		d.Mistake = Note{Kind: Quoted, Text: stored.PairEnd(d.Link)}
	case d.cmd.Failback != nil && d.cmd.Failback.FalseAlarm:
		d.undoPairSwitch()
	case d.cmd.Failback != nil && d.cmd.Failback.NewClusterID != "":
		d.acceptRebuilt(d.cmd.Failback.NewClusterID)
	case !toStandby:
		d.keepSource(rq)
	case d.rebuiltStandby() != "":
		d.block(Note{Kind: RebuiltIsNoStandby, Names: []string{d.rebuiltStandby()}, Text: d.Clusters.Target.ID, Clusters: d.Clusters})
	case d.mirrorsInherited(&rq):
	case hasOnlyCopies:
		d.overtakeReversal(rq)
	case d.released() && !slices.ContainsFunc(d.Topics, not(Topic.isHere)):
		d.takeOverReleased(rq)
	default:
		d.failOver(rq)
		d.reportInherited()
	}
	if d.Target != nil && d.Target.Standing != nil {
		d.Report.Sample = d.Target.Standing.Sample
	}
}

// keepSource makes the Kafka live that the link mirrors.
func (d *deciding) keepSource(rq api.FailoverRequest) {
	mayHaveOpened := d.Step == pushplan.StepHere || d.Arrived
	switch left := stored.LeftOnStandby(d.Link); {
	case !d.Step.Open() && len(left) > 0:
		d.openLeft(rq, left)
	case !d.Step.Open():
		d.isLiveAlready()
	case d.Step == pushplan.StepFencing && !mayHaveOpened:
		d.Mode = api.Planned
		d.cancel()
	case mayHaveOpened && otherCluster(d.Problem) != "":
		d.block(Note{Kind: RebuiltAnswers, Names: []string{otherCluster(d.Problem)}, Text: d.Link.RemoteClusterID, Clusters: turned(d.Clusters)},
			obstacle.NewClusterID)
	case !d.mayReplace(Probe, d.Clusters):
	case !mayHaveOpened:
		d.Mode = api.Planned
		d.Summary.add(Note{Kind: SwitchIsGivenUp, Clusters: d.Clusters})
		d.replace(false, d.Clusters)
	case plant.On("emergency-awaits-reversal"):
		d.awaitReversal()
	case d.isEmergency(rq, Action{Verb: ProbeTarget, Within: silenceMax}, d.Clusters, d.awaitReversal):
		d.loseSince(rq, time.UnixMilli(cmp.Or(d.Record.FailoverMs, d.Record.StepMs)), d.Clusters)
		d.replace(false, d.Clusters)
	}
}

func (d *deciding) isLiveAlready() {
	d.Done = true
	d.Summary.add(Note{Kind: IsLiveAlready, Clusters: d.Clusters})
}

// openLeft is for a standby that dies while it has the only live copy of some topics. Their outdated copies on the source open.
func (d *deciding) openLeft(rq api.FailoverRequest, left []string) {
	if !d.isEmergency(rq, Action{Verb: ProbeTarget, Within: silenceMax}, d.Clusters, d.isLiveAlready) || !d.mayReplace(Probe, d.Clusters) {
		return
	}
	ms := d.nowMs()
	for _, c := range d.Link.Pair.Left {
		ms = min(ms, cmp.Or(c.Seam.AtMs, d.Link.CreatedMs))
	}
	d.loseSince(rq, time.UnixMilli(ms), d.Clusters, left...)
	d.Lines.add(Note{Kind: OpensLeft, Names: left, Clusters: d.Clusters})
	d.Lines.add(Note{Kind: LocksLater, Clusters: d.Clusters})
	d.Lines.add(Note{Kind: RestartsOnOld, Clusters: d.Clusters})
	d.Replacement = &Replacement{OpensLeft: true}
}

// overtakeReversal makes the standby live while the new link has no mirror topic yet, so that it cannot fail over.
func (d *deciding) overtakeReversal(rq api.FailoverRequest) {
	clusters := turned(d.Clusters)
	wait := func() { d.block(Note{Kind: ReversalRuns, Clusters: d.Clusters}, obstacle.Wait) }
	if !d.isEmergency(rq, d.probe(), clusters, wait) || !d.mayReplace(ProbeTarget, clusters) {
		return
	}
	copies := d.Link.Pair.Copies
	unmirrored := reversal.Unmirrored(d.Image, d.Link)
	if locked := those(unmirrored, func(name string) bool { return len(copies[name].Lock) > 0 }); len(locked) > 0 {
		d.block(Note{Kind: LocksAreLeft, Names: locked, Clusters: clusters})
		return
	}
	d.loseSince(rq, d.equalSince(unmirrored), clusters)
	d.replace(true, clusters)
}

func turned(c api.LinkClusters) api.LinkClusters {
	c.Source, c.Target = c.Target, c.Source
	return c
}

// equalSince returns when both Kafkas last had the same records in some topics that the link does not mirror yet.
func (s State) equalSince(unmirrored []string) time.Time {
	ms := s.nowMs()
	for _, name := range unmirrored {
		ms = min(ms, s.Link.Pair.Copies[name].Seam.AtMs)
	}
	return time.UnixMilli(ms)
}

// In the following functions, the source of clusters is the Kafka that becomes live.

// mayReplace reports whether hawser can open that Kafka. probe asks it.
func (d *deciding) mayReplace(probe Verb, clusters api.LinkClusters) bool {
	switch {
	case d.restoreWaits():
		d.block(Note{Kind: RestoreUnconfirmed, Text: meta.RestoreWaits})
	case d.needs(Action{Verb: probe, Within: answerMax}):
	case otherCluster(d.Results[probe].Problem) != "": // the link may not have noticed that yet
		d.block(Note{Kind: RebuiltIsNoStandby, Names: []string{otherCluster(d.Results[probe].Problem)}, Text: clusters.Source.ID, Clusters: turned(clusters)})
	case d.failed(probe):
		d.block(Note{Kind: CannotBeLive, Text: d.Results[probe].Text, Clusters: clusters})
	default:
		return true
	}
	return false
}

// isEmergency chooses the mode. probe asks the Kafka that is live now. A planned switch needs a standby, so ifAnswers says what it waits for.
func (d *deciding) isEmergency(rq api.FailoverRequest, probe Action, clusters api.LinkClusters, ifAnswers func()) bool {
	d.Mode = api.Planned
	switch {
	case rq.Mode == api.Emergency:
	case d.needs(probe):
		return false
	case !d.failed(probe.Verb):
		ifAnswers()
		return false
	case rq.Mode == api.Planned:
		d.block(Note{Kind: OtherIsDown, Text: d.Results[probe.Verb].Text, Clusters: clusters}, obstacle.SwitchAtOnce)
		return false
	}
	d.Mode = api.Emergency
	return true
}

// awaitReversal blocks a planned switch back to a Kafka that is no standby yet. A reversal would take the standby from the topics that the last
// switch has left out, so it has waited for this command. The command then only begins the reversal, and must be repeated after it.
func (d *deciding) awaitReversal() {
	left := reversal.Left(d.Image, d.Link)
	wait, why := d.reversalWaitsBeside(left)
	n := Note{Kind: NotStandingYet, Cause: &why, Clusters: d.Clusters}
	if len(left) > 0 && (wait == reversal.Nothing || wait == reversal.Count) {
		d.reverseBeside(left, wait)
		return
	}
	if d.reversesAlone(wait) {
		n.Cause = &Note{Kind: AwaitsOpening}
		d.block(n, obstacle.Wait, obstacle.SwitchAtOnce)
		return
	}
	d.block(n, obstacle.SwitchAtOnce)
}

func (d *deciding) reverseBeside(left []string, wait reversal.Wait) {
	switch why, isKnown := d.lastLookBeforeReversal(wait); {
	case !isKnown:
	case why.Kind == AwaitsRepair:
		d.block(Note{Kind: NotStandingYet, Cause: &why, Clusters: d.Clusters}, obstacle.SwitchAtOnce)
	case why.Kind != None:
		d.block(Note{Kind: NotStandingYet, Cause: &why, Clusters: d.Clusters}, obstacle.Wait, obstacle.SwitchAtOnce)
	default:
		d.Summary.add(Note{Kind: ReversesFirst, Clusters: d.Clusters})
		d.Lines.add(Note{Kind: CopiesBack, Names: names(d.Topics, every), Clusters: d.Clusters})
		d.Warnings.add(Note{Kind: LeftHaveNoStandby, Names: left, Clusters: turned(d.Clusters)})
		d.Prepares, d.Replacement = true, &Replacement{Turns: true, Left: left}
	}
}

// loseSince says what that Kafka lacks, in some topics or in all. Hawser has mirrored none of it.
func (d *deciding) loseSince(rq api.FailoverRequest, since time.Time, clusters api.LinkClusters, topics ...string) {
	d.Summary.add(Note{Kind: LacksSinceSwitch, Time: since, Names: topics, Yes: len(topics) > 0, Clusters: clusters})
	d.Warnings.add(Note{Kind: ReusesOffsets, Names: topics, Yes: len(topics) > 0, Clusters: clusters})
	d.Before.add(Note{Kind: StopsOtherProducers, Clusters: clusters})
	d.riskAll(api.RiskLoss)
	rpo := d.Now.Sub(since)
	d.Report.RPOMs = millis(&rpo)
	if most := rq.MaxRPOMs; most != nil && rpo.Milliseconds() > *most {
		d.block(Note{Kind: RPOExceeded, Span: &rpo, N: *most}, obstacle.AnyRPO)
	}
}

func (d *deciding) replace(turns bool, clusters api.LinkClusters) {
	for _, k := range []Kind{LiftsOldFence, LocksLater, RestartsOnOld} {
		d.Lines.add(Note{Kind: k, Clusters: clusters})
	}
	d.Report.Topics = len(d.Topics) + len(reversal.Unmirrored(d.Image, d.Link))
	d.Replacement = &Replacement{Turns: turns, Urgent: true, WasLive: d.Mode == api.Emergency}
}

// planUnfinishedReversal is for the failover of a link that mirrors only some of its topics again.
func (f *failover) planUnfinishedReversal() {
	unmirrored := reversal.Unmirrored(f.Image, f.Link)
	switch {
	case f.Mode == api.Emergency && len(unmirrored) > 0:
		clusters := turned(f.Clusters)
		f.Summary.add(Note{Kind: LacksSinceSwitch, Names: unmirrored, Yes: true, Time: f.equalSince(unmirrored), Clusters: clusters})
		f.Warnings.add(Note{Kind: ReusesOffsets, Names: unmirrored, Yes: true, Clusters: clusters})
	case f.Mode == api.Planned && f.reversalGoesOn():
		f.block(Note{Kind: ReversalRuns, Clusters: f.Clusters}, obstacle.Wait, obstacle.AcceptLoss)
	}
}

// reversalGoesOn reports whether the new links are about to take over the topics. An old fence on the source must go first, because a new fence
// would take its ACLs for those of the user.
func (s State) reversalGoesOn() bool {
	r := s.Link.Reversal
	if r == nil {
		return false
	}
	hasOldFence := len(reversal.FencesOf(s.Image, stored.FencersOf(s.Image, s.Link.ID, s.Link.RemoteClusterID)...)) > 0
	isRecent := s.since(r.SinceMs) < reversal.SettleFor
	return r.Stage == stored.ReversalClearing || hasOldFence || isRecent && len(reversal.Unmirrored(s.Image, s.Link)) > 0
}
