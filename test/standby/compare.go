package standby

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/rest/api"
)

// Compare runs the same operations on the Kafka of a seed, and on its standby after a failover.
func (l *Lab) Compare(t *testing.T, seed uint64) {
	s := newScenario(seed)
	t.Logf("%+v", s)
	k := l.kafkaOf(t, s)
	users := append([]user{admin, anonymous, stranger}, s.users...)
	autoCreates := s.kafka.configs["auto.create.topics.enable"] != "false"
	want := map[user]results{admin: k.as(root).operate(autoCreates)}
	for _, u := range users[1:] {
		want[u] = k.as(u).operate(autoCreates)
	}
	if want[admin]["write orders"] != allowed || want[admin]["create a topic"] != allowed {
		t.Fatalf("the operations do not work on Kafka: %v", want[admin])
	}

	h := l.newHawser(t, admin)
	h.serveSecured(s.hawser)
	h.run("link", "create", "prod", "--source-bootstrap-server", k.logins, "--protect", "--config",
		properties(t, map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": plainLogin, "sasl.jaas.config": jaas(s.link)}))
	left := (&operator{scenario: s, source: k, standby: h, zooKeeper: l.zooKeeper != ""}).follow()
	k.stop()
	h.run("link", "failover", "prod", "--yes", "--accept-loss")

	named := func(code string, subjects ...string) bool {
		return slices.ContainsFunc(left, func(f api.Finding) bool { return f.Code == code && slices.Contains(subjects, f.Subject) })
	}
	for _, u := range users {
		got := h.as(u).operate(false)
		if u.name == s.superUser && named("CONFIG_HIDDEN", "super.users") {
			maps.DeleteFunc(want[u], func(name, _ string) bool { return lacksPermission(name, got[name]) })
		}
		if want[u]["list ACLs"] == "SECURITY_DISABLED" && named("CONFIG_DIFFERS", "authorizer.class.name") {
			delete(want[u], "list ACLs")
		}
		if u != admin && want[u]["delete a topic"] == allowed && named("DELETION_REFUSED", "User:"+u.name, "User:*") {
			delete(want[u], "delete a topic")
		}
		writes := slices.ContainsFunc(topicNames, func(topic string) bool { return want[u]["write "+topic] == allowed })
		if !writes && want[u]["get a producer ID"] == allowed && named("PRODUCER_ID_REFUSED", "") {
			delete(want[u], "get a producer ID")
		}
		compare(t, u, want[u], got)
		for name, does := range h.overHTTP(u) {
			// Kafka has no HTTP port, so no application misses one without a login. Where a login is optional, it is not checked.
			may := strings.HasPrefix(want[u][name], allowed)
			anybody := u == stranger && strings.HasPrefix(want[anonymous][name], allowed)
			if does && !may && !anybody || !does && may && u != anonymous {
				t.Errorf("DIFFERENT over HTTP: %s: %s: Kafka allows it: %v, hawser: %v", u.name, name, may, does)
			}
		}
	}
}

// lacksPermission reports whether a missing ACL can explain a result. It is empty if the operation depends on one that was refused.
func lacksPermission(name, got string) bool {
	hidesTopics := name == "list topics" || name == "count the partitions of a new topic" && got == "0"
	return got == "" || strings.Contains(got, "AUTHORIZATION_FAILED") || name == "delete a topic" && got != allowed || hidesTopics
}

func compare(t *testing.T, u user, want, got results) {
	names := slices.Sorted(maps.Keys(want))
	if want["log in"] != got["log in"] {
		names = []string{"log in"}
	}
	for _, name := range names {
		if want[name] != got[name] {
			t.Errorf("DIFFERENT: %s: %s: Kafka: %s, hawser: %s", u.name, name, want[name], got[name])
		}
	}
}

// ProtectDefaults checks that the README's command protects a Kafka with default settings.
func (l *Lab) ProtectDefaults(t *testing.T) {
	k := &cluster{t: t, name: "kafka", owner: anonymous, open: ports.Address(t)}
	l.startKafka(t, k, map[string]string{"listeners": "PLAINTEXT://" + k.open})
	k.createTopic("orders", nil)
	h := l.newHawser(t, anonymous)
	h.serve("--kafka", h.logins)
	h.run("link", "create", "prod", "--source-bootstrap-server", k.open, "--protect")
	report := h.await("link", "check", "prod", "--all")
	if status := h.await("link", "status", "prod"); !strings.HasPrefix(status, "PROTECTED") || strings.Contains(report, "CONFIG_") {
		t.Errorf("%s\n%s", status, report)
	}
	if before4 := l.zooKeeper != ""; strings.Contains(report, "OLD_CLIENTS") != before4 {
		t.Errorf("only a Kafka before 4.0 serves the old record formats:\n%s", report)
	}
}
