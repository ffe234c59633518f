package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// movingRow has one more column. The others describe the copy on hawser, which no application of a move uses.
type movingRow struct {
	mirrorRow
	OnTarget string `human:"On the Target"`
}

// printMirrors prints the row of each mirror topic.
func (a *app) printMirrors(rows []mirrorRow, mirrors []api.Mirror) error {
	if a.format != "human" || !slices.ContainsFunc(mirrors, func(m api.Mirror) bool { return onTarget(m) != "" }) {
		return printRows(a, rows)
	}
	wider := make([]movingRow, len(rows))
	for i, row := range rows {
		wider[i] = movingRow{row, onTarget(mirrors[i])}
	}
	return printRows(a, wider)
}

// onTarget is empty unless the topic belongs to a link with a target.
func onTarget(m api.Mirror) string {
	opened := "moved"
	if m.TargetIsStandby {
		opened = "live"
	}
	switch c := m.Target; {
	case m.CopyOn == api.OnSource:
		return "returning"
	case c == nil && m.Missing != nil:
		return opened + ", lacks " + m.Missing.Text()
	case c == nil && m.TargetLink != "" && m.MirrorStatus == "STOPPED":
		return opened
	case c == nil:
		return ""
	case c.Problem != nil:
		return "PROBLEM"
	case m.TargetLink != "":
		return "opening"
	case m.Missing != nil:
		return "lacks " + m.Missing.Text()
	case c.Lag == nil:
		return "lag unknown"
	case m.TargetIsStandby && c.RPOMs != nil:
		return fmt.Sprintf("stands by, lag %d, RPO %s", *c.Lag, rpoText("", new(time.Duration(*c.RPOMs)*time.Millisecond)))
	case c.CaughtUp:
		return fmt.Sprintf("caught up, lag %d", *c.Lag)
	case c.LeftMs != nil && *c.LeftMs >= 1000:
		return fmt.Sprintf("copying, lag %d, %v left", *c.Lag, time.Duration(*c.LeftMs/1000)*time.Second)
	default:
		return fmt.Sprintf("copying, lag %d", *c.Lag)
	}
}

// lagUnit names what a lag counts. A link with a target says "records" only for those that hawser has counted.
func lagUnit(m api.Mirror) string {
	if m.LiveOn != "" {
		return "offsets"
	}
	return "records"
}

// missingOnTarget is nil unless the link has a target that is known to lack something.
func missingOnTarget(status api.LinkStatus) *api.Missing {
	if status.Flow == nil || status.Flow.Target == nil {
		return nil
	}
	return status.Flow.Target.Missing
}

func targetLines(m api.Mirror) []string {
	switch {
	case onTarget(m) == "":
		return nil
	case m.CopyOn == api.OnSource && m.LiveOn == api.OnTarget:
		return []string{"The topic accepts writes on the target, and is copied back to the source."}
	case m.CopyOn == api.OnSource:
		return []string{"The topic is becoming writable on the source again."}
	case m.Target == nil && m.Missing != nil:
		return []string{"The topic accepts writes on the target, which lacks " + m.Missing.Text() + "."}
	case m.Target == nil && m.TargetIsStandby:
		return []string{"The topic has failed over, and accepts writes on the target."}
	case m.Target == nil:
		return []string{"The topic has moved, and accepts writes on the target."}
	case m.Target.Problem != nil:
		return []string{"On the target: " + clean(m.Target.Problem.ErrorMessage)}
	}
	return []string{"On the target: " + onTarget(m) + "."}
}
