package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest/resttest"
)

const wholeManifest = `
topics:
  - name: local
    partitions: 3
    configs: {retention.ms: 86400000}
links:
  - name: from-prod
    configs:
      bootstrap.servers: broker-1:9092
      sasl.jaas.config: ${env:HAWSER_TEST_JAAS}
      consumer.offset.sync.enable: true
      consumer.offset.group.filters: {groupFilters: [{name: "*", patternType: LITERAL, filterType: INCLUDE}]}
mirrors:
  - {topic: orders, link: from-prod}
  - {topic: pay, link: from-prod, status: paused}
quotas:
  - {user: alice, limits: {producer_byte_rate: 1048576}}
`

// manifestFile writes a manifest for one command.
func manifestFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestExportAndApplyChangeNothing(t *testing.T) {
	c := resttest.New(t)
	url := c.Serve(t)
	t.Setenv("HAWSER_TEST_JAAS", "very secret")
	file := manifestFile(t, wholeManifest)
	if r := hawser(t, url, "apply", "-f", file); r.code == 0 || !strings.Contains(r.err, "--yes") || len(c.Links.Commands) > 0 {
		t.Fatalf("without --yes: %+v", r)
	}
	got := ok(t, url, "apply", "-f", file, "--yes", "--wait")
	for _, want := range []string{`+ create link "from-prod"`, "sasl.jaas.config: (secret)", `~ pause mirror topic "pay"`, "Applied 6 changes."} {
		if !strings.Contains(got, want) {
			t.Errorf("the first apply does not say %q:\n%s", want, got)
		}
	}
	if strings.Contains(got, "very secret") {
		t.Errorf("a secret is shown:\n%s", got)
	}
	if got := ok(t, url, "apply", "-f", file, "--yes"); got != "No differences.\n" {
		t.Errorf("the second apply: %s", got)
	}
	exported := ok(t, url, "export")
	if strings.Contains(exported, "very secret") || !strings.Contains(exported, "# Secrets are not exported. To create this link on another cluster, add sasl.jaas.config") {
		t.Errorf("exported\n%s", exported)
	}
	for _, more := range [][]string{nil, {"--prune"}} {
		if got := ok(t, url, append([]string{"apply", "-f", manifestFile(t, exported), "--yes"}, more...)...); got != "No differences.\n" {
			t.Errorf("export, then apply %v: %s", more, got)
		}
	}
	t.Setenv("HAWSER_TEST_JAAS", "another secret")
	if got := ok(t, url, "apply", "-f", file, "--yes"); !strings.Contains(got, `~ change link "from-prod"`) || strings.Contains(got, "another") {
		t.Errorf("with another secret: %s", got)
	}
}

func TestPruneDeletesOnlyWhenAsked(t *testing.T) {
	c := resttest.New(t)
	url := c.Serve(t)
	ok(t, url, "topic", "create", "kept")
	ok(t, url, "topic", "create", "extra")
	file := manifestFile(t, "topics: [{name: kept}]")
	if got := ok(t, url, "apply", "-f", file, "--yes"); !strings.Contains(got, "kept without --prune: 1 topic.") {
		t.Errorf("without --prune: %s", got)
	}
	ok(t, url, "topic", "describe", "extra")
	if got := ok(t, url, "apply", "-f", file, "--yes", "--prune"); !strings.Contains(got, `- delete topic "extra" (its records are deleted)`) {
		t.Errorf("with --prune: %s", got)
	}
	if r := hawser(t, url, "topic", "describe", "extra"); r.code == 0 {
		t.Error("the topic is still there")
	}
}

// TestWrongManifests: each mistake has an error that says what is wrong and what to do, and changes nothing.
func TestWrongManifests(t *testing.T) {
	c := resttest.New(t)
	url := c.Serve(t)
	ok(t, url, "topic", "create", "plain", "--partitions", "4")
	ok(t, url, "link", "create", "l", "--source-bootstrap-server", "b:9092", "--source-cluster", "there")
	ok(t, url, "mirror", "create", "mirrored", "--link", "l")
	c.Links.PutMirror(link.MirrorInfo{Link: "l", Topic: "done", SourceTopic: "done", Status: "STOPPED"})
	for _, row := range []struct{ text, says, todo string }{
		{"", "is empty", "at least one of topics"},
		{"topics: [", "line 1", "Check the YAML syntax"},
		{"topcs: []", `no field "topcs"`, "It has topics, links"},
		{"topics: [{name: a, partition: 3}]", `a topic has no field "partition"`, "partitions"},
		{"topics: {name: a}", "should be a list", "with - before each entry"},
		{"topics: [{name: a, partitions: many}]", `not "many"`, "a whole number"},
		{"topics: [{name: a, configs: {retention.ms: }}]", "retention.ms has no value", "remove the line"},
		{"topics: [{partitions: 1}]", "topic 1 has no name", "Add name"},
		{"topics: [{name: a, partitions: -1}]", "at least 1", "Remove them"},
		{"topics: [{name: a}, {name: a}]", `"a" is listed`, "once"},
		{"topics: [{name: plain, partitions: 2}]", "has 4 partitions, which cannot be lowered to 2", "Set partitions to 4 or more"},
		{"topics: [{name: plain, replication_factor: 2}]", "replication factor 1, which cannot be changed", "Set it to 1"},
		{"topics: [{name: new, configs: {retention.hours: 1}}]", "retention.hours", "nothing was changed"},
		{"links: [{name: l, cluster_id: here}]", "leads to the cluster there, not to here", "Correct cluster_id"},
		{"links: [{name: l, configs: {sasl.jaas.config: '${env:HAWSER_NOT_SET}'}}]", "HAWSER_NOT_SET is not set", "Set it"},
		{"links: [{name: l, configs: {sasl.jaas.config: '${file:/no/such}'}}]", "cannot be read", "no such file"},
		{"links: [{name: new}]", "bootstrap.servers is missing", "Give the source's addresses"},
		{"links: [{name: l, configs: {bootstrap.servers: 'unreachable.example:1'}}]", "Cannot reach", "Check the address"},
		{"mirrors: [{topic: a}]", "has no link", "Add link"},
		{"mirrors: [{topic: a, link: l, status: ACTIV}]", `status is "ACTIV"`, "Use active, paused, stopped"},
		{"mirrors: [{topic: a, link: l, stop_with: force}]", `stop_with is "force"`, "Use promote, failover, reverse"},
		{"mirrors: [{topic: plain, link: l}]", "exists and is not a mirror topic", "set start_with to restore"},
		{"mirrors: [{topic: gone, link: l, status: stopped}]", "does not exist, so it cannot be stopped", "status active first"},
		{"mirrors: [{topic: done, link: l}]", "was stopped and is a regular topic now", "Set its status to stopped"},
		{"mirrors: [{topic: mirrored, link: other}]", `is a mirror topic of link "l"`, "Correct the link"},
		{"topics: [{name: mirrored}]", `is a mirror topic of link "l"`, "List it under mirrors"},
		{"acls: [{principal: 'User:a', resource_type: TOPIC, resource_name: a}]", "ACL 1 has no operations", "[READ, DESCRIBE]"},
		{"quotas: [{limits: {producer_byte_rate: 1}}]", "quota 1 has no user", "Add one of them"},
		{"quotas: [{user: a, limits: {producer_byte_rate: fast}}]", `not "fast"`, "a number"},
	} {
		r := hawser(t, url, "apply", "-f", manifestFile(t, row.text), "--yes")
		if r.code == 0 || !strings.Contains(r.err, row.says) || !strings.Contains(r.err, row.todo) {
			t.Errorf("%s: code %d\n%s%s", row.text, r.code, r.out, r.err)
		}
	}
	if r := hawser(t, url, "apply"); r.code == 0 || !strings.Contains(r.err, "Use -f FILE") {
		t.Errorf("without a file: %+v", r)
	}
	if got := ok(t, url, "topic", "list"); strings.Contains(got, "new") {
		t.Errorf("a wrong manifest made a topic:\n%s", got)
	}
}

func TestExportRefusesJSON(t *testing.T) {
	if r := hawser(t, resttest.New(t).Serve(t), "export", "-o", "json"); r.code != 1 || r.out != "" || !strings.Contains(r.err, "only YAML") {
		t.Errorf("%+v", r)
	}
}

func TestExitCodeOfDifferences(t *testing.T) {
	url := resttest.New(t).Serve(t)
	ok(t, url, "topic", "create", "extra")
	file := manifestFile(t, "topics: [{name: wanted}]")
	want := func(code int, flags ...string) {
		t.Helper()
		r := hawser(t, url, append([]string{"apply", "-f", file}, flags...)...)
		if r.code != code || strings.Contains(r.err, "Error") != (code == 1) {
			t.Errorf("%v: exit %d, want %d: %s%s", flags, r.code, code, r.out, r.err)
		}
	}
	want(0, "--dry-run")
	want(2, "--dry-run", "--exit-code")
	want(1, "--yes", "--exit-code")
	want(0, "--yes")
	want(0, "--dry-run", "--exit-code")
	want(2, "--dry-run", "--exit-code", "--prune")
}
