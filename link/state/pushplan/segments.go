package pushplan

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/link/state/configplan"
)

// Kafka begins a segment when a batch is segment.ms newer than the first one in its segment. It goes by the timestamps of the records, so a copy
// that writes a year in a minute gets the segments of a year at once. Each costs an open file and two memory maps, and a broker that runs out of
// them stops. So a copy turns that off while it catches up (rule F33).

// SegmentMs and MaxCompactionLag are the configs by which a timestamp begins a segment. The second counts only while a topic is compacted.
const (
	SegmentMs        = "segment.ms"
	MaxCompactionLag = "max.compaction.lag.ms"
)

const (
	// defaultSegmentAge is Kafka's segment.ms.
	defaultSegmentAge = 7 * 24 * time.Hour
	// tolerableSegmentAge is the least with which a copy goes on if the target refuses more.
	tolerableSegmentAge = 24 * time.Hour
	// A copy that had caught up once is protected again if its backlog can begin more than backlogSegments, and is older than backlogMin.
	backlogSegments = 10
	backlogMin      = 5 * time.Minute
)

// HoldingConfigs returns the values with which no timestamp begins a segment in a topic with these configs.
func HoldingConfigs(effective map[string]string) map[string]string {
	want := map[string]string{SegmentMs: configplan.Unlimited}
	if configplan.Compacts(effective[configplan.CleanupPolicy]) {
		want[MaxCompactionLag] = configplan.Unlimited
	}
	return want
}

// IsHolding reports whether a change is one of HoldingConfigs.
func IsHolding(name string, value *string) bool {
	return (name == SegmentMs || name == MaxCompactionLag) && value != nil && *value == configplan.Unlimited
}

// HoldingSubstitutes lists what to try, in this order, if the target refuses such a change of a config that has the value now.
func HoldingSubstitutes(now string) []string {
	others := []string{configplan.NearlyEndlessMs, strconv.FormatInt(defaultSegmentAge.Milliseconds(), 10), strconv.FormatInt(tolerableSegmentAge.Milliseconds(), 10)}
	return slices.DeleteFunc(others, func(value string) bool { return msOf(value) < msOf(now) })
}

// LongestSegmentMs returns the highest of some values of segment.ms.
func LongestSegmentMs(values ...string) string {
	return slices.MaxFunc(values, func(a, b string) int { return cmp.Compare(msOf(a), msOf(b)) })
}

// msOf returns 0 for a config that the target does not show.
func msOf(value string) int64 {
	ms, _ := strconv.ParseInt(value, 10, 64)
	return ms
}

// rollsWithin reports whether a topic with these configs begins a segment sooner than after some time.
func rollsWithin(effective map[string]string, age time.Duration) bool {
	for name := range HoldingConfigs(effective) {
		if ms := msOf(effective[name]); ms > 0 && ms < age.Milliseconds() {
			return true
		}
	}
	return false
}

// RollsOften reports whether the history of a topic with these configs can take more segments than a broker bears.
func RollsOften(effective map[string]string) bool { return rollsWithin(effective, tolerableSegmentAge) }

// SegmentBytes limits the size of a batch too, because Kafka refuses one that does not fit into a segment.
const SegmentBytes = "segment.bytes"

// SegmentSize returns that config, or the highest possible value if the target does not show it.
func SegmentSize(effective map[string]string) int {
	if size, err := strconv.Atoi(effective[SegmentBytes]); err == nil && size > 0 {
		return size
	}
	return math.MaxInt32
}

// SegmentFacts describes a copy.
type SegmentFacts struct {
	Lasting map[string]string // the configs of the target's topic without the copy
	Step    FillStep
	// OnlyOutage says that a failback appends to the topic that its source still has.
	OnlyOutage bool
	// HasCaughtUp says that the copy was current once, and that the target removes records, for which it needs its segments. Behind is at least the
	// time since the copy was last current.
	HasCaughtUp bool
	Behind      time.Duration
}

// Holds reports whether the topic needs HoldingConfigs now.
func (f SegmentFacts) Holds() bool {
	switch {
	case f.Step.Open(): // the later steps must begin a segment (rule F30)
		return f.Step == FillPlanned || f.Step == Filling
	case f.OnlyOutage && !rollsWithin(f.Lasting, defaultSegmentAge): // one segment for each week of the outage
		return false
	case f.HasCaughtUp:
		return f.Behind > backlogMin && rollsWithin(f.Lasting, f.Behind/backlogSegments)
	}
	return true
}
