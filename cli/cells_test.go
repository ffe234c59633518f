package cli

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

// Scripts that read a table still get the milliseconds.
func TestATerminalShowsTimesAsDates(t *testing.T) {
	at := time.Date(2026, 3, 4, 5, 6, 7, 0, time.Local)
	for _, row := range []any{mirrorRow{StatusTime: at.UnixMilli()}, mirrorPartitionRow{StatusTime: at.UnixMilli()}} {
		if got := cells(reflect.ValueOf(row), 120); !slices.Contains(got, "2026-03-04 05:06:07") {
			t.Errorf("%T at a terminal: %q", row, got)
		}
		if got := cells(reflect.ValueOf(row), 0); !slices.Contains(got, cell(reflect.ValueOf(at.UnixMilli()))) {
			t.Errorf("%T in a pipe: %q", row, got)
		}
	}
}
