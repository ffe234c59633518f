package provider_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
)

// TestLifeOfAMirrorTopic applies, finds drift, imports, and destroys, with real clusters.
func TestLifeOfAMirrorTopic(t *testing.T) {
	w := newWorkspace(t)
	source := livetest.Start(t)
	here := livetest.Start(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	source.Hawser("topic", "create", "orders", "--partitions", "2")
	source.Produce("orders", "one")
	config := func(status, retention, password string) string {
		return provider("", here) + `
resource "hawser_topic" "local" {
  name = "local"
  partitions = 3
  configs = { "retention.ms" = "` + retention + `" }
}
resource "hawser_link" "prod" {
  name = "prod"
  configs = { "bootstrap.servers" = "` + source.Kafka + `", "consumer.offset.sync.ms" = "1000" }
  secrets = { "ssl.truststore.password" = "` + password + `" }
}
resource "hawser_mirror_topic" "orders" {
  topic = "orders"
  link = hawser_link.prod.name
  status = "` + status + `"
}
resource "hawser_acl" "billing" {
  principal = "User:billing"
  resource_type = "TOPIC"
  resource_name = hawser_mirror_topic.orders.topic
  operations = ["READ", "DESCRIBE"]
}
data "hawser_cluster" "here" {}
data "hawser_mirror_topic" "orders" {
  link = hawser_link.prod.name
  topic = hawser_mirror_topic.orders.topic
}
data "hawser_link" "prod" { name = hawser_mirror_topic.orders.link }
data "hawser_topic" "local" { name = hawser_topic.local.name }
output "source" { value = data.hawser_link.prod.cluster_id }
output "local" { value = data.hawser_topic.local.partitions }
output "id" { value = data.hawser_cluster.here.id }
output "partitions" { value = data.hawser_mirror_topic.orders.partitions }
`
	}
	w.apply(config("active", "1000", "first-secret"))
	if got := w.outputs(); got["partitions"] != 2.0 || len(got["id"].(string)) != 22 || got["local"] != 3.0 || len(got["source"].(string)) != 22 {
		t.Errorf("the data sources answer %v", got)
	}
	if strings.Contains(w.state(), "first-secret") {
		t.Error("the secret is in the state")
	}
	if out := w.apply(config("active", "1000", "second-secret")); !strings.Contains(out, "secrets_revision = 1 -> 2") {
		t.Errorf("a changed secret was not found: %s", out)
	}
	// Drift: somebody changes things by hand.
	here.Hawser("topic", "update", "local", "--config", "retention.ms=7")
	here.Hawser("mirror", "pause", "orders")
	if _, out := w.tofu("plan", "-detailed-exitcode"); !strings.Contains(out, `"retention.ms" = "7" -> "1000"`) || !strings.Contains(out, `status = "paused" -> "active"`) {
		t.Errorf("the drift is not found: %s", out)
	}
	w.must("apply", "-auto-approve")
	w.same()
	w.apply(config("paused", "2000", "second-secret"))
	w.apply(config("active", "2000", "second-secret"))

	for address, id := range map[string]string{"hawser_topic.local": "local", "hawser_link.prod": "prod",
		"hawser_mirror_topic.orders": "prod/orders", "hawser_acl.billing": "User:billing|TOPIC|orders"} {
		w.must("state", "rm", address)
		w.must("import", address, id)
	}
	w.must("apply", "-auto-approve") // the options that only Terraform knows
	w.same()

	code, out := w.tofu("destroy", "-auto-approve")
	if code == 0 || !strings.Contains(out, "The mirror topic orders is still active") || !strings.Contains(out, "set on_destroy to failover") {
		t.Fatalf("an active mirror topic was destroyed without a confirmation: code %d: %s", code, out)
	}
	here.Hawser("topic", "describe", "orders")
	w.apply(strings.Replace(config("active", "2000", "second-secret"), `topic = "orders"`, "topic = \"orders\"\n  on_destroy = \"failover\"", 1))
	w.must("destroy", "-auto-approve")
	if got := here.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "one") {
		t.Errorf("the records did not survive: %s", got)
	}
	if got := here.Hawser("topic", "list"); strings.Contains(got, "local") {
		t.Errorf("a regular topic was not deleted: %s", got)
	}
}

// TestDisasterAndFailback loses a cluster, fails over, and brings everything back where it was.
func TestDisasterAndFailback(t *testing.T) {
	w := newWorkspace(t)
	east, west := livetest.Start(t), livetest.Start(t)
	links := provider("east", east) + provider("west", west) + `
resource "hawser_link" "east" {
  provider = hawser.east
  name = "both"
  configs = { "link.mode" = "BIDIRECTIONAL", "bootstrap.servers" = "` + west.Kafka + `" }
}
resource "hawser_link" "west" {
  provider = hawser.west
  name = "both"
  configs = { "link.mode" = "BIDIRECTIONAL", "bootstrap.servers" = "` + east.Kafka + `" }
}
`
	mirror := func(side, more string) string {
		return "resource \"hawser_mirror_topic\" \"" + side + "\" {\n  provider = hawser." + side + "\n  topic = \"orders\"\n  link = hawser_link." + side + ".name\n" + more + "\n}\n"
	}
	east.Hawser("topic", "create", "orders")
	east.Produce("orders", "before")
	w.apply(links + mirror("west", ""))

	east.Kill()
	w.write(links + mirror("west", "  status = \"stopped\"\n  stop_with = \"failover\""))
	w.must("apply", "-auto-approve", "-target=hawser_mirror_topic.west")
	west.Produce("orders", "during")

	east.Restart()
	failedOver := mirror("west", "  status = \"stopped\"\n  stop_with = \"failover\"")
	if out := w.apply(links + failedOver + mirror("east", "  start_with = \"restore\"")); !strings.Contains(out, "quarantine") {
		t.Errorf("nothing warns of truncated records: %s", out)
	}
	w.apply(links + mirror("east", "  status = \"stopped\"\n  stop_with = \"reverse\"") + mirror("west", "  start_with = \"reverse\""))
	east.Produce("orders", "after")
	if got := east.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "before") || !strings.Contains(got, "during") {
		t.Errorf("the east has %s", got)
	}
	if got := west.Hawser("mirror", "describe", "orders"); !strings.Contains(got, "ACTIVE") {
		t.Errorf("the west does not mirror again: %s", got)
	}
}

func TestFailbackOverAnOrdinaryLink(t *testing.T) {
	w := newWorkspace(t)
	source, here := livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	here.Hawser("link", "create", "l", "--source-bootstrap-server", source.Kafka)
	mirror := func(more string) string {
		return provider("", here) + "resource \"hawser_mirror_topic\" \"m\" {\n  topic = \"orders\"\n  link = \"l\"\n" + more + "\n}\n"
	}
	w.apply(mirror(""))
	w.apply(mirror(`  status = "stopped"`))
	here.Produce("orders", "during")
	const failback = "  start_with = \"failback\"\n  no_lock = true\n"
	w.write(mirror(failback))
	_, refusal := w.tofu("plan")
	mark := regexp.MustCompile(`here-\d+`).FindString(refusal)
	if out := w.apply(mirror(failback + `  live_from = "` + mark + `"`)); !strings.Contains(out, "read-only") {
		t.Errorf("nothing warns of the failback: %s", out)
	}
	if got := source.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "during") {
		t.Errorf("the source has %s", got)
	}
}

// TestWrongInput gives each mistake an error that says what is wrong and what to do.
func TestWrongInput(t *testing.T) {
	w := newWorkspace(t)
	here, source := livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	here.Hawser("topic", "create", "plain", "--partitions", "4")
	here.Hawser("link", "create", "l", "--source-bootstrap-server", source.Kafka)
	w.apply(provider("", here) + `resource "hawser_topic" "kept" {
  name = "kept"
  partitions = 4
}`)
	kept := func(more string) string {
		return "resource \"hawser_topic\" \"kept\" {\n  name = \"kept\"\n" + more + "\n}\n"
	}
	link := func(more string) string {
		return kept("") + "resource \"hawser_link\" \"a\" {\n  name = \"a\"\n" + more + "\n}\n"
	}
	mirror := func(more string) string {
		return kept("") + "resource \"hawser_mirror_topic\" \"a\" {\n" + more + "\n}\n"
	}
	for _, row := range []struct{ provider, text, says, todo string }{
		{"provider \"hawser\" {}\n", kept(""), "The URL of the cluster is missing", "HAWSER_REST_URL"},
		{"provider \"hawser\" {\n url = \"ftp://x\"\n}\n", kept(""), "The URL of the cluster is wrong", "Use http://HOST:PORT"},
		{"provider \"hawser\" {\n url = \"http://127.0.0.1:1\"\n}\n", kept(""), "There is no answer from http://127.0.0.1:1", "Check that the broker is running"},
		{"provider \"hawser\" {\n url = \"" + here.URL + "\"\n cluster_id = \"other\"\n}\n", kept(""), "Cluster other cannot be found", "Use this id"},
		{"provider \"hawser\" {\n url = \"" + here.URL + "\"\n ca_file = \"/no/such\"\n}\n", kept(""), "The TLS files cannot be used", "no such file"},
		{"", kept("partitions = 2"), "has 4 partitions, which cannot be lowered to 2", "Set partitions to 4 or more"},
		{"", kept("replication_factor = 2"), "replication factor 1, which cannot be changed to 2", "Set it to 1"},
		{"", kept("configs = { \"retention.hours\" = \"1\" }"), "Unknown topic config name: retention.hours", "docs/config.md"},
		{"", kept("partition = 2"), "Unsupported argument", "Did you mean \"partitions\"?"},
		{"", kept("") + "resource \"hawser_topic\" \"a\" {\n name = \"plain\"\n}\n", "it exists", "terraform import hawser_topic.NAME plain"},
		{"", link(""), "bootstrap.servers is missing", "Set it to host:port"},
		{"", link("configs = { \"bootstrap.servers\" = \"127.0.0.1:1\" }"), "127.0.0.1:1", "Check"},
		{"", link("configs = { \"sasl.jaas.config\" = \"x\" }"), "sasl.jaas.config is a secret", "Move it to secrets"},
		{"", mirror("topic = \"orders\"\n link = \"l\"\n status = \"ACTIVE\""), "status cannot be \"ACTIVE\"", "Use active, paused, stopped"},
		{"", mirror("topic = \"orders\"\n link = \"l\"\n stop_with = \"force\""), "stop_with cannot be \"force\"", "Use promote, failover, reverse"},
		{"", mirror("topic = \"orders\"\n link = \"l\"\n timeout = \"soon\""), "timeout cannot be \"soon\"", "such as 30s"},
		{"", mirror("topic = \"orders\"\n link = \"l\"\n on_destroy = \"drop\""), "on_destroy cannot be \"drop\"", "Use keep, failover, delete"},
		{"", mirror("topic = \"plain\"\n link = \"l\""), "exists and is not a mirror topic", "set start_with to restore"},
		{"", mirror("topic = \"gone\"\n link = \"l\"\n status = \"stopped\""), "does not exist, so it cannot be stopped", "status active first"},
		{"", mirror("topic = \"gone\"\n link = \"l\""), "gone", "source"},
		{"", mirror("topic = \"orders\"\n link = \"no\""), "no", "link"},
		{"", kept("") + "resource \"hawser_acl\" \"a\" {\n principal = \"User:a\"\n resource_type = \"topic\"\n resource_name = \"x\"\n operations = []\n}\n", "resource_type cannot be \"topic\"", "Use capital letters: TOPIC"},
		{"", kept("") + "resource \"hawser_acl\" \"a\" {\n principal = \"User:a\"\n resource_type = \"TOPIC\"\n resource_name = \"x\"\n operations = [\"READ\"]\n}\n", "no authorizer", "authorizer.class.name"},
	} {
		with := row.provider
		if with == "" {
			with = provider("", here)
		}
		w.write(with + row.text)
		if code, out := w.tofu("apply", "-auto-approve"); code == 0 || !strings.Contains(out, row.says) || !strings.Contains(out, row.todo) {
			t.Errorf("%s: code %d: %s", row.text, code, out)
		}
	}
	for id, says := range map[string]string{"orders": "Use the id LINK/TOPIC"} {
		w.write(provider("", here) + mirror("topic = \"orders\"\n link = \"l\""))
		if code, out := w.tofu("import", "hawser_mirror_topic.a", id); code == 0 || !strings.Contains(out, says) {
			t.Errorf("import %s: code %d: %s", id, code, out)
		}
	}
}

// TestExamples goes through the phases of the failback example, and of the migration.
func TestExamples(t *testing.T) {
	w := newWorkspace(t)
	east, west := livetest.Start(t), livetest.Start(t)
	east.Hawser("topic", "create", "orders")
	east.Hawser("topic", "create", "payments")
	text, err := os.ReadFile("../examples/failback/main.tf")
	if err != nil {
		t.Fatal(err)
	}
	w.write(string(text))
	addresses := []string{"-var", `east={url="` + east.URL + `",bootstrap="` + east.Kafka + `"}`, "-var", `west={url="` + west.URL + `",bootstrap="` + west.Kafka + `"}`}
	for _, phase := range []string{"east", "failover", "restore", "failback"} {
		if phase == "failover" {
			east.Kill()
			w.must(append([]string{"apply", "-auto-approve", "-target=hawser_mirror_topic.west", "-var", "phase=failover"}, addresses...)...)
			east.Restart()
			continue
		}
		w.must(append([]string{"apply", "-auto-approve", "-var", "phase=" + phase}, addresses...)...)
		if code, out := w.tofu(append([]string{"plan", "-detailed-exitcode", "-var", "phase=" + phase}, addresses...)...); code != 0 {
			t.Fatalf("phase %s: the second plan is not empty: %s", phase, out)
		}
	}
	if got := west.Hawser("mirror", "list"); !strings.Contains(got, "ACTIVE") {
		t.Errorf("after the failback: %s", got)
	}
	for _, example := range []string{"migration", "disaster"} {
		there := livetest.Start(t)
		w.clean()
		text, err := os.ReadFile("../examples/" + example + "/main.tf")
		if err != nil {
			t.Fatal(err)
		}
		w.write(string(text))
		for _, last := range []string{"false", "true"} {
			w.must("apply", "-auto-approve", "-var", "url="+there.URL, "-var", "source_bootstrap="+east.Kafka, "-var", map[string]string{"migration": "moved", "disaster": "failed_over"}[example]+"="+last)
		}
		there.Produce("payments", "it accepts writes")
	}
}
