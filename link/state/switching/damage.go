package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// damageKinds has the note for each kind of damage.
var damageKinds = map[loss.Kind]Kind{loss.MassDeletion: DeletedMost, loss.OffsetsLost: LostOffsets,
	loss.RecordsLost: LostRecords, loss.PartitionHalted: HaltedPartitions, loss.TopicReplaced: ReplacedTopics,
	loss.TopicDeleted: DeletedTopics, loss.RecordsDeleted: DeletedRecords, loss.ACLsRemoved: RemovedACLs, loss.SyncWaits: ACLSyncWaits,
	loss.NoLeader: LacksLeaders, loss.UnderMinISR: LacksReplicas, loss.NoController: LacksController}

// total adds a note about some damage, if there is any.
func (l *Notes) total(k Kind, t loss.Total) {
	if t.Count > 0 {
		l.add(Note{Kind: k, Names: t.Topics, Time: t.Until, Damage: t})
	}
}

func (o Observed) damage(kinds ...loss.Kind) loss.Total {
	return loss.SumAll(those(o.Damage, func(f loss.Finding) bool { return slices.Contains(kinds, f.Kind) }))
}

// addDamage adds one cause for each kind and severity of damage that passes a test. They come before all other causes.
func (j *judging) addDamage(test func(loss.Kind) bool) {
	var errors, warnings Notes
	isSavedPurge := func(f loss.Finding) bool { return f.Kind == loss.RecordsDeleted && f.Quarantine != "" }
	others := slices.DeleteFunc(slices.Clone(j.Damage), isSavedPurge)
	for _, kind := range those(loss.Kinds(), test) {
		errors.total(damageKinds[kind], loss.Sum(others, kind, true))
		warnings.total(damageKinds[kind], loss.Sum(others, kind, false))
		if kind == loss.RecordsDeleted {
			warnings.total(PurgedOnBoth, loss.SumAll(those(j.Damage, isSavedPurge)))
		}
	}
	waitsOnLive := func(topic string) bool { return stored.WaitsOnSource(j.link.Image, j.link.Link.ID, topic) }
	for _, notes := range []Notes{errors, warnings} {
		for i := range notes {
			notes[i].Yes = j.link.isPair()
			switch {
			case notes[i].Kind != DeletedTopics:
			case slices.ContainsFunc(notes[i].Names, waitsOnLive):
				notes[i].Kind = DeletedOnStandby
			default:
				notes[i].Yes = j.link.standbyKeeps(notes[i].Names)
			}
		}
	}
	j.Errors = append(errors, j.Errors...)
	j.Warnings = append(warnings, j.Warnings...)
}

// standbyKeeps reports whether the standby of a pair still has all of some deleted topics. A Kafka that was rebuilt since has none of them.
func (s State) standbyKeeps(deleted []string) bool {
	var kept []string
	for _, a := range stored.WaitingOnStandby(s.Image, s.Link.ID) {
		kept = append(kept, a.Name)
	}
	return len(without(deleted, kept)) == 0
}

// followsSource reports whether the link works with a live source, so that damage there is its own trouble.
func (j *judging) followsSource() bool {
	return j.phase == standingBy || j.phase.isOfPurpose() && !j.awaitsSource()
}

func (j *judging) damaged() bool { return j.followsSource() && loss.Damaged(j.Damage) }

// damages names what the source has lost, and where it works only in part.
func (j *judging) damages() {
	switch {
	case j.followsSource(), j.hasRest():
		j.addDamage(func(loss.Kind) bool { return true })
	case j.phase.isOfPurpose(), j.phase.in(sourceDown, split, released), j.phase == failedOver && !j.link.Step.Open():
		j.addDamage(loss.Kind.Keeps)
	default:
		j.Warnings.unrepaired(j.Damage)
	}
}

func (j *judging) damageSummary() Notes {
	keeps := slices.ContainsFunc(j.Damage, func(f loss.Finding) bool { return f.Kind.Keeps() })
	notes := Notes{{Kind: IsDamaged, Yes: keeps}}
	if keeps { // a mere deletion expires by itself
		notes.add(Note{Kind: Quoted, Remedies: []obstacle.Remedy{obstacle.Follow}})
	}
	return notes
}

// undamaged returns the test for topics on the source whose problems no damage explains.
func (j *judging) undamaged() func(Topic) bool {
	explained := j.damage(loss.PartitionHalted, loss.NoLeader).Topics
	return func(t Topic) bool { return onSource(t) && !has(explained, t.Name) }
}

// planKept says what a failover keeps although the source has lost or deleted it.
func (f *failover) planKept() {
	f.planPurged()
	f.Lines.total(KeepsLost, f.damage(loss.PartitionHalted))
	f.Lines.total(KeepsACLs, f.damage(loss.SyncWaits))
	f.Lines.about(BringsBack, f.Returning)
	f.Lines.about(SetsSuccessorsAside, those(f.Returning, func(name string) bool { return f.Image.TopicByName(name) != nil }))
	f.risk(api.RiskRestoreTopics, f.Returning)
	returning := map[string]bool{}
	for _, a := range f.returnable(f.agreed.AsOfMs) {
		returning[a.Topic.Name] = has(f.Returning, a.Name)
	}
	f.Warnings.unrepaired(those(f.Damage, func(one loss.Finding) bool { return !returning[one.Quarantine] }))
	if list := stored.RemovedACLs(f.Image, f.Link.ID, f.agreed.AsOfMs); len(list) > 0 {
		restored := loss.SumAll([]loss.Finding{{ACLs: list}})
		f.Lines.total(RestoresACLs, restored)
		f.risk(api.RiskRestoreACLs, restored.Principals)
	}
}

// planPurged says what becomes of the records that the source has deleted early. Only a recovery gives them to applications (rule K8).
func (f *failover) planPurged() {
	if f.isPair() {
		f.planWaiting()
		return
	}
	var returning, others []loss.Finding
	for _, one := range those(f.Damage, func(one loss.Finding) bool { return one.Kind == loss.RecordsDeleted }) {
		asOfMs := f.agreed.AsOfMs
		returns := one.Severe || asOfMs == 0 && f.Link.MassDeletion != nil || asOfMs != 0 && asOfMs < one.LastMs
		stays := !returns || !one.Severe && one.FirstMs <= asOfMs
		if returns && stays && one.Records != 0 { // the source has deleted some before that time, and some after it
			one.Records = loss.Unknown
		}
		if returns {
			returning = append(returning, one)
		}
		if stays && one.Records != 0 {
			one.Configs = nil // the topic opens with them
			others = append(others, one)
		}
	}
	f.Lines.total(HidesDeleted, loss.SumAll(others))
	f.Lines.total(KeepsDeleted, loss.SumAll(returning))
}

// planWaiting says what becomes of the deletions that have not reached the standby of a pair (rule B3).
func (f *failover) planWaiting() {
	f.planPurges()
	var locked, opened, deleted []string
	isUrgent, mayNotFit := f.Mode == api.Emergency || f.agreed.Damaged, false
	for _, a := range stored.WaitingOnStandby(f.Image, f.Link.ID) {
		switch _, hasRecord := a.WaitingTopic(f.Image); {
		case hasRecord && (a.Loss || a.JoinsLoss(f.Image)):
			opened = append(opened, a.Name)
		case a.StaysDeleted(f.Image) && !(isUrgent && a.LacksHistory(f.Image)):
			deleted = append(deleted, a.Name)
			mayNotFit = mayNotFit || a.LacksHistory(f.Image)
		case !has(f.Returning, a.Name) && f.Image.TopicByName(a.Name) == nil:
			locked = append(locked, a.Name)
		}
	}
	f.Lines.about(OpensDeleted, union(opened, nil))
	if len(deleted) > 0 {
		f.Lines.add(Note{Kind: RepeatsDeletion, Names: union(deleted, nil), Yes: mayNotFit})
	}
	f.Lines.about(KeepsLocked, union(locked, nil))
}

// yieldsToOlder reports whether the standby has an older topic with the name of a mirror topic, which a failover may bring back in its place.
func (s State) yieldsToOlder(t Topic) bool {
	return s.isPair() && s.pushToTarget(t) == nil &&
		slices.ContainsFunc(s.returnable(0), func(a stored.Aside) bool { return a.Name == t.Name && a.WaitingPush(s.Image) != nil })
}

// unrepaired adds the losses that stay in quarantine while this cluster is live.
func (l *Notes) unrepaired(damage []loss.Finding) {
	for _, kind := range []loss.Kind{loss.RecordsLost, loss.TopicReplaced, loss.TopicDeleted} {
		l.total(damageKinds[kind], loss.Sum(damage, kind, true))
	}
}

func (s State) returnable(asOfMs int64) []stored.Aside {
	return stored.Returnable(s.Image, s.Link.ID, asOfMs)
}

const (
	// lookMax limits what a plan asks about deleted topics.
	lookMax = 15 * time.Second
	// returnMax is how long topics that cannot be brought back delay the others. They stay in the status.
	returnMax = 30 * time.Second
)

// needsReturning finds out which topics the failover brings back.
func (f *failover) needsReturning() bool {
	if len(f.returnable(f.agreed.AsOfMs)) > 0 && f.needs(Action{Verb: AskReturning, AsOfMs: f.agreed.AsOfMs, Within: lookMax}) {
		return true
	}
	f.Returning = without(f.Returning, f.agreed.Leave)
	added := len(without(f.Returning, names(f.Topics, every)))
	f.Report.Topics += added
	f.Report.Moving += added
	return false
}

// awaitsReturn brings back the topics of a loss or of an earlier time, so that they open with the others (rule L5).
func (d *stepping) awaitsReturn() bool {
	asOfMs := d.terms().AsOfMs
	list := d.returnable(asOfMs)
	if !d.Record.LostACLs && (d.Link.MassDeletion != nil || slices.ContainsFunc(list, func(a stored.Aside) bool { return a.Loss })) {
		d.Record.LostACLs = true // ACL sync has waited, so the failback returns what the source lacks
		d.Record.LostQuotas = true
		d.store(Amended)
		return true
	}
	joins := slices.ContainsFunc(stored.WaitingOnStandby(d.Image, d.Link.ID), func(a stored.Aside) bool { return a.JoinsLoss(d.Image) })
	if len(list) == 0 && !joins && !slices.ContainsFunc(d.Topics, func(t Topic) bool { return t.Topic.Aside != nil }) {
		return false
	}
	back := Action{Verb: BringBack, AsOfMs: asOfMs}
	return d.needs(back) || d.since(max(d.Record.StepMs, d.Memory.SinceMs)) < returnMax && d.awaits(back)
}

// awaitsACLs restores the ACLs that the source has lost. They come after the stop, so that a failback returns them as changes of this cluster.
func (d *stepping) awaitsACLs() bool {
	asOfMs := d.terms().AsOfMs
	due := d.Link.MassDeletion != nil || len(stored.RemovedACLs(d.Image, d.Link.ID, asOfMs)) > 0
	return due && d.awaits(Action{Verb: RestoreACLs, AsOfMs: asOfMs})
}
