//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/servers"
	"github.com/hawserio/hawser/internal/tier"
)

// gatedEtcd has three members that reach each other through proxies.
type gatedEtcd struct {
	clients, gates []string
	members        []*process
	isolated       atomic.Value // the gate of the member that is cut off from its peers, or ""
}

// carry passes one direction of a connection to a gate. A member names its own gate in each request to a peer.
func (e *gatedEtcd) carry(to, from net.Conn, gate string, caller *atomic.Value) {
	defer to.Close()
	for buf := make([]byte, 64<<10); ; {
		n, err := from.Read(buf)
		for _, other := range e.gates {
			if bytes.Contains(buf[:n], []byte("X-Peerurls: http://"+other)) {
				caller.Store(other)
			}
		}
		if isolated := e.isolated.Load(); err != nil || isolated == gate || isolated == caller.Load() {
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
	}
}

func (e *gatedEtcd) serve(gate net.Listener, member string) {
	for in, err := gate.Accept(); err == nil; in, err = gate.Accept() {
		out, err := net.Dial("tcp", member)
		if err != nil {
			in.Close()
			continue
		}
		caller := new(atomic.Value)
		go e.carry(out, in, gate.Addr().String(), caller)
		go e.carry(in, out, gate.Addr().String(), caller)
	}
}

func startGatedEtcd(t *testing.T) *gatedEtcd {
	e, peers, initial := new(gatedEtcd), []string{}, []string{}
	e.isolated.Store("")
	var gates []net.Listener
	for n := range 3 {
		gate, err := net.Listen("tcp", "127.0.0.1:0")
		fatal(t, err)
		t.Cleanup(func() { gate.Close() })
		gates, peers, initial = append(gates, gate), append(peers, ports.Address(t)), append(initial, fmt.Sprintf("m%d=http://%s", n, gate.Addr()))
		e.clients, e.gates = append(e.clients, ports.Address(t)), append(e.gates, gate.Addr().String())
	}
	for n, gate := range gates {
		go e.serve(gate, peers[n])
		dir, client := t.TempDir(), "http://"+e.clients[n]
		etcd := servers.Etcd{Name: fmt.Sprint("m", n), Dir: filepath.Join(dir, "data"), Client: client, Peer: "http://" + peers[n],
			Advertised: "http://" + e.gates[n], Members: initial}
		p, err := startProcess(exec.Command(cachedTool("etcd", "HAWSER_ETCD"), etcd.Args()...), filepath.Join(dir, "log"))
		fatal(t, err)
		t.Cleanup(func() { _ = p.cmd.Process.Kill() })
		e.members = append(e.members, p)
	}
	for n, p := range e.members {
		waitForHTTP(t, "http://"+e.clients[n]+"/health", p)
	}
	return e
}

// TestCluster_KeepsItsRateWithoutAMemberOfEtcd cuts off or freezes a member for longer than a lease lasts. The producers always have records
// waiting, so a pause lowers their rate.
func TestCluster_KeepsItsRateWithoutAMemberOfEtcd(t *testing.T) {
	tier.Nightly(t, "it measures four faults for 20 s each")
	t.Parallel()
	for _, fault := range []string{"follower cut off", "leader cut off", "follower frozen", "leader frozen"} {
		t.Run(fault, func(t *testing.T) {
			withoutAMember(t, strings.HasPrefix(fault, "leader"), strings.HasSuffix(fault, "frozen"))
		})
	}
}

func withoutAMember(t *testing.T, leader, frozen bool) {
	etcd := startGatedEtcd(t)
	c := newBrokers(t, 3, []string{"--set", storeKey, "--set", "hawser.metadata.endpoints=" + strings.Join(etcd.clients, ","),
		"--store", "s3://hawser/member?endpoint=" + startS3(t).URL})
	c.start()
	CreateTopic(t, Client(t, c.all.Kafka), "t", 3, 3, nil)
	var acked atomic.Int64
	var writing sync.WaitGroup
	t.Cleanup(writing.Wait)
	for p := range int32(3) {
		producer := producerFor(t, c.all.Kafka)
		writing.Go(func() {
			for t.Context().Err() == nil {
				if producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: p}).FirstErr() == nil {
					acked.Add(1)
				}
			}
		})
	}
	rate := func(d time.Duration) float64 {
		before := acked.Load()
		backoff.Sleep(t.Context(), d)
		return float64(acked.Load()-before) / d.Seconds()
	}
	admin, err := clientv3.New(clientv3.Config{Endpoints: etcd.clients, Logger: zap.NewNop()})
	fatal(t, err)
	defer admin.Close()
	eventually.True(t, "the producers write", func() bool { return acked.Load() > 10 })
	before, usual := registrations(t, admin), rate(5*time.Second)
	n := slices.IndexFunc(etcd.clients, func(address string) bool {
		status, err := admin.Status(testContext(t), address)
		fatal(t, err)
		return (status.Leader == status.Header.MemberId) == leader
	})
	admin.SetEndpoints(slices.Delete(slices.Clone(etcd.clients), n, n+1)...)
	if frozen {
		fatal(t, etcd.members[n].cmd.Process.Signal(syscall.SIGSTOP))
	} else {
		etcd.isolated.Store(etcd.gates[n])
	}
	share := rate(20*time.Second) / usual
	t.Logf("%.0f %% of %.1f records/s", 100*share, usual)
	if share < 0.8 {
		tier.TooSlow(t, "the producers keep less than 80 %% of their rate")
	}
	if after := registrations(t, admin); len(before) != 3 || !slices.Equal(before, after) {
		t.Errorf("the registrations were created at %v, and now at %v", before, after)
	}
	if !frozen {
		if status, err := admin.Status(testContext(t), etcd.clients[n]); err != nil || status.Leader != 0 {
			t.Errorf("the member was not cut off: %v, %v", status, err)
		}
	}
}
