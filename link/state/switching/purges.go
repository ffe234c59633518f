package switching

import (
	"cmp"
	"maps"
	"time"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The standby of a pair keeps purged records for days, with the configs that keep them. Kafka cannot hide records, so a switch saves and deletes
// them before the standby opens (rule B3). A planned switch takes its time for that. An urgent one is an emergency, or a switch from a damaged
// source. It has a few seconds, and opens the other topics as they are.

const (
	// saveSlice is how long a planned switch saves records before it looks at the link again.
	saveSlice = 10 * time.Second
	// An urgent switch saves records for urgentSaveMax, and does not begin with more than urgentRecordsMax or urgentBytesMax.
	urgentSaveMax    = 5 * time.Second
	urgentRecordsMax = 100_000
	urgentBytesMax   = 64 << 20
	// purgeSettles is how long after a purge the standby surely has the commits from before it, if its groups keep up.
	purgeSettles = 5 * time.Second
)

func hasWaitingPurge(t Topic) bool { return stored.HasWaitingPurge(t.Mirror) }

// repeatable returns the topics whose waiting purges a switch repeats. For an urgent switch, it needs the action Observe.
func (a *asking) repeatable(topics []Topic, isUrgent bool) (list []Topic) {
	var records, bytes int64
	for _, t := range those(topics, hasWaitingPurge) {
		if !stored.MayRepeatPurge(a.Image, t.Mirror) {
			continue
		}
		if s := t.Rec.Spared; isUrgent && s != nil && s.Records != 0 {
			isTooLarge := records+s.Records > urgentRecordsMax || bytes+s.Bytes > urgentBytesMax
			if isTooLarge || !a.hasGroupsOf(t, time.UnixMilli(cmp.Or(s.StartsMs, s.SinceMs))) {
				continue
			}
			records, bytes = records+s.Records, bytes+s.Bytes
		}
		list = append(list, t)
	}
	return list
}

// hasGroupsOf reports whether the standby has the commits from before a purge. An application can purge its input as soon as it has committed it.
// If its group continues at an earlier commit, it needs that input again (rule F16).
func (o Observed) hasGroupsOf(t Topic, purge time.Time) bool {
	if o.Target == nil || o.Target.Standing == nil {
		return false
	}
	settled, heard := purge.Add(purgeSettles), o.LastContact
	if rpo := o.Seen[t.Name].Mirror.RPO; heard.IsZero() && rpo != nil { // this broker has started after the source has died
		heard = o.At.Add(-*rpo)
	}
	return settled.Before(heard) && settled.Before(o.At.Add(-o.Target.Standing.GroupsAge))
}

// purgedIn adds up the purged records of some topics.
func purgedIn(topics []Topic, count func(*meta.Mirror) int64) loss.Total {
	var list []loss.Finding
	for _, t := range topics {
		if t.Rec.Spared != nil && count(t.Rec) != 0 {
			list = append(list, loss.Finding{Topic: t.Name, Records: count(t.Rec)})
		}
	}
	return loss.SumAll(list)
}

// needsSaving reports whether the standby can lose records of a topic when its wait ends.
func needsSaving(t Topic) bool {
	s := t.Rec.Spared
	return s != nil && (stored.PurgedRecords(t.Rec) > 0 || len(s.Configs) > 0 || s.CompactedMs != 0)
}

// waitingConfigsOf returns the configs in which both Kafkas differ for that reason, with the values of the source and those of the standby.
func waitingConfigsOf(topics []Topic) (onSource, onStandby loss.Total) {
	var live, kept []loss.Finding
	for _, t := range topics {
		c := stored.ConfigsOf(t.Mirror)
		if len(c.Replaced) == 0 {
			continue
		}
		older, newer := c.OnStandby(false), c.Held()
		maps.DeleteFunc(older, func(name, value string) bool { return c.Set[name] == value })
		for name := range newer {
			newer[name] = c.Set[name]
		}
		live = append(live, loss.Finding{Topic: t.Name, Configs: newer})
		kept = append(kept, loss.Finding{Topic: t.Name, Configs: older})
	}
	return loss.SumAll(live), loss.SumAll(kept)
}

// planPurges says which purges the switch repeats, and which ones it undoes.
func (f *failover) planPurges() {
	isUrgent := f.Mode == api.Emergency || f.agreed.Damaged
	repeated := f.repeatable(those(f.moving, func(t Topic) bool { return !f.agreed.MayLoseAny(t.Name) }), isUrgent)
	undone := those(those(f.moving, hasWaitingPurge), func(t Topic) bool { return !has(names(repeated, every), t.Name) })
	newConfigs, _ := waitingConfigsOf(repeated)
	_, oldConfigs := waitingConfigsOf(undone)
	if saved := names(repeated, needsSaving); len(saved) > 0 {
		f.Lines.add(Note{Kind: SavesPurged, Names: saved, Yes: isUrgent, Span: new(urgentSaveMax)})
	}
	f.Lines.total(RepeatsPurge, purgedIn(repeated, stored.PurgedRecords))
	f.Lines.total(RepeatsConfigs, newConfigs)
	f.Lines.total(RevivesPurged, purgedIn(undone, func(rec *meta.Mirror) int64 { return rec.Spared.Records }))
	f.Lines.total(KeepsOldConfigs, oldConfigs)
}

// awaitsPurges reports whether a planned switch has yet to repeat the purges of some topics. It always asks, because the guard may not have
// noticed the newest ones.
func (d *stepping) awaitsPurges(topics []string) bool {
	if !d.isPair() || len(topics) == 0 {
		return false
	}
	within := saveSlice
	if d.within != 0 {
		within = min(within, d.within)
	}
	if !d.awaits(Action{Verb: RepeatPurges, Topics: topics, Within: within}) {
		return false
	}
	if refused := d.Refused[RepeatPurges]; len(refused) > 0 {
		d.wait(Note{Kind: SavingPurged, Names: aboutEach(None, refused).Names, Text: refused[0].Text})
	}
	return true
}

// awaitsDeletions reports whether the standby still has topics that the live Kafka has deleted. The link saves and deletes those by itself as soon
// as a switch has begun (stored.Aside.BlocksName).
func (d *stepping) awaitsDeletions() bool {
	if !d.isPair() {
		return false
	}
	left := stored.BeingDeleted(d.Image, d.Link.ID)
	for _, a := range stored.WaitingOnStandby(d.Image, d.Link.ID) {
		if a.StaysDeleted(d.Image) {
			left = append(left, a.Name)
		}
	}
	if len(left) > 0 {
		d.wait(Note{Kind: DeletingTopics, Names: union(left, nil)})
	}
	return len(left) > 0
}

// needsUrgentPurges gives an urgent switch one attempt in each look, until a time. It goes on after an error.
func (d *stepping) needsUrgentPurges(until time.Time) bool {
	waiting := those(d.Topics, func(t Topic) bool { return t.State.Steady() && hasWaitingPurge(t) && !d.terms().MayLoseAny(t.Name) })
	if !d.isPair() || len(waiting) == 0 || !d.Now.Before(until) {
		return false
	}
	if d.needs(Action{Verb: Observe}) {
		return true
	}
	topics := names(d.repeatable(waiting, true), every)
	return len(topics) > 0 && d.needs(Action{Verb: RepeatPurges, Topics: topics, Urgent: true, Within: until.Sub(d.Now)})
}

// undonePurges names the topics that have opened on the standby with purged records or older configs, for the report.
func (d *stepping) undonePurges() (warnings Notes) {
	warnings.about(OpenedWithPurged, names(d.Topics, hasWaitingPurge))
	return warnings
}
