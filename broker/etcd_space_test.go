package broker_test

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/meta/metatest"
)

func TestADeniedCompactionIsReportedLongBeforeEtcdIsFull(t *testing.T) {
	t.Parallel()
	s, ctx := newCloud(t), t.Context()
	admin := s.etcdClient("", "")
	done := func(_ any, err error) { t.Helper(); s.ok(err) }
	for _, name := range []string{"root", "hawser"} {
		done(admin.RoleAdd(ctx, name))
		done(admin.UserAdd(ctx, name, "pw"))
		done(admin.UserGrantRole(ctx, name, name))
	}
	done(admin.RoleGrantPermission(ctx, "hawser", "/hawser/", "/hawser0", clientv3.PermissionType(clientv3.PermReadWrite)))
	done(admin.AuthEnable(ctx))
	s.more = map[string]string{"hawser.metadata.username": "hawser", "hawser.metadata.password": "pw", "hawser.metadata.compaction.interval.ms": "200",
		fastAcks: "true"}
	b := s.start(1)
	s.shows(b, "/health/ready", "--auto-compaction-retention")
	s.shows(b, "/metrics", "hawser_etcd_compaction_denied 1")
	s.shows(b, "/metrics", `hawser_fast_acks_stopped{reason="compaction"} 1`)
	done(s.etcdClient("root", "pw").UserGrantRole(ctx, "hawser", "root"))
	s.shows(b, "/metrics", "hawser_etcd_compaction_denied 0")
	s.shows(b, "/metrics", "hawser_etcd_quota_bytes 2.147483648e+09")
}

// TestTheWayOutOfAFullEtcd follows "etcd is full" in docs/cluster-recovery.md.
func TestTheWayOutOfAFullEtcd(t *testing.T) {
	t.Parallel()
	s, ctx := newCloud(t), t.Context()
	s.etcd.Stop()
	s.etcd = metatest.StartEtcd(t, metatest.EtcdConfig{QuotaBytes: 2 << 20})
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "before")
	etcd := s.etcdClient("", "")
	for n := 0; ; n++ {
		if _, err := etcd.Put(ctx, "/history", strings.Repeat("x", 100<<10)); err != nil {
			break
		}
		if n == 2000 {
			t.Fatal("etcd does not fill up")
		}
	}
	s.shows(b, "/health/ready", "etcdctl alarm disarm")

	done := func(_ any, err error) { t.Helper(); s.ok(err) }
	status, err := etcd.Status(ctx, s.etcd.Endpoint)
	s.ok(err)
	done(etcd.Compact(ctx, status.Header.Revision, clientv3.WithCompactPhysical()))
	done(etcd.Defragment(ctx, s.etcd.Endpoint))
	done(etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{}))
	s.write(b, "t", "after")
	s.holds(b, "t", "before", "after")
}
