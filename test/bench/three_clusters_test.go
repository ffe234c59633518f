//go:build bench

package bench

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/ports"
)

// three is a cluster of three brokers. The last one is stopped and killed, and the first one is the bootstrap server.
type three struct {
	brokers  []*process
	services []*process // what else it needs
	address  string
	admin    *kadm.Client
}

func startThreeHawsers(t *testing.T, interval int) *three {
	t.Helper()
	cloud := startCloud(t, 3)
	return startHawsersIn(t, cloud, cloud.settings(interval))
}

func startHawsersIn(t *testing.T, cloud cloud, settings []string) *three {
	t.Helper()
	c := &three{services: cloud.servers}
	for id := 1; id <= 3; id++ {
		dir, address := t.TempDir(), ports.Address(t)
		args := []string{"serve", "--node-id", fmt.Sprint(id), "--data", filepath.Join(dir, "data"), "--kafka", address, "--http", "127.0.0.1:0"}
		for _, setting := range settings {
			args = append(args, "--set", setting)
		}
		c.add(t, address, startProcess(t, filepath.Join(dir, "log"), hawserBinary(t), args...))
	}
	c.awaitBrokers(t)
	return c
}

func startThreeKafkas(t *testing.T) *three {
	t.Helper()
	c, ports := &three{}, freePorts(t, 6)
	var voters []string
	for i := range 3 {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, ports[3+i]))
	}
	for i := range 3 {
		dir := t.TempDir()
		text := fmt.Sprintf(`process.roles=broker,controller
node.id=%d
controller.quorum.voters=%s
listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d
controller.listener.names=CONTROLLER
log.dirs=%s
min.insync.replicas=2
default.replication.factor=3
socket.send.buffer.bytes=-1
socket.receive.buffer.bytes=-1
replica.socket.receive.buffer.bytes=-1
`, i+1, strings.Join(voters, ","), ports[i], ports[3+i], filepath.Join(dir, "data"))
		properties := filepath.Join(dir, "server.properties")
		if err := os.WriteFile(properties, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		format := exec.CommandContext(t.Context(), "java", "-cp", libs(t), "kafka.tools.StorageTool", "format", "-t", "ThreeBrokersOfKafka00w", "-c", properties)
		if out, err := format.CombinedOutput(); err != nil {
			t.Fatalf("format: %v\n%s", err, out)
		}
		c.add(t, fmt.Sprint("127.0.0.1:", ports[i]), startJava(t, filepath.Join(dir, "log"), []string{"-Xms1G", "-Xmx1G"}, "kafka.Kafka", properties))
	}
	c.awaitBrokers(t)
	return c
}

func (c *three) add(t *testing.T, address string, p *process) {
	c.brokers = append(c.brokers, p)
	if c.admin == nil {
		c.address, c.admin = address, kadm.NewClient(client(t, address))
	}
}

func (c *three) awaitBrokers(t *testing.T) {
	t.Helper()
	eventuallyAsked(t, startWithin, "three brokers serve", func(ctx context.Context) (bool, string) {
		for _, p := range c.brokers {
			if p.ended() {
				t.Fatalf("a broker ended:\n%s", p.tail())
			}
		}
		brokers, err := c.admin.ListBrokers(ctx)
		return len(brokers) == 3, fmt.Sprint(err)
	})
}

// create creates a topic with three replicas.
func (c *three) create(t *testing.T, topic string, partitions int32) {
	t.Helper()
	eventuallyAsked(t, startWithin, topic+" is created", func(ctx context.Context) (bool, string) {
		_, err := c.admin.CreateTopic(ctx, partitions, 3, nil, topic)
		return err == nil, fmt.Sprint(err)
	})
	c.awaitBalance(t, topic, partitions)
}

// awaitBalance waits until all replicas are in sync, all leaders respond, and the last broker leads its share.
func (c *three) awaitBalance(t *testing.T, topic string, partitions int32) {
	t.Helper()
	eventuallyAsked(t, startWithin, topic+" is balanced", func(ctx context.Context) (bool, string) {
		topics, _ := c.admin.ListTopics(ctx, topic)
		var inSync, led int32
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) == 3 {
				inSync++
			}
			if p.Leader == 3 {
				led++
			}
		})
		if inSync == partitions && led >= partitions*3/10 {
			ends, err := c.admin.ListEndOffsets(ctx, topic)
			return err == nil && ends.Error() == nil, fmt.Sprint(err, ends.Error())
		}
		if inSync == partitions {
			_, _ = c.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, topics.TopicsSet()) // Kafka does this only every 5 minutes
		}
		backoff.Sleep(ctx, writeEvery)
		return false, fmt.Sprintf("%d in sync, %d on broker 3", inSync, led)
	})
}
