package provider_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/rest/api"
)

// TestTheLiveSide fails a link over and back with one attribute. A disaster in between is no drift.
func TestTheLiveSide(t *testing.T) {
	w := newWorkspace(t)
	acls := []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS"}
	source, here := livetest.Start(t, acls...), livetest.Start(t)
	source.Hawser("topic", "create", "orders")
	mark, topics := "", ""
	config := func(side string) string {
		return provider("", here) + topics + `
resource "hawser_link" "prod" {
  name = "prod"
  live = "` + side + `"
  ` + mark + `
  configs = { "bootstrap.servers" = "` + source.Kafka + `", "promote.quiet.ms" = "0" }
}
resource "hawser_mirror_topic" "orders" {
  topic = "orders"
  link = hawser_link.prod.name
}
`
	}
	refused := func(side, says string) {
		t.Helper()
		w.write(config(side))
		if code, out := w.tofu("apply", "-auto-approve"); code == 0 || !strings.Contains(out, says) {
			t.Fatalf("with live %s: code %d, want %q in: %s", side, code, says, out)
		}
	}
	refused("kafka", "Use source, here, target.")
	w.apply(config("source"))

	presentMark := func() string {
		t.Helper()
		status, err := here.Client().LinkStatus(t.Context(), "prod", false)
		if err != nil {
			t.Fatal(err)
		}
		return `live_from = "` + status.LiveFrom + `"`
	}
	source.Kill()
	mark = presentMark()
	refused("here", "Cannot change the live side") // it would lose records
	here.Hawser("link", "failover", "prod", "--yes")
	here.Produce("orders", "during the outage")
	const created = "\nresource \"hawser_topic\" \"new\" { name = \"new\" }\n"
	topics = created
	refused("source", "Set live to here")
	here.Hawser("topic", "describe", "new") // the move has blocked nothing else
	topics = ""
	refused("here", "Cannot delete the topic new")
	topics = created
	w.apply(config("here"))

	source.Restart()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	mark = presentMark()
	w.write(config("source"))
	livetest.Until(ctx, t, "the link has found its source", func() bool {
		_, out := w.tofu("plan")
		return strings.Contains(out, "change their cluster")
	})
	w.apply(config("source"))
	if got := source.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "during the outage") {
		t.Errorf("after the failback, the source has %q", got)
	}

	mark = presentMark()
	if out := w.apply(config("here")); !strings.Contains(out, "change their cluster") {
		t.Errorf("the plan does not warn: %s", out)
	}
	refused("source", "is not moved to source")
	mark = ""
	refused("source", "is not moved to source")
	if s, err := here.Client().LinkStatus(ctx, "prod", false); err != nil || s.Live != api.LiveHere || s.FailoverMode != api.Planned {
		t.Errorf("the status is %+v, %v", s, err)
	}
}
