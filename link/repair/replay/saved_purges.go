package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/loss"
)

// The switch of a pair repeats a purge on the other Kafka, after it has saved the records in a quarantine topic (rule B3). If the purge was an
// accident, a repair appends those records to the live topic. Somebody may have meant to erase them, so the command must name the topic.

// purgedPiece has all purged records of a partition. They were its first ones, so every other repair has newer records, whenever it has run.
var purgedPiece = delivery.Piece{To: noEnd, Later: noEnd, AgeMs: 1000}

// purgedDebts returns the saved purges of a topic, oldest first. Those of a topic that was deleted since stay out of its successor.
func (l ledger) purgedDebts(name string, isNamed bool) (list []*debt) {
	var isDeleted bool
	for _, a := range slices.Backward(l.asides[name]) {
		isDeleted = isDeleted || wasDeleted(a) && a.Whole.Emptied == nil && !a.Settled
		isWanted := isNamed && !isDeleted || a.Owed(l.img)
		if !a.HasPurged() || !isWanted {
			continue
		}
		d := l.newDebt(purged, name, a.Topic, a.AtMs)
		d.aside = &a
		list = append(list, d)
		if isDeleted {
			d.obsolete, d.Err = true, nil
			continue
		}
		for _, t := range a.Tails {
			if t.From < t.Cut {
				l.owe(d, owed{span: span{partition: t.Partition, to: t.Cut, shared: noEnd, rescued: true, purged: true}, tail: t})
			}
		}
	}
	slices.Reverse(list)
	return list
}

// restorePurgedRetention gives the live topics their earlier retention, so that they keep the records of a debt. For each config, the value of
// the oldest purge counts.
func (r *repairRun) restorePurgedRetention(ctx context.Context, debts []*debt) {
	oldConfigs := map[string]map[string]string{}
	for _, d := range slices.Backward(debts) {
		if d.kind == purged && d.Err == nil && !d.obsolete {
			if oldConfigs[d.Topic] == nil {
				oldConfigs[d.Topic] = map[string]string{}
			}
			maps.Copy(oldConfigs[d.Topic], d.aside.OldConfigs)
		}
	}
	failures := map[string]error{}
	for _, d := range debts {
		if d.kind != purged || d.Err != nil || d.obsolete {
			continue
		}
		if _, isTried := failures[d.Topic]; !isTried {
			failures[d.Topic] = r.restoreOnLive(ctx, d, oldConfigs[d.Topic])
		}
		if err := failures[d.Topic]; err != nil {
			d.Err = fmt.Errorf("restore its retention: %w", err)
		}
	}
}

// restoreOnLive sets those of some configs that keep more records. Until the reversal, the live Kafka is the target of the link.
func (r *repairRun) restoreOnLive(ctx context.Context, d *debt, oldConfigs map[string]string) error {
	if len(oldConfigs) == 0 {
		return nil
	}
	link, login, name := r.link.ID, logins.Login{Configs: r.Configs}, d.mirror.SourceTopic
	if d.moved != nil {
		link, login = d.moved.Link, logins.Login{}
	}
	live, err := r.Admin(link, login.Configs)
	if err != nil {
		return err
	}
	found, err := live.Describe(ctx, []string{name})
	if err != nil {
		return err
	}
	wanted := r.keepingMore(oldConfigs, found[name].Configs)
	if _, isRestored := wanted[cleanupPolicy]; !isRestored && configplan.Compacts(found[name].Configs[cleanupPolicy]) && oldConfigs[cleanupPolicy] != "" {
		r.warnCompacted(d.Topic)
	}
	if len(wanted) == 0 {
		return nil
	}
	r.line("Set", "%s on %s", loss.Configs(wanted), name)
	return r.sendConfigsOver(ctx, link, login, live, footprint.Configs{Topic: name}, valuesOf(wanted))
}

// readersOfPurged counts the commits of the live Kafka. A group that has jumped over the purged records looks like one that has read them, so
// its owner chooses.
func (p *pieceRun) readersOfPurged() error {
	live, err := p.liveCommits()
	for _, name := range slices.Sorted(maps.Keys(live)) {
		p.facts.Groups = append(p.facts.Groups, delivery.Group{Name: name, Read: live[name].Offset})
	}
	p.facts.Unseen = settings.ListedForGap(p.repair.link, p.job.Topic)
	// Every record of the live log can be newer. A table may also have deleted a key between the purged records and its present log start.
	p.owed.since = p.live.Start
	if p.facts.Table {
		p.owed.since = min(p.live.Start, p.owed.tail.Cut)
	}
	return err
}
