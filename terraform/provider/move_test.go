package provider_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
)

// TestMoveToAnotherCluster declares both links, promotes the topic, and destroys everything that it has declared.
func TestMoveToAnotherCluster(t *testing.T) {
	w := newWorkspace(t)
	source, here, target := livetest.Start(t), livetest.Start(t), livetest.Start(t)
	source.Hawser("topic", "create", "orders", "--partitions", "1")
	source.Produce("orders", "one")
	config := func(status string) string {
		return provider("", here) + `
resource "hawser_link" "new" {
  name = "new"
  configs = { "link.mode" = "PUSH", "bootstrap.servers" = "` + target.Kafka + `" }
}
resource "hawser_link" "move" {
  name = "move"
  configs = { "link.purpose" = "migration", "bootstrap.servers" = "` + source.Kafka + `", "target.link" = hawser_link.new.name, "promote.quiet.ms" = "0" }
}
resource "hawser_mirror_topic" "orders" {
  topic = "orders"
  link = hawser_link.move.name
  status = "` + status + `"
}
`
	}
	w.apply(config("active"))
	w.apply(config("stopped"))
	target.Produce("orders", "two")
	w.must("destroy", "-auto-approve")
	if got := strings.Fields(target.Hawser("consume", "orders", "--from-beginning", "--exit-at-end")); strings.Join(got, " ") != "one two" {
		t.Errorf("the target has %q", got)
	}
	if links := here.Hawser("link", "list"); strings.Contains(links, "new") || strings.Contains(links, "move") {
		t.Errorf("the links are still there:\n%s", links)
	}
}
