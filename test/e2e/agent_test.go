//go:build e2e

package e2e

import (
	"encoding/pem"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
)

// agent is a process of `hawser agent`.
type agent struct {
	*process
	t *testing.T
}

func startAgent(t *testing.T, args ...string) agent {
	t.Helper()
	p, err := startProcess(exec.Command(binary, append([]string{"agent"}, args...)...), filepath.Join(t.TempDir(), "agent.log"))
	fatal(t, err)
	t.Cleanup(func() {
		_ = p.end(syscall.SIGKILL, time.Minute)
		if text, _ := os.ReadFile(p.log); t.Failed() || strings.Contains(string(text), "has closed a connection") {
			t.Errorf("log of the agent:\n%s", text)
		}
	})
	return agent{p, t}
}

func (a agent) logs(text string) agent {
	a.t.Helper()
	eventually.Within(a.t, pushPatience, "the agent logs "+text, func() (bool, string) {
		log, _ := os.ReadFile(a.log)
		return strings.Contains(string(log), text), string(log)
	})
	return a
}

const serving = "the agent serves the link"

// listenForAgents adds a listener with SASL and TLS, unless the test has its own listeners.
func (h *Hawser) listenForAgents(port int) {
	h.t.Helper()
	if configIn(h.t, h.args, "listeners")+configIn(h.t, h.args, "advertised.listeners") != "" {
		return
	}
	address := ports.Address(h.t)
	keystore, trust := localKeystore(h.t, h.dir)
	h.args = append(h.args, "--set", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_SSL://%s", port, address),
		"--set", "ssl.keystore.location="+keystore, "--set", "hawser.http.authentication=none",
		"--set", `listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="bob-secret";`)
	h.forAgents = asBob(address, trust)
}

// localKeystore writes the key and the certificate of a listener on loopback, and the file that trusts them.
func localKeystore(t *testing.T, dir string) (keystore, trust string) {
	t.Helper()
	certificate, trust := localTLS(t, dir)
	chain := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]})
	return saved(t, dir, "server.pem", keyPEM(t, certificate.PrivateKey)+string(chain)), trust
}

func asBob(address, trust string) []string {
	return []string{"--destination-bootstrap-server", address, "--destination-config",
		"security.protocol=SASL_SSL,sasl.mechanism=PLAIN,sasl.username=bob,sasl.password=bob-secret,ssl.ca.location=" + trust}
}

// linkThroughAgents is CreateLink for HAWSER_E2E_AGENT. The link gets two agents, of which the one with its connections is killed after 3 s.
func (h *Hawser) linkThroughAgents(name, bootstrap string, configs map[string]string) {
	h.t.Helper()
	all, list := maps.Clone(fastLink), []map[string]string{{"name": "connection.mode", "value": "INBOUND"}}
	maps.Copy(all, configs)
	args := []string{"--link", name, "--allow-writes", "--source-bootstrap-server", bootstrap, "--destination-bootstrap-server", h.Kafka}
	if h.forAgents != nil {
		args = append(args[:len(args)-2], h.forAgents...)
		list = append(list, map[string]string{"name": "agent.principals", "value": "User:bob"})
	}
	direct := map[string]string{}
	for key, value := range all {
		if strings.HasPrefix(key, "bootstrap.") || strings.HasPrefix(key, "s") {
			args, direct[key] = append(args, "--source-config", key+"="+value), value
		} else {
			list = append(list, map[string]string{"name": key, "value": value})
		}
	}
	direct["bootstrap.servers"] = bootstrap // a direct link finds the cluster ID, with the same login
	h.mustCreateLink(name, "", direct)
	cluster := h.Must("GET", h.path("/links/%s", name), nil)["source_cluster_id"]
	h.Must("DELETE", h.path("/links/%s?force=true", name), nil)
	h.Must("POST", h.path("/links?link_name=%s", name), map[string]any{"configs": list, "source_cluster_id": cluster})
	first := startAgent(h.t, args...).logs(serving)
	h.linkIs(name, map[string]string{"link_state": "ACTIVE"})
	startAgent(h.t, args...).logs(serving)
	kill := time.AfterFunc(3*time.Second, func() { _ = first.cmd.Process.Kill() })
	h.t.Cleanup(func() { kill.Stop() })
}

// A link reaches Kafka only through agents, which log in on both sides, and use TLS to hawser. It mirrors while the first agent is killed. Then it
// fences, fails back and forwards through an agent that allows writes.
func TestAgent_FromTheFirstRecordToTheFailback(t *testing.T) {
	t.Parallel()
	const topic = "agents"
	k, dir := GuardedKafka(t), t.TempDir()
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, topic, 2, 1, nil)
	fenceUsers(t, source, topic)
	allowOn(t, source, kadm.NewACLs().Groups("agents-group"), "agents-admin", kadm.OpRead)
	keystore, trust := localKeystore(t, dir)
	args, secured := securedArgs(t)
	plain, err := os.ReadFile(args[1])
	fatal(t, err)
	saved(t, filepath.Dir(args[1]), filepath.Base(args[1]), strings.NewReplacer("SASL_PLAINTEXT", "SASL_SSL", "sasl_plaintext", "sasl_ssl").Replace(string(plain))+
		"ssl.keystore.location="+keystore+"\n")
	h := StartHawser(t, args...)
	start := func(link string, more ...string) agent {
		return startAgent(t, slices.Concat(more, asBob(secured, trust),
			[]string{"--link", link, "--source-bootstrap-server", k.Logins(), "--source-config", loginFile(t, "agents-admin")})...)
	}
	first := start("east").logs("hawser link create east --source-cluster " + k.ID)
	inbound := " --source-cluster " + k.ID + " --config connection.mode=INBOUND,availability.check.ms=500,agent.principals="
	h.says(0, "link create east"+inbound+"User:eve;User:bob --sync-groups agents-group --config consumer.offset.sync.ms=200")
	h.says(0, "link create other"+inbound+"User:eve")
	fatal(t, start("other").logs("the destination refuses the agent").end(syscall.SIGTERM, time.Minute))
	first.logs(serving)
	h.linkIs("east", map[string]string{"link_state": "ACTIVE"})
	if out := h.says(0, "link describe east"); strings.Contains(out, "ERROR") {
		t.Error("the link shows an error")
	}
	writeEveryKind(t, k.Bootstrap(), topic, "before", 2)
	h.says(0, "mirror create agents --link east --wait")
	second := start("east").logs(serving)
	_ = first.end(syscall.SIGKILL, time.Minute)
	writeEveryKind(t, k.Bootstrap(), topic, "after", 2)
	commit(t, source, "agents-group", topic, 2)
	waitStable(t, source, topic)
	mirror := Client(t, h.Kafka)
	WaitCaughtUp(t, source, mirror, topic, 2, time.Minute)
	SameAll(t, source, mirror, topic, 2)
	waitCommitted(t, mirror, "agents-group", topic, 2)
	h.says(0, "mirror verify agents", "IDENTICAL")
	h.says(1, "link check east", "ACLS_NOT_SYNCED", "The source was read at")
	h.says(0, "link update east --config produce.forward.enable=true")
	h.says(1, "link check east", "FORWARDING_FAILS", "--allow-writes")
	h.says(0, "link update east --remove produce.forward.enable")

	h.says(0, "mirror failover --wait agents")
	writeEveryKind(t, h.Kafka, topic, "during", 2)
	const failback = "mirror failback agents --wait"
	h.says(1, failback, "--allow-writes")
	h.says(1, failback+" --admin-config "+loginFile(t, "agents-admin"), "cannot use other credentials")
	h.says(0, "link fence east", "PENDING", "--allow-writes")
	start("east", "--allow-writes").logs(serving)
	h.says(0, "link fence east --wait", "FENCED")
	if mayWrite(t, "agents-app", topic) {
		t.Fatal("a producer has written through the fence")
	}
	h.says(0, failback)
	for p := range int32(2) {
		sameText(t, seen(visible(t, h.Kafka, topic, p)), seen(visible(t, k.Bootstrap(), topic, p)))
	}
	fatal(t, second.end(syscall.SIGTERM, time.Minute))
	h.says(0, "link update east --config produce.forward.enable=true")
	eventually.Within(t, pushPatience, "a write is forwarded", func() (bool, error) {
		err := producerFor(t, h.Kafka).ProduceSync(testContext(t), texts(topic, "forwarded", 0, 1)...).FirstErr()
		return err == nil, err
	})
	if there := valuesOf(visible(t, k.Bootstrap(), topic, 0)); there[len(there)-1] != "forwarded-0" {
		t.Errorf("the source ends with %s", there[len(there)-1])
	}
	h.says(1, "agent --link east --source-bootstrap-server "+k.Logins(), "--destination-bootstrap-server")
}
