package pushplan

// MarkerBytes is the size of a marker on each replica.
const MarkerBytes = 78

// ManyMarkers is the finding about a topic whose markers would be out of proportion. Its name is stored in check.acknowledged.
const ManyMarkers = "MANY_MARKERS"

// CostMax keeps sums in range, because offsets come from outside.
const CostMax = 1 << 48

// HoleCount is how many offsets have no record, and in how many runs.
type HoleCount struct{ Runs, Empty int64 }

// Plus adds two counts.
func (c HoleCount) Plus(other HoleCount) HoleCount {
	return HoleCount{min(c.Runs+other.Runs, CostMax), min(c.Empty+other.Empty, CostMax)}
}

// Times scales a sample.
func (c HoleCount) Times(factor float64) HoleCount {
	return HoleCount{int64(min(factor*float64(c.Runs), CostMax)), int64(min(factor*float64(c.Empty), CostMax))}
}

// Markers returns the holes of the partition that get markers in a new copy. fills says that its topic gets fillers.
func (s Survey) Markers(fills bool) HoleCount {
	if fills && s.Fill.To > 0 {
		return s.Unfilled
	}
	return HoleCount{s.Holes + s.EarlierHoles, s.Empty}
}

// ExcessMarkers returns the bytes of a topic's markers if they exceed both 1 GB and ten times the topic, and otherwise 0 (rule F30).
func ExcessMarkers(parts []Survey, fills bool) int64 {
	var markers HoleCount
	var topicBytes float64
	for _, s := range parts {
		markers, topicBytes = markers.Plus(s.Markers(fills)), topicBytes+float64(s.Bytes)
	}
	if bytes := markers.Empty * MarkerBytes; float64(bytes) > max(1e9, 10*topicBytes) {
		return bytes
	}
	return 0
}

// MarkerEffects says what applications can notice.
const MarkerEffects = "Some clients, such as segmentio/kafka-go, deliver markers as records. A search by time can return much older records. " +
	"Retention counts from the copy."
