package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// damageKinds has the note for each kind of damage.
var damageKinds = map[loss.Kind]Kind{loss.RecordsLost: LostRecords, loss.PartitionHalted: HaltedPartitions, loss.TopicReplaced: ReplacedTopics,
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

// retired lists the unused topics that the source has deleted. It has no records of them that a failover could lose.
func (o Observed) retired() []string { return loss.Sum(o.Damage, loss.TopicDeleted, false).Topics }

// addDamage adds one cause for each kind and severity of damage that passes a test. They come before all other causes.
func (j *judging) addDamage(test func(loss.Kind) bool) {
	var errors, warnings Notes
	for _, kind := range those(loss.Kinds(), test) {
		errors.total(damageKinds[kind], loss.Sum(j.Damage, kind, true))
		warnings.total(damageKinds[kind], loss.Sum(j.Damage, kind, false))
	}
	j.Errors = append(errors, j.Errors...)
	j.Warnings = append(warnings, j.Warnings...)
}

// judgeDamage corrects the status of a link whose source has lost something, or works only in part.
func (j *judging) judgeDamage() {
	standsBy := j.Live == api.LiveSource && (j.State == api.Protected || j.State == api.NotProtected)
	switch {
	case j.State == api.SourceDown || j.State == api.Split:
		j.addDamage(loss.Kind.Keeps)
		return
	case !standsBy:
		j.Warnings.total(LostRecords, j.damage(loss.RecordsLost))
		return
	}
	j.addDamage(func(loss.Kind) bool { return true })
	keeps := slices.ContainsFunc(j.Damage, func(f loss.Finding) bool { return f.Kind.Keeps() })
	if loss.Damaged(j.Damage) {
		j.State = api.SourceDamaged
		j.Says = Notes{{Kind: IsDamaged, Yes: keeps}}
		j.Next = obstacle.FailOver
		checking := func(n Note) bool { return n.Kind == NotChecked || n.Kind == CheckingAgain } // a client would wait for that
		j.Errors = slices.DeleteFunc(j.Errors, checking)
		j.Warnings = slices.DeleteFunc(j.Warnings, checking)
	}
	if keeps {
		j.Says.add(Note{Kind: Quoted, Remedies: []obstacle.Remedy{obstacle.Follow}})
	}
}

// undamaged returns the test for topics on the source whose problems no damage explains.
func (j *judging) undamaged() func(Topic) bool {
	explained := j.damage(loss.TopicDeleted, loss.TopicReplaced, loss.PartitionHalted, loss.NoLeader).Topics
	return func(t Topic) bool { return onSource(t) && !has(explained, t.Name) }
}

// planKept says what a failover keeps although the source has lost or deleted it.
func (f *failover) planKept() {
	f.Lines.total(KeepsDeleted, f.damage(loss.RecordsDeleted))
	f.Lines.total(KeepsLost, f.damage(loss.PartitionHalted))
	f.Lines.total(KeepsACLs, f.damage(loss.SyncWaits))
	f.Warnings.total(LostRecords, f.damage(loss.RecordsLost))
	if f.hasRemovedACLs() && !f.needs(Action{Verb: AskRestorable, AsOfMs: f.agreed.AsOfMs}) && len(f.Restorable) > 0 {
		restored := loss.SumAll([]loss.Finding{{ACLs: f.Restorable}})
		f.Lines.total(RestoresACLs, restored)
		f.risk(api.RiskRestoreACLs, restored.Principals)
	}
}

func (s State) hasRemovedACLs() bool {
	for _, r := range s.Image.RemovedACLs {
		if r.ACL.Link == s.Link.ID {
			return true
		}
	}
	return false
}

// awaitsACLs restores the ACLs that the source has lost. They come after the stop, so that a failback returns them as changes of this cluster.
func (d *stepping) awaitsACLs() bool {
	return d.hasRemovedACLs() && d.awaits(Action{Verb: RestoreACLs, AsOfMs: d.terms().AsOfMs})
}
