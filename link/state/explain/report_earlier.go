package explain

import (
	"encoding/json"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Each switch of a pair has a report of its own, and the way home is such a switch. It would replace the report of an emergency before anybody
// has saved that. So the link keeps the reports of its last emergencies, and each later report includes them.

// They share one record of the metadata with the present report. The newest one is kept whatever its size.
const (
	emergenciesMax     = 5
	emergencyTopicsMax = 100
	emergencyBytesMax  = 128 << 10 // of all together
)

// WithEmergency returns meta.Switchover.Emergencies for a record whose report is about an emergency that has just ended.
func WithEmergency(rec meta.Switchover) []json.RawMessage {
	report := Report(rec)
	report.Topics = report.Topics[:min(len(report.Topics), emergencyTopicsMax)]
	newest, err := json.Marshal(report)
	if err != nil || report.Failover == nil {
		return rec.Emergencies
	}
	kept, size := []json.RawMessage{newest}, len(newest)
	for _, older := range rec.Emergencies {
		size += len(older)
		if len(kept) == emergenciesMax || size > emergencyBytesMax {
			break
		}
		kept = append(kept, older)
	}
	return kept
}

// withEarlier adds the other emergencies to a report. A planned switch that was canceled leaves none, so the last emergency takes its place.
func withEarlier(report api.OutageReport, rec meta.Switchover) api.OutageReport {
	for _, text := range rec.Emergencies {
		one := Report(meta.Switchover{Report: text})
		switch {
		case report.Failover == nil:
			report = one
		case one.Failover != nil && (one.Failover.At != report.Failover.At || one.Ended != report.Ended):
			report.Earlier = append(report.Earlier, one)
		}
	}
	return report
}
