package switching

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// failback is a command to fail back, with what it has decided so far.
type failback struct {
	*deciding
	rq      api.FailbackRequest
	rec     meta.Switchover
	options meta.Return
	topics  away
}

func (d *deciding) failBack(rq api.FailbackRequest) {
	f := &failback{deciding: d, rq: rq, rec: d.Record}
	if rq.FalseAlarm {
		d.Mode = api.FalseAlarm
	}
	if !d.Step.Open() {
		f.rec = d.successor()
	}
	switch {
	case d.Step.Fences():
		d.block(Note{Kind: StillFailingOver}, obstacle.Wait)
		return
	case d.Step == pushplan.StepSwitching || d.Step == pushplan.StepOpening:
		d.Summary.say(SwitchingAlready)
		if len(d.cmd.Admin) > 0 { // these steps cannot be planned again, but may need new credentials
			d.Change = &Change{Record: d.Record}
		}
		return
	case d.undoesAlarm() && !rq.FalseAlarm:
		d.block(Note{Kind: StillUndoing}, obstacle.Wait)
		return
	}
	d.Mistake = f.mistake()
	f.chooseOptions()
	switch identified := d.Results[Identify]; {
	case d.Mistake.Kind != None:
	case len(f.topics.returning()) == 0 && !d.Step.Open():
		d.finished(SourceLiveAlready)
	case d.restoreWaits():
		d.block(Note{Kind: RestoreUnconfirmed, Text: meta.RestoreWaits})
	case d.needs(Action{Verb: Identify}):
	case identified.Code == string(mirror.Authentication):
		d.block(Note{Kind: LoginRefused, Text: identified.Text}, obstacle.AdminLogin)
	case d.failed(Identify):
		d.block(Note{Kind: NoAnswer, Text: identified.Text})
	case rq.FalseAlarm:
		f.planFalseAlarm()
	default:
		f.plan()
	}
}

func (f *failback) named() []string {
	return slices.Concat(union(f.rq.Recreate, nil), union(f.rq.TranslateOffsets, nil), union(f.rq.Leave, nil))
}

func (f *failback) mistake() Note {
	all := f.away(nil)
	known := slices.Concat(all.old, all.created, all.staying)
	var found Notes
	if len(known) > 0 {
		found.about(NamesUnknown, without(f.named(), known))
		found.about(DeletesUnknown, without(f.rq.Delete, all.deleted))
	}
	if len(union(f.named(), nil)) < len(f.named()) {
		found.say(NamesTwice)
	}
	found.about(LeavesCopied, those(f.rq.Leave, f.isCopied))
	return append(found, Note{})[0]
}

func (f *failback) isCopied(topic string) bool { return stored.Running(f.failbackOf(topic)) }

// chooseOptions adds the options of the command to those of the failback that it resumes.
func (f *failback) chooseOptions() {
	o := &f.options
	if f.rec.Return != nil {
		*o = *f.rec.Return
	}
	o.Recreate = union(without(o.Recreate, f.named()), f.rq.Recreate)
	o.Translate = union(without(o.Translate, f.named()), f.rq.TranslateOffsets)
	o.Leave = union(without(o.Leave, f.named()), f.rq.Leave)
	o.NoLock = o.NoLock || f.rq.NoLock || f.NoAuthorizer
	o.NoClients = o.NoClients || f.rq.NoLock
	o.AcceptDifference = o.AcceptDifference || f.rq.AcceptDifference
	o.Principal = cmp.Or(f.rq.SourcePrincipal, o.Principal)
	if f.rq.FalseAlarm {
		*o = meta.Return{FalseAlarm: true, Leave: f.movedBefore(), NoLock: f.NoAuthorizer, Principal: o.Principal}
	}
	f.topics = f.away(o.Leave)
}

// plan finds all that the failback does, and all of its obstacles.
func (f *failback) plan() {
	replaced := f.Cluster != f.Link.RemoteClusterID
	if replaced && !f.planReplacement() {
		return
	}
	if f.NoAuthorizer {
		f.Warnings.say(CannotLock)
	}
	described := f.topics.deleted
	if replaced {
		described = union(described, f.topics.returning())
	}
	if len(described) > 0 && f.needs(Action{Verb: DescribeThere, Topics: described}) || !f.compared(DescribeThere) {
		return
	}
	if replaced {
		f.assessReplacement()
	} else if !f.assess() {
		return
	}
	f.planTopics()
	f.planLeft()
	f.Warnings = append(f.Warnings, OpenChoices(f.Image, f.Link)...)
	f.planDeletions()
	if f.needs(Action{Verb: AskDeletedGroups, Topics: f.topics.old}) {
		return
	}
	f.Lines.about(DropsGroupsThere, f.DeletedGroups)
	if f.needs(Action{Verb: PlanSchemas}) || f.needs(Action{Verb: PlanAccess, Topics: f.lacking(), Rebuilt: f.rec.Rebuilt}) || !f.compared(PlanAccess) {
		return
	}
	f.planSchemas()
	f.planAccess()
	f.planUsers()
	f.Warnings.about(OffsetsReused, f.reused(f.Topics))
	if !f.rq.Prepare {
		f.Lines.add(Note{Kind: PausesFailback, Span: new(ReadOnlyMax)})
		f.planApplications()
		f.planSinks()
	}
	if replaced {
		f.rec.Return = nil // its failbacks have written to the old cluster
		f.Change = &Change{Event: SourceReplaced, Record: f.rec}
		f.Then = &Action{Verb: ReplaceSource}
		return
	}
	f.options.AtMs = f.nowMs()
	f.options.Finish = !f.rq.Prepare
	f.rec.Undone = ""
	f.rec.Return = &f.options
	f.Change = &Change{Event: FailbackAsked, Record: f.rec}
}

// compared reports whether no question of these has failed.
func (d *deciding) compared(questions ...Verb) bool {
	i := slices.IndexFunc(questions, d.failed)
	if i >= 0 {
		failure := d.Results[questions[i]]
		d.block(Note{Kind: CannotCompare, Code: failure.Code, Text: failure.Text}, obstacle.Wait)
	}
	return i < 0
}

// planReplacement reports whether the cluster that answers can take the place of the source. A source that was built again can have another ID.
// So can a cluster that a wrong DNS entry leads to, so the operator must name the ID.
func (f *failback) planReplacement() bool {
	if f.Cluster == f.Image.Cluster.ID || f.Cluster == "" {
		f.block(Note{Kind: LeadsHere})
		return false
	}
	if mirroring := names(f.Topics, Topic.mirrors); len(mirroring) > 0 {
		f.block(Note{Kind: MirrorsOldCluster, Names: mirroring, Text: f.Cluster})
		return false
	}
	f.rec.Rebuilt = true
	f.Lines.add(Note{Kind: Accepts, Names: []string{f.Cluster}, Text: f.Link.RemoteClusterID})
	if !f.Record.Planned {
		f.Warnings.add(Note{Kind: GivesUpOld, Text: f.Link.RemoteClusterID})
	}
	if f.rq.NewClusterID != f.Cluster {
		f.block(Note{Kind: OtherCluster, Names: []string{f.Cluster}, Text: f.Link.RemoteClusterID}, obstacle.NewClusterID)
	}
	return true
}

func (f *failback) planLeft() {
	left := union(f.topics.staying, f.options.Leave)
	f.Lines.about(Leaves, left)
	if f.Settings.Prefix == "" {
		f.Lines.about(LeavesOwn, f.topics.own)
	}
	if f.Settings.MovesClients && slices.ContainsFunc(f.Topics, func(t Topic) bool { return has(left, t.Name) }) {
		f.Warnings.say(ClientsStay)
	}
}

// planDeletions finds the topics that were deleted here, and that the source still has.
func (f *failback) planDeletions() {
	before := f.options.Delete
	f.options.Delete = map[string]kafka.TopicID{}
	var kept, denied []string
	for _, name := range f.topics.deleted {
		there := strings.TrimPrefix(name, f.Settings.Prefix)
		switch t := f.There[name]; {
		case !t.Exists || topicplan.ServiceTopic(there):
		case !slices.Contains(f.rq.Delete, name) && (before[there] != t.ID || t.ID.IsZero()):
			kept = append(kept, name)
		case slices.Contains(t.Denied, "DELETE"):
			denied = append(denied, name)
		default:
			f.options.Delete[there] = t.ID
		}
	}
	if len(denied) > 0 {
		f.block(Note{Kind: MayNotDelete, Names: denied}, obstacle.AdminLogin)
	}
	deleted := slices.Sorted(maps.Keys(f.options.Delete))
	f.Lines.about(Deletes, deleted)
	f.risk(api.RiskDeleteTopic, deleted)
	if len(kept) > 0 && !f.rq.Prepare && !f.options.AcceptDifference {
		f.block(Note{Kind: DeletedReturn, Names: kept}, obstacle.AcceptDifference)
	} else {
		f.Lines.about(MirrorsDeleted, kept)
	}
}

// planSchemas says what a failback writes to the source registry.
func (f *failback) planSchemas() {
	for _, line := range f.SchemaLines {
		f.Lines.add(Note{Kind: QuotedLine, Code: line.Verb, Text: line.Text})
	}
	if failure := f.Results[PlanSchemas]; f.failed(PlanSchemas) {
		f.block(Note{Kind: SchemasBlocked, Code: failure.Code, Text: failure.Text}, obstacle.NoSchemaSync)
	}
}
