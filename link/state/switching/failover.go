package switching

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// silenceMax is how long a source may be silent before a failover takes it for dead. A shorter pause must not cost records.
	silenceMax = 15 * time.Second
	// The source has at least answerMin for a probe, or answerMinDown if the link has seen it fail several times.
	answerMin     = 4 * time.Second
	answerMinDown = time.Second
)

// failover is a command to fail over, with what it has decided so far.
type failover struct {
	*deciding
	rq     api.FailoverRequest
	moving []Topic // do not accept writes here yet
	next   *Change
	agreed meta.Terms
}

func (d *deciding) failOver(rq api.FailoverRequest) {
	f := &failover{deciding: d, rq: rq, next: &Change{Record: d.successor()}}
	f.agreed = meta.Terms{Leave: union(rq.Leave, nil), AsOfMs: rq.AsOfMs, Principal: rq.SourcePrincipal}
	if d.Step.Open() {
		f.agreed.Leave = union(rq.Leave, d.terms().Leave)
	}
	f.moving = those(d.Topics, func(t Topic) bool { return !t.isHere() && !has(f.agreed.Leave, t.Name) })
	unknown := without(rq.Leave, names(slices.Concat(d.Topics, d.LeftOut), in(mirror.Active, mirror.Paused, mirror.Failed)))
	inOutage := d.Step == pushplan.StepHere || d.Step == pushplan.StepCopying
	repeats := d.terms().AsOfMs != 0 && rq.AsOfMs >= d.terms().AsOfMs // a time such as 15m is later at each repetition
	switch {
	case len(unknown) > 0:
		d.Mistake = Note{Kind: LeavesUnknown, Names: unknown}
	case d.isMove():
		f.failOverMove()
	case d.isPair():
		f.failOverPair(inOutage)
	case rq.AsOfMs != 0 && !repeats && d.Step.Open() && !slices.ContainsFunc(f.moving, Topic.mirrors):
		d.Mistake = Note{Kind: RewindsLive}
	case d.Step == pushplan.StepSwitching, d.Step == pushplan.StepCopying && d.Record.Return.Finish && len(f.moving) == 0:
		d.Summary.say(StillLive)
		d.Change = reopening(d.Record, Note{Kind: EndedByFailover})
		d.Then = &Action{Verb: KeepCopying}
	case len(d.Topics) == 0 && len(d.returnable(rq.AsOfMs)) > 0:
		f.begin(inOutage)
	case len(d.Topics) == 0 && d.Settings.TwoWay:
		d.block(Note{Kind: NoTopicsOfTwo})
	case len(d.Topics) == 0:
		d.block(Note{Kind: NoTopics}, obstacle.Protect)
	case len(without(names(d.Topics, every), f.agreed.Leave)) == 0:
		d.Mistake = Note{Kind: LeavesAll}
	case len(f.moving) == 0 && (inOutage || d.Settings.TwoWay && !d.Step.Open()):
		d.finished(LiveAlready)
	default:
		f.begin(inOutage)
	}
}

func (f *failover) begin(inOutage bool) {
	rec := &f.next.Record
	f.Report = Reported{Topics: len(f.Topics), Moving: len(f.moving)}
	if inOutage || f.Arrived { // more topics join an outage
		rec.FailoverMs = f.Record.FailoverMs
		rec.Report = f.Record.Report
	}
	rec.FailoverMs = cmp.Or(rec.FailoverMs, f.nowMs())
	rec.Fence = !f.rq.NoFence
	rec.Rebuilt = f.Record.Rebuilt
	rec.LostACLs = f.Record.LostACLs
	rec.LostQuotas = f.Record.LostQuotas
	if f.Step == pushplan.StepStopping {
		*rec = f.Record
		rec.Fence = rec.Fence && !f.rq.NoFence
	}
	if f.isMove() {
		rec.FailoverMs = f.nowMs()
	}
	if f.rq.NoFence {
		f.next.Unfenced = &Note{Kind: FenceDeclined}
	}
	f.Change = f.next
	switch {
	case f.Step == pushplan.StepStopping && f.rq.Mode == api.Planned:
		f.Mode = api.Planned
		f.Summary.say(OpeningAlready)
		f.Change = nil
		return
	case f.Step == pushplan.StepStopping, f.rq.Mode == api.Emergency, f.rq.AsOfMs != 0:
		f.emergency()
	case f.needs(f.probe()):
		return
	case !f.failed(Probe) && f.isMove():
		f.Mode = api.Planned
		f.block(Note{Kind: ShouldPromote}, obstacle.AcceptLoss)
		return
	case !f.failed(Probe):
		f.planned()
	case f.rq.Mode == api.Planned:
		f.Mode = api.Planned
		f.block(Note{Kind: NoPlannedFailover, Text: f.Results[Probe].Text}, obstacle.AcceptLoss)
		return
	default:
		f.emergency()
	}
	f.planLeft()
	if f.Settings.HasAddress && !f.Settings.PinsClients {
		f.Warnings.about(LeftClientsMove, f.agreed.Leave)
	}
	if !f.isMove() { // it keeps nothing that the source has deleted
		f.planKept()
	}
	f.planAhead()
	f.planRegistry()
	f.planFindings()
}

func (a *asking) probe() Action {
	within := answerMin
	if a.Health == mirror.LinkUnavailable {
		within = answerMinDown
	} else if !a.LastContact.IsZero() {
		within = max(within, silenceMax-a.Now.Sub(a.LastContact))
	}
	return Action{Verb: Probe, Within: within}
}

// planned plans a failover that takes all that the source can give.
func (f *failover) planned() {
	f.Mode = api.Planned
	if f.Step == pushplan.StepPromoting {
		f.Summary.say(OpeningAlready)
		f.Change = nil
		return
	}
	f.next.Event = PlannedAsked
	f.next.Record.Planned = true
	f.next.Record.Terms = &f.agreed
	f.agreed.PauseMs = cmp.Or(f.rq.MaxPauseMs, f.defaultPause().Milliseconds())
	if f.Step == pushplan.StepFencing && f.fencesFirst() { // repeating the command does not keep the source closed for longer
		f.agreed.DrainMs = f.terms().DrainMs
		f.agreed.PauseMs = cmp.Or(f.rq.MaxPauseMs, f.terms().PauseMs)
	}
	if f.followsDeletions() && f.needs(Action{Verb: FollowSource, Within: lookMax}) {
		return
	}
	if f.needsReturning() || f.needs(Action{Verb: AskHere}) || f.needs(Action{Verb: ListSource}) {
		return
	}
	f.planFence()
	f.planCoverage()
	f.planLosses()
	f.planObstacles()
	f.planTails()
	f.planStandby()
	f.Lines.about(MirrorsFirst, f.Coming)
	f.planMissing(f.staysMissing())
	restart := Note{Kind: RestartsOfTwo, Yes: f.Settings.HasAddress}
	if !f.Settings.TwoWay && !f.needs(Action{Verb: AskGroups}) {
		restart.Kind = Restarts
		restart.Names = f.ActiveGroups
	}
	f.Lines.add(restart)
}

// planLeft names the topics that stay on the source, also in the line that restarts the applications.
func (f *failover) planLeft() {
	left := union(f.agreed.Leave, names(f.LeftOut, every))
	for i, line := range f.Lines {
		if line.Kind == Restarts || line.Kind == RestartsAll {
			f.Lines[i].Text = brief.List(left, 20)
		}
	}
	f.Lines.about(KeepsMirroring, left)
}

// planFence says whether the source can be fenced, which answers.
func (f *failover) planFence() {
	rec := &f.next.Record
	switch {
	case f.Settings.TwoWay: // a reversal makes the other topics read-only
		rec.Fence = false
		f.next.Unfenced = nil
		return
	case !rec.Fence:
	case f.needs(Action{Verb: AskFence, Topics: names(f.moving, every), Principal: f.agreed.Principal, Patient: true}):
		return
	case slices.Contains([]mirror.Reason{mirror.Timeout, mirror.SourceUnreachable}, mirror.Reason(f.Results[AskFence].Code)):
		f.block(Note{Kind: FenceUnknown, Text: f.Results[AskFence].Text}, obstacle.Wait, obstacle.NoFence) // a silence must not cost the fence
		return
	case f.failed(AskFence):
		f.next.Unfenced = &Note{Kind: FenceLoginFails, Text: f.Results[AskFence].Text}
	case f.Fencing.NoAuthorizer:
		f.next.Unfenced = &Note{Kind: NoAuthorizer}
	case f.Fencing.Denied:
		f.next.Unfenced = &Note{Kind: FenceDenied}
	case f.Fencing.Refusal != "":
		f.next.Unfenced = &Note{Kind: FenceNeedsPrincipal, Text: f.Fencing.Refusal}
	case f.Fencing.NoController:
		f.agreed.FenceLater = true
		f.planUndo(StoresUndo)
		f.Warnings.add(Note{Kind: CannotFence, Cause: &Note{Kind: NoController}})
		f.riskAll(api.RiskNoFence)
		return
	default:
		f.Lines.say(Fences)
		f.planUndo(StoresUndo)
		if !f.stopsProducers() {
			f.Lines.add(Note{Kind: Pauses, Span: new(f.agreed.Pause())})
		}
		return
	}
	rec.Fence = false
	f.Warnings.add(Note{Kind: CannotFence, Cause: f.next.Unfenced})
	f.riskAll(api.RiskNoFence)
}

// planLosses decides for each partition whether it can be drained. The drain loses nothing else.
func (f *failover) planLosses() {
	if !f.stopsProducers() && f.needs(Action{Verb: AskEnds, Topics: names(f.moving, follows), Patient: true}) {
		return
	}
	if f.failed(AskEnds) {
		f.block(Note{Kind: CannotCompare, Code: f.Results[AskEnds].Code, Text: f.Results[AskEnds].Text}, obstacle.Wait, obstacle.AcceptLoss)
	}
	lossy := map[string][]int32{}
	var failed, damaged, unstoppable []string
	var partitions int64
	for _, t := range f.moving {
		e := f.Ends[t.Name]
		switch broken := slices.Concat(e.Unreadable, e.Hidden, e.Shorter); {
		case f.setsAside(t):
		case t.State == mirror.Failed || e.Gone:
			lossy[t.Name] = nil
			failed = append(failed, t.Name)
		case e.Written && f.escapesFence(t):
			lossy[t.Name] = nil
			unstoppable = append(unstoppable, t.Name)
		case len(broken) > 0:
			lossy[t.Name] = broken
			damaged = append(damaged, t.Name)
			partitions += int64(len(broken))
		}
	}
	// The mode promises a switch without loss to a client that confirms no risks.
	if lost := union(damaged, unstoppable); len(lost) > 0 && f.rq.Mode == api.Planned && f.rq.Confirmed == nil && !f.cmd.ValidateOnly {
		f.block(Note{Kind: NotWithoutLoss, Names: lost}, obstacle.AcceptLoss)
	}
	f.agreed.Lossy = lossy
	f.agreed.Damaged = len(damaged) > 0
	sound := names(f.moving, func(t Topic) bool { return !f.agreed.MayLoseAny(t.Name) })
	switch {
	case f.Settings.TwoWay:
		f.Lines.about(Reverses, sound)
	case f.isPair():
		f.Lines.about(OpensOnStandby, sound)
	default:
		f.Lines.about(Promotes, sound)
	}
	f.Lines.about(OpensFailed, failed)
	f.Lines.about(OpensUnstoppable, unstoppable)
	if f.agreed.Damaged {
		f.Lines.add(Note{Kind: OpensDamaged, Names: damaged, N: partitions})
		if f.isPair() {
			f.planCutAndGaps()
		} else {
			f.planGap(damaged)
			f.planCut()
		}
		rpo := f.rpo(those(f.moving, func(t Topic) bool { return has(damaged, t.Name) }))
		if slices.ContainsFunc(damaged, func(name string) bool { return len(f.Ends[name].Hidden) > 0 }) {
			rpo = nil // it is measured at the high watermark
		}
		f.checkRPO(rpo)
	}
	losing := union(slices.Collect(maps.Keys(lossy)), f.skipped())
	f.risk(api.RiskLoss, losing)
	switch {
	case len(f.moving)+len(f.Returning) == 0:
		f.Summary.say(MovedOneByOne)
	case len(losing) > 0:
		f.Summary.about(LosesSome, losing)
	case !f.failed(AskEnds):
		f.Summary.add(Note{Kind: LosesNothing, Names: those(f.staysMissing(), not(f.Settings.Unneeded)), Yes: f.Warnings.has(CannotFence)})
	}
	if len(sound) == len(f.Topics) { // of the others, this command knows neither
		f.Report.RPOMs = new(int64)
		f.Report.Transactions = api.TransactionsWhole
	}
}

// setsAside reports whether the source has deleted a topic just now. The drain lets the link set it aside, so it does not open.
func (f *failover) setsAside(t Topic) bool {
	can := f.followsDeletions() && f.Link.SetsAside && !f.failed(FollowSource)
	return can && f.Ends[t.Name].Gone && t.State.Steady() && !topicplan.ServiceTopic(t.Rec.SourceTopic)
}

// escapesFence reports whether the writer of a topic looks like a part of the source cluster, which nobody can stop. Where no topic has an ACL
// for writers, the missing ACL says nothing.
func (f *failover) escapesFence(t Topic) bool {
	unlisted := f.Fencing.NoWriters
	return strings.HasPrefix(t.Rec.SourceTopic, "__") || has(unlisted, t.Name) && len(unlisted) < len(f.moving)
}

func (f *failover) planObstacles() {
	var troubles []TopicText
	for _, t := range those(f.moving, in(mirror.Active)) {
		explained := f.agreed.MayLoseAny(t.Name) || f.setsAside(t) || f.Here[t.Name].Unwritable != ""
		if problem := f.Seen[t.Name].Problem; problem != "" && !explained && f.Step != pushplan.StepFencing {
			troubles = append(troubles, TopicText{t.Name, problem})
		}
	}
	if len(troubles) > 0 {
		f.block(aboutEach(TopicRefused, troubles), obstacle.Wait, obstacle.AcceptLoss)
	}
	if list := f.unwritable(f.moving); len(list) > 0 {
		f.block(aboutEach(CannotWrite, list))
	}
	switch paused := names(f.moving, in(mirror.Paused)); {
	case len(f.unfenced()) > 0: // the fence would open them without the records of the source
		f.block(Note{Kind: TopicsReleased, Names: f.unfenced()})
	case f.Settings.Paused:
		f.block(Note{Kind: LinkPaused}, obstacle.ResumeLink, obstacle.AcceptLoss)
	case len(paused) > 0:
		f.block(Note{Kind: TopicsPaused, Names: paused}, obstacle.ResumeTopics, obstacle.AcceptLoss)
	case slices.ContainsFunc(f.moving, Topic.returns) || f.Step == pushplan.StepOpening:
		f.block(Note{Kind: FailbackFinishing}, obstacle.Wait, obstacle.AcceptLoss)
	case f.restoreWaits():
		f.block(Note{Kind: RestoreUnconfirmed, Text: meta.RestoreWaits}, obstacle.AcceptLoss)
	}
	if len(f.Obstacles) > 0 { // it would promise something about a failover that does not happen
		f.Summary = nil
	}
}

// emergency plans a failover that does not need the source.
func (f *failover) emergency() {
	if f.hasTarget() {
		f.emergencyToTarget()
		return
	}
	if f.needsReturning() {
		return
	}
	f.Mode = api.Emergency
	f.next.Event = EmergencyAsked
	f.next.Record.Terms = nil
	if len(f.agreed.Leave) > 0 || f.agreed.AsOfMs != 0 || f.agreed.Principal != "" {
		f.next.Record.Terms = &f.agreed
	}
	f.saySourceFails()
	rpo := f.rpo(f.moving)
	switch {
	case len(f.unfenced()) > 0:
		rpo = nil
		f.Summary.about(StaleSinceRelease, f.unfenced())
	case slices.ContainsFunc(f.moving, Topic.mirrors):
		f.Summary.add(f.atRisk(rpo))
	case len(f.Returning) > 0:
		f.Summary.say(RiskUnknown)
	case f.Step == pushplan.StepOpening:
		f.Summary.say(AtRiskSinceOpening)
	default:
		f.Summary.say(NothingMirrors)
		rpo = new(time.Duration)
	}
	f.riskAll(api.RiskLoss)
	f.checkRPO(rpo)
	f.Report.RPOMs = millis(rpo)
	opening := union(names(f.moving, every), f.Returning)
	f.Lines.add(Note{Kind: Opens, Names: opening})
	f.planGap(opening)
	f.planCut()
	f.Warnings.each(CannotWrite, f.unwritable(f.moving))
	f.planLaterFence()
	f.planArrivals()
	f.Warnings.about(NamesInUse, those(f.LastTaken, not(f.Settings.Unneeded)))
	f.planMissing(f.LastMissing)
}

// saySourceFails begins the summary with the reason for an emergency, unless the operator has asked for one.
func (f *failover) saySourceFails() {
	switch down := f.Results[Probe]; {
	case !f.failed(Probe):
	case down.Code == string(mirror.Authentication) || down.Code == string(mirror.Misconfiguration) || f.Health == mirror.LinkFailed:
		f.Summary.say(SourceUnusable)
		f.Warnings.add(Note{Kind: SourceMayLive, Text: down.Text})
	case f.hasTarget() && !f.LastContact.IsZero():
		f.Summary.add(Note{Kind: SilentSince, Time: f.lastAnswer()})
	default:
		f.Summary.say(SourceSilent)
	}
}

// planLaterFence says whether an emergency failover fences the source once that answers.
func (f *failover) planLaterFence() {
	// The fence of a standby waits for a login that may set it, because its way back needs one anyway.
	isDenied := f.isMove() && f.LastDeniesFence && !f.Settings.HasAdmin && len(f.cmd.Admin) == 0
	switch whyNot := WhyNoFence(f.LastAuthorizer, isDenied); {
	case !f.next.Record.Fence:
		f.riskAll(api.RiskNoFence)
	case whyNot != nil:
		f.next.Record.Fence = false
		f.next.Unfenced = whyNot
		if f.isMove() {
			f.Warnings.add(Note{Kind: StaysUnfenced, Cause: whyNot})
			f.riskAll(api.RiskNoFence)
		}
	default:
		f.Lines.add(Note{Kind: FencesLater, Yes: f.LastAuthorizer != nil})
		if !f.isMove() {
			f.planUndo(StoresUndoLater)
		}
	}
}

// WhyNoFence returns why a source cannot be fenced, by what the last check has found, or nil. hasAuthorizer is nil if that is unknown.
func WhyNoFence(hasAuthorizer *bool, isDenied bool) *Note {
	switch {
	case hasAuthorizer != nil && !*hasAuthorizer:
		return &Note{Kind: NoAuthorizer}
	case isDenied:
		return &Note{Kind: FenceDenied}
	}
	return nil
}

func (o Observed) atRisk(rpo *time.Duration) Note {
	if rpo == nil {
		return Note{Kind: RiskUnknown}
	}
	return Note{Kind: AtRisk, Time: o.At.Add(-*rpo)}
}

func millis(d *time.Duration) *int64 {
	if d == nil {
		return nil
	}
	return new(d.Milliseconds())
}

func (f *failover) checkRPO(rpo *time.Duration) {
	if most := f.rq.MaxRPOMs; most != nil && (rpo == nil || rpo.Milliseconds() > *most) {
		f.block(Note{Kind: RPOExceeded, Span: rpo, N: *most}, obstacle.AnyRPO)
	}
}

// planCut decides which records the failover removes, to keep transactions whole or to return to an earlier time.
func (f *failover) planCut() {
	if f.needs(Action{Verb: AskHere}) {
		return
	}
	asOfMs := f.agreed.AsOfMs
	topics := those(f.moving, func(t Topic) bool { return cuttable(t, asOfMs) })
	with := names(topics, func(t Topic) bool { return f.Here[t.Name].Transactional || !f.Here[t.Name].Known })
	cut := Action{Verb: PlanCut, Topics: names(topics, every), AsOfMs: asOfMs, Consistent: !f.rq.KeepTorn && f.Settings.SyncsTransactions}
	cut.Consistent = cut.Consistent && len(topics) > 0 && (len(with) > 0 || asOfMs == 0) // without transactions, it still sets groups back (rule B2)
	if asOfMs != 0 && len(topics) == 0 {
		f.planOnlyReturning()
		return
	}
	if (cut.Consistent || asOfMs != 0) && f.needs(cut) {
		return
	}
	why := f.Results[PlanCut].Text
	if asOfMs != 0 && why != "" {
		f.block(Note{Kind: NoEarlierState, Text: why}, obstacle.PresentState)
		return
	}
	if asOfMs != 0 {
		f.Lines.add(Note{Kind: Rewinds, Names: cut.Topics, N: f.Cut.Offsets, Time: time.UnixMilli(f.Cut.AsOfMs)})
		present := without(names(f.moving, every), union(cut.Topics, f.Returning))
		f.Warnings.about(StaysPresent, present)
		f.risk(api.RiskPresentState, present)
	}
	f.next.Record.Consistent = cut.Consistent && why == "" && !f.Cut.NoLog && (len(with) > 0 || f.Cut.SetsBack)
	if f.Cut.GroupsInDoubt != "" {
		f.Warnings.add(Note{Kind: Quoted, Text: f.Cut.GroupsInDoubt})
	}
	f.Report.Transactions = api.TransactionsMayTear
	torn := Note{Kind: MayTear, Names: with, Cause: &Note{Kind: Quoted, Text: why}}
	switch {
	case len(with) == 0:
		f.Report.Transactions = api.TransactionsNone
		return
	case f.next.Record.Consistent:
		f.keepWhole()
		return
	case f.rq.KeepTorn:
		torn.Cause.Kind = TornAsked
	case !f.Settings.SyncsTransactions:
		torn.Cause.Kind = NoTransactionSync
	case f.Cut.NoLog:
		torn.Cause.Kind = NoTransactionLog
	}
	f.Warnings.add(torn)
	f.riskAll(api.RiskTorn)
}

// planOnlyReturning plans an earlier state without a mirror topic that had one. Only a mass deletion has kept the checkpoints for that.
func (f *failover) planOnlyReturning() {
	known := slices.ContainsFunc(f.returnable(f.agreed.AsOfMs), func(a stored.Aside) bool {
		return a.Whole.Mirror.Window != nil && a.Whole.Mirror.Window.SinceMs <= f.agreed.AsOfMs
	})
	if !known || f.Link.MassDeletion == nil {
		f.block(Note{Kind: NoCheckpoint}, obstacle.PresentState)
		return
	}
	f.next.Record.Consistent = !f.rq.KeepTorn && f.Settings.SyncsTransactions
	f.Lines.add(Note{Kind: RewindsReturning, Time: time.UnixMilli(f.agreed.AsOfMs)})
	present := without(names(f.moving, every), f.Returning)
	f.Warnings.about(StaysPresent, present)
	f.risk(api.RiskPresentState, present)
}

// keepWhole promises whole transactions, except in the topics that a warning names.
func (f *failover) keepWhole(except ...string) {
	f.Report.Transactions = api.TransactionsWhole
	f.Lines.add(Note{Kind: KeepsWhole, Names: union(f.Cut.Unproven, except), N: f.Cut.Offsets, Yes: f.agreed.AsOfMs == 0 && f.Cut.Offsets > 0})
	if f.Cut.Torn {
		f.riskAll(api.RiskTorn)
	}
	if len(f.Cut.Unproven) > 0 {
		f.Report.Transactions = api.TransactionsUnproven
		f.Warnings.add(Note{Kind: Unproven, Text: strings.Join(f.Cut.Unproven, " ")})
	}
}

func (f *failover) planMissing(missing []string) {
	missing = without(missing, f.Returning)
	f.next.Record.Missing = missing[:min(len(missing), missingMax)]
	if len(missing) > missingMax {
		f.Warnings.add(Note{Kind: MissesTooMany, N: missingMax})
	}
	f.Lines.about(Misses, those(missing, not(f.Settings.Unneeded)))
}

// planRegistry says what the task SchemaSync does after a failover. The command asks no registry.
func (f *failover) planRegistry() {
	switch r := f.Registry; {
	case r.Synced:
		f.Lines.add(Note{Kind: OpensRegistry, Text: r.URL})
		if r.Problem != "" {
			f.Warnings.add(Note{Kind: RegistryBehind, Text: r.Problem})
		}
	case r.Closed && r.URL != "":
		f.Warnings.add(Note{Kind: RegistryClosed, Text: r.URL})
	}
}

// outdatedByOutage has the findings about which a plan, or the status of a lost source, has newer facts.
var outdatedByOutage = []string{"TOPIC_NOT_MIRRORED", "SOURCE_NOT_READ", "MIRROR_NOT_ACTIVE", api.MirrorBehind, "TASK_IN_ERROR",
	"TRANSACTIONS_NOT_SYNCED", "WINDOW_NOT_KEPT"}

// planFindings says what applications would miss. That never blocks a failover.
func (f *failover) planFindings() {
	var codes []string
	for _, one := range f.Findings {
		codes = append(codes, one.Code)
	}
	f.Warnings.about(CheckHasFound, without(slices.Compact(codes), outdatedByOutage))
}
