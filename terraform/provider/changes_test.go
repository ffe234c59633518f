package provider_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/manifest/livetest"
)

// linkTo is a link to a source, with more attributes.
func linkTo(source *livetest.Broker, more string) string {
	return `resource "hawser_link" "l" {
  name = "l"
  configs = { "bootstrap.servers" = "` + source.Kafka + `" }
  ` + more + "\n}\n"
}

// later is a value that a plan does not know whenever it changes.
func later(value string) string {
	return "resource \"terraform_data\" \"later\" {\n  input = \"" + value + "\"\n}\n"
}

// TestDestroyingALink destroys a link with a mirror topic that Terraform does not manage, while the source is lost.
func TestDestroyingALink(t *testing.T) {
	w := newWorkspace(t)
	source, here := livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	w.apply(provider("", here) + linkTo(source, ""))
	here.Hawser("mirror", "create", "orders", "--link", "l")
	source.Kill()

	if code, out := w.tofu("destroy", "-auto-approve"); code == 0 || !strings.Contains(out, "still has active mirror topics") || !strings.Contains(out, "They are orders.") {
		t.Fatalf("without failover_on_destroy: code %d: %s", code, out)
	}
	if got := here.Hawser("mirror", "list"); !strings.Contains(got, "orders") || strings.Contains(got, "STOPPED") {
		t.Fatalf("the refused destroy changed the mirror topic: %s", got)
	}
	w.apply(provider("", here) + linkTo(source, "failover_on_destroy = true"))
	w.must("destroy", "-auto-approve")
	if links, err := here.Client().Links(t.Context()); err != nil || len(links) > 0 {
		t.Errorf("the links are %v, %v", links, err)
	}
	here.Hawser("topic", "describe", "orders")
	here.Produce("orders", "it accepts writes")
}

func TestOtherConfigsAreLeftAlone(t *testing.T) {
	for name, configs := range map[string]string{"no configs": "", "a null value": `configs = { "retention.ms" = null }`} {
		t.Run(name, func(t *testing.T) {
			w := newWorkspace(t)
			here := livetest.Start(t)
			w.write(provider("", here) + "resource \"hawser_topic\" \"a\" {\n  name = \"a\"\n  " + configs + "\n}\n")
			w.must("apply", "-auto-approve")
			here.Hawser("topic", "update", "a", "--config", "retention.ms=-1")
			w.same()
		})
	}
}

func TestAnImportReadsTheConfigs(t *testing.T) {
	w := newWorkspace(t)
	source, here := livetest.Start(t), livetest.Start(t)
	here.Hawser("topic", "create", "a", "--config", "retention.ms=-1")
	here.Hawser("link", "create", "l", "--source-bootstrap-server", source.Kafka)
	w.write(provider("", here) + linkTo(source, "") + "resource \"hawser_topic\" \"a\" {\n  name = \"a\"\n  configs = { \"retention.ms\" = \"-1\" }\n}\n")
	w.must("import", "hawser_topic.a", "a")
	w.must("import", "hawser_link.l", "l")
	w.same()
}

func TestChangedSecretsReachTheLink(t *testing.T) {
	for name, secrets := range map[string]func(value string) string{
		"not known in the plan": func(string) string { return `"ssl.truststore.password" = terraform_data.later.output` },
		"not hidden by the cluster": func(value string) string {
			return `"sasl.oauthbearer.client.credentials.client.id" = "` + value + `"`
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkspace(t)
			source, here := livetest.Start(t), livetest.Start(t)
			config := func(value string) string {
				return provider("", here) + later(value) + linkTo(source, "secrets = { "+secrets(value)+" }")
			}
			w.apply(config("first"))
			if out := w.apply(config("second")); !strings.Contains(out, "hawser_link.l: Modifications complete") {
				t.Errorf("the link was not changed: %s", out)
			}
		})
	}
}

// The settings of a provider can come from a resource that the same apply changes.
func TestAPlanWithoutTheURL(t *testing.T) {
	w := newWorkspace(t)
	source := livetest.Start(t)
	here := livetest.Start(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	source.Hawser("topic", "create", "orders")
	resources := linkTo(source, "") + `
provider "hawser" { url = terraform_data.later.output }
resource "hawser_topic" "a" { name = "a" }
resource "hawser_mirror_topic" "a" {
  topic = "orders"
  link = hawser_link.l.name
}
resource "hawser_acl" "a" {
  principal = "User:a"
  resource_type = "TOPIC"
  resource_name = "a"
  operations = ["READ"]
}
`
	w.apply(later(here.URL) + resources)
	w.write(later(here.URL+"/") + resources)
	if out := w.must("plan"); !strings.Contains(out, "0 to add, 1 to change, 0 to destroy") {
		t.Errorf("the plan is %s", out)
	}
	w.write(later(here.URL+"/") + resources + `
data "hawser_cluster" "a" {}
data "hawser_link" "a" { name = "l" }
data "hawser_topic" "a" { name = "a" }
data "hawser_mirror_topic" "a" {
  link = "l"
  topic = "orders"
}`)
	if code, out := w.tofu("plan"); code == 0 || !strings.Contains(out, "Add depends_on") || strings.Contains(out, "panic") {
		t.Errorf("with data sources: code %d: %s", code, out)
	}
}

// Other resources wait for a stopped mirror topic because it accepts writes.
func TestAPromotionThatWaitsIsNotDone(t *testing.T) {
	w := newWorkspace(t)
	source, here := livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	config := func(more string) string {
		return provider("", here) + linkTo(source, "") + "resource \"hawser_mirror_topic\" \"a\" {\n  topic = \"orders\"\n  link = hawser_link.l.name\n" + more + "\n}\n"
	}
	w.apply(config(""))
	source.Kill()
	here.Hawser("mirror", "promote", "orders")
	w.write(config(`status = "stopped"`))
	if code, out := w.tofu("plan", "-detailed-exitcode"); code != 2 {
		t.Errorf("while the promotion waits: code %d: %s", code, out)
	}
	w.apply(config("status = \"stopped\"\nstop_with = \"failover\""))
	here.Produce("orders", "it accepts writes")
}

func TestAMirrorTopicOfAnotherLinkIsReplaced(t *testing.T) {
	w := newWorkspace(t)
	source, here := livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	for _, link := range []string{"one", "two"} {
		here.Hawser("link", "create", link, "--source-bootstrap-server", source.Kafka)
	}
	config := func(link, more string) string {
		return provider("", here) + "resource \"hawser_mirror_topic\" \"a\" {\n  topic = \"orders\"\n  link = \"" + link + "\"\n" + more + "\n}\n"
	}
	refused := func(text, says string) {
		t.Helper()
		w.write(text)
		if code, out := w.tofu("plan"); code == 0 || !strings.Contains(out, says) {
			t.Errorf("%s: code %d: %s", text, code, out)
		}
	}
	// The creation would fail after the old mirror topic is gone.
	w.apply(config("one", `on_destroy = "failover"`))
	refused(config("two", `on_destroy = "failover"`), "exists and is not a mirror topic")
	w.apply(config("one", `on_destroy = "delete"`))
	refused(config("two", "on_destroy = \"delete\"\nstatus = \"stopped\""), "cannot be stopped")

	if out := w.apply(config("two", `on_destroy = "delete"`)); !strings.Contains(out, "1 added, 0 changed, 1 destroyed") {
		t.Errorf("it was not replaced: %s", out)
	}
}

// The cluster tries new configs first, and the new address only works without the old security.protocol.
func TestALinkMovesFromSASLToPlaintext(t *testing.T) {
	w := newWorkspace(t)
	here := livetest.Start(t)
	const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username='a' password='secret'`
	source := livetest.Start(t, "--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "--set", "sasl.enabled.mechanisms=PLAIN",
		"--set", "listener.name.plaintext.plain.sasl.jaas.config="+login+" user_a='secret';")
	w.apply(provider("", here) + `resource "hawser_link" "l" {
  name = "l"
  configs = { "bootstrap.servers" = "` + source.Kafka + `", "security.protocol" = "SASL_PLAINTEXT", "sasl.mechanism" = "PLAIN" }
  secrets = { "sasl.jaas.config" = "` + login + `;" }
}`)
	source.Stop()
	source.Kafka = ports.Address(t)
	source.SetArgs()
	source.Restart()
	w.apply(provider("", here) + linkTo(source, ""))
}
