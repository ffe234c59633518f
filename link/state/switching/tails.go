package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// After an emergency, the old Kafka of a pair stands by with its tail: its last records, at whose offsets the live Kafka has a gap. A repair has
// appended those records on the live Kafka, or a service has written them again, so the standby has them twice. Before a planned switch lets
// consumers read that, it therefore gives the standby a new copy of each such topic, as after an overlap (rule B4). It takes one topic at a time,
// because each has no standby meanwhile.

// The notes about that.
var (
	ReplacesTail = kind("", "Replace topic {{.Name}} on the standby with a new copy before the pause, so that it has no record twice. The topic has "+
		"no standby {{if .Span}}for about {{.Duration}}{{else}}until then{{end}}.")
	TailsAreSaved = kind("", "Of the replaced topics, records that no repair has delivered will be on neither Kafka. Hawser keeps them in a "+
		"quarantine topic for protection.hold.ms. To copy no topic again, add --keep-tails.")
	KeepsTails = kind("RECORDS_KEPT", "The standby keeps its last records from before an emergency, so consumers can get those twice: {{.List}}."+
		"{{if .Text}} {{.Sentence}}{{end}}")
	ReplacingTail = kind("", "Hawser gives the standby a new copy of {{.List}}. Producers can still write.{{if .Text}} That waits: {{.Sentence}}{{end}}")
)

// Tail describes a topic of which the standby has kept records.
type Tail struct {
	Bytes *int64 // of the topic on the live Kafka; nil if unknown
	// Stays says why the topic must not be replaced. It is empty if it may be.
	Stays string
}

func hasTail(t Topic) bool { return t.State.Follows() && len(t.Rec.OnlyOnTarget) > 0 }

// planTails decides which topics a planned switch replaces on the standby.
func (f *failover) planTails() {
	kept := those(f.moving, hasTail)
	if !f.isPair() || len(kept) == 0 {
		return
	}
	if isPaused := f.agreed.DrainMs != 0; f.rq.KeepTails || f.agreed.Damaged || isPaused {
		f.Warnings.about(KeepsTails, names(kept, every))
		return
	}
	if f.needs(Action{Verb: AskTails, Topics: names(kept, every)}) {
		return
	}
	if f.failed(AskTails) {
		f.block(Note{Kind: CannotCompare, Text: f.Results[AskTails].Text}, obstacle.Wait)
		return
	}
	var staying []TopicText
	for _, t := range kept {
		switch tail := f.Tails[t.Name]; {
		case tail.Stays != "":
			staying = append(staying, TopicText{t.Name, tail.Stays})
		case f.agreed.MayLoseAny(t.Name) || f.awaitsRepairOfTail(t):
			staying = append(staying, TopicText{t.Name, "The topic needs a repair first."})
		default:
			var takes *time.Duration
			if tail.Bytes != nil {
				takes = new(pushplan.NewCopyTime(*tail.Bytes))
			}
			f.agreed.Replace = append(f.agreed.Replace, t.Name)
			f.Lines.add(Note{Kind: ReplacesTail, Names: []string{t.Name}, Span: takes})
		}
	}
	f.Warnings.each(KeepsTails, staying)
	if len(f.agreed.Replace) > 0 {
		f.Warnings.say(TailsAreSaved)
		f.risk(api.RiskDeleteTopic, f.agreed.Replace)
	}
}

// awaitsRepairOfTail reports whether the new copy of a topic would wait for the operator. No repair runs during a switch.
func (s State) awaitsRepairOfTail(t Topic) bool {
	rec := *t.Rec
	if stored.OverlapOf(s.Image, t.Rec) == nil {
		rec.Overlap = &meta.Overlap{Saved: true, Confirmed: true}
	}
	step := stored.OverlapStepOf(s.Image, &rec, stored.SetAside(s.Image, s.Link.ID))
	return step == stored.OverlapRepairing || step == stored.OverlapChoosing
}

// replacedTopics returns those of the terms that the link still mirrors.
func (d *stepping) replacedTopics(terms meta.Terms) []Topic {
	return those(d.Topics, func(t Topic) bool { return follows(t) && has(terms.Replace, t.Name) })
}

// awaitsNewCopy reports whether a topic is being replaced.
func (d *stepping) awaitsNewCopy(terms meta.Terms) bool {
	topics := d.replacedTopics(terms)
	if why := d.awaitedRepair(topics); why.Kind != None {
		d.giveUp(why, terms)
		return true
	}
	for _, t := range topics {
		if o := t.Rec.Overlap; o != nil {
			d.wait(Note{Kind: ReplacingTail, Names: []string{t.Name}, Text: o.Problem})
			return true
		}
	}
	return false
}

// replacesNextTail begins to replace the next topic, once the earlier ones have their copies. It reports whether any work is left.
func (d *stepping) replacesNextTail(terms meta.Terms) bool {
	topics := d.replacedTopics(terms)
	lacksCopy := func(t Topic) bool {
		p := d.pushToTarget(t)
		return !stored.Running(p) || stored.StageOf(p) != pushplan.Copying || stored.InFirstCopy(p)
	}
	if list := names(topics, lacksCopy); len(list) > 0 {
		d.wait(Note{Kind: ReplacingTail, Names: list})
		return true
	}
	i := slices.IndexFunc(topics, hasTail)
	if i < 0 {
		return false
	}
	next := []string{topics[i].Name}
	if !d.awaits(Action{Verb: ReplaceTails, Topics: next}) {
		d.wait(Note{Kind: ReplacingTail, Names: next})
	}
	return true
}
