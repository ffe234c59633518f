package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// recoveryFlags choose the state of a failover or a rehearsal.
type recoveryFlags struct {
	asOf    string
	offsets []string
	state   api.Recovery
}

func (f *recoveryFlags) bind(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.asOf, "as-of", "", "return to the records and group offsets of this `time`, such as 2026-12-26T14:05:00Z or 15m. The link "+
		"needs recovery.window.ms.")
	flags.BoolVar(&f.state.Consistent, "consistent", false, "keep each transaction in all of its partitions or in none, even if that removes many later records")
	flags.BoolVar(&f.state.AllowUnproven, "allow-unproven", false, "continue although transactions may be torn, which is the default")
}

func (f *recoveryFlags) bindFailover(cmd *cobra.Command) {
	f.bind(cmd)
	cmd.Flags().StringSliceVar(&f.offsets, "at-offset", nil, "remove the records of one topic from this `PARTITION=OFFSET` on, with the whole batch "+
		"that has it. Can be repeated.")
	cmd.Flags().BoolVar(&f.state.DiscardTail, "discard-tail", false, "do not save the removed records in a quarantine topic. They are lost.")
	cmd.Flags().BoolVar(&f.state.KeepTorn, "keep-torn", false, "keep every mirrored record, also parts of transactions")
	cmd.MarkFlagsMutuallyExclusive("keep-torn", "consistent")
}

// read returns the chosen state, and whether there is one.
func (f *recoveryFlags) read(cmd *cobra.Command) (api.Recovery, bool, error) {
	state := f.state
	if cmd.Flags().Changed("as-of") { // an empty variable in a script must not turn it into a plain failover
		at, err := pointInTime(f.asOf, time.Now())
		if err == nil && at.UnixMilli() <= 0 {
			err = errors.New("the time must be after 1970")
		}
		if err != nil {
			return state, false, fmt.Errorf("--as-of: %w", err)
		}
		state.AsOfMs = at.UnixMilli()
	}
	for _, text := range f.offsets {
		left, right, _ := strings.Cut(text, "=")
		partition, wrong := strconv.ParseInt(left, 10, 32)
		offset, err := strconv.ParseInt(right, 10, 64)
		if wrong != nil || err != nil {
			return state, false, fmt.Errorf("--at-offset %q is not PARTITION=OFFSET, such as 3=120000", text)
		}
		state.AtOffsets = append(state.AtOffsets, api.AtOffset{PartitionID: int32(partition), Offset: offset})
	}
	namesState := state.AsOfMs != 0 || len(state.AtOffsets) > 0
	switch {
	case cmd.Flags().Changed("at-offset") && len(state.AtOffsets) == 0:
		return state, false, errors.New("--at-offset is empty. Use PARTITION=OFFSET, such as 3=120000")
	case state.DiscardTail && state.KeepTorn && !namesState:
		return state, false, errors.New("--discard-tail has no effect with --keep-torn, because the failover then removes no record")
	case state.DiscardTail && !namesState: // the removed records are those of incomplete transactions
		state.Consistent = true
	}
	state.AllowUnproven = state.AllowUnproven && state.Consistent
	return state, namesState || state.Consistent, nil
}

// send gives a command to mirror topics, with the options that only a failover has.
func (f *recoveryFlags) send(cmd *cobra.Command, c *client.Client, link string, command client.MirrorCommand, gap int64,
	topics api.AlterMirrorsRequest, mode client.Mode) ([]api.AlteredMirror, error) {
	state, chosen, err := f.read(cmd)
	command.KeepTorn = state.KeepTorn
	switch gapped := cmd.Flags().Changed("offset-gap"); {
	case err != nil:
		return nil, err
	case chosen && gapped:
		return c.Recover(cmd.Context(), link, topics, state, &gap, mode)
	case chosen:
		return c.Recover(cmd.Context(), link, topics, state, nil, mode)
	case gapped:
		return c.FailOverWithGap(cmd.Context(), link, command, gap, topics, mode)
	}
	return c.AlterMirrors(cmd.Context(), link, command, topics, mode)
}

func utcText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// changesShown is how many partitions and group offsets of a topic are listed.
const changesShown = 10

// recoveredLines describe what a failover does to a topic, or would do.
func recoveredLines(topic string, r *api.Recovered, dryRun bool) (lines []string) {
	if r == nil {
		return nil
	}
	if r.AsOfMs != 0 {
		lines = append(lines, fmt.Sprintf("%s %s to its state of %s.", topic, would(dryRun, "returns", "would return"), utcText(r.AsOfMs)))
	}
	fate := would(dryRun, "go", "would go") + " to a quarantine topic"
	if r.Discarded {
		fate = would(dryRun, "are", "would be") + " discarded"
	}
	for _, part := range r.Removed[:min(len(r.Removed), changesShown)] {
		lines = append(lines, fmt.Sprintf("%s, partition %d: offsets %d to %d %s.", topic, part.PartitionID, part.FromOffset, part.ToOffset-1, fate))
	}
	offset := func(n int64) string {
		if n < 0 {
			return "no offset"
		}
		return fmt.Sprint("offset ", n)
	}
	for _, g := range r.Groups[:min(len(r.Groups), changesShown)] {
		lines = append(lines, fmt.Sprintf("%s, partition %d: group %s %s from %s to %s.", topic, g.PartitionID, clean(g.GroupID),
			would(dryRun, "goes", "would go"), offset(g.Offset), offset(g.SetTo)))
	}
	if max(len(r.Removed), len(r.Groups)) > changesShown {
		lines = append(lines, topic+": more partitions or groups change. The REST API lists them.")
	}
	return lines
}

// windowLines describe how far back a mirror topic can go, or what its failover has removed.
func windowLines(m api.Mirror) (lines []string) {
	if w := m.RecoveryWindow; w != nil {
		line := "A failover can go back to " + utcText(w.EarliestMs) + "."
		if w.Bytes != nil {
			line += fmt.Sprintf(" The recovery window keeps about %s for that.", sizeText(*w.Bytes))
		}
		lines = append(lines, line)
	}
	if line := removedLine(m.Recovered); line != "" {
		lines = append(lines, line)
	}
	return lines
}

func removedLine(r *api.Recovered) string {
	if r == nil {
		return ""
	}
	var offsets int64
	for _, part := range r.Removed {
		offsets += part.ToOffset - part.FromOffset
	}
	switch line := fmt.Sprintf("The failover has removed %d offsets.", offsets); {
	case offsets == 0:
		return "The failover has removed no records."
	case r.Discarded || r.Quarantine == "":
		return line
	default:
		return fmt.Sprintf("%s Their records are in topic %s.", line, r.Quarantine)
	}
}
