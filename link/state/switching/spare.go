package switching

import (
	"time"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/rest/api"
)

// A spare hawser that has never reached the live Kafka has no mirror topics to fail over. Its emergency first creates them from the standby, and is
// an ordinary one from then on (rule B15). Those topics could not notice that the live Kafka has lost its last records, so nothing is created before
// the plan is confirmed.

// What such a plan says.
var (
	SpareLacksSince = kind("AT_RISK", "Records that the source has accepted {{if .Yes}}since {{.Date}} {{end}}may be lost, because the earlier hawser "+
		"had not copied them.")
	SpareLeavesGap  = kind("Leave", "a gap by the rate of the standby's last records")
	SpareCannotKnow = kind("", "This hawser has only the copies of an earlier one. If that was lost while it copied a transaction, the transaction "+
		"is incomplete until the repair. The gap is too short if the source has accepted records for longer than that hawser ran.")
	SpareLeavesClosed = kind("TOPIC_CLOSED", "These topics stay closed, because they were deleted on the source, or their first copy was not "+
		"finished: {{.List}}.")
)

// mirrorsInherited reports whether the command ends here, or needs an action. Otherwise, the link has all mirror topics that it can get.
func (d *deciding) mirrorsInherited(rq *api.FailoverRequest) bool {
	if _, hasMirrored := d.Results[MirrorStandby]; hasMirrored {
		return d.goesOnWithInherited(rq)
	}
	inherited := reversal.Inherited(d.Image, d.Link)
	switch {
	case len(inherited) == 0, d.Step.Open(), rq.Mode == api.Planned:
		return false
	case rq.Mode == api.Emergency:
	case d.needs(d.probe()):
		return true
	case !d.failed(Probe):
		return false
	}
	if !d.mayReplace(ProbeTarget, turned(d.Clusters)) {
		return true
	}
	d.planInherited(*rq, inherited)
	confirmed := d.cmd.confirmed()
	isConfirmed := !d.cmd.ValidateOnly && !d.cmd.confirmsOtherMode(d.Mode) && (confirmed == nil || covers(confirmed, d.Risks))
	if isConfirmed && len(d.Obstacles) == 0 {
		d.needs(Action{Verb: MirrorStandby, Topics: inherited})
	}
	return true
}

func (d *deciding) goesOnWithInherited(rq *api.FailoverRequest) (ends bool) {
	if d.failed(MirrorStandby) {
		d.block(Note{Kind: TargetIsDown, Text: d.Results[MirrorStandby].Text}, obstacle.Wait)
		return true
	}
	rq.Mode, rq.MaxRPOMs = api.Emergency, nil // planInherited has checked the RPO
	d.Warnings.say(SpareCannotKnow)
	return false
}

// reportInherited corrects what the empty mirror topics have made the plan believe.
func (d *deciding) reportInherited() {
	if _, hasMirrored := d.Results[MirrorStandby]; hasMirrored {
		d.Report.Transactions = api.TransactionsMayTear
	}
}

// planInherited makes the plan without the mirror topics. It has all risks that the failover can find later.
func (d *deciding) planInherited(rq api.FailoverRequest, inherited []string) {
	d.Mode = api.Emergency
	since := d.equalSince(inherited)
	var rpo *time.Duration
	if since.UnixMilli() > 0 {
		rpo = new(d.Now.Sub(since))
	}
	d.Summary.add(Note{Kind: SpareLacksSince, Time: since, Yes: rpo != nil})
	d.Lines.about(OpensOnTarget, without(union(inherited, names(d.Topics, every)), rq.Leave))
	d.Lines.say(SpareLeavesGap)
	if !rq.NoFence {
		d.Lines.say(FencesLater)
	}
	d.Lines.add(Note{Kind: RestartsAll})
	d.Warnings.say(SpareCannotKnow)
	d.Warnings.about(SpareLeavesClosed, without(reversal.Unmirrored(d.Image, d.Link), inherited))
	d.riskAll(api.RiskLoss)
	d.riskAll(api.RiskTorn)
	if rq.NoFence {
		d.riskAll(api.RiskNoFence)
	}
	if most := rq.MaxRPOMs; most != nil && (rpo == nil || rpo.Milliseconds() > *most) {
		d.block(Note{Kind: RPOExceeded, Span: rpo, N: *most}, obstacle.AnyRPO)
	}
}
