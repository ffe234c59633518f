//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// oldKafkaLibs is the directory with the jars of a Kafka that needs ZooKeeper, or empty. If it is set, all stock brokers of the tests have
// that version. The tools stay those of the newest version.
func oldKafkaLibs() string { return os.Getenv("HAWSER_E2E_OLD_KAFKA") }

// zooKeeper is the ZooKeeper of one Kafka cluster.
type zooKeeper struct {
	port    int
	process *process
}

// startZooKeeper does not wait for the server, because the brokers do.
func startZooKeeper(dir, libs string, port int) (*zooKeeper, error) {
	config := filepath.Join(dir, "zookeeper.properties")
	text := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n", filepath.Join(dir, "zookeeper"), port)
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		return nil, err
	}
	p, err := startProcess(exec.Command("java", append(javaArgs("128m", libs),
		"org.apache.zookeeper.server.ZooKeeperServerMain", config)...), filepath.Join(dir, "zookeeper.log"))
	return &zooKeeper{port: port, process: p}, err
}

// properties converts the configs of a KRaft broker.
func (z *zooKeeper) properties(kraft string, id int) string {
	var b strings.Builder
	for line := range strings.Lines(kraft) {
		if !strings.HasPrefix(line, "process.roles=") && !strings.HasPrefix(line, "controller.") {
			b.WriteString(strings.Replace(line, "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "kafka.security.authorizer.AclAuthorizer", 1))
		}
	}
	fmt.Fprintf(&b, "broker.id=%d\nzookeeper.connect=127.0.0.1:%d\nzookeeper.session.timeout.ms=6000\nzookeeper.connection.timeout.ms=60000\n", id, z.port)
	return b.String()
}

func (z *zooKeeper) kill() { _ = z.process.end(syscall.SIGKILL, 30*time.Second) }
