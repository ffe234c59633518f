package replay

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// In an overlap, the standby of a pair has records of its own, and its topic needs a new copy (rule B4). Package overlap has saved those records.
// The repair delivers them, shows the new copy in its plan, and stores that the operator has confirmed it.

// overlapDebt returns the saved records of the standby that no earlier repair has decided about.
func (l ledger) overlapDebt(a stored.Aside) *debt {
	d := l.newDebt(ofStandby, a.Name, a.Topic, a.AtMs)
	d.aside = &a
	if l.lacksHere(a.Name) || d.OnSource && d.topic == nil {
		d.obsolete, d.Err = true, nil
		return d
	}
	for _, t := range a.Tails {
		if t.Records > 0 {
			s := span{partition: t.Partition, to: noEnd, shared: noEnd, rescued: true, ofStandby: true}
			l.owe(d, owed{span: s, first: t.Cut, cut: t.Cut, since: t.Cut - t.Apart, tail: t})
		}
	}
	return d
}

// findDisplaced notes whether another producer has written the first record of the standby's own. A batch of the push that has landed after that
// record is only a copy at the wrong offsets.
func (p *pieceRun) findDisplaced() error {
	if !p.ofStandby {
		return nil
	}
	_, err := p.origin.patient().scan(p.owed.first, p.owed.first+1, func(b batch.Batch) bool {
		p.displaced = !pushplan.Pushed(b)
		return false
	})
	return err
}

func (r *repairRun) standby() (source.Target, error) {
	target := stored.TargetOf(r.img, r.link.ID)
	if target == nil {
		return nil, fmt.Errorf("link '%s' has no standby", r.link.Name)
	}
	return r.Admin(target.ID, nil)
}

// readStandbyGroups reads the offsets that the standby has, because only its consumers can have read its own records. They go with its topic.
func (r *repairRun) readStandbyGroups(ctx context.Context, debts []*debt) error {
	needsGroups := func(d *debt) bool {
		return d.kind == ofStandby && d.Err == nil && d.mirror != nil && d.mirror.Overlap != nil
	}
	if !slices.ContainsFunc(debts, needsGroups) {
		return nil
	}
	standby, err := r.standby()
	if err == nil {
		r.standbyGroups, err = readGroupsOf(ctx, standby, "the standby", r.sourceNames())
	}
	return err
}

// readersOnStandby completes the facts about the standby's own records. No group has got them on the live Kafka.
func (p *pieceRun) readersOnStandby() error {
	f, tp, there := &p.facts, p.sourcePartition(), p.repair.standbyGroups
	live, err := p.liveCommits()
	for _, name := range namesOf(live, there.commits[tp]) {
		f.Groups = append(f.Groups, delivery.Group{Name: name, Read: there.commits[tp][name].Offset, Unsure: there.described[name].Active})
	}
	f.Unseen = len(f.Groups) == 0 || p.job.mirror.Overlap == nil || settings.ListedForGap(p.repair.link, p.job.Topic)
	if apps.IsOwnTopic(tp.Topic) {
		f.Own = delivery.OwnTopic
	}
	// A topic that the link has never copied to may have been live there. Its services then read their last input again on the live Kafka.
	wasLive := !stored.HaltsForGood(stored.PushToStandby(p.repair.img, p.job.mirror))
	for other, commits := range there.commits {
		for group := range commits {
			_, readsTopic := there.commits[tp][group]
			f.Rereading = f.Rereading || wasLive && other.Topic != tp.Topic && !readsTopic
		}
	}
	return err
}

// unconfirmedOverlaps lists the topics whose new copy waits for this repair.
func (r *repairRun) unconfirmedOverlaps() []stored.Mirror {
	named := r.namedTopics()
	return slices.DeleteFunc(stored.Overlapping(r.img, r.link.ID), func(m stored.Mirror) bool {
		isOwed := slices.ContainsFunc(r.asides[m.Topic.Name], func(a stored.Aside) bool { return a.Cause == meta.CauseOverlap && a.Owed(r.img) })
		isMeant := len(named) == 0 || slices.Contains(named, m.Topic.Name)
		return !isMeant || !m.State.Steady() || stored.OverlapOf(r.img, m.Rec).Confirmed && !isOwed
	})
}

func (r *repairRun) coverOverlaps() error {
	for _, m := range r.unconfirmedOverlaps() {
		if err := r.cover("replace", m.Topic.Name, stored.OverlapOf(r.img, m.Rec).TargetID); err != nil {
			return err
		}
	}
	return nil
}

// confirmOverlaps is the last step of the plan. Package overlap carries it out when no record of the topic waits for a repair or a choice.
func (r *repairRun) confirmOverlaps(ctx context.Context, debts []*debt) error {
	list := r.unconfirmedOverlaps()
	if len(list) == 0 {
		return nil
	}
	var sizes topicSizes
	if live, err := r.Source(r.link.ID); err == nil {
		sizes = sizesOf(ctx, live)
	}
	shown := map[kafka.TopicID]*meta.Overlap{}
	var ids []kafka.TopicID
	var names []string
	for _, m := range list {
		o := stored.OverlapOf(r.img, m.Rec)
		shown[m.Topic.ID], ids, names = o, append(ids, m.Topic.ID), append(names, m.Topic.Name)
		r.line("Replace", "topic %s%s on the standby with a new copy, because %s", m.Topic.Name, sizes.note(m.Topic.Name), o.Why)
		r.out.Topics = append(r.out.Topics, m.Topic.Name)
	}
	r.tellReplaced(debts, names, sizes)
	if r.ValidateOnly {
		return nil
	}
	return r.Broker.UpdateMirrors(ctx, ids, func(img *meta.Image, rec *meta.Mirror) bool {
		now := stored.OverlapOf(img, rec)
		if now == nil || now.TargetID != shown[rec.Topic].TargetID {
			return false
		}
		rec.Overlap = new(*now)
		rec.Overlap.Confirmed = true
		return true
	})
}

// tellReplaced says what the new copies of some topics cost.
func (r *repairRun) tellReplaced(debts []*debt, names []string, sizes topicSizes) {
	takes := "Hawser may not read their size."
	if sum, isKnown := sizes.sum(names); isKnown {
		takes = fmt.Sprintf("At %d MB/s, that takes about %s.", int(pushplan.AssumedRate/1e6), explain.Duration(new(pushplan.NewCopyTime(sum))))
	}
	r.warn("These topics have no standby until their new copy is complete: %s. %s", explain.List(names), takes)
	var left int64
	for _, d := range debts {
		for why, n := range d.counts {
			if why := delivery.Reason(why); why.Action() != delivery.Write && slices.Contains(names, d.Topic) {
				left += n
			}
		}
	}
	if left > 0 {
		r.warn("Of the replaced topics, the repair skips or holds back %s. Those that you do not deliver will be on neither Kafka. Hawser keeps "+
			"them in a quarantine topic for protection.hold.ms.", explain.Count(int(left), "record"))
	}
}

// topicSizes has the bytes of one copy of each topic of a Kafka. It is nil if they are unknown.
type topicSizes map[string]int64

func sizesOf(ctx context.Context, cluster source.Client) topicSizes {
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	sizes, err := cluster.TopicBytes(ctx)
	if err != nil {
		return nil
	}
	return sizes
}

func (s topicSizes) sum(topics []string) (bytes int64, isKnown bool) {
	for _, name := range topics {
		bytes += s[name]
	}
	return bytes, s != nil
}

// note returns the size of some topics in parentheses, after a space. It is empty if that is unknown.
func (s topicSizes) note(topics ...string) string {
	if bytes, isKnown := s.sum(topics); isKnown {
		return " (" + explain.Size(bytes) + ")"
	}
	return ""
}
