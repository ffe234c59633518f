package cli

import (
	"strings"
	"testing"
)

func TestOneHugeNameDoesNotPadTheOtherRows(t *testing.T) {
	huge := strings.Repeat("g", 32_000)
	lines := [][]string{{"Group", "State"}, {huge, "Empty"}, {"billing", "Stable"}}
	var table strings.Builder
	if err := writeTable(&table, lines); err != nil {
		t.Fatal(err)
	}
	if got := strings.Replace(table.String(), huge, "HUGE", 1); got != "Group   | State\n--------+-------\nHUGE | Empty\nbilling | Stable\n" {
		t.Errorf("%.200s", got)
	}
	var status strings.Builder
	writeColumns(&status, lines)
	if !strings.HasSuffix(status.String(), "\n  billing  Stable\n") {
		t.Errorf("the table of a status has %d bytes", status.Len())
	}
}
