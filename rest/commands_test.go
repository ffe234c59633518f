package rest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/resttest"
)

// withAudit returns a cluster with a mirror topic and a group, and its last audit entry.
func withAudit(t *testing.T) (*resttest.Cluster, *event.AuditEntry) {
	t.Helper()
	last := &event.AuditEntry{}
	c := resttest.New(t, func(d *rest.Deps) { d.Audit = func(e event.AuditEntry) { *last = e } })
	newLink(t, c, "l")
	newMirror(t, c, "l", "m")
	c.Groups.List = []rest.Group{{ID: "g", State: "Empty"}}
	c.Groups.LagsOf = map[string][]rest.GroupLag{"g": {{Topic: "t", Committed: 4, End: 10}}}
	return c, last
}

// Some clients ask for a dry run in the query and others in the body. A command must not run because it expects the other place.
func TestADryRunCanBeInTheQueryOrTheBody(t *testing.T) {
	for path, fields := range map[string]string{
		"/links?link_name=new&":              `"configs":[{"name":"bootstrap.servers","value":"a:1"}]`,
		"/links/l/mirrors?":                  `"source_topic_name":"new"`,
		"/links/l/mirrors:failover?":         `"mirror_topic_names":["m"]`,
		"/consumer-groups/g/offsets:reset?":  `"to":"LATEST"`,
		"/consumer-groups/g/offsets:delete?": `"topics":[{"topic_name":"t"}]`,
	} {
		for query, more := range map[string]string{"validate_only=true": "", "": `,"validate_only":true`} {
			c, last := withAudit(t)
			state := func() string {
				return ask(t, c, "GET", base+"/links", "").body + ask(t, c, "GET", base+"/links/-/mirrors", "").body +
					ask(t, c, "GET", base+"/consumer-groups/g/lags", "").body
			}
			before := state()
			got := ask(t, c, "POST", base+path+query, "{"+fields+more+"}")
			if changed := state() != before; got.status >= 300 || changed || !last.DryRun {
				t.Errorf("%s%s %s: status %d, changed %t, audited as a dry run %t", path, query, more, got.status, changed, last.DryRun)
			}
		}
	}
}

// A client that asks for a dry run expects that nothing changes, whatever the route is.
func TestACommandWithoutADryRunRejectsOne(t *testing.T) {
	c, last := withAudit(t)
	names := strings.NewReplacer("/clusters/{cluster_id}", base, "{", "", "}", "")
	for _, route := range rest.RoutesForTest() {
		method, path, _ := strings.Cut(route, " ")
		if method == "GET" || strings.HasSuffix(path, ":compare") {
			continue
		}
		for query, body := range map[string]string{"?validate_only=true": "{}", "": `{"validate_only":true}`} {
			if query == "" && strings.HasSuffix(path, "/records") {
				continue // its body has only records
			}
			got := ask(t, c, method, names.Replace(path)+query, body)
			rejected := got.status == 400 && strings.Contains(got.body, "has no dry run")
			if has := hasDryRun(t, method, path); rejected == has || got.status < 300 && !last.DryRun {
				t.Errorf("%s%s %s: documented with a dry run %t, got %d %s", route, query, body, has, got.status, got.body)
			}
		}
	}
	mustDo(t, c, 201, "POST", base+"/users?validate_only=false", `{"user_name":"eve","password":"p","validate_only":false}`)
	mustDo(t, c, 204, "DELETE", base+"/users/eve", "a body that is ignored")
}

// hasDryRun reports whether openapi.yaml has the parameter validate_only for a route.
func hasDryRun(t *testing.T, method, path string) bool {
	t.Helper()
	return resttest.NewChecker(t).Doc().Paths.Find(path).GetOperation(method).Parameters.GetByInAndName("query", "validate_only") != nil
}

func TestALinkIsNotDeletedWithADryRunInTheBody(t *testing.T) {
	c, _ := withAudit(t)
	mustDo(t, c, 204, "DELETE", base+"/links/l?force=true", `{"validate_only":true}`)
	mustDo(t, c, 200, "GET", base+"/links/l", "")
}

func TestAuditHasTheBrokerOfACommand(t *testing.T) {
	c, last := withAudit(t)
	for _, route := range []string{"POST /brokers/2/drain", "DELETE /brokers/2/drain", "DELETE /brokers/2", "DELETE /brokers/2/configs/max.connections"} {
		method, path, _ := strings.Cut(route, " ")
		ask(t, c, method, base+path, "")
		if !slices.Equal(last.Brokers, []string{"2"}) {
			t.Errorf("%s: %+v", route, last)
		}
	}
}

func TestAuditHasTheGapOfAFailover(t *testing.T) {
	c, last := withAudit(t)
	mustDo(t, c, 200, "POST", base+"/links/l/mirrors:failover?offset_gap=500", `{"mirror_topic_names":["m"]}`)
	if last.Gap != 500 {
		t.Errorf("got %+v", last)
	}
}

func TestAuditHasTheNamesOfACommand(t *testing.T) {
	c, last := withAudit(t)
	mustDo(t, c, 201, "POST", base+"/users", `{"user_name":"eve","password":"p","configs":{}}`)
	if !slices.Equal(last.Users, []string{"eve"}) {
		t.Errorf("with an unknown field: %+v", last)
	}
	mustDo(t, c, 204, "POST", base+"/client-quotas:alter", `{"data":[{"user":"eve","client_id":"app","limits":{"producer_byte_rate":1}}]}`)
	if !slices.Equal(last.Users, []string{"user eve", "client-id app"}) || !slices.Equal(last.Configs, []string{"producer_byte_rate"}) {
		t.Errorf("a quota: %+v", last)
	}
}

// Go leaves out parameters that it cannot read. Without them, a filter matches more, and a dry run is carried out.
func TestAnUnreadableQueryIsRejected(t *testing.T) {
	c, _ := withAudit(t)
	mustDo(t, c, 201, "POST", base+"/users", `{"user_name":"eve","password":"p"}`)
	for _, path := range []string{"/users/eve?mechanism=SCRAM-SHA-256%", "/links/l?force=true&validate_only=true;"} {
		if got := ask(t, c, "DELETE", base+path, ""); got.status != 400 || !strings.Contains(got.body, "query") {
			t.Errorf("%s: %d %s", path, got.status, got.body)
		}
	}
}

func TestAMissingOffsetOrPartitionIsNotZero(t *testing.T) {
	c, _ := withAudit(t)
	for _, entry := range []string{`"partition_id":0`, `"partition_id":0,"offset":null`, `"partition":1,"offset":7`} {
		got := ask(t, c, "POST", base+"/consumer-groups/g/offsets:reset", `{"offsets":[{"topic_name":"t",`+entry+`}]}`)
		if got.status != 400 || c.Groups.LagsOf["g"][0].Committed != 4 {
			t.Errorf("%s: %d %s", entry, got.status, got.body)
		}
	}
}

// startingCluster has a broker whose listeners are not open yet.
type startingCluster struct{ resttest.Identity }

func (startingCluster) Brokers() []rest.Broker { return []rest.Broker{{ID: 1, State: "STARTING"}} }

func TestAnUnknownAddressIsNull(t *testing.T) {
	c := resttest.New(t, func(d *rest.Deps) { d.Cluster = startingCluster{} })
	if b := must[api.Broker](t, c, 200, "GET", base+"/brokers/1", ""); b.Host != nil || b.Port != nil {
		t.Errorf("got %q and %d", *b.Host, *b.Port)
	}
}

func TestCreateOnTheClusterAllowsMirrorTopics(t *testing.T) {
	c := resttest.New(t, func(d *rest.Deps) {
		d.Access = access{"maker": {"ALTER CLUSTER", "ALTER_CONFIGS CLUSTER", "CREATE CLUSTER"}}
	})
	as(t, c, "maker", "POST", base+"/links?link_name=l", `{"configs":[{"name":"bootstrap.servers","value":"a:1"}]}`)
	if got := as(t, c, "maker", "POST", base+"/links/l/mirrors", `{"source_topic_name":"m"}`); got.status != 201 {
		t.Errorf("got %d %s", got.status, got.body)
	}
}
