//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// movingTeam has a user, a group and a topic with its name. It also reads the topic events.
type movingTeam struct {
	*shop
	name string
}

func (m movingTeam) client(address string, opts ...kgo.Opt) *kgo.Client {
	return Client(m.t, address, append(opts, kgo.SASL(plain.Auth{User: m.name, Pass: "secret"}.AsMechanism()))...)
}

// write produces until it is stopped by the name of the topic. The readers must get each record.
func (m movingTeam) write(address, topic string, readers ...movingTeam) {
	client := m.client(address, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	m.run(topic, func(ctx context.Context) {
		for backoff.Sleep(ctx, 100*time.Millisecond) {
			value := fmt.Sprint(topic, time.Now().UnixNano())
			if err := client.ProduceSync(m.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
				m.t.Errorf("%s cannot write to %s: %v", m.name, topic, err)
				return
			}
			for _, r := range readers {
				r.mu.Lock()
				r.written[value] = true
				r.mu.Unlock()
			}
		}
	})
}

func (m movingTeam) deploy(address string) {
	m.consumeWith(m.client(address, kgo.ConsumerGroup(m.name), kgo.ConsumeTopics(m.name, "events"), kgo.DisableAutoCommit()))
	m.reads()
}

func (m movingTeam) cleanUp(source *kadm.Client) {
	ctx := testContext(m.t)
	_, err := source.DeleteACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow("User:"+m.name).AllowHosts())
	fatal(m.t, err)
	_, err = source.DeleteTopic(ctx, m.name)
	fatal(m.t, err)
}

func TestRunbook_ThreeTeams(t *testing.T) {
	tier.Nightly(t, "it takes minutes, and the simulator draws such migrations")
	t.Parallel()
	names := []string{"shop", "billing", "audit"}
	tier.Rand(t).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	var teams []movingTeam
	var users []plainUser
	jaas := "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"
	for _, name := range names {
		teams = append(teams, movingTeam{openShop(t), name})
		users = append(users, plainUser{name, "secret"})
		jaas += fmt.Sprintf(` user_%s="secret" user_after-%[1]s="secret"`, name) // awaitSyncs gives the second one an ACL
	}
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: users})
	args, logins := securedArgs(t)
	h := StartHawser(t, append(args, "--set", jaas+";")...)
	there := Client(t, k.Bootstrap())
	owner := teams[len(teams)-1]
	CreateTopic(t, there, "events", 2, 1, nil)
	allowOn(t, there, kadm.NewACLs().Topics("events"), owner.name, kadm.OpWrite)
	for _, m := range teams {
		allowOn(t, there, kadm.NewACLs().Topics(m.name), m.name, kadm.OpRead, kadm.OpWrite)
		allowOn(t, there, kadm.NewACLs().Topics("events").Groups(m.name), m.name, kadm.OpRead)
		CreateTopic(t, there, m.name, 1, 1, nil) // it waits until the broker knows the topic, and so the ACLs
		m.write(k.Logins(), m.name, m)
		m.deploy(k.Logins())
	}
	owner.write(k.Logins(), "events", teams...)
	with := func(more ...string) []string { return runbookVariables(k.Bootstrap(), h, more...) }
	moveTopic := func(m movingTeam, topic string, readers ...movingTeam) {
		walkPage(t, "migrate.md", "Move a topic", with("TOPIC="+topic), map[string]func(){
			"Stop the producers":            m.stop[topic],
			"Start the producers on hawser": func() { m.write(logins, topic, readers...) },
		})
	}
	walkPage(t, "migrate.md", "Mirror the topics", with("TOPICS=*"), nil)
	for i, m := range teams {
		walkPage(t, "migrate.md", "Move one consumer group", with("GROUP="+m.name), map[string]func(){
			"Stop the group's consumers on Kafka":   m.stop["consumers"],
			offsetsArriveStep:                       func() { h.awaitOffsets(m.name) },
			"Start the group's consumers on hawser": func() { m.deploy(logins) },
		})
		moveTopic(m, m.name, m)
		if m == owner {
			moveTopic(m, "events", teams...)
		} else {
			h.says(0, "mirror promote events --dry-run", "after the promotion: "+strings.Join(slices.Sorted(slices.Values(names[i+1:])), ", "))
		}
		walkPage(t, "migrate.md", "Clean up", with("TEAM="+m.name, "SHARED=events"), map[string]func(){
			"Delete the team's ACLs, groups and moved topics on Kafka": func() {
				m.cleanUp(kadm.NewClient(there))
				if i > 0 { // the first group keeps its old offsets there
					_, err := kadm.NewClient(there).DeleteGroup(testContext(t), m.name)
					fatal(t, err)
				}
			},
		})
		for _, moved := range teams[:i+1] {
			moved.stop["consumers"]()
		}
		h.Kill()
		h.Start()
		awaitSyncs(h, there, m.name, m != owner)
		for _, moved := range teams[:i+1] {
			moved.deploy(logins)
		}
	}
	owner.stop["events"]()
	for _, m := range teams {
		m.stop[m.name]()
		m.settle(1)
		t.Logf("%s has read %d records once", m.name, len(m.written))
	}
}

// awaitSyncs returns when the link has synced ACLs, and also offsets if events is a mirror topic.
func awaitSyncs(h *Hawser, there *kgo.Client, name string, offsets bool) {
	allowOn(h.t, there, kadm.NewACLs().Topics("none"), "after-"+name, kadm.OpRead)
	eventually.Within(h.t, pushPatience, "the syncs have run", func() (bool, string) {
		out, _ := h.CLI("acl", "list")
		state, text := h.task("prod", "ConsumerOffsetSync")
		return strings.Contains(out, "after-"+name) && (!offsets || state == "ACTIVE"), state + text
	})
}

func TestTeams_TwoActiveClustersAreProtected(t *testing.T) {
	t.Parallel()
	pair := []*Hawser{StartHawser(t), StartHawser(t)}
	for i, h := range pair {
		h.says(0, fmt.Sprint("topic create live", i))
	}
	for i, h := range pair {
		h.says(0, "link create pair --remote-bootstrap-server "+pair[1-i].Kafka+" --auto-mirror * --sync-groups * --config auto.create.mirror.topics.interval.ms=1000")
	}
	for i, h := range pair {
		h.WaitStatus("pair", fmt.Sprint("live", 1-i), "ACTIVE", pushPatience)
	}
	for _, h := range pair {
		eventually.Within(t, pushPatience, "the check passes", func() (bool, string) {
			out, code := h.CLI("link", "check", "pair")
			return code == 0, out
		})
		h.says(0, "link status pair", "MIRRORING")
	}
}

func TestTeams_APromotionAsksOnATerminal(t *testing.T) {
	t.Parallel()
	a, b, s := StartHawser(t), StartHawser(t), openShop(t)
	a.says(0, "topic create orders")
	s.produce(a.Kafka)
	s.consume(a.Kafka)
	s.reads()
	b.says(0, "link create prod --source-bootstrap-server "+a.Kafka)
	b.says(0, "mirror create orders --link prod")
	for _, step := range [][2]string{{"no", "ACTIVE"}, {"yes", "PENDING_STOPPED"}} {
		cmd := exec.CommandContext(testContext(t), "script", "-qc", "hawser mirror promote orders --bootstrap-server "+b.Kafka, "/dev/null")
		cmd.Env = newShell(t).env
		cmd.Stdin = strings.NewReader(step[0] + "\n")
		out, err := cmd.CombinedOutput()
		question, _, asked := strings.Cut(string(out), "type yes")
		if !asked || !strings.Contains(question, "billing") || (b.Mirror("prod", "orders").Status == "ACTIVE") != (step[1] == "ACTIVE") {
			t.Fatalf("after %q, the topic is not %s: %v\n%s", step[0], step[1], err, out)
		}
	}
}

func TestTeams_APromotionInAMovePrintsALineForEachTopic(t *testing.T) {
	t.Parallel()
	from, to, h := StartHawser(t), StartHawser(t), StartHawser(t)
	for _, topic := range []string{"orders", "clicks", "views"} {
		from.says(0, "topic create "+topic+" --partitions 2")
	}
	h.says(0, "link create move --yes --auto-mirror * --config promote.quiet.ms=0 --source-bootstrap-server "+from.Kafka+" --target-bootstrap-server "+to.Kafka)
	h.says(0, "mirror promote views --link move --wait", "Last Source Fetch Offset") // scripts keep the table
	cmd := exec.CommandContext(testContext(t), "script", "-qec", "hawser mirror promote orders clicks gone --link move --wait --yes --bootstrap-server "+h.Kafka, "/dev/null")
	cmd.Env = newShell(t).env
	out, err := cmd.CombinedOutput()
	if err == nil || strings.Contains(string(out), "Partitions") || strings.Count(string(out), `Topic "`) != 3 {
		t.Errorf("want three lines without a table, and a failure, got %v:\n%s", err, out)
	}
	wantText(t, string(out), `Topic "orders" has moved`, `Topic "clicks" has moved`, `Topic "gone" was refused: `)
	t.Log(string(out))
}

func TestTeams_AMovedShareGroupKeepsItsState(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "moved", StartHawser(t, "--set", "share.coordinator.state.topic.num.partitions=1").Kafka)
	q.link("--config promote.quiet.ms=0")
	q.gets(q.from, nil)
	q.synced(q.source, q.here)
	workHere := func(jobs int) {
		q.add(q.from, 2)
		got, err := takeJobs(testContext(t), q.h.Kafka, q.name, q.name, 0, func(*kgo.Record) bool { return true },
			func(got []*kgo.Record) bool { return len(got) >= jobs })
		if err != nil || len(got) != jobs {
			t.Fatalf("the group gets %d jobs, and not %d: %v", len(got), jobs, err)
		}
	}
	workHere(2)
	setShareStarts(t, q.source, q.name, q.name, 0)
	q.synced(q.source, q.here)
	workHere(5)
	q.h.Stop()
	q.h.Start()
	q.h.WaitStatus("east", q.name, "ACTIVE", pushPatience)
	q.h.says(0, "mirror promote --wait "+q.name, "(5 offsets)")
	q.gets(q.h.Kafka, nil)
}
