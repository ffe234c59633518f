package readiness

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// targetMarkers names each topic that has got markers. The plan knew only those of its sample.
func (f *findings) targetMarkers(target *Target) {
	for _, topic := range target.Marked {
		f.add(Warning, "MARKERS_ON_TARGET", topic, "acknowledge this if your applications work with it. A copy with translated offsets ("+
			config.TranslatedTopics+") has no markers: see docs/move-costs.md", "The target has transaction markers in place of the offsets without a "+
			"record. %s", pushplan.MarkerEffects)
	}
}
