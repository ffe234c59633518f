package cli_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/rest/resttest"
)

func fileWith(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

const (
	fromA          = `"source.cluster.alias": "a", "source.cluster.bootstrap.servers": "a:1"`
	sourceJSON     = `{"connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": "orders", ` + fromA + `}`
	checkpointJSON = `{"connector.class": "MirrorCheckpointConnector", "sync.group.offsets.enabled": true, "groups": "billing", ` + fromA + `}`
)

// The comparison with a running MirrorMaker is test/e2e.TestImport_SelectsTheTopicsOfMirrorMaker.
func TestLinkImportSelectsWhatMirrorMakerCopies(t *testing.T) {
	const flow = "clusters=a,b\na.bootstrap.servers=a:1\na->b.enabled=true\n"
	const strimzi = "---\napiVersion: kafka.strimzi.io/v1\nkind: KafkaConnector\nspec: {class: x.Mirror%sConnector, config: %s}\n"
	url := resttest.New(t).Serve(t)
	for _, c := range []struct{ name, text, yes, no, group string }{
		{"f", flow, "orders-internal orders.internal", "mm2-offsets.b.internal x.checkpoints.internal b.orders __x .x", ""},
		{"f", flow + "topics=orders.+, shop.events.*", "orders2 shop_events_eu shop.events", "orders shop", ""},
		{"f", flow + "topics=(orders, pay)-eu,x{1,2}", "orders-eu pay-eu xx", "orders", ""},
		{"f", flow + "topics=log,(?i)orders,pay", "ORDERS PAY log", "LOG", ""},
		{"f", flow + "topics.exclude=orders.+\nreplication.policy.separator=_", "orders x.checkpoints.internal", "orders2 x_checkpoints_internal", ""},
		{"f", `{"clusters": "a,b", "a->b.enabled": "true", "a->target.topics": "pay", "topics": "orders", ` + fromA + "}", "orders", "pay", ""},
		{"f", "[" + checkpointJSON + `, {"name": "copy", "config": ` + sourceJSON + "}]", "orders", "pay", "billing"},
		{"f", fmt.Sprintf(strimzi+strimzi, "Source", sourceJSON, "Checkpoint", checkpointJSON), "orders", "pay", "billing"},
		{"f", "apiVersion: platform.confluent.io/v1beta1\nkind: Connector\nspec:\n  class: x.MirrorSourceConnector\n  configs:\n" +
			"    topics: \"orders\"\n    source.cluster.bootstrap.servers: \"a:1\"\n", "orders", "pay", ""},
		{"f.yaml", "topics: \"orders\" # only this\nsource.cluster.bootstrap.servers: 'a:1'\n", "orders", "pay", ""},
		{"f.yml", "name: copy\nconfig: " + sourceJSON, "orders", "pay", ""},
		{"f.yaml", "kind: ConfigMap\ndata:\n  mm2.properties: |\n    " + strings.ReplaceAll(flow, "\n", "\n    ") + "topics=orders\n", "orders", "pay", ""},
	} {
		var links []struct{ Configs map[string]string }
		if err := json.Unmarshal([]byte(ok(t, url, "link", "import", fileWith(t, c.name, c.text), "-o", "json")), &links); err != nil || len(links) != 1 {
			t.Fatalf("%s\ngives %v, %v", c.text, links, err)
		}
		set := links[0].Configs
		topics, err := config.ParseTopicFilters(set["auto.create.mirror.topics.filters"])
		groups, _ := config.ParseGroupFilters(set["consumer.offset.group.filters"])
		if err != nil || set["bootstrap.servers"] != "a:1" || groups.Match("other") || groups.Match("billing") != (c.group != "") {
			t.Errorf("%s\ngives %v, %v", c.text, set, err)
		}
		for want, names := range map[bool]string{true: c.yes, false: c.no} {
			for name := range strings.FieldsSeq(names) {
				if topics.Match(name) != want {
					t.Errorf("%s\n%s is mirrored: %v", c.text, name, !want)
				}
			}
		}
	}
}

func TestLinkImportMakesNoLinkOfOtherConnectors(t *testing.T) {
	url := resttest.New(t).Serve(t)
	for text, want := range map[string]string{
		checkpointJSON: "copies no topics",
		`{"connector.class": "MirrorHeartbeatConnector", ` + fromA + "}": "no connector of the class MirrorSourceConnector",
		"[" + sourceJSON + ", 1]": "not an object",
	} {
		if r := hawser(t, url, "link", "import", fileWith(t, "f", text)); r.code != 1 || !strings.Contains(r.err, want) {
			t.Errorf("%s: exit %d, %q", text, r.code, r.err)
		}
	}
}

func TestLinkImportRefusesHugeFiles(t *testing.T) {
	const head = "apiVersion: kafka.strimzi.io/v1\n"
	numbered := func(n int, format string) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	url := resttest.New(t).Serve(t)
	for _, c := range [][2]string{
		{head + "items:\n" + strings.Repeat("-\n", 1_950_000), "100000 lines or entries"},
		{head + "items: [" + strings.Repeat("{},", 1_300_000) + "]", "100000 lines or entries"},
		{head + "a: &a [" + strings.Repeat("x,", 1000) + "]\nitems: [" + strings.Repeat("*a,", 1000) + "]", "100000 lines or entries"},
		{head + "items: &a [*a]", "100000 lines or entries"},
		{head + numbered(5001, "k%d: v\n"), "can have 5000"},
		{numbered(5001, "k%d=v\n"), "can have 5000"},
		{"clusters=" + numbered(101, "c%d,"), "more than 100 clusters"},
		{"[" + strings.Repeat(sourceJSON+",", 100) + sourceJSON + "]", "more than 100 connectors"},
		{"clusters=a,b\ntopics=" + strings.Repeat("a|", 1<<20), "can have 256 KiB"},
		{strings.Repeat("#", 4<<20+1), "longer than"},
	} {
		file := fileWith(t, "f", c[0])
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := hawser(t, url, "link", "import", file)
		runtime.ReadMemStats(&after)
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; r.code != 1 || !strings.Contains(r.err, c[1]) || used > 200 {
			t.Errorf("%.60q: exit %d after %d MiB, %.200q", c[0], r.code, used, r.err)
		}
	}
}

func TestEveryWayToCreateALinkPrintsTheWarningsOfTheBroker(t *testing.T) {
	file := fileWith(t, "link.config", "bootstrap.servers=a:1\nconsumer.offset.sync.enable=true\n")
	for _, line := range []string{"link create l --config-file FILE", "link create l --config-file FILE --dry-run", "link import FILE --apply",
		"kafka-cluster-links --create --link l --config-file FILE", "kafka-cluster-links --create --link l --config-file FILE --validate-only"} {
		r := hawser(t, resttest.New(t).Serve(t), strings.Fields(strings.Replace(line, "FILE", file, 1))...)
		if r.code != 0 || strings.Count(r.err, "Warning: consumer.offset.sync.enable is true, but no consumer offsets are synced") != 1 {
			t.Errorf("%s: exit %d, %q", line, r.code, r.err)
		}
	}
}
