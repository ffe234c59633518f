//go:build bench

package bench

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

const chartFile = "../../docs/img/mirrormaker.svg"

// writeChart draws the results of hawser and MirrorMaker 2 for the manual.
func writeChart(t *testing.T, ours, theirs result) {
	const left, longest, panelHeight, rowHeight = 130, 430, 90, 26
	var svg strings.Builder
	svg.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" width="640" height="284" font-family="sans-serif" font-size="14" fill="#1f2933">
<title>Hawser and MirrorMaker 2 copy the same topic</title>
<rect width="640" height="284" rx="6" fill="#ffffff"/>
`)
	programs := []struct{ name, color string }{{"hawser", "#1565c0"}, {"MirrorMaker 2", "#8a949e"}}
	for i, panel := range []struct {
		title    string
		decimals int
		values   [2]float64
	}{
		{"Rate in MB/s (more is better)", 0, [2]float64{ours.mbs, theirs.mbs}},
		{"CPU seconds per GB (less is better)", 1, [2]float64{ours.cpu, theirs.cpu}},
		{"Peak memory in MB (less is better)", 0, [2]float64{ours.peak, theirs.peak + theirs.broker}},
	} {
		top := 26 + i*panelHeight
		fmt.Fprintf(&svg, `<text x="16" y="%d" font-weight="bold">%s</text>`+"\n", top, panel.title)
		for row, value := range panel.values {
			y := top + (row+1)*rowHeight
			width := longest * value / max(panel.values[0], panel.values[1])
			fmt.Fprintf(&svg, `<text x="16" y="%d">%s</text>`, y, programs[row].name)
			fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="%.0f" height="20" fill="%s"/>`, left, y-15, width, programs[row].color)
			fmt.Fprintf(&svg, `<text x="%.0f" y="%d">%.*f</text>`+"\n", left+width+8, y, panel.decimals, value)
		}
	}
	svg.WriteString("</svg>\n")
	if err := os.WriteFile(chartFile, []byte(svg.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
