package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An emptied topic is repaired as one that was deleted and created again, whose offsets begin at the log start of the source. Its mirror topic is
// set aside first, because it would get each record a second time.

func (d *debt) emptied() bool { return d.kind == deletedTopic && d.aside.Whole.Emptied != nil }

// addEmptied lets the ledger list such topics as if they were set aside already.
func (r *repairRun) addEmptied(ctx context.Context) error {
	list, err := aside.Describe(ctx, r.Broker, slices.DeleteFunc(stored.Mirrors(r.img, r.link.ID), func(m stored.Mirror) bool { return !r.refills(m) }))
	for _, a := range list {
		a.Cause = meta.CauseReplaced
		a.Loss = true
		for p, entry := range r.img.Partitions[a.Topic.ID].List {
			a.Whole.Emptied = append(a.Whole.Emptied, meta.MarkedOffset(a.Whole.Mirror.Spared.Starts, int32(p), entry.Truncations))
		}
		r.asides[a.Name] = append(r.asides[a.Name], a)
	}
	return err
}

// refills is true in a mass deletion. Otherwise, the command must name the topic, and must not mean another loss by that.
func (r *repairRun) refills(m stored.Mirror) bool {
	s := m.Rec.Spared
	if s == nil || s.EmptiedMs == 0 || !m.State.Steady() {
		return false
	}
	other := slices.ContainsFunc(r.asides[m.Topic.Name], func(a stored.Aside) bool { return a.AtMs > s.EmptiedMs || a.Owed(r.img) })
	return s.Lost() || slices.Contains(r.cmd.Topics, m.Topic.Name) && !other && stored.Unmirrored(r.img, m.Rec) == nil
}

// beginAt gives the partitions of an emptied topic the offsets from which the source has records.
func (d *debt) beginAt(starts []kafka.Offset) {
	for p, start := range starts {
		d.parts[p].base = start
		d.parts[p].to = start
	}
}

// setEmptiedAside first ends the deletions of the source, so that its log starts are final.
func (r *repairRun) setEmptiedAside(ctx context.Context, target source.Target, d *debt) error {
	if d.aside.Topic.Aside != nil {
		return nil
	}
	if err := r.restoreRetention(ctx, target, d); err != nil {
		return fmt.Errorf("restore its retention: %w", err)
	}
	whole := d.aside.Whole
	for _, o := range d.parts {
		p := &partitionRun{run: r.run, ctx: ctx, job: d.job, span: o.span}
		if err := p.openLive(); err != nil {
			return err
		}
		p.live.Close()
		whole.Emptied[o.partition] = p.live.Start
	}
	d.beginAt(whole.Emptied)
	r.line("Refill", "the emptied topic %s at new offsets, move its stopped groups there, and mirror it again", d.Topic)
	if r.ValidateOnly {
		return nil
	}
	if err := aside.Move(ctx, r.Broker, *d.aside, func(img *meta.Image) bool { return !stored.StepOf(img, r.link.ID).Open() }); err != nil {
		return fmt.Errorf("set its mirror topic aside: %w", err)
	}
	r.MirrorAgain(ctx, d.Topic, &whole.Mirror)
	return nil
}

// restoreRetention sets the configs back by which the mirror topic has kept its records.
func (r *repairRun) restoreRetention(ctx context.Context, target source.Target, d *debt) error {
	shown := map[string]string{}
	values := map[string]*string{}
	for key := range d.aside.Whole.Mirror.Spared.Configs {
		shown[key] = cmp.Or(d.quarantine.Configs[key], "(default)")
		values[key] = nil
		if value, is := d.quarantine.Configs[key]; is {
			values[key] = &value
		}
	}
	if len(values) == 0 {
		return nil
	}
	name := d.mirror.SourceTopic
	r.line("Set", "%s on %s", loss.Configs(shown), name)
	return r.configure(ctx, target, name, values)
}
