package rest_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
	"github.com/hawserio/hawser/trend"
)

type trends []trend.Sample

// Graphs implements rest.Trends.
func (s trends) Graphs(_ context.Context, now time.Time, length time.Duration) (trend.Graphs, error) {
	return trend.Draw(s, now, length), nil
}

// onlyGroup lets everyone DESCRIBE the cluster, all topics and one group.
type onlyGroup string

// Login implements rest.Access.
func (onlyGroup) Login(*http.Request) (string, error) { return "User:alice", nil }

// Allowed implements rest.Access.
func (g onlyGroup) Allowed(_ *http.Request, _ string, _ rest.Operation, res rest.Resource) bool {
	return res.Type != "GROUP" || res.Name == string(g)
}

func TestTrends(t *testing.T) {
	entry := func(kind trend.Kind, link, name string, lag int64) trend.Entry {
		e := trend.Entry{Object: trend.Object{Kind: kind, Link: link, Name: name}, Values: trend.None}
		e.Lag = lag
		return e
	}
	sample := trend.Sample{At: time.Now(), Entries: []trend.Entry{entry(trend.Mirror, "east", "orders", 7), entry(trend.Group, "", "billing", 0), entry(trend.Group, "", "secret", 3), entry(99, "", "newer", 1)}}
	c := resttest.New(t, func(deps *rest.Deps) { deps.Trends, deps.Access = trends{sample}, onlyGroup("billing") })
	got := must[api.TrendList](t, c, 200, "GET", base+"/trends?minutes=2", "")
	if len(got.Data) != 2 || got.IntervalMs != 60_000 || got.Data[0].MirrorTopicName != "orders" || got.Data[0].LinkName != "east" || got.Data[0].RPOMs != nil {
		t.Fatalf("the trends are %+v", got)
	}
	lag := got.Data[0].Lag
	if len(lag) != 2 || lag[0] != nil || lag[1] == nil || *lag[1] != 7 {
		t.Errorf("the lag is %v, from %d", lag, got.StartTimeMs)
	}
	for _, minutes := range []string{"0", "1441", "-1", "day"} {
		if got := mustDo(t, c, 400, "GET", base+"/trends?minutes="+minutes, ""); !strings.Contains(got, "minutes") {
			t.Errorf("minutes=%s: %s", minutes, got)
		}
	}
	if got := mustDo(t, resttest.New(t), 200, "GET", base+"/trends", ""); !strings.Contains(got, `"data":[]`) {
		t.Errorf("without samples: %s", got)
	}
}
