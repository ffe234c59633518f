package standby

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/servers"
)

const patience = 3 * time.Minute

// Lab starts Kafkas of one version, one after the other. They share what costs the start of a JVM.
type Lab struct {
	binary, libs string
	jvm          jvm
	zooKeeper    string // its address, or "" for KRaft
	formatted    string // a data directory for KRaft, once it exists
}

// NewLab takes the path of hawser, and the directory with Kafka's jars.
func NewLab(t *testing.T, binary, libs string, withZooKeeper bool) *Lab {
	l := &Lab{binary: binary, libs: libs, jvm: startJVM(t, libs), formatted: filepath.Join(t.TempDir(), "formatted")}
	if withZooKeeper {
		l.zooKeeper = ports.Address(t)
		host, port, _ := strings.Cut(l.zooKeeper, ":")
		start(t, java(libs, "org.apache.zookeeper.server.ZooKeeperServerMain", properties(t, map[string]string{"dataDir": t.TempDir(),
			"clientPortAddress": host, "clientPort": port, "admin.enableServer": "false", "forceSync": "no"})))
	}
	return l
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, text string) (path string) {
	path = filepath.Join(t.TempDir(), "file.properties")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func properties(t *testing.T, set map[string]string) (path string) {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(set)) {
		fmt.Fprintf(&text, "%s=%s\n", name, set[name])
	}
	return write(t, text.String())
}

func start(t *testing.T, cmd *exec.Cmd) *servers.Process {
	log := filepath.Join(t.TempDir(), "log")
	must(t, servers.Start(cmd, log))
	p := servers.Watch(cmd, nil)
	t.Cleanup(func() {
		p.Kill()
		if text, _ := os.ReadFile(log); t.Failed() {
			t.Logf("the end of the log of %s:\n%s", cmd.Path, text[max(0, len(text)-1500):])
		}
	})
	return p
}

// jaas logs in as the first user, and accepts all that use PLAIN.
func jaas(users ...user) string {
	text := fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q", users[0].name, users[0].password())
	for _, u := range users {
		if u.mechanism == plainLogin {
			text += fmt.Sprintf(" user_%s=%q", u.name, u.password())
		}
	}
	return text + ";"
}

// startKafka adds what a single broker needs to the configs, and waits until it answers.
func (l *Lab) startKafka(t *testing.T, k *cluster, set map[string]string) {
	k.dir = filepath.Join(t.TempDir(), "data")
	maps.Copy(set, map[string]string{"log.dirs": k.dir, "log.cleaner.dedupe.buffer.size": "4000000", "transaction.state.log.min.isr": "1",
		"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1", "transaction.state.log.replication.factor": "1",
		"transaction.state.log.num.partitions": "1", "controlled.shutdown.enable": "false", "advertised.listeners": set["listeners"]})
	if l.zooKeeper != "" {
		maps.Copy(set, map[string]string{"broker.id": "1", "zookeeper.connect": l.zooKeeper + "/" + servers.KafkaClusterID(),
			"zookeeper.connection.timeout.ms": "120000"})
	} else {
		controller := ports.Address(t)
		maps.Copy(set, map[string]string{"process.roles": "broker,controller", "node.id": "1", "controller.quorum.voters": "1@" + controller,
			"controller.listener.names": "CONTROLLER", "listeners": set["listeners"] + ",CONTROLLER://" + controller,
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:" +
				cmp.Or(set["inter.broker.listener.name"], "PLAINTEXT")})
		l.format(t, maps.Clone(set))
		must(t, os.CopyFS(k.dir, os.DirFS(l.formatted)))
	}
	l.jvm.do(t, properties(t, set))
	var once sync.Once
	k.process = l.jvm.process
	k.stop = func() { once.Do(func() { l.jvm.do(t, "stop") }) }
	t.Cleanup(k.stop)
	k.awaitLogin(k.owner)
}

func (l *Lab) format(t *testing.T, set map[string]string) {
	if _, err := os.Stat(l.formatted); err == nil {
		return
	}
	set["log.dirs"] = l.formatted
	if out, err := java(l.libs, "kafka.tools.StorageTool", "format", "-t", servers.KafkaClusterID(), "-c", properties(t, set)).CombinedOutput(); err != nil {
		t.Fatalf("format Kafka's storage: %v\n%s", err, out)
	}
}

// kafkaOf starts the Kafka of a scenario, with its users, topics and ACLs.
func (l *Lab) kafkaOf(t *testing.T, s scenario) *cluster {
	k := &cluster{t: t, name: "kafka", owner: root, logins: ports.Address(t)}
	set := map[string]string{"inter.broker.listener.name": "SASL_PLAINTEXT", "sasl.enabled.mechanisms": plainLogin,
		"sasl.mechanism.inter.broker.protocol": plainLogin, "sasl.mechanism.controller.protocol": plainLogin}
	set["listeners"] = k.listeners(s.kafka.open)
	set["listener.name.controller.plain.sasl.jaas.config"] = jaas(root)
	set["listener.name.sasl_plaintext.sasl.enabled.mechanisms"] = plainLogin + "," + scramLogin
	set["listener.name.sasl_plaintext.plain.sasl.jaas.config"] = jaas(append([]user{root, reader}, s.users...)...)
	set["listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config"] = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
	maps.Copy(set, s.kafka.configs)
	if s.kafka.authorizer {
		set["super.users"] = strings.TrimSuffix("User:root;User:"+s.superUser, ";User:")
		set["authorizer.class.name"] = authorizer
		if l.zooKeeper != "" {
			set["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
		}
	}
	l.startKafka(t, k, set)
	k.createACLs(s.acls)
	k.createScramUsers(s.users)
	for _, u := range append([]user{k.owner, anonymous}, s.users...) {
		k.createTopic(scratch("old", u, k.owner, "kafka"), nil)
		k.createTopic(scratch("old", u, k.owner, "hawser"), nil)
	}
	for name, configs := range s.topics {
		k.createTopic(name, configs)
	}
	return k
}

func (c *cluster) createTopic(name string, configs map[string]string) {
	s := c.as(c.owner)
	if got := s.retry(func() string { return s.create(name, 1, configs, false) }); got != allowed {
		c.t.Fatalf("create topic %s: %s", name, got)
	}
	c.awaitTopic(name)
}

func (c *cluster) createACLs(acls []kmsg.CreateACLsRequestCreation) {
	if len(acls) > 0 {
		ask[*kmsg.CreateACLsResponse](c.as(c.owner), &kmsg.CreateACLsRequest{Creations: acls})
		c.awaitACLs(acls)
	}
}

func (c *cluster) awaitACLs(acls []kmsg.CreateACLsRequestCreation) {
	distinct := map[string]bool{}
	for _, a := range acls {
		distinct[fmt.Sprint(a)] = true
	}
	eventually.Within(c.t, patience, c.name+" has all ACLs", func() (bool, int) {
		n := 0
		for _, r := range c.as(c.owner).describeACLs().Resources {
			n += len(r.ACLs)
		}
		return n == len(distinct), n
	})
}

func (c *cluster) createScramUsers(users []user) {
	for _, u := range users {
		if u.mechanism == scramLogin {
			_, err := kadm.NewClient(c.as(c.owner).client).AlterUserSCRAMs(c.t.Context(), nil,
				[]kadm.UpsertSCRAM{{User: u.name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: u.password()}})
			must(c.t, err)
			c.awaitLogin(u)
		}
	}
}
