package live_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// side is a running cluster with an authorizer.
type side struct {
	*client.Client
	t     *testing.T
	kafka string
}

func start(t *testing.T) side {
	t.Helper()
	return startWith(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users": "User:ANONYMOUS"})
}

func startWith(t *testing.T, settings map[string]string) side {
	t.Helper()
	settings["listeners"] = "PLAINTEXT://127.0.0.1:0"
	b, err := broker.Start(t.Context(), broker.Config{Dir: t.TempDir(), HTTP: "127.0.0.1:0", NodeID: 1, Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	c, err := client.New("http://"+b.HTTPAddress(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return side{c, t, b.KafkaAddress()}
}

// apply takes the steps to a manifest until there is no difference, as `hawser apply --wait` does, and answers the first of them.
func (s side) apply(text string) []string {
	s.t.Helper()
	m, err := manifest.Read([]byte(text))
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	var first []string
	for round := 0; ; round++ {
		have, err := live.Read(ctx, s.Client, m)
		if err != nil {
			s.t.Fatal(err)
		}
		plan, err := manifest.Compare(m, have)
		if err != nil || len(plan.Held) > 0 {
			s.t.Fatal(err, plan.Held)
		}
		if len(plan.Steps) == 0 {
			return first
		}
		for _, step := range plan.Steps {
			if err := live.Complete(ctx, s.Client, step); err != nil {
				s.t.Fatalf("%s: %v", step, err)
			}
			if round == 0 {
				first = append(first, step.String())
			}
		}
	}
}

func (s side) mirror(topic string) string {
	s.t.Helper()
	m, err := live.Mirror(s.t.Context(), s.Client, "both", topic)
	if err != nil || m == nil {
		s.t.Fatalf("mirror topic %s: %+v, %v", topic, m, err)
	}
	return m.Status
}

func both(other side) string {
	return "links: [{name: both, configs: {link.mode: BIDIRECTIONAL, bootstrap.servers: '" + other.kafka + "'}}]\n"
}

// TestADisasterAndTheWayBack is the whole life of a mirror topic in manifests alone.
func TestADisasterAndTheWayBack(t *testing.T) {
	east, west := start(t), start(t)
	east.apply("topics: [{name: orders, partitions: 2}]\n" + both(west))
	west.apply(both(east) + "mirrors: [{topic: orders, link: both, configs: {min.insync.replicas: 1}}]")

	west.apply("mirrors: [{topic: orders, link: both, status: paused}]")
	west.apply("mirrors: [{topic: orders, link: both, status: stopped, stop_with: failover}]")
	if steps := east.apply("mirrors: [{topic: orders, link: both, start_with: restore}]"); strings.Join(steps, "") != `restore mirror topic "orders"` {
		t.Errorf("the lost cluster came back with %v", steps)
	}
	east.apply("mirrors: [{topic: orders, link: both, status: stopped, stop_with: reverse}]")
	west.apply("mirrors: [{topic: orders, link: both, start_with: reverse}]")
	if got := west.mirror("orders"); got != "ACTIVE" {
		t.Errorf("after the reversal the mirror topic is %s", got)
	}
	if err := live.DeleteLink(t.Context(), west.Client, "both"); err != nil {
		t.Fatal(err)
	}
	if topic, err := live.Topic(t.Context(), west.Client, "orders"); err != nil || topic == nil || topic.Partitions != 2 {
		t.Errorf("the topic did not survive its link: %+v, %v", topic, err)
	}
}

func TestAFailbackOverAnOrdinaryLink(t *testing.T) {
	east, west := start(t), start(t)
	east.apply("topics: [{name: orders, partitions: 2}]")
	west.apply("links: [{name: both, configs: {bootstrap.servers: '" + east.kafka + "'}}]\nmirrors: [{topic: orders, link: both}]")
	west.apply("mirrors: [{topic: orders, link: both, status: stopped, stop_with: failover}]")
	_, refusal := west.plan("mirrors: [{topic: orders, link: both, start_with: failback}]")
	_, mark, _ := strings.Cut(fmt.Sprint(refusal), "live_from to ")
	steps := west.apply("mirrors: [{topic: orders, link: both, start_with: failback, live_from: " + mark + "}]")
	if got := west.mirror("orders"); got != "ACTIVE" || strings.Join(steps, "") != `failback mirror topic "orders"` {
		t.Errorf("after %v, the mirror topic is %s", steps, got)
	}
}

// TestAnExportOfEverythingIsNoDifference includes what only a real broker has: ACLs, quotas, synced configs, secrets.
func TestAnExportOfEverythingIsNoDifference(t *testing.T) {
	source, c := start(t), start(t)
	source.apply("topics: [{name: orders, configs: {cleanup.policy: compact, compression.type: zstd}}]")
	c.apply(`
topics: [{name: local, partitions: 3, configs: {retention.ms: 5}}]
links: [{name: from, configs: {bootstrap.servers: '` + source.kafka + `', cluster.link.prefix: eu., ssl.truststore.password: pa55}}]
mirrors: [{topic: eu.orders, link: from}]
acls:
  - {principal: 'User:a', resource_type: topic, resource_name: orders, operations: [read, DESCRIBE]}
  - {principal: 'User:a', resource_type: CLUSTER, operations: [ALTER], permission: DENY, host: 10.0.0.1}
quotas: [{user: <default>, client_id: app, limits: {producer_byte_rate: 1048576, request_percentage: 12.5}}]
`)
	have, err := live.ReadAll(t.Context(), c.Client)
	if err != nil {
		t.Fatal(err)
	}
	text, err := manifest.Export(have).Write(have)
	if err != nil {
		t.Fatal(err)
	}
	for _, absent := range []string{"pa55", "zstd", "compact", "__consumer"} {
		if strings.Contains(string(text), absent) {
			t.Errorf("the export has %q, which is a secret, internal or synced:\n%s", absent, text)
		}
	}
	m, err := manifest.Read(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	again, err := live.Read(t.Context(), c.Client, m)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := manifest.Compare(m, again)
	if err != nil || len(plan.Steps)+len(plan.Extra) > 0 {
		t.Errorf("the export differs by %v and %v, %v:\n%s", plan.Steps, plan.Extra, err, text)
	}
}

// An export leaves out what a link has synced, and an apply accepts the mirror topics that a link has created meanwhile.
func TestAnExportOfAnAutomaticLink(t *testing.T) {
	source, c := start(t), start(t)
	source.apply("topics: [{name: orders}]\nacls: [{principal: 'User:synced', resource_type: topic, resource_name: orders, operations: [read]}]")
	c.apply(linkTo(source, `acl.sync.enable: true, acl.filters: '{"aclFilters":[{"resourceFilter":{"resourceType":"any","patternType":"any"},"accessFilter":{}}]}'`) +
		"mirrors: [{topic: orders, link: l}]")
	eventually.Within(t, time.Minute, "the ACL is synced", func() (bool, error) {
		acls, err := c.ACLs(t.Context(), api.CreateACLRequest{})
		return len(acls) == 1, err
	})
	if have, err := live.ReadAll(t.Context(), c.Client); err != nil || len(manifest.Export(have).ACLs) > 0 {
		t.Errorf("the export has the ACLs %v, %v", have.ACLs, err)
	}
	late := manifest.Step{Action: manifest.CreateIt, Kind: manifest.KindMirror, Mirror: manifest.Mirror{Topic: "orders", Link: "l"}}
	if err := live.Run(t.Context(), c.Client, late, client.Do); err != nil {
		t.Error(err)
	}
}

// TestAnotherClusterIsNotAnEmptyOne: a server that is of another cluster answers 404 to every question.
func TestAnotherClusterIsNotAnEmptyOne(t *testing.T) {
	c := start(t)
	c.apply("topics: [{name: orders}]")
	other, err := client.New(c.URL(), client.Options{ClusterID: "other"})
	if err != nil {
		t.Fatal(err)
	}
	for name, ask := range map[string]func() error{
		"topic":  func() error { _, err := live.Topic(t.Context(), other, "orders"); return err },
		"link":   func() error { _, err := live.Link(t.Context(), other, manifest.Link{Name: "l"}); return err },
		"mirror": func() error { _, err := live.Mirror(t.Context(), other, "l", "orders"); return err },
		"delete": func() error { return live.DeleteTopic(t.Context(), other, "orders") },
	} {
		if err := ask(); err == nil || !strings.Contains(err.Error(), "other") {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
