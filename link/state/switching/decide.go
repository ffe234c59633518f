package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
)

// Command is a command to a whole link. Exactly one of Failover, Failback and Cancel is set.
type Command struct {
	Failover *api.FailoverRequest `json:",omitempty"`
	Failback *api.FailbackRequest `json:",omitempty"`
	Cancel   bool                 `json:",omitempty"`
	// Admin has credentials for the source that replace the stored ones.
	Admin        map[string]string `json:",omitempty"`
	Principal    string            // who gave it
	ValidateOnly bool
}

// confirmed returns the risks that the operator has agreed to. It is nil if the command accepts any plan.
func (c Command) confirmed() []api.Risk { return c.SwitchRequest().Confirmed }

func (c Command) confirmsOtherMode(mode string) bool {
	confirmed := c.SwitchRequest().ConfirmedMode
	return confirmed != "" && mode != "" && mode != confirmed
}

// Plan is what a command does. With an Action, the loop calls Decide again, and ignores the rest.
type Plan struct {
	Action *Action
	// Mistake says what is wrong with the command itself, if anything.
	Mistake Note

	Mode                                string // of a failover
	Done                                bool   // the link is where the command would take it
	Summary, Lines, Warnings, Obstacles Notes
	// Before and After are what the operator must do around the restarts in Lines.
	Before, After Notes
	ChangesSource bool
	Gap           int64 // the largest that a partition gets on a target
	Clusters      api.LinkClusters
	Risks         []api.Risk
	Report        Reported

	// Change and Replacement are nil for a dry run, and if there are obstacles. Then follows the change.
	Change      *Change
	Then        *Action
	Replacement *Replacement
	// Prepares is as in api.SwitchPlan.
	Prepares bool
}

// Reported is what the report of the outage takes from a plan, beside its texts.
type Reported struct {
	Topics, Moving int
	RPOMs          *int64
	Transactions   string
	Sample         api.Sample       // of the standby of a pair
	SinceMs        int64            // when the first topic left the source
	Unmirrored     map[string]int64 // of the topics for which that is known
	Assessed       []Assessment
	ACLs           []aclplan.ACLChange
}

type deciding struct {
	asking
	Plan
	cmd Command
}

// Decide plans a command.
func Decide(s State, cmd Command, f *Facts) Plan {
	d := &deciding{asking: asking{State: s, Facts: f}, Plan: Plan{Clusters: s.Clusters}, cmd: cmd}
	switch {
	case d.needs(Action{Verb: Observe}):
	case s.isPair() && !cmd.Cancel:
		d.switchPair()
	case s.released() && cmd.Failback != nil && len(s.promoted()) > 0:
		d.block(Note{Kind: MayHaveMoved, Names: s.promoted()})
	case s.released() && cmd.Failback != nil:
		d.block(Note{Kind: WasReleased}, obstacle.MirrorAgain)
	case s.released() && cmd.Failover != nil && !slices.ContainsFunc(s.Topics, not(Topic.isHere)):
		d.takeOverReleased(*cmd.Failover)
	case cmd.Failback != nil && len(s.unfenced()) > 0:
		d.block(Note{Kind: TopicsReleased, Names: s.unfenced()})
	case cmd.Failover != nil:
		d.failOver(*cmd.Failover)
	case cmd.Cancel:
		d.cancel()
	case s.Settings.TwoWay && cmd.Failback.FalseAlarm:
		d.block(Note{Kind: NoEmergency})
	case s.Settings.TwoWay:
		d.takeBack(*cmd.Failback)
	default:
		d.failBack(*cmd.Failback)
	}
	if d.action != nil {
		return Plan{Action: d.action}
	}
	d.planDuties()
	if cmd.confirmsOtherMode(d.Mode) {
		d.Obstacles = slices.Insert(d.Obstacles, 0, Note{Kind: ModeChanged, Yes: d.Mode == api.Planned})
	} else if confirmed := cmd.confirmed(); confirmed != nil && len(d.Obstacles) == 0 && !covers(confirmed, d.Risks) {
		d.block(Note{Kind: PlanChanged})
	}
	if cmd.ValidateOnly || len(d.Obstacles) > 0 {
		d.Change = nil
		d.Then = nil
		d.Replacement = nil
	}
	return d.Plan
}

func covers(confirmed, risks []api.Risk) bool {
	for _, risk := range risks {
		covered := func(c api.Risk) bool {
			return c.Code == risk.Code && (len(c.Names) == 0 || len(risk.Names) > 0 && len(without(risk.Names, c.Names)) == 0)
		}
		if !slices.ContainsFunc(confirmed, covered) {
			return false
		}
	}
	return true
}

// risk notes that the plan loses or destroys something of these topics, if there are any.
func (d *deciding) risk(code string, names []string) {
	if len(names) > 0 {
		d.Risks = append(d.Risks, api.Risk{Code: code, Names: names})
	}
}

func (d *deciding) riskAll(code string) { d.Risks = append(d.Risks, api.Risk{Code: code}) }

func (d *deciding) block(n Note, remedies ...obstacle.Remedy) {
	n.Remedies = remedies
	d.Obstacles.add(n)
}

func (d *deciding) finished(k Kind) {
	d.Done = true
	d.Summary.say(k)
}

// cancel ends a planned failover or a failback that has not switched yet.
func (d *deciding) cancel() {
	switch d.Step {
	case pushplan.StepFencing:
		d.Summary.say(FailoverCanceled)
		d.Change = withdrawal(d.State)
	case pushplan.StepCopying, pushplan.StepSwitching, pushplan.StepHere:
		d.cancelFailback()
	case pushplan.StepRestoring:
		d.Summary.say(TakeBackCanceled)
		d.Change = &Change{Event: Withdrawn, Record: d.Record}
	case "", pushplan.StepEnded:
		d.finished(NothingToCancel)
	default:
		d.block(Note{Kind: TooLateToCancel})
	}
}

// cancelFailback ends the failbacks of all topics, which undo their changes of the source.
func (d *deciding) cancelFailback() {
	running := those(d.Topics, returnsWithLink)
	if len(running) == 0 && d.Record.Return == nil {
		d.finished(NoFailbackToCancel)
		return
	}
	d.Summary.say(FailbackCanceled)
	d.Lines.about(UndoesConfigs, names(running, every))
	d.Lines.about(DeletesCopies, names(running, func(t Topic) bool {
		fill := t.Failback.Merged().Fill
		return fill != nil && pushplan.FillStep(fill.Step).MayShow()
	}))
	d.Warnings.about(IncompleteCopies, names(running, func(t Topic) bool {
		return t.Failback.Target.Deleted || pushplan.Stage(t.Failback.Stage) == pushplan.Deleting
	}))
	d.Record.Return = nil
	d.Record.Undone = ""
	d.Change = &Change{Event: StaysHere, Record: d.Record}
	if len(running) > 0 {
		d.Then = &Action{Verb: Abandon, Topics: names(running, every)}
	}
}
