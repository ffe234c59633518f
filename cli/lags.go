package cli

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// The lag of a mirror topic, which can be unknown.

// lagSum is the total lag of several partitions.
type lagSum struct {
	records int64 // the number of records that are known to be missing
	unknown bool  // true if the lag of any partition is unknown, so there can be more
}

func sumLag(lags []api.MirrorLag) lagSum {
	var sum lagSum
	for _, lag := range lags {
		sum.records += max(lag.Lag, lag.LagAtLeast, 0)
		sum.unknown = sum.unknown || lag.Lag < 0
	}
	return sum
}

func (s lagSum) add(other lagSum) lagSum {
	return lagSum{s.records + other.records, s.unknown || other.unknown}
}

// String returns the number of records, as far as it is known.
func (s lagSum) String() string {
	switch {
	case !s.unknown:
		return fmt.Sprint(s.records)
	case s.records > 0:
		return fmt.Sprintf("at least %d", s.records)
	}
	return "unknown"
}

// maxLag returns the largest lag, or -1 if the lag of any partition is unknown.
func maxLag(lags []api.MirrorLag) int64 {
	var most int64
	for _, lag := range lags {
		if lag.Lag < 0 {
			return -1
		}
		most = max(most, lag.Lag)
	}
	return most
}

// caughtUp returns the last time, in Unix ms, when the mirror topic had all records of its source. It is nil if this is unknown for
// any partition.
func caughtUp(m api.Mirror) *int64 {
	var oldest *int64
	for _, lag := range m.MirrorLags {
		if lag.CaughtUpMs == nil {
			return nil
		}
		if oldest == nil || *lag.CaughtUpMs < *oldest {
			oldest = lag.CaughtUpMs
		}
	}
	return oldest
}

// rpoOf returns the largest RPO of the partitions, or nil if it is unknown for any of them.
func rpoOf(lags []api.MirrorLag) *time.Duration {
	if len(lags) == 0 {
		return nil
	}
	var most time.Duration
	for _, lag := range lags {
		if lag.RPOMs == nil {
			return nil
		}
		most = max(most, time.Duration(*lag.RPOMs)*time.Millisecond)
	}
	return &most
}

// rpoText formats an RPO for people.
func rpoText(status string, rpo *time.Duration) string {
	switch {
	case rpo == nil && status == "STOPPED":
		return ""
	case rpo == nil:
		return "unknown"
	case *rpo < 10*time.Second:
		return fmt.Sprintf("%.1f s", rpo.Seconds())
	case *rpo < 2*time.Minute:
		return fmt.Sprintf("%.0f s", rpo.Seconds())
	case *rpo < 2*time.Hour:
		return fmt.Sprintf("%.0f min", rpo.Minutes())
	}
	return fmt.Sprintf("%.0f h", rpo.Hours())
}

// rpoMs formats an RPO for JSON and YAML.
func rpoMs(rpo *time.Duration) *int64 {
	if rpo == nil {
		return nil
	}
	ms := rpo.Milliseconds()
	return &ms
}
