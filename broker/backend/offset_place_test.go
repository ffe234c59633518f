package backend

import (
	"math"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

func TestWhereOffsetsMove(t *testing.T) {
	for _, row := range []struct {
		to         string
		value, old int64
		want       int64
		note       string
	}{
		{api.ToEarliest, 0, 12, 10, ""},
		{api.ToLatest, 0, 12, 20, ""},
		{api.ToCurrent, 0, 12, 12, ""},
		{api.ToCurrent, 0, -1, 20, "no offset was committed"},
		{api.ToCurrent, 0, 3, 10, "3 is below the first offset"},
		{api.ToOffset, 10, -1, 10, ""},
		{api.ToOffset, 20, -1, 20, ""},
		{api.ToOffset, 9, -1, 10, "9 is below"},
		{api.ToOffset, 21, -1, 20, "21 is above the end"},
		{api.ToShift, -2, 12, 10, ""},
		{api.ToShift, -3, 12, 10, "9 is below"},
		{api.ToShift, 1 << 62, 12, 20, "is above"},
		{api.ToShift, math.MaxInt64, 12, 20, "is above"},
		{api.ToShift, math.MinInt64, 12, 10, "is below"},
		{api.ToTimestamp, 1000, 12, 15, ""},
		{api.ToTimestamp, 1001, 12, 20, "no record is that new"},
	} {
		since := int64(15)
		if row.value > 1000 {
			since = -1
		}
		got, note, err := offsetPlace{old: row.old, start: 10, end: 20, since: since}.target(row.to, row.value)
		if err != nil || got != row.want || !strings.Contains(note, row.note) || (note == "") != (row.note == "") {
			t.Errorf("%s %d from %d: %d %q %v", row.to, row.value, row.old, got, note, err)
		}
	}
	if _, _, err := (offsetPlace{old: -1, start: 10, end: 20}).target(api.ToShift, 1); err == nil {
		t.Error("an offset that is not there was shifted")
	}
}
