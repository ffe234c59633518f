package broker_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/outage"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// serve runs a broker as the command does. The function waits for a text in its log, and fails if the broker exits.
func (s *cloud) serve(cfg broker.Config) (await func(text string)) {
	log, exited := new(everything), make(chan struct{})
	cfg.Settings["hawser.start.retry.ms"] = "3600000"
	var err error
	go func() {
		defer close(exited)
		err = broker.Run(s.t.Context(), cfg, log)
	}()
	s.t.Cleanup(func() { <-exited })
	return func(text string) {
		s.t.Helper()
		eventually.Within(s.t, 3*time.Minute, "the log has "+text, func() (bool, any) {
			select {
			case <-exited:
				s.t.Fatalf("the broker has exited: %v", err)
			default:
			}
			return strings.Contains(log.String(), text), log.String()
		})
	}
}

// bucketBehind puts a proxy before the bucket of brokers that start later.
func (s *cloud) bucketBehind(shape outage.Shape) *outage.Proxy {
	at, err := object.ParseLocation(s.bucket.URL)
	s.ok(err)
	proxy := outage.Before(s.t, at.Endpoint, shape)
	s.more["hawser.store.url"] = strings.Replace(s.bucket.URL, at.Endpoint, proxy.Address(), 1)
	return proxy
}

func startsAfter(proxy *outage.Proxy, shape outage.Shape, await func(string)) {
	await("cannot start yet")
	if shape != outage.NoDNS {
		proxy.Set(outage.None)
		await("hawser ready")
	}
}

func TestAStartWaitsForItsBucket(t *testing.T) {
	t.Parallel()
	outage.Each(t, func(t *testing.T, shape outage.Shape) {
		if shape == outage.Silent {
			tier.Nightly(t, "it waits for a timeout")
		}
		s := newCloud(t)
		proxy := s.bucketBehind(shape)
		startsAfter(proxy, shape, s.serve(s.config(1)))
	})
}

func TestAStartWaitsForEtcd(t *testing.T) {
	t.Parallel()
	tier.Nightly(t, "it waits for timeouts")
	outage.Each(t, func(t *testing.T, shape outage.Shape) {
		s := newCloud(t)
		proxy := outage.Before(t, s.etcd.Endpoint, shape)
		s.more["hawser.metadata.endpoints"] = proxy.Address()
		startsAfter(proxy, shape, s.serve(s.config(1)))
	})
}

func TestAStartWaitsForEtcdWhileItRegisters(t *testing.T) {
	t.Parallel()
	tier.Nightly(t, "it waits for timeouts")
	outage.Each(t, func(t *testing.T, shape outage.Shape) {
		s := newCloud(t)
		proxy, etcd := outage.Before(t, s.etcd.Endpoint, outage.None), s.etcdClient("", "")
		s.more["hawser.metadata.endpoints"] = proxy.Address()
		_, err := etcd.Put(t.Context(), "/hawser/reg/1", "an earlier life")
		s.ok(err)
		await := s.serve(s.config(1))
		await("waiting for the registration")
		proxy.Set(shape)
		_, err = etcd.Delete(t.Context(), "/hawser/reg/1")
		s.ok(err)
		startsAfter(proxy, shape, await)
	})
}

func TestTheBootstrapAddressDoesNotNeedTheBucket(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	source, b, address := s.onDisk(t.TempDir(), nil), s.start(1), ports.Address(s.t)
	s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", source.KafkaAddress(), "--config", "client.bootstrap.listener="+address)
	eventually.True(t, "the side is stored", func() bool { return b.Image().LinkByName("l").Clients != "" })
	stop(t, b)
	leadsToSource := func() bool {
		c := client(t, source, kgo.SeedBrokers(address), kgo.RequestRetries(0))
		defer c.Close()
		found, err := kadm.NewClient(c).BrokerMetadata(within(t))
		return err == nil && found.Cluster == source.ClusterID()
	}
	proxy := s.bucketBehind(outage.Closed)
	await := s.serve(s.config(1))
	eventually.True(t, "the address works without the bucket", leadsToSource)
	startsAfter(proxy, outage.Closed, await)
	eventually.True(t, "the address works after the start", leadsToSource)
}

func TestSyncedOffsetsDoNotExpireInAnOutageOfTheSource(t *testing.T) {
	t.Parallel()
	outage.Each(t, func(t *testing.T, shape outage.Shape) {
		s := &cloud{t: t}
		address := ports.Address(s.t)
		proxy := outage.Before(t, address, outage.None)
		source := s.onDisk(t.TempDir(), map[string]string{"listeners": "PLAINTEXT://" + address, "advertised.listeners": "PLAINTEXT://" + proxy.Address()})
		b := s.onDisk(t.TempDir(), nil)
		create(t, client(t, source), "t", 1)
		s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", proxy.Address(), "--sync-groups", "g",
			"--config", "availability.check.ms=100", "--config", "availability.check.consecutive.failure.threshold=1")
		s.says(b, 0, "", "mirror", "create", "t", "--link", "l", "--wait")
		eventually.True(t, "offsets can expire", func() bool { return !b.KeepsOffsets("g", "t") })
		proxy.Set(shape)
		if shape == outage.NoDNS {
			s.ok(b.Metadata().Update(t.Context(), func(img *meta.Image) ([]meta.Change, error) {
				l := *img.LinkByName("l")
				l.Configs = maps.Clone(l.Configs)
				l.Configs["bootstrap.servers"] = proxy.Address()
				return []meta.Change{meta.PutLink(&l)}, nil
			}))
		}
		s.shows(b, "/kafka/v3/clusters/"+b.ClusterID()+"/links/l", `"link_state":"UNAVAILABLE"`)
		if !b.KeepsOffsets("g", "t") || b.KeepsOffsets("not synced", "t") {
			t.Error("only the offsets of the synced group must be kept")
		}
		if shape != outage.NoDNS {
			proxy.Set(outage.None)
			eventually.True(t, "offsets can expire again", func() bool { return !b.KeepsOffsets("g", "t") })
		}
	})
}
