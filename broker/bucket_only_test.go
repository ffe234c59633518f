package broker_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/storetest"
)

// TestOnlyABucket_Refusals starts brokers that cannot work. None of them stops the running one.
func TestOnlyABucket_Refusals(t *testing.T) {
	t.Parallel()
	const passphrase, keyFile, endpoints = "hawser.store.passphrase", "hawser.store.key.file", "hawser.metadata.endpoints"
	const secret = "sixteen bytes or more"
	with := func(bucket *storetest.S3, name, value string) broker.Config {
		return broker.Config{Dir: t.TempDir(), Kafka: "127.0.0.1:0", NodeID: 1, Settings: map[string]string{"hawser.store.url": bucket.URL, name: value}}
	}
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(cfg broker.Config) error {
		b, err := broker.Start(t.Context(), cfg)
		if err != nil {
			return err
		}
		return b.Close(context.Background())
	}
	refused := func(cfg broker.Config, want string) {
		t.Helper()
		if err := run(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	bucket, other, etcd := storetest.StartS3(t), storetest.StartS3(t), metatest.StartEtcd(t, metatest.EtcdConfig{})
	first := with(bucket, passphrase, secret)
	ok(run(first))

	refused(with(bucket, passphrase, ""), "Set either hawser.store.key.file or hawser.store.passphrase")
	refused(with(bucket, passphrase, "short"), "must have 16 to 4096 bytes")
	refused(with(bucket, passphrase, "another "+secret), "does not belong to this cluster")
	refused(with(bucket, keyFile, filepath.Join(t.TempDir(), "missing")), "read hawser.store.key.file")
	refused(with(bucket, endpoints, etcd.Endpoint), "keeps its metadata in the bucket")
	cfg := with(bucket, passphrase, secret)
	cfg.ClusterID = "AAAAAAAAAAAAAAAAAAAAAw"
	refused(cfg, "the bucket belongs to cluster")
	ok(os.MkdirAll(filepath.Join(cfg.Dir, "meta", "etcd"), 0o700))
	refused(cfg, "hawser migrate to-bucket")
	ok(run(first)) // it would be refused if another one had taken over

	other.IgnoreConditions.Store(true)
	refused(with(other, passphrase, secret), "does not support conditional writes")
	ok(run(with(other, endpoints, etcd.Endpoint)))
	refused(with(other, passphrase, secret), "If it belongs to a cluster with an external etcd")

	cfg = with(bucket, passphrase, "another "+secret)
	cfg.ForgetSecrets = true
	ok(run(cfg))
	file := filepath.Join(t.TempDir(), "hawser.key")
	ok(os.WriteFile(file, []byte("another "+secret+"\n"), 0o600))
	ok(run(with(bucket, keyFile, file)))
}
