package pushplan

import "time"

// clocksDiffer is how far the clock of a producer may be ahead before its timestamps count as wrong.
const clocksDiffer = 5 * time.Second

// LacksSince estimates since when a target has lacked records, from the timestamps of the first ones that it lacks, in Unix ms.
//
// Producers choose their timestamps. The copy was complete at some time after it began, so an earlier timestamp, a missing one, or one in the future
// counts as that beginning. The estimate is then too early, and never hides a delay.
func LacksSince(timestamps []int64, began, now time.Time) time.Time {
	since := now
	for _, ms := range timestamps {
		at := time.UnixMilli(ms)
		if at.Before(began) || at.After(now.Add(clocksDiffer)) {
			return began
		}
		if at.Before(since) {
			since = at
		}
	}
	return since
}
