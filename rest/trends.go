package rest

import (
	"net/http"
	"slices"
	"time"

	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/trend"
)

var subjects = map[trend.Kind]string{
	trend.Broker: api.SubjectBroker, trend.Mirrors: api.SubjectMirrors, trend.Groups: api.SubjectGroups,
	trend.Link: api.SubjectLink, trend.Mirror: api.SubjectMirror, trend.Group: api.SubjectGroup,
}

// listTrends lists the numbers of the last minutes (hawser only). It leaves out those that include what the caller may not DESCRIBE.
func listTrends(c *call) error {
	most := int64(trend.Keep / time.Minute)
	minutes, err := c.queryNumber("minutes", most)
	if err != nil {
		return err
	}
	if minutes < 1 || minutes > most {
		return badRequest("The query parameter minutes is %d. It must be from 1 to %d, because the broker keeps a day.", minutes, most)
	}
	now, length, missing := time.Now(), time.Duration(minutes)*time.Minute, ""
	graphs := trend.Draw(nil, now, length)
	if c.Trends != nil {
		graphs, err = c.Trends.Graphs(c.r.Context(), now, length)
		if missing, err = incomplete(err); err != nil {
			return err
		}
	}
	out := api.TrendList{StartTimeMs: graphs.Start.UnixMilli(), IntervalMs: graphs.Interval.Milliseconds()}
	out.Kind, out.Metadata, out.Data = api.KindTrendList, api.ListMetadata{Self: c.self("trends"), Missing: missing}, []api.Trend{}
	isVisible, err := c.visibleTrends()
	if err != nil {
		return err
	}
	for _, s := range graphs.Series {
		if subjects[s.Kind] != "" && isVisible(s) {
			out.Data = append(out.Data, trendJSON(s))
		}
	}
	return c.json(http.StatusOK, out)
}

// visibleTrends returns which graphs the caller may see. A stored sum cannot be divided again, so one hidden part hides all of it.
func (c *call) visibleTrends() (func(trend.Series) bool, error) {
	if c.mayDoAll() || c.describesAll() {
		return func(trend.Series) bool { return true }, nil
	}
	isHidden := func(topic string) bool { return !c.allowed(Describe, topicResource(topic)) }
	hiddenLinks := map[string]bool{}
	for _, info := range c.Links.List() {
		if c.hidesLink(info.Name) || slices.ContainsFunc(info.Topics, isHidden) {
			hiddenLinks[info.Name] = true
		}
	}
	lags, err := c.Groups.AllLags(c.r.Context())
	if _, err = incomplete(err); err != nil {
		return nil, err
	}
	return func(s trend.Series) bool {
		switch s.Kind {
		case trend.Mirror:
			return !isHidden(s.Name) && !c.hidesLink(s.Link)
		case trend.Link:
			return !hiddenLinks[s.Link] && !c.hidesLink(s.Link)
		case trend.Mirrors:
			return len(hiddenLinks) == 0
		case trend.Group:
			isGone := c.closed.Any() && len(lags[s.Name]) == 0 // it may have been closed
			return !isGone && c.allowed(Describe, groupResource(s.Name)) && len(c.visibleLags(lags[s.Name])) == len(lags[s.Name])
		}
		return s.Kind == trend.Broker // the sum of all groups can include a hidden one that was deleted since
	}, nil
}

func trendJSON(s trend.Series) api.Trend {
	out := api.Trend{Kind: api.KindTrend, Subject: subjects[s.Kind], LinkName: s.Link}
	if s.Kind == trend.Group {
		out.ConsumerGroupID = s.Name
	} else {
		out.MirrorTopicName = s.Name
	}
	out.Lag = known(s.Points, func(v trend.Values) int64 { return v.Lag })
	out.RPOMs = known(s.Points, func(v trend.Values) int64 { return v.RPO })
	out.MirroredBytesPerSecond = known(s.Points, func(v trend.Values) int64 { return v.Mirrored })
	out.ProducedBytesPerSecond = known(s.Points, func(v trend.Values) int64 { return v.Produced })
	out.FetchedBytesPerSecond = known(s.Points, func(v trend.Values) int64 { return v.Fetched })
	return out
}

// known returns one number of each point, with nil for unknown, or nothing if all are unknown.
func known(points []trend.Values, number func(trend.Values) int64) []*int64 {
	list, some := make([]*int64, len(points)), false
	for i, point := range points {
		if n := number(point); n != trend.Unknown {
			list[i], some = &n, true
		}
	}
	if !some {
		return nil
	}
	return list
}
