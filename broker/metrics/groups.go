package metrics

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
)

// endsTime bounds how long metrics wait for the ends of partitions that other brokers lead.
const endsTime = 3 * time.Second

// groupSeriesMax bounds the series with the lag of groups. The largest lags are kept.
const groupSeriesMax = 10_000

var (
	metricGroupLag = gaugeOfMany("hawser_group_lag_records", "Records that a group is behind on a topic, or that a share group has not finished. "+
		"Absent while unknown, as for an offline partition. Only the 10,000 largest.", "group", "topic")
	metricGroupLagMore = gaugeOfMany("hawser_group_lag_omitted", "Number of groups' topics that are not among the 10,000 in hawser_group_lag_records.")
)

// groupLag is how far a group is behind on a topic.
type groupLag struct {
	group, topic string
	records      int64 // negative: unknown
}

// collectGroups writes the lag of all groups.
func (env *Env) collectGroups(text metricsText) {
	lags := slices.DeleteFunc(env.groupLags(), func(lag groupLag) bool { return lag.records < 0 })
	if len(lags) == 0 {
		return
	}
	lags, omitted := largestLags(lags)
	text.add(metricGroupLagMore, float64(omitted))
	for _, lag := range lags {
		// A client can send any bytes as a group ID, and Prometheus rejects a scrape with a label that is not UTF-8.
		text.add(metricGroupLag, float64(lag.records), strings.ToValidUTF8(lag.group, "\uFFFD"), lag.topic)
	}
}

func largestLags(lags []groupLag) (largest []groupLag, omitted int) {
	if len(lags) <= groupSeriesMax {
		return lags, 0
	}
	slices.SortFunc(lags, func(a, b groupLag) int { return cmp.Compare(b.records, a.records) })
	return lags[:groupSeriesMax], len(lags) - groupSeriesMax
}

// groupLags sums up each group's lag by topic. The lag of a topic is unknown if that of a partition is unknown.
func (env *Env) groupLags() []groupLag {
	ctx, cancel := context.WithTimeout(context.Background(), endsTime)
	defer cancel()
	found, err := env.GroupLags(ctx)
	if err != nil {
		return nil // they are being read
	}
	var list []groupLag
	for id, lags := range found {
		sums := map[string]int64{}
		for _, lag := range lags {
			if sum := sums[lag.Topic]; sum < 0 || lag.Records() < 0 {
				sums[lag.Topic] = -1
			} else {
				sums[lag.Topic] = sum + lag.Records()
			}
		}
		for topic, records := range sums {
			list = append(list, groupLag{id, topic, records})
		}
	}
	slices.SortFunc(list, func(a, b groupLag) int { return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.topic, b.topic)) })
	return list
}
