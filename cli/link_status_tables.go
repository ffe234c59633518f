package cli

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/rest/api"
)

// The status of a move or migration has a table of its topics, and one of its groups. A table with more than wholeTableMax rows would push the errors
// off the screen, so it shows only the first rows of each kind, and counts all.
const (
	wholeTableMax = 25
	rowsOfAKind   = 4
)

// statusRow is a row of either table.
type statusRow struct {
	rank  int    // rows that need attention have a low one
	kind  string // as it is counted
	done  bool   // a long table leaves it out
	cells []string
}

func writeStatusTables(out io.Writer, status api.LinkStatus, all bool) {
	m := status.Migration
	offsets := "OFFSETS ON THIS CLUSTER"
	if status.Clusters.TargetLink != "" {
		offsets = "OFFSETS ON THE TARGET"
	}
	isMoveWithoutSource := status.Clusters.TargetLink != "" && status.State == api.SourceDown
	writeStatusTable(out, "topic", []string{"TOPIC", "STATE", "BEHIND", "WAITS FOR"}, topicStatusRows(m.TopicRows, isMoveWithoutSource), all)
	writeStatusTable(out, "group", []string{"GROUP", "RUNS ON", "READS", offsets}, groupStatusRows(m.GroupRows), all)
	fmt.Fprintln(out)
}

// writeStandbyTable lists the topics that a standby is behind with, beginning with the worst. s can be nil.
func writeStandbyTable(out io.Writer, s *api.Standby, all bool) {
	if s == nil || len(s.Behind) == 0 {
		return
	}
	var rows []statusRow
	for _, t := range s.Behind {
		behind, seconds := "?", int64(math.MaxInt32)
		if t.Missing != nil {
			behind = t.Missing.Text()
		} else if t.RPOMs != nil {
			age := time.Duration(max(*t.RPOMs, t.OpenMs)) * time.Millisecond
			behind, seconds = rpoText("", &age), int64(age.Seconds())
		}
		rows = append(rows, statusRow{rank: -int(seconds), kind: "waiting for " + inWords(strings.Join(t.WaitsFor, ", ")),
			cells: []string{clean(t.Topic), behind, clean(t.Text)}})
	}
	writeStatusTable(out, "topic", []string{"TOPIC", "BEHIND", "WAITS FOR"}, rows, all)
	fmt.Fprintln(out)
}

func inWords(code string) string { return strings.ToLower(strings.ReplaceAll(clean(code), "_", " ")) }

func topicStatusRows(topics []api.TopicRow, isMoveWithoutSource bool) (rows []statusRow) {
	for _, t := range topics {
		lag := "?"
		if t.Missing != nil {
			lag = t.Missing.Text()
		} else if t.Lag != nil {
			lag = fmt.Sprint(*t.Lag)
		} else if t.State == api.TopicMoved || t.State == api.TopicNotMirrored {
			lag = ""
		}
		state := inWords(t.State)
		if isMoveWithoutSource && slices.Contains(t.WaitsFor, api.WaitsForSource) {
			state = "source down"
		}
		rows = append(rows, statusRow{rank: slices.Index(api.TopicStates(), t.State), kind: state, done: t.State == api.TopicMoved && t.Missing == nil,
			cells: []string{clean(t.Topic), state, lag, clean(t.Text)}})
	}
	return rows
}

func groupStatusRows(groups []api.GroupRow) (rows []statusRow) {
	order := []string{api.OffsetsDifferent, api.OffsetsUnknown, api.OffsetsFollow, api.OffsetsArriving, api.OffsetsSame, api.OffsetsOwn}
	kinds := map[string]string{api.OffsetsDifferent: "with other offsets", api.OffsetsFollow: "on the source", api.OffsetsArriving: "waiting for offsets",
		api.OffsetsSame: "ready to start", api.OffsetsOwn: "moved"}
	for _, g := range groups {
		rows = append(rows, statusRow{rank: slices.Index(order, g.Offsets), kind: cmp.Or(kinds[g.Offsets], inWords(g.Offsets)), done: g.Offsets == api.OffsetsOwn,
			cells: []string{clean(g.Group), inWords(g.RunsOn), clean(brief.Part(g.Topics, 3, g.TopicCount)), clean(g.Text)}})
	}
	return rows
}

func writeStatusTable(out io.Writer, noun string, titles []string, rows []statusRow, all bool) {
	if len(rows) == 0 {
		return
	}
	slices.SortStableFunc(rows, func(a, b statusRow) int { return cmp.Compare(a.rank, b.rank) })
	isWhole := all || len(rows) <= wholeTableMax
	lines := [][]string{titles}
	counts := map[string]int{}
	var kinds []string
	for _, row := range rows {
		if counts[row.kind] == 0 {
			kinds = append(kinds, row.kind)
		}
		counts[row.kind]++
		if isWhole || counts[row.kind] <= rowsOfAKind && !row.done {
			lines = append(lines, row.cells)
		}
	}
	fmt.Fprintln(out)
	if len(lines) > 1 {
		writeColumns(out, lines)
	}
	if !isWhole {
		for i, kind := range kinds {
			kinds[i] = fmt.Sprint(counts[kind], " ", kind)
		}
		fmt.Fprintf(out, "  %s: %s. To list all, add --all.\n", numbered(len(rows), noun), strings.Join(kinds, ", "))
	}
}

// writeColumns indents each line, so that no name can pose as the line with the next command.
func writeColumns(out io.Writer, lines [][]string) {
	widths := paddedWidths(lines)
	for _, cells := range lines {
		var line strings.Builder
		for i, text := range cells {
			line.WriteString("  " + padded(text, widths[i]))
		}
		fmt.Fprintln(out, strings.TrimRight(line.String(), " "))
	}
}
