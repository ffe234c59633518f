package protect

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/reverse"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The switch of a pair ends when new links replace it. That is stored in place of a step, and so only over the record that it was decided for.

// replace carries out that decision. The plan and the command are empty if a step has made it.
func (l *Loop) replace(ctx context.Context, s switching.State, how switching.Replacement, p switching.Plan, cmd Command) error {
	holds := func(img *meta.Image) error {
		now := cmp.Or(img.Switchovers[l.ID], &meta.Switchover{Link: l.ID})
		link := img.Links[l.ID]
		if link == nil || stored.IsReplaced(link) || !sameDecision(*now, s.Record) || stored.PairEnd(link) != "" {
			return errOvertaken
		}
		if isReversal := how.Turns && (p.Replacement == nil || len(how.Left) > 0); isReversal && stored.IsDelivering(img, l.ID) {
			return errOvertaken
		}
		return nil
	}
	if how.OpensLeft {
		return l.runner.Reversal.OpenLeft(ctx, holds)
	}
	err := l.runner.Reversal.Replace(ctx, reverse.Replacement{Turns: how.Turns, Urgent: how.Urgent, Last: lastRecord(s, how, p, cmd), Holds: holds,
		WasLive: how.WasLive, FalseAlarm: how.FalseAlarm, Left: how.Left, Overlaps: how.Overlaps, Rebuilt: how.Rebuilt})
	if err != nil {
		return fmt.Errorf("store the new direction of the link: %w", err)
	}
	if how.Undone != nil {
		l.Broker.Logger.Warn("the switch of a link was given up", "link", s.Link.Name, "step", string(s.Step), "text", explain.Note(s.Link.Name, *how.Undone))
	}
	return nil
}

// lastRecord returns the switchover with its final report.
func lastRecord(s switching.State, how switching.Replacement, p switching.Plan, cmd Command) meta.Switchover {
	rec := s.Record
	rec.Undone = ""
	switch {
	case how.Rebuilt != "" && !how.Turns: // nothing switches
		return rec
	case how.Rebuilt != "", len(how.Left) > 0:
	case p.Replacement != nil && how.Turns: // the link has not failed over, so the command is a switch of its own
		rec.Report, rec.FailoverMs = nil, s.Now.UnixMilli()
		rec = explain.Record(s, switching.Change{Event: switching.EmergencyAsked, Record: rec}, p, cmd.Principal)
	case p.Replacement != nil:
		rec.Return = &meta.Return{AtMs: s.Now.UnixMilli()}
		rec = explain.Record(s, switching.Change{Event: switching.FailbackAsked, Record: rec}, p, cmd.Principal)
	}
	rec = explain.Record(s, switching.Change{Event: switching.Finished, Record: rec, Undone: how.Undone}, p, cmd.Principal)
	if !rec.Planned || p.Mode == api.Emergency {
		rec.Emergencies = explain.WithEmergency(rec)
	}
	return rec
}
