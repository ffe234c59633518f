//go:build e2e

package e2e

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
)

func TestBootstrapAddress_AtTheSiteOfTheSource(t *testing.T) {
	t.Parallel()
	src, h, far, near := StartHawser(t), StartHawser(t), ports.Address(t), ports.Address(t)
	CreateTopic(t, Client(t, src.Kafka), "t", 1, 1, nil)
	h.says(0, "link create dr --protect --source-bootstrap-server "+src.Kafka+quickLink+",client.bootstrap.listener="+far)
	h.waitSays("link status dr", "PROTECTED. The source is live")
	args := []string{"--link", "dr", "--source-bootstrap-server", src.Kafka, "--destination-bootstrap-server", h.Kafka, "--bootstrap-listener", near}
	startsOn := func(want *Hawser) {
		t.Helper()
		eventually.Within(t, time.Minute, "a new application finds a cluster", func() (bool, error) {
			client := Client(t, near+","+far)
			defer client.Close()
			found, err := kadm.NewClient(client).BrokerMetadata(testContext(t))
			if err == nil && found.Cluster != want.Cluster {
				t.Fatalf("it is led to %s, want %s", found.Cluster, want.Cluster)
			}
			return err == nil, err
		})
	}
	isClosed := func() {
		t.Helper()
		if conn, err := net.Dial("tcp", near); err == nil {
			conn.Close()
			t.Fatal("the address of the agent is open")
		}
	}
	a := startAgent(t, args...).logs("the bootstrap address leads to the source")
	h.Kill()
	a.logs("although hawser does not answer")
	src.Kill()
	src.Start()
	startsOn(src)

	// The site is lost, and returns without a connection to hawser.
	h.Start()
	_ = a.end(syscall.SIGKILL, time.Minute)
	src.Kill()
	h.waitSays("link status dr", "SOURCE DOWN")
	h.says(0, "link failover dr --yes --accept-loss")
	h.sendsClients("dr", "HERE")
	h.Stop()
	src.Start()
	a = startAgent(t, args...).logs("may be the live cluster")
	isClosed()

	// An operator takes hawser for lost. Its answer counts more.
	_ = a.end(syscall.SIGKILL, time.Minute)
	a = startAgent(t, append(args, "--source-live-until", time.Now().Add(time.Hour).Format(time.RFC3339))...)
	startsOn(src)
	h.Start()
	a.logs("because hawser is the live cluster")
	isClosed()
	startsOn(h)
}
