package broker_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/rest/api"
	restclient "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/schema/schematest"
)

var rewrite = flag.Bool("rewrite", false, "write docs/metrics.md again")

const metricsPage = "../docs/metrics.md"

// family is one metric as a scrape shows it.
type family struct {
	help, kind string
	samples    map[string]float64 // by labels, as `link="l"`; of a histogram its _count
}

func (f family) labels() []string {
	for sample := range f.samples {
		var names []string
		for _, found := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(sample, -1) {
			names = append(names, found[1])
		}
		slices.Sort(names)
		return names
	}
	return nil
}

var sampleLine = regexp.MustCompile(`^(\w+?)(_count)?(?:\{(.*)\})? (\S+)$`)

func scrape(t *testing.T, b *broker.Broker) map[string]family {
	t.Helper()
	rs, err := http.Get("http://" + b.HTTPAddress() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	if rs.StatusCode != 200 {
		text, _ := io.ReadAll(rs.Body)
		t.Fatalf("/metrics answers %d: %s", rs.StatusCode, text)
	}
	all := map[string]family{}
	lines := bufio.NewScanner(rs.Body)
	for lines.Scan() {
		words := strings.SplitN(lines.Text(), " ", 4)
		switch {
		case words[0] == "#" && words[1] == "HELP":
			all[words[2]] = family{help: words[3], samples: map[string]float64{}}
		case words[0] == "#" && words[1] == "TYPE":
			f := all[words[2]]
			f.kind = words[3]
			all[words[2]] = f
		default:
			found := sampleLine.FindStringSubmatch(lines.Text())
			if found == nil {
				t.Fatalf("/metrics has the line %q", lines.Text())
			}
			value, err := strconv.ParseFloat(found[4], 64)
			if err != nil {
				t.Fatal(err)
			}
			if f, is := all[found[1]]; is {
				f.samples[found[3]] = value
			}
		}
	}
	return all
}

// watched is a destination with a healthy link that mirrors two topics and then loses its source.
func watched(t *testing.T) (source, b *broker.Broker, c *restclient.Client) {
	t.Helper()
	source = start(t, t.TempDir(), nil)
	b = start(t, t.TempDir(), map[string]string{"listeners": plainListener + ",SSL://127.0.0.1:0", "ssl.keystore.location": keyStore(t, "b")})
	from := manual(t, source)
	create(t, from, "orders", 2)
	c, err := restclient.New("http://"+b.HTTPAddress(), restclient.Options{Token: b.Token()})
	if err != nil {
		t.Fatal(err)
	}
	configs := []api.ConfigData{}
	for name, value := range map[string]string{"bootstrap.servers": source.KafkaAddress(), "availability.check.ms": "1000", "availability.check.consecutive.failure.threshold": "1",
		"acl.sync.enable": "true", "acl.filters": `{"aclFilters":[{"resourceFilter":{"resourceType":"any","patternType":"any"},"accessFilter":{"operation":"any","permissionType":"any"}}]}`,
		"consumer.offset.sync.enable": "true", "consumer.offset.group.filters": `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`} {
		configs = append(configs, api.ConfigData{Name: name, Value: &value})
	}
	if _, err := c.CreateLink(t.Context(), restclient.NewLink{Name: "east", Body: api.CreateLinkRequest{Configs: configs}}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.CreateMirror(t.Context(), "east", api.CreateMirrorRequest{SourceTopicName: "orders"}); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if err := from.ProduceSync(within(t), &kgo.Record{Topic: "orders", Partition: int32(i % 2), Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	to := manual(t, b, kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for n := 0; n < 100; {
		fetches := to.PollFetches(within(t))
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		n += fetches.NumRecords()
	}
	create(t, to, "own", 1)
	if err := to.ProduceSync(within(t), &kgo.Record{Topic: "own", Value: []byte("x")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	commitOffset(t, kadm.NewClient(to), "own-readers", "own", 0, 0)
	return source, b, c
}

func manual(t *testing.T, b *broker.Broker, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	return client(t, b, append(more, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// TestMetricsOfAMirrorWhoseSourceDies also holds docs/metrics.md, dashboard and alerts against a real scrape.
func TestMetricsOfAMirrorWhoseSourceDies(t *testing.T) {
	tier.Long(t, "it waits for real timeouts")
	source, b, c := watched(t)
	const of = `link="east",partition="0",topic="orders"`
	eventually.Within(t, 30*time.Second, "a mirror that is well", func() (bool, any) {
		now := scrape(t, b)
		rpo, is := now["hawser_mirror_rpo_seconds"].samples[of]
		return is && rpo < 5 && now["hawser_mirror_lag_records"].samples[of] == 0 && now["hawser_mirror_lag_seconds"].samples[of] == 0 &&
			now["hawser_mirror_source_end_offset"].samples[of] == 50 && now["hawser_mirror_fetched_bytes_total"].samples[of] > 0, now["hawser_mirror_rpo_seconds"]
	})
	if n := scrape(t, b)["hawser_link_fetch_seconds"].samples[`link="east"`]; n < 1 {
		t.Errorf("%g fetches were timed", n)
	}
	var before map[string]family
	eventually.Within(t, 30*time.Second, "a task in error, for the source keeps no ACLs", func() (bool, any) {
		before = scrape(t, b)
		return before["hawser_link_task_error"].samples[`code="SECURITY_DISABLED_ERROR",link="east",task="AclSync"`] == 1, before["hawser_link_task_error"]
	})
	stop(t, source)
	rising := 0.0
	eventually.Within(t, 30*time.Second, "an RPO that grows while the source is dead", func() (bool, any) {
		rpo := scrape(t, b)["hawser_mirror_rpo_seconds"].samples[of]
		rising = max(rising, rpo)
		return rpo > 2, rpo
	})
	name := "orders"
	if _, err := c.AlterMirrors(t.Context(), "east", restclient.MirrorCommand{Verb: "promote"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{name}}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	var last map[string]family
	eventually.Within(t, 30*time.Second, "what keeps the promotion", func() (bool, any) {
		last = scrape(t, b)
		return len(last["hawser_mirror_transition_error"].samples) > 0, last["hawser_mirror_state"]
	})
	last["hawser_link_task_error"] = before["hawser_link_task_error"]
	for _, name := range []string{"hawser_mirror_lag_records", "hawser_mirror_lag_seconds"} {
		eventually.Within(t, 30*time.Second, "no "+name+" of a source that is dead", func() (bool, any) {
			lag, is := scrape(t, b)[name].samples[of]
			return !is, lag
		})
		last[name] = before[name]
	}
	if _, err := c.AlterMirrors(t.Context(), "east", restclient.MirrorCommand{Verb: "failover"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{name}}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	eventually.Within(t, 30*time.Second, "the RPO of the failover", func() (bool, any) {
		now := scrape(t, b)
		rpo, is := now["hawser_mirror_stop_rpo_seconds"].samples[of]
		for _, name := range []string{"hawser_mirror_stop_rpo_seconds", "hawser_mirror_stop_lag_records"} {
			last[name] = now[name]
		}
		return is && rpo >= rising && rpo < 60, now["hawser_mirror_state"]
	})
	maps.Copy(last, metricsOfTheWayBack(t))
	maps.Copy(last, metricsOfRecovery(t))
	maps.Copy(last, metricsOfDamage(t))
	maps.Copy(last, metricsOfAMove(t))
	last["hawser_link_applications"] = metricOfApplications(t)
	checkPage(t, last)
	checkDashboard(t, last)
	checkAlerts(t, last)
}

func metricOfApplications(t *testing.T) (found family) {
	t.Helper()
	source, b, c := watched(t)
	stop(t, source)
	if _, err := c.FailOverLink(t.Context(), "east", api.FailoverRequest{Mode: api.Emergency}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	eventually.Within(t, time.Minute, "only the known places have a number", func() (bool, any) {
		found = scrape(t, b)["hawser_link_applications"]
		return len(found.samples) == 3, found
	})
	return found
}

// metricsOfTheWayBack returns the metrics that need moving clients, a check, a source with stranded records, or a failback.
func metricsOfTheWayBack(t *testing.T) map[string]family {
	t.Helper()
	source, b, c := watched(t)
	found := map[string]family{}
	await := func(name, labels string, want float64) {
		t.Helper()
		eventually.Within(t, time.Minute, name, func() (bool, any) {
			found[name] = scrape(t, b)[name]
			got, is := found[name].samples[labels]
			return is && got == want, found[name]
		})
	}
	port, err := ports.Free()
	if err == nil {
		address := fmt.Sprint("127.0.0.1:", port)
		err = c.AlterLinkConfigs(t.Context(), "east", []api.AlterConfig{{Name: "client.bootstrap.listener", Value: &address},
			{Name: "produce.forward.enable", Value: new("true")}, {Name: "produce.forward.without.acls", Value: new("true")}}, restclient.Do)
	}
	if err != nil {
		t.Fatal(err)
	}
	await("hawser_link_client_target", `link="east",target="SOURCE"`, 1)
	await("hawser_link_bootstrap_listening", `link="east"`, 1)
	await("hawser_link_bootstrap_connections", `link="east"`, 0)
	await("hawser_link_forwarded_batches_total", `link="east",result="stored"`, 0)
	if report, err := c.Readiness(t.Context(), "east", true); err != nil || report.SourceReadMs == 0 {
		t.Fatal(report, err)
	}
	found["hawser_link_findings"] = scrape(t, b)["hawser_link_findings"]
	if _, err := c.AlterMirrors(t.Context(), "east", restclient.MirrorCommand{Verb: "failover"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{"orders"}}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	await("hawser_mirror_state", `error="NO_ERROR",link="east",state="STOPPED",topic="orders"`, 1)
	if err := manual(t, source).ProduceSync(within(t), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	await("hawser_mirror_stranded_records", `link="east",topic="orders"`, 1)
	done, err := c.AlterPushes(t.Context(), "east", restclient.Failback,
		api.PushRequest{TopicNames: []string{"orders"}, Method: api.TranslateOffsets, Prepare: true, NoLock: true}, restclient.Do)
	if err != nil || done[0].ErrorCode != 0 {
		t.Fatal(done, err)
	}
	await("hawser_push_state", `error="NO_ERROR",link="east",state="COPYING",topic="orders",type="FAILBACK"`, 1)
	await("hawser_push_lag_offsets", `link="east",partition="0",topic="orders"`, 0)
	return found
}

func metricsOfAMove(t *testing.T) map[string]family {
	t.Helper()
	_, b, c := watched(t)
	address := start(t, t.TempDir(), nil).KafkaAddress()
	configs := []api.ConfigData{{Name: "link.mode", Value: new("PUSH")}, {Name: "bootstrap.servers", Value: &address}}
	if _, err := c.CreateLink(t.Context(), restclient.NewLink{Name: "new", Body: api.CreateLinkRequest{Configs: configs}}); err != nil {
		t.Fatal(err)
	}
	moves := []api.AlterConfig{{Name: "link.purpose", Value: new("migration")}, {Name: "target.link", Value: new("new")}}
	if err := c.AlterLinkConfigs(t.Context(), "east", moves, restclient.Do); err != nil {
		t.Fatal(err)
	}
	found := map[string]family{}
	for _, name := range []string{"hawser_link_target_lag_offsets", "hawser_link_target_rpo_seconds", "hawser_link_target_failing_topics",
		"hawser_link_target_first_copy_offsets", "hawser_link_target_missing_offsets", "hawser_link_live"} {
		eventually.Within(t, time.Minute, name, func() (bool, any) {
			found[name] = scrape(t, b)[name]
			return len(found[name].samples) == 1, found[name]
		})
	}
	return found
}

// metricsOfDamage returns the metrics of a protecting link whose source has deleted records early.
func metricsOfDamage(t *testing.T) map[string]family {
	t.Helper()
	source, b, c := watched(t)
	if _, err := c.Protect(t.Context(), "east", api.ProtectRequest{}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	eventually.Within(t, time.Minute, "the recovery window", func() (bool, any) {
		return len(scrape(t, b)["hawser_mirror_recovery_window_seconds"].samples) > 0, nil
	})
	var ends kadm.Offsets
	ends.AddOffset("orders", 0, 40, -1) // all records would be a mass deletion, after which nothing expires
	if _, err := kadm.NewClient(manual(t, source)).DeleteRecords(within(t), ends); err != nil {
		t.Fatal(err)
	}
	found := map[string]family{}
	eventually.Within(t, 2*time.Minute, "the deleted records are kept", func() (bool, any) {
		now := scrape(t, b)
		for _, name := range []string{"hawser_link_source_damage", "hawser_link_only_copy_records", "hawser_link_hold_end_timestamp_seconds",
			"hawser_link_hold_shortened_topics", "hawser_link_held_back_records"} {
			found[name] = now[name]
		}
		return found["hawser_link_only_copy_records"].samples[`link="east"`] == 40 && len(found["hawser_link_hold_end_timestamp_seconds"].samples) == 1, found
	})
	return found
}

// metricsOfRecovery returns the metrics that need a recovery window, a rehearsal, or a link that protects its source.
func metricsOfRecovery(t *testing.T) map[string]family {
	t.Helper()
	_, b, c := watched(t)
	if err := c.AlterLinkConfigs(t.Context(), "east", []api.AlterConfig{{Name: "recovery.window.ms", Value: new("3600000")}}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	begun, err := c.StartRehearsal(t.Context(), "east", api.RehearsalRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.EndRehearsal(t.Context(), "east", begun.ID, api.RehearsalObserved{Groups: []string{"billing"}}); err != nil {
		t.Fatal(err)
	}
	all := `[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`
	if err := c.AlterLinkConfigs(t.Context(), "east", []api.AlterConfig{{Name: "failover.offset.gap", Value: new("10")},
		{Name: "auto.create.mirror.topics.enable", Value: new("true")}, {Name: "auto.create.mirror.topics.filters", Value: new(`{"topicFilters":` + all)},
		{Name: "consumer.offset.sync.enable", Value: new("true")}, {Name: "consumer.offset.group.filters", Value: new(`{"groupFilters":` + all)},
		{Name: "schema.sync.enable", Value: new("true")},
		{Name: "schema.sync.source.url", Value: &schematest.StartServer(t, schematest.Quirks{}).URL},
		{Name: "schema.sync.target.url", Value: &schematest.StartServer(t, schematest.Quirks{}).URL},
		{Name: "schema.sync.source.basic.auth.user.info", Value: new(schematest.UserInfo)},
		{Name: "schema.sync.target.basic.auth.user.info", Value: new(schematest.UserInfo)},
	}, restclient.Do); err != nil {
		t.Fatal(err)
	}
	found := map[string]family{}
	for _, name := range []string{"hawser_mirror_recovery_window_seconds", "hawser_mirror_recovery_window_bytes", "hawser_link_last_rehearsal_timestamp_seconds",
		"hawser_link_protected", "hawser_link_schemas_missing", "hawser_link_schema_sync_timestamp_seconds"} {
		eventually.Within(t, time.Minute, name, func() (bool, any) {
			found[name] = scrape(t, b)[name]
			return len(found[name].samples) == 1, found[name]
		})
	}
	return found
}

// checkPage expects docs/metrics.md to list exactly the metrics that there are.
func checkPage(t *testing.T, all map[string]family) {
	t.Helper()
	var page strings.Builder
	page.WriteString("# Metrics\n\nThe HTTP port serves these metrics at `/metrics`, in the text format of Prometheus. It also serves those of the Go\n" +
		"runtime (`go_…`) and of the process (`process_…`). Histograms have `_bucket`, `_sum` and `_count`. The first table is generated. Do not edit it.\n\n" +
		"Hawser comes with alert rules and a Grafana dashboard for these metrics.\n" +
		"[Monitoring](monitoring.md) says how to set them up, and which alerts your job needs.\n\n" +
		"| Metric | Type | Labels | Description |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if f := all[name]; strings.HasPrefix(name, "hawser_") {
			fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", name, f.kind, strings.Join(f.labels(), ", "), f.help)
			if len(f.samples) == 0 {
				t.Errorf("%s has no sample", name)
			}
		}
	}
	const byHand = "\n## Buckets and clusters\n" // this broker has no bucket
	before, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	_, more, _ := strings.Cut(string(before), byHand)
	page.WriteString(byHand + more)
	if *rewrite {
		if err := os.WriteFile(metricsPage, []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := os.ReadFile(metricsPage); err != nil || string(kept) != page.String() {
		t.Errorf("docs/metrics.md is not what /metrics answers (%v); run go test ./broker -run MetricsOfAMirror -rewrite\n%s", err, page.String())
	}
}

// checkExpression checks that Prometheus can parse an expression, and that its metrics and labels exist.
func checkExpression(t *testing.T, where, expression string, all map[string]family) {
	t.Helper()
	for variable, value := range map[string]string{"$__rate_interval": "5m", "$link": ".*", "$topic": ".*"} {
		expression = strings.ReplaceAll(expression, variable, value)
	}
	tree, err := parser.NewParser(parser.Options{}).ParseExpr(expression)
	if err != nil {
		t.Errorf("%s: %q: %v", where, expression, err)
		return
	}
	parser.Inspect(tree, func(node parser.Node, _ []parser.Node) error {
		selector, is := node.(*parser.VectorSelector)
		if !is {
			return nil
		}
		name := strings.TrimSuffix(selector.Name, "_bucket")
		if regexp.MustCompile(`^hawser_(store_|cluster_|etcd_|fast_acks_|backup_|link_chore$)`).MatchString(name) { // the page lists them by hand
			if page, err := os.ReadFile(metricsPage); err != nil || !strings.Contains(string(page), "`"+name+"`") {
				t.Errorf("%s: docs/metrics.md does not list the metric %s (%v)", where, name, err)
			}
			return nil
		}
		if name == "up" { // Prometheus makes it
			return nil
		}
		f, known := all[name]
		if !known {
			t.Errorf("%s: there is no metric %s", where, selector.Name)
			return nil
		}
		for _, matcher := range selector.LabelMatchers {
			if !slices.Contains(append(f.labels(), "__name__", "job", "instance", "le", "cluster", "namespace", "service"), matcher.Name) {
				t.Errorf("%s: %s has no label %s", where, name, matcher.Name)
			}
		}
		return nil
	})
}

func checkDashboard(t *testing.T, all map[string]family) {
	t.Helper()
	raw, err := os.ReadFile("../deploy/grafana/hawser.json")
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		UID, Title string
		Templating struct{ List []struct{ Name string } }
		Panels     []struct {
			ID          int
			Type, Title string
			GridPos     struct{ H, W, X, Y int }
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(raw, &board); err != nil {
		t.Fatal(err)
	}
	seen := map[int]bool{}
	queries := 0
	for _, p := range board.Panels {
		if seen[p.ID] || p.Title == "" || p.GridPos.X+p.GridPos.W > 24 || p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %+v", p)
		}
		seen[p.ID] = true
		for _, target := range p.Targets {
			queries++
			checkExpression(t, "dashboard, "+p.Title, target.Expr, all)
			if strings.Count(target.Expr, "{") != strings.Count(target.Expr, `{cluster=~"$cluster",namespace=~"$namespace",service=~"$service"`) ||
				!strings.Contains(target.Expr, "{") {
				t.Errorf("panel %q ignores the chosen cluster: %s", p.Title, target.Expr)
			}
		}
	}
	if board.UID == "" || queries < 20 {
		t.Errorf("the dashboard %q has %d queries", board.Title, queries)
	}
}

func checkAlerts(t *testing.T, all map[string]family) {
	t.Helper()
	raw, err := os.ReadFile("../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var rules struct {
		Groups []struct {
			Name  string
			Rules []struct {
				Alert, Expr, For    string
				Labels, Annotations map[string]string
			}
		}
	}
	decoder := yaml.NewDecoder(strings.NewReader(string(raw)))
	decoder.KnownFields(true)
	if err := decoder.Decode(&rules); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, group := range rules.Groups {
		for _, rule := range group.Rules {
			checkExpression(t, "alert "+rule.Alert, rule.Expr, all)
			_, err := time.ParseDuration(rule.For)
			if names[rule.Alert] || rule.For != "" && err != nil || rule.Labels["severity"] == "" || rule.Annotations["summary"] == "" {
				t.Errorf("alert %+v: %v", rule, err)
			}
			names[rule.Alert] = true
		}
	}
	if len(names) < 8 {
		t.Errorf("%d alerts", len(names))
	}
}

// happened expects an event with this name and these words.
func happened(t *testing.T, b *broker.Broker, name, words string) {
	t.Helper()
	c, err := restclient.New("http://"+b.HTTPAddress(), restclient.Options{Token: b.Token()})
	if err != nil {
		t.Fatal(err)
	}
	events, err := c.Events(t.Context(), 0)
	if err != nil || !slices.ContainsFunc(events, func(e api.Event) bool { return e.Name == name && strings.Contains(e.Text, words) }) {
		t.Errorf("the timeline has no %s of %s: %+v, %v", name, words, events, err)
	}
}

// TestCommandsAreAudited sends commands by Kafka and REST and reads them in the audit log, and what happened in the timeline.
func TestCommandsAreAudited(t *testing.T) {
	dir := t.TempDir()
	b := start(t, dir, nil)
	c, err := restclient.New("http://"+b.HTTPAddress(), restclient.Options{Token: b.Token()})
	if err != nil {
		t.Fatal(err)
	}
	create(t, client(t, b), "by-kafka", 1)
	if _, err := c.CreateTopic(t.Context(), api.CreateTopicRequest{TopicName: "by-rest"}); err != nil {
		t.Fatal(err)
	}
	where := "127.0.0.1:1"
	secret := "PlainLoginModule required username=\"u\" password=\"top-secret\";"
	body := api.CreateLinkRequest{Configs: []api.ConfigData{{Name: "bootstrap.servers", Value: &where}, {Name: "sasl.jaas.config", Value: &secret}}}
	if _, err := c.CreateLink(t.Context(), restclient.NewLink{Name: "l", Body: body, SkipValidate: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AlterMirrors(t.Context(), "l", restclient.MirrorCommand{Verb: "failover"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{"gone"}}, restclient.ValidateOnly); err != nil {
		t.Fatal(err)
	}
	var refused *restclient.Error
	if err := c.DeleteTopic(t.Context(), "gone"); !errors.As(err, &refused) {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	principals := map[string]string{"kafka": "User:ANONYMOUS", "rest": "Token:owner"}
	for line := range strings.Lines(string(raw)) {
		var o struct {
			At                                 time.Time
			Principal, Door, Verb, Link, Error string
			Topics, Configs                    []string
			DryRun                             bool `json:"dry_run"`
		}
		if err := json.Unmarshal([]byte(line), &o); err != nil || time.Since(o.At) > time.Minute || o.Principal != principals[o.Door] {
			t.Errorf("line %q: %v", line, err)
		}
		got = append(got, fmt.Sprintf("%s %s %s %v %v %v %s", o.Door, o.Verb, o.Link, o.Topics, o.Configs, o.DryRun, o.Error))
	}
	want := []string{
		"kafka CreateTopics  [by-kafka] [] false ",
		"rest create-topic  [by-rest] [] false ",
		"rest create-link l [] [bootstrap.servers sasl.jaas.config] false ",
		"rest failover l [gone] [] true 1 of 1 topics failed: Topic 'gone' is not a mirror topic of cluster link 'l'. To list the mirror topics of all links, use 'hawser mirror list' or GET …/links/-/mirrors.",
		"rest delete-topic  [gone] [] false 404: Topic 'gone' does not exist. To list the topics, use GET …/topics or 'hawser topic list'.",
	}
	if !slices.Equal(got, want) || strings.Contains(string(raw), "top-secret") {
		t.Errorf("audit.log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	happened(t, b, "broker_ready", b.ClusterID())
	happened(t, b, "topic_created", "by-rest")
	happened(t, b, "link_created", "Link l")
	events, err := c.Events(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	last := events[len(events)-1].Sequence
	if later, err := c.Events(t.Context(), last); err != nil || slices.ContainsFunc(later, func(e api.Event) bool { return e.Sequence <= last }) {
		t.Errorf("after the last: %+v, %v", later, err)
	}
}
