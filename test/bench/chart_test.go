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
func writeChart(t *testing.T, results *table) {
	const left, longest, panelHeight, rowHeight = 130, 430, 90, 26
	var svg strings.Builder
	svg.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" width="640" height="284" font-family="sans-serif" font-size="14" fill="#1f2933">
<title>Hawser and MirrorMaker 2 copy the same topic</title>
<rect width="640" height="284" rx="6" fill="#ffffff"/>
`)
	programs := []struct{ name, color string }{{"hawser", "#1565c0"}, {"MirrorMaker 2", "#8a949e"}}
	for i, panel := range []struct{ title, figure string }{
		{"Rate in MB/s (more is better)", "MB/s"},
		{"CPU seconds per GB (less is better)", "CPU s per GB"},
		{"Peak memory in MB (less is better)", memory},
	} {
		values := []float64{results.of(programs[0].name, panel.figure), results.of(programs[1].name, panel.figure)}
		top := 26 + i*panelHeight
		fmt.Fprintf(&svg, `<text x="16" y="%d" font-weight="bold">%s</text>`+"\n", top, panel.title)
		for row, value := range values {
			y := top + (row+1)*rowHeight
			width := longest * value / max(values[0], values[1])
			fmt.Fprintf(&svg, `<text x="16" y="%d">%s</text>`, y, programs[row].name)
			fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="%.0f" height="20" fill="%s"/>`, left, y-15, width, programs[row].color)
			fmt.Fprintf(&svg, `<text x="%.0f" y="%d">%s</text>`+"\n", left+width+8, y, rounded(value))
		}
	}
	svg.WriteString("</svg>\n")
	if err := os.WriteFile(chartFile, []byte(svg.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}
