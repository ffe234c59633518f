package provider_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest/livetest"
	"github.com/hawserio/hawser/rest/api"
)

// TestAStandbyOnAnotherCluster has a drill by command, which is no drift, and then one with the attribute live.
func TestAStandbyOnAnotherCluster(t *testing.T) {
	w := newWorkspace(t)
	pair := livetest.StartPair(t)
	config := func(live, mark string) string {
		fields := ""
		if live != "" {
			fields = "live = \"" + live + "\"\n  live_from = \"" + mark + "\""
		}
		return provider("", pair.Here) + `
resource "hawser_link" "second" {
  name = "second"
  configs = { "link.mode" = "PUSH", "bootstrap.servers" = "` + pair.Target.Kafka + `" }
}
resource "hawser_link" "prod" {
  name = "prod"
  purpose = "standby"
  ` + fields + `
  configs = { "bootstrap.servers" = "` + pair.Source.Kafka + `", "target.link" = hawser_link.second.name }
}
`
	}
	refused := func(text, says string) {
		t.Helper()
		w.write(text)
		if code, out := w.tofu("apply", "-auto-approve"); code == 0 || !strings.Contains(out, says) {
			t.Fatalf("code %d, want %q in: %s", code, says, out)
		}
	}
	w.apply(config("", ""))
	pair.AwaitLive(api.LiveSource)
	pair.Here.Hawser("link", "failover", "prod", "--yes")
	w.same()
	pair.AwaitLive(api.LiveTarget)
	w.same()
	pair.Here.Hawser("link", "failback", "prod", "--yes")
	first := pair.AwaitLive(api.LiveSource)
	w.same()

	if out := w.apply(config("target", first)); !strings.Contains(out, "change their cluster") {
		t.Errorf("the plan does not warn: %s", out)
	}
	second := pair.AwaitLive(api.LiveTarget)
	pair.Target.Produce("orders", "during the drill")
	refused(config("source", first), "is not moved to source")
	w.apply(config("source", second))
	last := pair.AwaitLive(api.LiveSource)
	refused(config("target", first), "is not moved to target")
	refused(provider("", pair.Here), "hawser link delete prod")
	if now := pair.AwaitLive(api.LiveSource); now != last {
		t.Errorf("an outdated configuration has moved the link from %s to %s", last, now)
	}
	if got := pair.Source.Hawser("consume", "orders", "--from-beginning", "--exit-at-end"); !strings.Contains(got, "during the drill") {
		t.Errorf("after the failback, the source has %q", got)
	}
}
