package rest_test

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
	"github.com/hawserio/hawser/trend"
)

// happened is a timeline with fixed events.
type happened []event.Event

// Events implements rest.Timeline.
func (h happened) Events(_ context.Context, search rest.EventSearch) (list []event.Entry, _ error) {
	for _, e := range h[max(len(h)-search.Limit, 0):] {
		list = append(list, event.Entry{Name: e.Line().Name, Level: "INFO", Text: e.String(), Link: e.Line().Link, Topic: e.Line().Topic})
	}
	return list, nil
}

var viewers = access{
	"all":  {"DESCRIBE CLUSTER", "DESCRIBE_CONFIGS CLUSTER", "DESCRIBE TOPIC *", "DESCRIBE GROUP *"},
	"some": {"DESCRIBE CLUSTER", "DESCRIBE TOPIC orders", "READ TOPIC orders", "DESCRIBE GROUP billing", "DESCRIBE GROUP mixed"},
	"root": {"ALL"},
}

func TestEventsNameOnlyWhatTheCallerMayDescribe(t *testing.T) {
	events := happened{event.TopicCreated{Topic: "orders"}, event.LinkDeleted{Link: "old"}, event.TopicCreated{Topic: "salaries"},
		event.FenceChanged{Link: "east", Topics: []string{"salaries"}}, event.OffsetsReplaced{Link: "east", Topic: "orders", Group: "salaries"},
		event.TaskStateChanged{Link: "east", Task: "TopicConfigsSync", To: "IN_ERROR", Text: "topic salaries is refused"}}
	c := resttest.New(t, func(d *rest.Deps) { d.Access, d.Timeline = viewers, events })
	if got := as(t, c, "all", "GET", base+"/events", "").body; strings.Count(got, `"text"`) != len(events) || !strings.Contains(got, "salaries is refused") {
		t.Errorf("a user who may describe everything gets %s", got)
	}
	got := as(t, c, "some", "GET", base+"/events?limit=3", "").body
	if strings.Contains(got, "salaries") || !strings.Contains(got, "Topic orders") || strings.Count(got, `"text"`) != 3 {
		t.Errorf("a user who may describe only orders gets %s", got)
	}
}

func TestGraphsIncludeOnlyWhatTheCallerMayDescribe(t *testing.T) {
	sample := trend.Sample{At: time.Now()}
	for _, object := range []trend.Object{{Kind: trend.Broker}, {Kind: trend.Groups}, {Kind: trend.Mirrors}, {Kind: trend.Link, Link: "east"},
		{Kind: trend.Mirror, Link: "east", Name: "orders"}, {Kind: trend.Mirror, Link: "east", Name: "salaries"}, {Kind: trend.Group, Name: "billing"},
		{Kind: trend.Group, Name: "mixed"}, {Kind: trend.Group, Name: "payroll"}} {
		sample.Entries = append(sample.Entries, trend.Entry{Object: object})
	}
	c := resttest.New(t, func(d *rest.Deps) { d.Access, d.Trends = viewers, trends{sample} })
	as(t, c, "root", "POST", base+"/links?link_name=east", `{"configs":[{"name":"bootstrap.servers","value":"a:1"}]}`)
	c.Links.PutMirror(link.MirrorInfo{Link: "east", Topic: "salaries", Status: "ACTIVE"})
	c.Groups.List = []rest.Group{{ID: "billing"}, {ID: "mixed"}}
	c.Groups.LagsOf = map[string][]rest.GroupLag{"billing": {{Topic: "orders"}}, "mixed": {{Topic: "orders"}, {Topic: "salaries"}}}
	graphs := func(user string) (names []string) {
		var list api.TrendList
		if err := json.Unmarshal([]byte(as(t, c, user, "GET", base+"/trends?minutes=2", "").body), &list); err != nil {
			t.Fatal(err)
		}
		for _, one := range list.Data {
			names = append(names, one.Subject+":"+one.MirrorTopicName+one.ConsumerGroupID)
		}
		return slices.Sorted(slices.Values(names))
	}
	if got := graphs("all"); len(got) != len(sample.Entries) {
		t.Errorf("a user who may describe everything gets %v", got)
	}
	if got, want := graphs("some"), []string{"BROKER:", "CONSUMER_GROUP:billing", "MIRROR_TOPIC:orders"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyOtherClientsThanTheConsoleAreChallengedToLogIn(t *testing.T) {
	c := guarded(t)
	for mark, isChallenged := range map[string]bool{"": true, "1": false} {
		got := askWith(t, c, "GET", "/links", "", "X-Hawser-Console", mark)
		if got.status != 401 || (got.header.Get("WWW-Authenticate") != "") != isChallenged {
			t.Errorf("with the mark %q: %d %v", mark, got.status, got.header)
		}
	}
}

func TestTheAuditLogHasValuesAndOffsetsButNoSecrets(t *testing.T) {
	c, last := withAudit(t)
	logged := func() string {
		line, err := json.Marshal(last)
		if err != nil {
			t.Fatal(err)
		}
		return string(line)
	}
	mustDo(t, c, 204, "PUT", base+"/links/l/configs:alter", `{"data":[{"name":"local.listener","value":"INSIDE"},{"name":"sasl.jaas.config","value":"hunter2"}]}`)
	if !strings.Contains(logged(), `"values":{"local.listener":"INSIDE"}`) || strings.Contains(logged(), "hunter2") {
		t.Errorf("a change of configs: %s", logged())
	}
	mustDo(t, c, 200, "POST", base+"/consumer-groups/g/offsets:reset", `{"to":"LATEST"}`)
	if !strings.Contains(logged(), `"offsets":[{"topic":"t","partition":0,"old":4,"new":10}]`) {
		t.Errorf("a reset: %s", logged())
	}
}

func TestAnACLThatCannotMatchIsRefusedOnlyOnRequest(t *testing.T) {
	good := api.CreateACLRequest{ResourceType: "TOPIC", ResourceName: "*", PatternType: "LITERAL", Principal: "User:*", Host: "10.0.0.0/8",
		Operation: "READ", Permission: "DENY"}
	for want, change := range map[string]func(*api.CreateACLRequest){
		"":                   func(*api.CreateACLRequest) {},
		"name ord* is no":    func(a *api.CreateACLRequest) { a.ResourceName = "ord*" },
		"name * is no":       func(a *api.CreateACLRequest) { a.PatternType = "PREFIXED" },
		"user:alice matches": func(a *api.CreateACLRequest) { a.Principal = "user:alice" },
		"User:app-* is no":   func(a *api.CreateACLRequest) { a.Principal = "User:app-*" },
		"localhost matches":  func(a *api.CreateACLRequest) { a.Host = "localhost" },
	} {
		acl := good
		change(&acl)
		body, err := json.Marshal(acl)
		if err != nil {
			t.Fatal(err)
		}
		c := resttest.New(t, func(d *rest.Deps) { d.ACLs = &someACLs{} })
		got := send(t, c, httptest.NewRequest("POST", base+"/acls?refuse_mistakes=true", strings.NewReader(string(body))))
		if isRefused := got.status == 412; isRefused != (want != "") || !strings.Contains(got.body, want) {
			t.Errorf("%s: %d %s", body, got.status, got.body)
		}
		mustDo(t, c, 201, "POST", base+"/acls", string(body))
		if listed := mustDo(t, c, 200, "GET", base+"/acls", ""); strings.Contains(listed, `"warning"`) != (want != "") {
			t.Errorf("the list is %s", listed)
		}
	}
}

func TestAnEmptyPartitionWithoutACommitHasNoLag(t *testing.T) {
	c, _ := withAudit(t)
	for isEmpty, want := range map[bool]int64{true: 6, false: -1} {
		c.Groups.LagsOf["g"] = []rest.GroupLag{{Topic: "t", Committed: 4, End: 10}, {Topic: "t", Partition: 1, Committed: -1, End: 7, Empty: isEmpty}}
		if got := must[api.LagSummary](t, c, 200, "GET", base+"/consumer-groups/g/lag-summary", ""); got.TotalLag != want {
			t.Errorf("empty is %v: the lag is %d, want %d", isEmpty, got.TotalLag, want)
		}
	}
}

func TestLinksNameOnlyTheTopicsThatTheCallerMayDescribe(t *testing.T) {
	c := resttest.New(t, func(d *rest.Deps) { d.Access = viewers })
	as(t, c, "root", "POST", base+"/links?link_name=east", `{"source_cluster_id":"src","configs":[{"name":"bootstrap.servers","value":"a:1"}]}`)
	for _, topic := range []string{"orders", "salaries"} {
		c.Links.PutMirror(link.MirrorInfo{Link: "east", Topic: topic, SourceTopic: topic, Status: "STOPPED"})
	}
	as(t, c, "root", "POST", base+"/links/east/fences:create", "{}")
	for _, path := range []string{"/links", "/links/east", "/links/east/mirrors", "/links/-/mirrors", "/links/east/fences"} {
		if got := as(t, c, "some", "GET", base+path, "").body; strings.Contains(got, "salaries") || !strings.Contains(got, "orders") {
			t.Errorf("%s shows %s", path, got)
		}
		if got := as(t, c, "all", "GET", base+path, "").body; !strings.Contains(got, "salaries") {
			t.Errorf("%s shows a user who may describe everything %s", path, got)
		}
	}
	if got := as(t, c, "some", "GET", base+"/links/east/mirrors/salaries", ""); got.status != 403 {
		t.Errorf("a hidden mirror topic: %d %s", got.status, got.body)
	}
}
