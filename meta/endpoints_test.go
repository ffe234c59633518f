package meta_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// member is another address of an etcd. While it is frozen, its connections stay open and carry nothing.
type member struct {
	address string
	frozen  atomic.Bool
	sent    atomic.Int64 // bytes to etcd
}

func startMember(t *testing.T, etcd string) *member {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &member{address: l.Addr().String()}
	var all sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); all.Wait() })
	carry := func(to, from net.Conn, count *atomic.Int64) {
		defer to.Close()
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			for m.frozen.Load() && t.Context().Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
			count.Add(int64(n))
			if _, failed := to.Write(buf[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	all.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			if out, err := net.Dial("tcp", etcd); err == nil {
				all.Go(func() { carry(out, in, &m.sent) })
				all.Go(func() { carry(in, out, new(atomic.Int64)) })
			}
		}
	})
	return m
}

// Each member is frozen in turn, so that one of them has the watch and one the stream of the lease.
func TestAFrozenMemberOfEtcdIsLeftOut(t *testing.T) {
	tier.Long(t, "it waits for real timeouts")
	t.Parallel()
	etcd := metatest.StartEtcd(t, metatest.EtcdConfig{})
	members := []*member{startMember(t, etcd.Endpoint), startMember(t, etcd.Endpoint)}
	m := metatest.Open(t, meta.Config{Dir: t.TempDir(), Endpoints: []string{members[0].address, members[1].address}, Store: "s3://records/",
		Process: meta.Process{NodeID: 1, Token: "a"}})
	for round, frozen := range members {
		frozen.frozen.Store(true)
		// Without the probes, each second request would wait for the keepalive of its connection, and then for a new connection.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for n := range 40 {
			change := meta.PutConfigs("1", map[string]string{"n": fmt.Sprint(round, n)})
			if err := m.Update(ctx, func(*meta.Image) ([]meta.Change, error) { return []meta.Change{change}, nil }); err != nil {
				t.Fatal(err)
			}
		}
		eventually.True(t, "the frozen member is left out", func() bool { return fmt.Sprint(m.UsedEndpoints()) == "["+members[1-round].address+"]" })
		frozen.frozen.Store(false)
		eventually.True(t, "it is used again", func() bool { return len(m.UsedEndpoints()) == 2 })
	}
}

func TestAnExpiredTokenCausesNoStormOfRequests(t *testing.T) {
	t.Parallel()
	etcd := metatest.StartEtcd(t, metatest.EtcdConfig{TokenSeconds: 1})
	admin, err := clientv3.New(clientv3.Config{Endpoints: []string{etcd.Endpoint}})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	done := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	done(admin.RoleAdd(t.Context(), "root"))
	done(admin.UserAdd(t.Context(), "root", "pw"))
	done(admin.UserGrantRole(t.Context(), "root", "root"))
	done(admin.AuthEnable(t.Context()))
	through := startMember(t, etcd.Endpoint)
	open := func(node int32, endpoint string) *meta.Meta {
		return metatest.Open(t, meta.Config{Dir: t.TempDir(), Endpoints: []string{endpoint}, User: "root", Password: "pw", Store: "s3://records/",
			ForgetSecrets: true, Process: meta.Process{NodeID: node, Token: "a"}})
	}
	m := open(1, through.address)
	time.Sleep(3 * time.Second) // the tokens of its streams expire
	open(2, etcd.Endpoint)
	eventually.True(t, "it sees the other broker", func() bool { return len(m.Members()) == 2 })
	before, begun := through.sent.Load(), time.Now()
	time.Sleep(2 * time.Second)
	if sent := through.sent.Load() - before; float64(sent) > 2000*time.Since(begun).Seconds() {
		t.Errorf("an idle broker has sent %d bytes to etcd in %v", sent, time.Since(begun))
	}
}
