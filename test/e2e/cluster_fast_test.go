//go:build e2e

package e2e

import (
	"iter"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

const fastAcks = "hawser.store.fast.acks.enable=true"

// replaceEtcd starts a member of etcd again without its disk, as its documentation says.
func replaceEtcd(t *testing.T, addresses string, members []*process, n int) {
	t.Helper()
	others, args := slices.Delete(strings.Split(addresses, ","), n, n+1), members[n].cmd.Args
	flag := func(name string) string { return args[slices.Index(args, name)+1] }
	fatal(t, os.RemoveAll(flag("--data-dir")))
	admin, err := clientv3.New(clientv3.Config{Endpoints: others, Logger: zap.NewNop()})
	fatal(t, err)
	defer admin.Close()
	eventually.Within(t, 2*time.Minute, "the member is removed", func() (bool, error) {
		list, err := admin.MemberList(testContext(t))
		for i := 0; err == nil && i < len(list.Members); i++ {
			if list.Members[i].PeerURLs[0] == flag("--listen-peer-urls") {
				_, err = admin.MemberRemove(testContext(t), list.Members[i].ID)
			}
		}
		return err == nil, err
	})
	eventually.Within(t, 2*time.Minute, "the member is added", func() (bool, error) {
		_, err := admin.MemberAdd(testContext(t), []string{flag("--listen-peer-urls")})
		return err == nil || strings.Contains(err.Error(), "already exists"), err
	})
	eventually.Within(t, 2*time.Minute, "the member has joined", func() (bool, error) {
		if members[n].ended() { // it exits if a member that it asks does not know of it yet
			members[n], err = startProcess(exec.Command(args[0], append(slices.Clone(args[1:]), "--initial-cluster-state", "existing")...),
				filepath.Join(t.TempDir(), "log"))
			fatal(t, err)
		}
		rs, err := http.Get(flag("--listen-client-urls") + "/health")
		return err == nil && rs.Body.Close() == nil && rs.StatusCode == http.StatusOK, err
	})
}

// TestCluster_FastAcksSurviveABrokerAndAMemberOfEtcd kills both at once under load, and deletes their disks. In turn, the others take over, and
// the broker returns first.
func TestCluster_FastAcksSurviveABrokerAndAMemberOfEtcd(t *testing.T) {
	t.Parallel()
	addresses, etcd := startEtcds(t, 3)
	c := newBrokers(t, 3, []string{"--set", storeKey, "--set", "hawser.metadata.endpoints=" + addresses, "--set", fastAcks,
		"--store", "s3://hawser/fast?endpoint=" + startS3(t).URL})
	c.start()
	const partitions = 3
	client := Client(t, c.all.Kafka)
	CreateTopic(t, client, "events", partitions, 3, nil)
	CreateTopic(t, client, "pairs", 2, 3, nil)
	events, pairs, group := startEvents(t, c.all, partitions), startPairs(t, c.all), startReaders(t, c.all)
	replayed := func() (n int) {
		for _, h := range c.brokers {
			log, _ := os.ReadFile(h.logPath())
			n += strings.Count(string(log), "uploaded the records that only etcd had")
		}
		return n
	}
	// A kill just after an upload leaves nothing in etcd, so there can be further rounds.
	next, stop := iter.Pull(tier.Rounds(t, "HAWSER_FAST_ROUNDS", 2, 100))
	defer stop()
	for round := 0; ; round++ {
		if _, more := next(); !more && (round >= 20 || replayed() != 0) {
			break
		}
		h, member := c.brokers[round%3], round/3%3
		eventually.Within(t, time.Minute, "the broker acknowledges from etcd", func() (bool, float64) {
			events.more(20)
			bytes, _ := h.Metric("hawser_fast_acks_bytes_total")
			return bytes > 0, bytes
		})
		h.Kill()
		fatal(t, etcd[member].end(syscall.SIGKILL, time.Minute))
		fatal(t, os.RemoveAll(h.data()))
		if round%2 == 0 {
			c.leads(slices.Delete([]int32{1, 2, 3}, round%3, round%3+1)...)
		}
		h.Start()
		replaceEtcd(t, addresses, etcd, member)
		c.leads(1, 2, 3)
	}
	events.more(20)
	group.goOn(t)
	pairs.goesOn(t)
	sent := events.stop()
	committed, unsure := pairs.stop()
	group.stop()
	events.check(readCommitted(t, c.all.Kafka, "events", partitions))
	checkPairs(t, readCommitted(t, c.all.Kafka, "pairs", 2), committed, unsure)
	t.Logf("%d records, %d transactions, %d uploads from etcd", sent, len(committed), replayed())
	if replayed() == 0 {
		t.Error("no broker has found records in etcd")
	}
}
