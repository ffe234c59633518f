package protect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// missingMax is how many names of missing topics a switchover stores.
const missingMax = 2000

// wholeTransactions is the state that an emergency failover leaves. The plan has said if it is unproven.
var wholeTransactions = rewind.Request{Consistent: true, AllowUnproven: true}

// failover is a command to fail over, with what it has found out.
type failover struct {
	*Runner
	*planning
	cmd     Command
	link    *meta.Link
	all     []standing.Topic
	moving  []standing.Topic // do not accept writes here yet
	next    meta.Switchover
	reports api.ReportedFailover
	joins   bool // the outage has a report already
}

func (r *Runner) failOver(ctx context.Context, cmd Command, p *planning) error {
	s, step := r.record()
	f := &failover{Runner: r, planning: p, cmd: cmd, link: r.image().Links[r.ID], all: r.topics(r.image())}
	f.moving = slices.DeleteFunc(slices.Clone(f.all), func(t standing.Topic) bool { return t.Side == plan.SideHere })
	switch {
	case step == plan.StepSwitching, step == plan.StepCopying && s.Return.Finish && len(f.moving) == 0:
		p.Summary = "This cluster is still live. The switch to the source is given up, and all topics accept writes."
		if p.stops(cmd) {
			return nil
		}
		return r.giveUp(ctx, s, "A failover has ended it.", cmd.Admin)
	case len(f.all) == 0 && settings.Bidirectional(f.link):
		p.block("NO_TOPICS", nil, "The link has no mirror topics here. Run the command on the cluster that is to become live.")
		return nil
	case len(f.all) == 0:
		p.block("NO_TOPICS", nil, "The link has no mirror topics. To mirror all topics of the source, run 'hawser link update --protect'.")
		return nil
	case len(f.moving) == 0 && (step == plan.StepHere || step == plan.StepCopying || settings.Bidirectional(f.link) && !step.Open()):
		p.finished("This cluster is live already.")
		return nil
	}
	f.next = successor(s)
	if step == plan.StepHere || step == plan.StepCopying { // more topics join an outage
		f.next, f.joins = s, s.Report != nil
		f.next.Return, f.next.Planned, f.next.Unfenced = nil, false, ""
	}
	f.next.FailoverMs, f.next.Fence, f.next.Rebuilt = cmp.Or(f.next.FailoverMs, r.nowMs()), !cmd.Failover.NoFence, s.Rebuilt
	if !f.next.Fence {
		f.next.Unfenced = "The failover had --no-fence."
	}
	if step == plan.StepStopping { // some topics may accept writes, so this cannot become a switch without loss
		f.next = s
		return f.emergency(ctx, step, nil)
	}
	var down error
	if cmd.Failover.Mode != api.Emergency {
		down = r.probe(ctx)
	}
	switch {
	case down == nil && cmd.Failover.Mode != api.Emergency:
		return f.planned(ctx, step)
	case cmd.Failover.Mode == api.Planned:
		p.Mode = api.Planned
		p.block("SOURCE_DOWN", nil, "The source does not answer, so a switch without loss is not possible: %s Repeat the command to see what "+
			"a failover would lose.", sentence(down.Error()))
		return nil
	}
	return f.emergency(ctx, step, down)
}

// planned plans a switch without loss.
func (f *failover) planned(ctx context.Context, step plan.Step) error {
	f.Mode, f.next.Planned, f.Summary = api.Planned, true, "The source answers, so no record is lost."
	failed := standing.Names(f.moving, func(t standing.Topic) bool { return t.State == mirror.Failed })
	if len(failed) > 0 {
		f.Summary = "The source answers. Only the topics whose mirroring has failed can lose records."
	}
	if len(f.moving) == 0 {
		f.Summary = "Commands for single topics have failed over all topics already."
	}
	var troubles standing.Same
	for _, t := range f.moving {
		if t.State == mirror.Active && t.Problem != "" && step != plan.StepFencing {
			troubles.Add(t.Name, t.Problem+" Correct that, or use --accept-loss.")
		}
	}
	f.refused(&troubles, true)
	switch paused := standing.Names(f.moving, func(t standing.Topic) bool { return t.State == mirror.Paused }); {
	case f.Remote.Settings().Paused:
		f.block("LINK_PAUSED", nil, "The link is paused, so it cannot catch up. Set cluster.link.paused=false, or use --accept-loss.")
	case len(paused) > 0:
		f.block("TOPIC_PAUSED", paused, "These topics are paused, so they cannot catch up: %s. Resume them, or use --accept-loss.", standing.List(paused))
	case slices.ContainsFunc(f.moving, func(t standing.Topic) bool { return t.Stage != "" && !t.Stage.Ended() }) || step == plan.StepOpening:
		f.await("RETURNING", nil, "A failback is about to finish. Wait for it, or use --accept-loss.")
	case f.image().Restore.Waits(f.ID):
		f.block("RESTORE_NOT_CONFIRMED", nil, "The link cannot change its source: %s. Confirm the restore, or use --accept-loss.", meta.RestoreWaits)
	}
	verb := "Promote"
	if settings.Bidirectional(f.link) {
		verb, f.next.Fence, f.next.Unfenced = "Reverse", false, ""
		f.line(verb, "%s. The other cluster then mirrors them", standing.Count(len(f.moving)-len(failed), "topic"))
	} else {
		f.planFence(ctx)
		if n := len(f.moving) - len(failed); n > 0 {
			f.line(verb, "%s, with their last records and group offsets", standing.Count(n, "topic"))
		}
	}
	f.about("Open", "%s as they are, because their mirroring has failed: %s", failed)
	missing, coming, err := f.sourceOnly(ctx)
	if err != nil {
		missing = f.lastMissing()
	}
	prefix := f.Remote.Settings().Prefix
	f.about("Mirror", "%s first: %s", coming)
	f.planMissing(slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(coming, strings.TrimPrefix(name, prefix)) }))
	f.planRestarts(ctx)
	f.planRegistry()
	f.planFindings()
	if f.stops(f.cmd) {
		return nil
	}
	if len(f.moving)-len(failed) == len(f.all) { // of the others, this command knows neither
		f.reports.RPOMs, f.reports.Transactions = new(int64), api.TransactionsWhole
	}
	if step == plan.StepPromoting {
		return nil
	}
	return f.begin(ctx, plan.StepFencing)
}

// planFence says whether the source can be fenced, which answers.
func (f *failover) planFence(ctx context.Context) {
	if f.next.Fence {
		err := f.withAdmin(ctx, f.cmd.Admin, func(ctx context.Context, a admin) (err error) {
			f.next.Unfenced, err = whyNoFence(ctx, a)
			return err
		})
		if err != nil {
			f.next.Unfenced = "Hawser cannot use its credentials for a fence: " + sentence(err.Error())
		}
		f.next.Fence = f.next.Unfenced == ""
	}
	if f.next.Fence {
		f.line("Fence", "the source with ACLs. Its producers then get errors of authorization")
	} else {
		f.warn("The source cannot be fenced. %s Stop its producers: the switch waits until they are quiet, and their later records stay there.",
			f.next.Unfenced)
	}
}

// planRestarts names the clients that stay on a source that is alive.
func (f *failover) planRestarts(ctx context.Context) {
	clients := settings.ClientsOf(f.link.Configs)
	address := "the address of this cluster"
	if clients.Address() != "" {
		address = "the link's bootstrap address, which then leads here"
	}
	if settings.Bidirectional(f.link) {
		f.line("Restart", "the clients of the other cluster with %s, unless its link redirects them", address)
		return
	}
	var active []string
	_ = f.withAdmin(ctx, f.cmd.Admin, func(ctx context.Context, a admin) error { // without the names, the line still says what to do
		groups, _ := a.Groups(ctx)
		described, err := a.DescribeGroups(ctx, groups)
		active = slices.DeleteFunc(slices.Sorted(slices.Values(groups)), func(name string) bool { return !described[name].Active })
		return err
	})
	who := "all producers and consumers"
	if len(active) > 0 {
		who = fmt.Sprintf("all producers, and the consumers of %s (%s),", standing.Count(len(active), "group"), standing.List(active))
	}
	f.line("Restart", "%s with %s. Running clients do not leave a Kafka that is alive", who, address)
}

// emergency plans a failover that does not need the source. down is why that does not answer, if it was asked.
func (f *failover) emergency(ctx context.Context, step plan.Step, down error) error {
	f.Mode = api.Emergency
	rpo := standing.RPO(f.moving)
	switch code := errcode.Of(down); {
	case down == nil:
	case code == string(mirror.Authentication) || code == string(mirror.Misconfiguration) || f.Remote.State() == mirror.LinkFailed:
		f.Summary = "The link cannot use its source. "
		f.warn("The source may still be live: %s Make sure that no producer writes there.", sentence(down.Error()))
	default:
		f.Summary = "The source does not answer. "
	}
	if slices.ContainsFunc(f.moving, func(t standing.Topic) bool { return t.State.Live() }) {
		f.Summary += standing.AtRisk(rpo, f.Broker.Now())
	} else if step == plan.StepOpening {
		f.Summary += "Records that the source has accepted since it was opened may be lost."
	} else {
		f.Summary += "No topic mirrors the source any more."
		rpo = new(time.Duration)
	}
	if most := f.cmd.Failover.MaxRPOMs; most != nil && (rpo == nil || rpo.Milliseconds() > *most) {
		f.block("RPO_EXCEEDED", nil, "The RPO is %s, and --max-rpo allows %s. The RPO includes the time since the source last answered.",
			standing.Duration(rpo), standing.Duration(new(time.Duration(*most)*time.Millisecond)))
	}
	f.line("Open", "%s for writes", standing.Count(len(f.moving), "topic"))
	if settings.OffsetGap(f.link) == 0 {
		f.warn("The link has no failover.offset.gap. If the source has unmirrored records, a failback must create their topics again or change offsets.")
	}
	f.planTransactions(ctx)
	if f.next.Fence {
		f.line("Fence", "the source with ACLs once it can be reached, if it has an authorizer. Keep producers away from it until then")
	}
	if settings.ClientsOf(f.link.Configs).Moves() {
		f.line("Send", "the clients of the link's bootstrap address here. Some need a restart")
	} else {
		f.line("Restart", "all producers and consumers with the address of this cluster")
	}
	f.planMissing(f.lastMissing())
	f.planRegistry()
	f.planFindings()
	if f.stops(f.cmd) {
		return nil
	}
	f.reports.RPOMs = standing.Millis(rpo)
	if step != plan.StepStopping {
		// A failover must work on a cluster that cannot store the record, as during an upgrade.
		if err := f.begin(ctx, plan.StepStopping); err != nil {
			f.warn("The topics fail over without a fence and a report. %s", sentence(err.Error()))
		}
	}
	_, err := f.stopTopics(ctx, f.next.Consistent)
	return err
}

// wholeable lists the topics whose state a failover can choose. One that has failed would hold all others back to its last record.
func wholeable(mirrors []stored.Mirror) []stored.Mirror {
	return slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return !m.State.Steady() || m.State == mirror.Failed })
}

func (f *failover) planTransactions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	mirrors := wholeable(f.mirrors(f.image()))
	states, unknown := leaders.StatesWithTransactions(ctx, f.Broker, leaders.Of(mirrors...))
	with := names(mirrors, func(m stored.Mirror) bool {
		return !states.Every(m.Topic, func(s leaders.State) bool { return !s.Transactional })
	})
	f.reports.Transactions = api.TransactionsMayTear
	why := "The failover has --keep-torn."
	switch {
	case len(with) == 0 && unknown == nil:
		f.reports.Transactions = api.TransactionsNone
		return
	case f.cmd.Failover.KeepTorn:
	case !settings.RecoveryOf(f.link).Transactions:
		why = "The link has no transaction.sync.enable."
	default:
		p, err := f.Rewinder.Plan(ctx, mirrors, wholeTransactions)
		if err == nil {
			err = f.Rewinder.Check(ctx, p)
		}
		if err == nil {
			f.keepWhole(p)
			return
		}
		why = withoutOptions(sentence(err.Error()))
	}
	f.warn("The last transactions of %s can be committed in only some partitions. %s", standing.List(with), why)
}

func (f *failover) keepWhole(p *rewind.Plan) {
	f.next.Consistent, f.reports.Transactions = true, api.TransactionsWhole
	var removed int64
	for _, t := range p.Topics {
		for _, part := range t.Parts {
			removed += int64(max(part.End-part.To, 0))
		}
	}
	if removed == 0 {
		f.line("Keep", "transactions whole")
	} else {
		f.line("Keep", "transactions whole. That moves the records of %s to quarantine topics", standing.Count(int(removed), "offset"))
	}
	if len(p.Unproven) > 0 {
		f.reports.Transactions = api.TransactionsUnproven
		f.warn("Hawser cannot prove that every transaction stays whole. %s", strings.Join(p.Unproven, " "))
	}
}

func (f *failover) planMissing(missing []string) {
	f.next.Missing = missing[:min(len(missing), missingMax)]
	f.about("Miss", "%s that only the source has: %s. Producers cannot create them here", f.missed(missing))
}

// planFindings says what applications would miss. That never blocks a failover.
func (f *failover) planFindings() {
	var codes []string
	for _, one := range f.findings() {
		if !slices.Contains([]string{"TOPIC_NOT_MIRRORED", "SOURCE_NOT_READ", "MIRROR_NOT_ACTIVE", api.MirrorBehind, "TASK_IN_ERROR",
			"TRANSACTIONS_NOT_SYNCED", "WINDOW_NOT_KEPT"}, one.Code) { // the plan has newer facts about these
			codes = append(codes, one.Code)
		}
	}
	codes = slices.Compact(codes)
	if len(codes) > 0 {
		f.warn("The last check of the link has found %s. 'hawser link check' says what that costs.", standing.List(codes))
	}
}

// begin stores the decision, with the first part of the report.
func (f *failover) begin(ctx context.Context, step plan.Step) error {
	f.reports.At, f.reports.Principal, f.reports.Mode, f.reports.Topics = timeText(f.next.FailoverMs), f.cmd.Principal, f.Mode, len(f.all)
	f.reports.Lines, f.reports.Warnings = f.Lines, f.Warnings
	amend(&f.next, func(report *api.OutageReport) {
		if first := report.Failover; f.joins && first != nil {
			first.Topics, first.Warnings = len(f.all), withTexts(first.Warnings, append([]string{fmt.Sprintf("%s gave another failover command at %s, for %s.",
				f.cmd.Principal, timeText(f.nowMs()), standing.Count(len(f.moving), "topic"))}, f.Warnings...))
			return
		}
		report.Failover, report.SourceClusterID = &f.reports, f.link.RemoteClusterID
	})
	return f.store(ctx, f.next, step, f.cmd.Admin)
}
