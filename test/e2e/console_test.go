//go:build e2e

package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestConsole_ShowsMirrorsAndRunsCommands shows a link with its mirror topics, and fails one of them over. Then the broker is lost.
func TestConsole_ShowsMirrorsAndRunsCommands(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	source := byHand(t, src.Kafka)
	h.CreateLink("east", src.Kafka, nil)
	for _, topic := range []string{"shown", "other"} {
		CreateTopic(t, source, topic, 2, 1, nil)
		h.CreateMirror("east", topic)
		write(t, source, topic, 0, 7, "v")
		WaitCaughtUp(t, source, Client(t, h.Kafka), topic, 2, time.Minute)
	}
	const markup = `<img src=x onerror="window.ran=1"><b id="bold">`
	var committed kadm.Offsets
	committed.AddOffset("shown", 0, 3, -1)
	fatal(t, kadm.NewClient(byHand(t, h.Kafka)).CommitAllOffsets(testContext(t), markup, committed))

	p := atPage(t, h.HTTP+"/#link/east")
	p.sees("Link east\n", "mirrors 2 topics", markup)
	if evaluate[bool](p, `Boolean(window.ran || document.querySelector("#page img, #bold"))`) {
		t.Error("the name of a group has become markup")
	}
	p.clicks("shown")
	p.sees("p0: lag 0, read up to offset 6", "p1: ")
	p.clicks("Settings")
	p.sees("TopicConfigsSync")
	p.clicks("Select shown")
	p.sees("1 selected")
	p.seesNot("Reverse")
	p.seesNot("Restore topics")
	p.clicks("Fail over")
	p.sees("Fail over shown", "Mirroring stops now, and the topic accepts writes.", "Consumer groups ")
	p.follows("Confirm: fail over")
	p.sees("STOPPED writable", "ACTIVE mirroring")
	write(t, byHand(t, h.Kafka), "shown", 0, 1, "after")
	if m := h.Mirror("east", "other"); m.Status != "ACTIVE" {
		t.Errorf("the other mirror is %s", m.Status)
	}

	fatal(t, p.page.Run(`location.hash = "topics/shown"`))
	p.sees("Topic shown", markup) // a topic shows its groups
}

func TestConsole_ShowsNoGreenWithoutItsBroker(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t, "--set", "hawser.cluster.name=west")
	CreateTopics(t, byHand(t, src.Kafka), "orders")
	h.says(0, "link create prod --protect --config remote.cluster.name=east --source-bootstrap-server "+src.Kafka)
	p := atPage(t, h.HTTP+"/#link/prod")
	p.sees("Protected\n", "ACTIVE mirroring")
	p.seesGreen(true)
	h.Kill()
	p.sees("This console has lost its broker")
	for _, scheme := range []string{"dark", "light"} {
		fatal(t, p.page.Prefer(scheme))
		if green := p.green("body"); green != "" {
			t.Errorf("these are green in the %s scheme: %s", scheme, green)
		}
	}
	p.inspects("broker-lost")
}

// TestConsole_SaysWhyAButtonIsOff looks through the eyes of a user who may only read.
func TestConsole_SaysWhyAButtonIsOff(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t, "--set", "hawser.cluster.name=west", "--set", "super.users=User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	CreateTopics(t, byHand(t, src.Kafka), "orders")
	h.says(0, "link create prod --protect --config remote.cluster.name=east --source-bootstrap-server "+src.Kafka)
	h.WaitStatus("prod", "orders", "ACTIVE", time.Minute)
	add := exec.CommandContext(testContext(t), binary, "user", "add", "viewer", "--url", h.HTTP)
	add.Stdin = strings.NewReader("secret\n")
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	h.says(0, "acl create --allow --operations DESCRIBE,DESCRIBE_CONFIGS --cluster-scope --principal User:viewer")
	h.says(0, "acl create --allow --operations DESCRIBE --topic orders --principal User:viewer")
	target, err := url.Parse(h.HTTP)
	fatal(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.SetBasicAuth("viewer", "secret")
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	src.Kill()
	p := atPage(t, server.URL+"/#link/prod")
	p.follows("Fail over to west")
	p.sees("Buttons are off: User:viewer is not allowed to ALTER on CLUSTER.")
	p.inspects("no-permission")
	if on := evaluate[string](p, `[...document.querySelectorAll(".status .button:not([aria-disabled]), .panel")].map((node) => node.textContent).join()`); on != "" {
		t.Errorf("this is on: %s", on)
	}
	p.clicks("Select orders")
	p.clicks("Fail over")
	p.sees("is not allowed to")
	p.seesNot("Confirm")
}

// TestConsole_TwoHawsersMarkTheSameLiveCluster reverses the topics of a link in both directions, forces them open on the other side, and
// restores them. Each command first says what it does.
func TestConsole_TwoHawsersMarkTheSameLiveCluster(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t, "--set", "hawser.cluster.name=east"), StartHawser(t, "--set", "hawser.cluster.name=west")
	a.mustCreateLink("both", b.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": b.Kafka, "remote.cluster.name": "west"})
	b.mustCreateLink("both", a.Cluster, map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": a.Kafka, "remote.cluster.name": "east"})
	source, topics := byHand(t, a.Kafka), []string{"orders", "payments"}
	for _, topic := range topics {
		CreateTopic(t, source, topic, 1, 1, nil)
		b.CreateMirror("both", topic)
		write(t, source, topic, 0, 5, "v")
		WaitCaughtUp(t, source, Client(t, b.Kafka), topic, 1, time.Minute)
	}
	east, west := atPage(t, a.HTTP+"/#link/both"), atPage(t, b.HTTP+"/#link/both")
	agree := func(live string) {
		t.Helper()
		east.seesLive(live)
		west.seesLive(live)
	}
	agree("east")

	for _, topic := range topics {
		b.Command("both", "failover", topic)
		b.WaitStatus("both", topic, "STOPPED", time.Minute)
		write(t, source, topic, 0, 3, "only here")
		a.eventuallyOrder("both", "truncate-and-restore?validate_only=true", topic)
	}
	agree("west")
	east.highlights("Fail back to east")
	east.inspects("two-overtaken")
	west.inspects("two-live")

	east.clicks("Restore topics")
	east.sees("6 records removed from this cluster", "3 records that only this cluster has are removed from it, and kept in the topic hawser.cut.orders.<time>.",
		"Partition 0: 3, from offset 5 on.", "becomes a read-only mirror topic")
	east.follows("Confirm: restore")
	for _, topic := range topics {
		a.WaitStatus("both", topic, "ACTIVE", time.Minute)
		if _, end, err := ends(testContext(t), source, topic, 0); err != nil || end != 5 {
			t.Errorf("after the restore, %s ends at %d, %v", topic, end, err)
		}
		a.eventuallyOrder("both", "reverse-and-start-mirror?validate_only=true", topic)
	}
	agree("west")

	east.refreshes()
	east.clicks("Select all that match")
	east.sees("Reverse and pause")
	east.clicks("Reverse")
	east.sees("Nothing is left to copy.", "The source topic becomes read-only now")
	east.follows("Confirm: reverse")
	for _, topic := range topics {
		a.WaitStatus("both", topic, "STOPPED", time.Minute)
		b.WaitStatus("both", topic, "ACTIVE", time.Minute)
	}
	agree("east")

	east.clicks("Topics")
	east.sees("payments")
	east.seesNot("hawser.cut.")
	east.clicks("Show internal and quarantine topics*")
	east.sees("hawser.cut.orders", "records that a link has set aside")
	east.inspects("topics")
}
