//go:build e2e

package e2e

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A link that connects directly fails back beside an agent whose user the lock keeps out, through one that may write, and after its end.
func TestAgent_WritesForALinkThatConnectsDirectly(t *testing.T) {
	t.Parallel()
	const commits = 30
	k, topic := GuardedKafka(t), again("direct")
	source, h, proxy := Client(t, k.Bootstrap()), StartHawser(t), NewProxy(t, k.Logins())
	CreateTopic(t, source, topic, 2, 1, nil)
	fenceUsers(t, source, topic)
	allowOn(t, source, kadm.NewACLs().Clusters(), topic+"-app", kadm.OpAlter)
	h.says(0, "link create east --allow-anonymous * --config agent.principals=User:ANONYMOUS --source-bootstrap-server "+k.Logins()+" --config "+loginFile(t, topic+"-admin"))
	h.says(0, "mirror create --link east --wait "+topic)
	start := func(user string, more ...string) agent {
		return startAgent(t, append(more, "--link", "east", "--destination-bootstrap-server", h.Kafka, "--source-bootstrap-server", k.Logins(),
			"--source-config", loginFile(t, topic+user), "--source-config", "bootstrap.address.map="+k.Logins()+"="+proxy.Addr())...)
	}
	failBack := func() {
		t.Helper()
		h.says(0, "mirror failover --wait "+topic)
		commitMany(t, h.Kafka, topic, 2, commits)
		want := []string{seen(visible(t, h.Kafka, topic, 0)), seen(visible(t, h.Kafka, topic, 1))}
		h.says(0, "mirror failback --wait "+topic)
		for p, records := range want {
			sameText(t, records, seen(visible(t, k.Bootstrap(), topic, int32(p))))
		}
	}
	fatal(t, start("-admin").logs("add --allow-writes").end(syscall.SIGTERM, time.Minute))

	lockedOut := start("-app", "--allow-writes")
	h.awaitAgent()
	failBack()
	fatal(t, lockedOut.end(syscall.SIGTERM, time.Minute))

	writer := start("-admin", "--allow-writes").logs(serving)
	h.awaitAgent()
	produced, fetches := proxy.Produces.Load(), proxy.Fetches.Load()
	failBack()
	if n := proxy.Produces.Load() - produced; n < commits/2 || proxy.Fetches.Load() > fetches {
		t.Errorf("the agent has sent %d Produce requests, and %d Fetch requests", n, proxy.Fetches.Load()-fetches)
	}
	out, _ := h.CLI("link", "check", "east")
	wantText(t, out, "An agent is connected")

	_ = writer.end(syscall.SIGKILL, time.Minute)
	failBack()
	sameText(t, "ACTIVE", fmt.Sprint(h.Must("GET", h.path("/links/east"), nil)["link_state"]))
}
