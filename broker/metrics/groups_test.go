package metrics

import "testing"

func TestOnlyTheLargestLagsAreMetrics(t *testing.T) {
	var lags []groupLag
	for n := range int64(10_000) {
		lags = append(lags, groupLag{records: n})
	}
	if kept, omitted := largestLags(lags); len(kept) != 10_000 || omitted != 0 {
		t.Errorf("of 10,000 lags, %d are kept and %d omitted", len(kept), omitted)
	}
	kept, omitted := largestLags(append(lags, groupLag{records: 10_000}))
	if len(kept) != 10_000 || omitted != 1 || kept[0].records != 10_000 || kept[9999].records != 1 {
		t.Errorf("of 10,001 lags, %d are kept, from %d to %d records", len(kept), kept[0].records, kept[len(kept)-1].records)
	}
}
