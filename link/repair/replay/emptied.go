package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A refill gives a source topic the records back that it has removed early. The topic is repaired as one that was deleted and created again,
// whose offsets begin at the log start of the source. Its mirror topic is set aside first, because it would get each record a second time.

const (
	cleanupPolicy = "cleanup.policy"
	// holesMax limits the search for the first record that compaction has removed. After it, the refill compares all records.
	holesMax = 15 * time.Second

	refillText = "topic %s with %s that the source has removed, at new offsets. The link then copies it again"
)

// errIntact says that the source has not removed any of the kept records yet.
var errIntact = errors.New("the source has all records")

func (d *debt) emptied() bool { return d.kind == deletedTopic && d.aside.Whole.Emptied != nil }

// compacted reports whether the source of a refill can also lack records above its log start.
func (d *debt) compacted() bool { return d.emptied() && d.aside.Whole.Mirror.Spared.CompactedMs != 0 }

// addEmptied lets the ledger list the topics of a mass deletion, and the named ones with kept records, as if they were set aside already. A
// named one waits for its other debts, which need its mirror topic.
func (r *repairRun) addEmptied(ctx context.Context) error {
	list, err := aside.Describe(ctx, r.Broker, slices.DeleteFunc(stored.Mirrors(r.img, r.link.ID), func(m stored.Mirror) bool {
		wanted := m.Rec.Spared != nil && (m.Rec.Spared.Lost() || slices.Contains(r.cmd.Topics, m.Topic.Name))
		return !wanted || !m.State.Steady()
	}))
	for _, a := range list {
		s := *a.Whole.Mirror.Spared
		if !s.Lost() && r.owesOther(r.ledger, a.Name) {
			r.later = append(r.later, a)
			continue
		}
		s.EmptiedMs = cmp.Or(s.EmptiedMs, s.SinceMs) // a failover that interrupts the repair shows the records
		a.Whole.Mirror.Spared = &s
		a.Cause = meta.CauseReplaced
		a.Loss = true
		for p, entry := range r.img.Partitions[a.Topic.ID].List {
			a.Whole.Emptied = append(a.Whole.Emptied, meta.MarkedOffset(s.Starts, int32(p), entry.Truncations))
		}
		r.asides[a.Name] = append(r.asides[a.Name], a)
	}
	return err
}

// owesOther is also true until the mirror topic has the records of an earlier repair (rule H4).
func (r *repairRun) owesOther(l ledger, name string) bool {
	wanted, _ := l.wantedDeletion(name, r.cmd.Topics)
	owes := len(l.debtsOf(name, wanted))+len(l.purgedDebts(name, len(r.cmd.Topics) > 0)) > 0
	return owes || slices.ContainsFunc(l.asides[name], func(a stored.Aside) bool { return len(a.Awaited) > 0 })
}

func (r *repairRun) coverRefill(a stored.Aside) error {
	return r.cover("refill", a.Name, a.Whole.Mirror.Spared.SinceMs)
}

// planLater ends the deletions of the topics whose refill waits.
func (r *repairRun) planLater(ctx context.Context) error {
	for _, a := range r.later {
		if err := r.coverRefill(a); err != nil {
			return err
		}
		target, err := r.admin()
		if err != nil {
			return err
		}
		name := a.Whole.Mirror.SourceTopic
		found, err := target.Describe(ctx, []string{name})
		if err == nil {
			err = r.restoreRetention(ctx, target, a, found[name])
		}
		if err != nil {
			return fmt.Errorf("restore the retention of topic '%s': %w", a.Name, err)
		}
		r.line("Refill", refillText, a.Name, loss.Records(a.Whole.Mirror.Spared.Records))
		r.out.Topics = append(r.out.Topics, a.Name)
	}
	return nil
}

// continueLater asks for another request, which finds the waiting refills free.
func (r *repairRun) continueLater(ctx context.Context) error {
	if len(r.later) == 0 || r.ValidateOnly || len(r.out.Errors) > 0 {
		return nil
	}
	err := await(ctx, func() error {
		now := newLedger(r.Broker.Metadata.Image(), r.link)
		if i := slices.IndexFunc(r.later, func(a stored.Aside) bool { return r.owesOther(now, a.Name) }); i >= 0 {
			return fmt.Errorf("the deleted records of topic '%s' wait until its other ones are repaired and mirrored. Run the command again", r.later[i].Name)
		}
		return nil
	})
	r.out.More = err == nil
	return err
}

// beginAt gives the partitions of a refill the offsets from which the source has records.
func (d *debt) beginAt(starts []kafka.Offset) {
	for p, start := range starts {
		d.parts[p].base = start
		d.parts[p].to = start
		if d.compacted() {
			d.parts[p].to = noEnd
			d.parts[p].shared = noEnd
		}
	}
}

// setEmptiedAside first ends the deletions of the source, so that its log starts are final.
func (r *repairRun) setEmptiedAside(ctx context.Context, target source.Target, d *debt, there pushplan.Target) error {
	if d.aside.Topic.Aside != nil {
		return nil
	}
	if err := r.restoreRetention(ctx, target, *d.aside, there); err != nil {
		return fmt.Errorf("restore its retention: %w", err)
	}
	compacts := d.compacted() && configplan.Compacts(there.Configs[cleanupPolicy])
	if compacts {
		r.warnCompacted(d.Topic)
	}
	lacks, err := r.readStarts(ctx, d)
	switch {
	case err != nil:
		return err
	case !lacks && d.compacted() && !compacts:
		return cmp.Or(r.endCompaction(ctx, d), errIntact)
	case !lacks:
		return errIntact
	}
	r.line("Refill", refillText, d.Topic, "the records")
	if r.ValidateOnly {
		return nil
	}
	if err := aside.Move(ctx, r.Broker, *d.aside, func(img *meta.Image) bool { return !stored.StepOf(img, r.link.ID).Open() }); err != nil {
		return fmt.Errorf("set its mirror topic aside: %w", err)
	}
	r.MirrorAgain(ctx, d.Topic, &d.aside.Whole.Mirror)
	return nil
}

// warnCompacted is for the one config that a repair does not restore: the old retention would delete the keys of a real table (rule K6).
func (r *repairRun) warnCompacted(topic string) {
	r.warn("%s: The topic stays compacted, so it will lose the older values of its keys. If that is a mistake, set cleanup.policy=delete.", topic)
}

// readStarts gives a refill the present log starts of the source, and reports whether that has removed any of the kept records.
func (r *repairRun) readStarts(ctx context.Context, d *debt) (lacks bool, err error) {
	whole, until := d.aside.Whole, r.Broker.Now().Add(holesMax)
	lacks = whole.Mirror.Spared.Records != 0 || whole.Mirror.Spared.Lost()
	for _, o := range d.parts {
		p := &partitionRun{run: r.run, ctx: ctx, job: d.job, span: o.span}
		if err := p.openLive(); err != nil {
			return false, err
		}
		lacks = lacks || p.live.Start > whole.Emptied[o.partition]
		whole.Emptied[o.partition] = p.live.Start
		if next := p.live.Start; !lacks && d.compacted() {
			_, err = p.live.patient().scan(next, noEnd, func(b batch.Batch) bool {
				lacks = hasHole(b, next) || r.Broker.Now().After(until)
				next = b.NextOffset()
				return !lacks
			})
		}
		p.live.Close()
		if err != nil {
			return false, err
		}
	}
	d.beginAt(whole.Emptied)
	return lacks, nil
}

// hasHole reports whether records are missing in a batch, or between it and the offset where it should begin.
func hasHole(b batch.Batch, base kafka.Offset) bool {
	return b.BaseOffset() > base || !b.IsControl() && kafka.Offset(b.Count()) < b.NextOffset()-b.BaseOffset()
}

func (r *repairRun) endCompaction(ctx context.Context, d *debt) error {
	r.line("Settle", "topic %s, because the source has stopped compacting it before it removed a record", d.Topic)
	r.out.Topics = append(r.out.Topics, d.Topic)
	if r.ValidateOnly {
		return nil
	}
	return r.Broker.UpdateMirrors(ctx, []kafka.TopicID{d.quarantine.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		if rec.Spared != nil {
			rec.Spared = new(*rec.Spared)
			rec.Spared.CompactedMs = 0
		}
		return true
	})
}

// restoreRetention sets the configs back by which the mirror topic has kept its records, also in there. It compares them with what the source
// has now, because config sync may not have read that yet.
func (r *repairRun) restoreRetention(ctx context.Context, target source.Target, a stored.Aside, there pushplan.Target) error {
	old := r.keepingMore(a.Topic.Configs, there.Configs)
	if len(old) == 0 {
		return nil
	}
	name := a.Whole.Mirror.SourceTopic
	r.line("Set", "%s on %s", loss.Configs(old), name)
	maps.Copy(there.Configs, old)
	return r.configure(ctx, target, name, valuesOf(old))
}

// keepingMore returns those of a topic's earlier configs that keep more records than its present ones.
func (r *repairRun) keepingMore(earlier, present map[string]string) map[string]string {
	old := map[string]string{}
	for _, key := range configplan.Synced(settings.SyncedConfigs(r.link)) {
		value, had := earlier[key]
		now, has := present[key]
		keepsTable := key == cleanupPolicy && strings.Contains(value, "delete") && !strings.Contains(now, "delete") // rule K6
		judged := had && has && loss.Judged(key)
		if judged && configplan.DeletesMore(key, value, now) && !keepsTable {
			old[key] = value
		}
	}
	return old
}

// markKept marks the keys of a refill that have newer records in its origin. The source may have compacted a tombstone among those (rule H1).
func (p *pieceRun) markKept(s *sieve) error {
	refillsStart := p.debt.emptied() && !p.debt.compacted()
	if !refillsStart || !p.facts.Table || s.count == 0 {
		return nil
	}
	rest := p.origin.committed(max(s.kept, p.owed.base), p.origin.High)
	return rest.Batches(func(b batch.Batch) (bool, error) {
		s.kept = b.NextOffset()
		return true, cmp.Or(rest.Records(b, func(record batch.Record) { s.mark(record.Key) }), p.inTime())
	})
}

// isRestored reports whether a batch of a live topic has its deleted records. A refill can also find those of an earlier one there.
func (p *pieceRun) isRestored(b batch.Batch) bool {
	return p.older(b) && (!p.debt.emptied() || ageOf(b) == p.AgeMs/1000)
}
