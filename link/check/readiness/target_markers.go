package readiness

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// targetMarkers names each topic that has got markers. The plan knew only those of its sample.
func (f *findings) targetMarkers(here Here) {
	fix := "acknowledge this if your applications work with it"
	if !here.hasStandby() {
		fix += ". A copy with translated offsets (" + config.TranslatedTopics + ") has no markers: see docs/move-costs.md"
	}
	for _, topic := range here.Target.Marked {
		f.add(Warning, "MARKERS_ON_TARGET", topic, fix, "The target has transaction markers in place of the offsets without a record. %s",
			pushplan.MarkerEffects)
	}
}
