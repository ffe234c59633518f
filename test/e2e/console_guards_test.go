//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestConsole_TakesNothingAwayUnasked adds topics to a standby, and deletes a link that has a fence and a mirror topic.
func TestConsole_TakesNothingAwayUnasked(t *testing.T) {
	t.Parallel()
	src := StartHawser(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS",
		"--set", "allow.everyone.if.no.acl.found=true")
	h := StartHawser(t, "--set", "hawser.cluster.name=west")
	CreateTopics(t, byHand(t, src.Kafka), "orders", "pay")
	h.says(0, "link create prod --protect --config remote.cluster.name=east --source-bootstrap-server "+src.Kafka)
	for _, topic := range []string{"orders", "pay"} {
		h.WaitStatus("prod", topic, "ACTIVE", time.Minute)
	}
	p := atPage(t, h.HTTP+"/#link/prod")
	p.sees("Protected\n")
	p.clicks("Add topics")
	p.clicks("Topics by prefix*")
	p.fills("Topics that start with", "zzz")
	p.fills("Except those that start with", "tmp")
	p.clicks("Mirror these topics")
	p.follows("Confirm: exclude")
	p.sees("The link now creates these mirror topics")
	filters := fmt.Sprint(h.Must("GET", h.path("/links/prod/configs/auto.create.mirror.topics.filters"), nil)["value"])
	for _, name := range []string{`"*"`, `"_schemas"`, `"zzz"`, `"tmp"`} {
		if !strings.Contains(filters, name) {
			t.Errorf("the filters lack %s: %s", name, filters)
		}
	}

	h.says(0, "link failover prod --leave pay --yes")
	p.sees("Mirroring the other topics")
	p.seesLive("east,west")
	p.clicks("Settings")
	p.clicks("Delete this link")
	p.sees("Blocked. Nothing was changed", "deny writes to orders.")
	p.seesNot("Confirm: fail over and delete")
	p.inspects("delete-blocked")
	p.clicks("More options")
	p.clicks("Delete it although*")
	p.highlights("Confirm: fail over and delete")
}
