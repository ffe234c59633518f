package broker_test

import (
	"bytes"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// withEmptyEtcd returns the same bucket with another etcd.
func (s *cloud) withEmptyEtcd() *cloud {
	other := *s
	other.etcd, other.more = metatest.StartEtcd(s.t, metatest.EtcdConfig{}), maps.Clone(s.more)
	return &other
}

// crashed returns a copy of the bucket as it is now, with an empty etcd.
func (s *cloud) crashed() *cloud { return s.crashedWith(s.bucket.Objects()) }

func (s *cloud) crashedWith(objects map[string][]byte) *cloud {
	other := s.withEmptyEtcd()
	other.bucket = storetest.StartS3(s.t)
	for key, content := range objects {
		if !strings.Contains(key, "/claim/") { // the broker is in this process, so a recovery would wait for its claim
			other.bucket.Set(key, content)
		}
	}
	return other
}

func (s *cloud) recover(cfg broker.RecoverConfig) (recovery.Report, error) {
	cfg.Settings = s.config(1).Settings
	return broker.Recover(s.t.Context(), cfg, io.Discard)
}

func (s *cloud) mustRecover(cfg broker.RecoverConfig, passwords ...string) recovery.Report {
	s.t.Helper()
	report, err := s.recover(cfg)
	s.ok(err)
	if !slices.Equal(report.Passwords, passwords) {
		s.t.Errorf("the passwords to set are %q, want %q", report.Passwords, passwords)
	}
	return report
}

func (s *cloud) cannotRecover(cfg broker.RecoverConfig, want string) {
	s.t.Helper()
	before := s.bucket.Objects()
	if _, err := s.recover(cfg); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("the recovery ends with %v, want %q", err, want)
	}
	for key := range s.bucket.Objects() {
		if before[key] == nil && strings.Contains(key, "/claim/-1-") {
			s.t.Errorf("the recovery has left %s", key)
		}
	}
}

// addSecrets creates a user, and a link with a password.
func (s *cloud) addSecrets(b *broker.Broker, user string) {
	s.t.Helper()
	_, err := kadm.NewClient(client(s.t, b, kgo.ClientID(b.OwnerClientID()))).AlterUserSCRAMs(within(s.t), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "user-password"}})
	s.ok(err)
	s.says(b, 0, "", "link", "create", "of-"+user, "--no-validate", "--source-cluster", "AAAAAAAAAAAAAAAAAAAAAw", "--source-bootstrap-server", "127.0.0.1:1",
		"--source-api-key", "k", "--source-api-secret", "link-password")
}

func passwordsOf(user string) []string {
	return []string{"link of-" + user + ": sasl.jaas.config", "user " + user + ": SCRAM-SHA-256 password"}
}

// revealsNoSecret checks that the copy of the metadata has no value that the cluster's own key would open.
func (s *cloud) revealsNoSecret(cluster string) {
	s.t.Helper()
	at, err := object.ParseLocation(s.bucket.URL)
	s.ok(err)
	bucket, err := object.Connect(s.t.Context(), at)
	s.ok(err)
	state, err := archive.Read(s.t.Context(), bucket.Below(cluster))
	s.ok(err)
	for path, value := range state.Records {
		if regexp.MustCompile(`"1:[0-9a-f]{12}:|-password`).Match(value) {
			s.t.Errorf("the bucket has %s: %s", path, value)
		}
	}
}

func TestARecoveryWithoutAKeyListsThePasswordsToSet(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	s.cannotRecover(broker.RecoverConfig{}, "has no copy of a cluster's metadata")
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "first")
	s.addSecrets(b, "old")
	lastNight := s.withCopyOfEtcd()
	s.addSecrets(b, "new")
	s.write(b, "t", "second")
	s.revealsNoSecret(b.ClusterID())
	all := slices.Sorted(slices.Values(append(passwordsOf("old"), passwordsOf("new")...)))
	empty := s.withEmptyEtcd()
	if found := empty.mustRecover(broker.RecoverConfig{DryRun: true}, all...); found.Topics != 2 || found.Links != 2 || found.Users != 2 {
		t.Errorf("the dry run finds %+v", found)
	}
	empty.cannotRecover(broker.RecoverConfig{}, "is running and uses the bucket")
	prefix := b.Metadata().Image().Cluster.ProducerPrefix
	stop(t, b)

	other := newCloud(t)
	stop(t, other.start(1))
	other.bucket = s.bucket
	other.cannotRecover(broker.RecoverConfig{}, "this etcd has the metadata of cluster")

	lastNight.mustRecover(broker.RecoverConfig{}, passwordsOf("new")...)
	s.refuses(1, "this etcd is a copy")
	b = lastNight.start(1)
	lastNight.holds(b, "t", "first", "second")
	if img := b.Metadata().Image(); len(img.Scrams) != 1 || len(img.Links) != 2 || img.Cluster.ProducerPrefix == prefix {
		t.Errorf("the cluster has the users %v, the links %v and the producer prefix %d", img.Scrams, img.Links, prefix)
	}
}

func TestARecoveryWithTheKeyKeepsThePasswords(t *testing.T) {
	t.Parallel()
	const passphrase = "hawser.store.passphrase"
	s := newCloud(t)
	b := s.start(1)
	s.addSecrets(b, "alice")
	stop(t, b)
	s.more[passphrase] = "sixteen bytes or more"
	b = s.start(1)
	s.revealsNoSecret(b.ClusterID())
	if s.bucket.Objects()[b.ClusterID()+"/secret.key"] != nil {
		t.Error("the key for secrets is still in the bucket")
	}
	with, without := s.crashed(), s.crashed()
	with.mustRecover(broker.RecoverConfig{})
	if l := with.start(1).Metadata().Image().LinkByName("of-alice"); !strings.Contains(l.Secrets["sasl.jaas.config"].Reveal(), "link-password") {
		t.Error("the link has lost its password")
	}
	delete(without.more, passphrase)
	without.cannotRecover(broker.RecoverConfig{}, "--forget-secrets")
	without.mustRecover(broker.RecoverConfig{ForgetSecrets: true}, passwordsOf("alice")...)
	without.start(1)
}

func TestARecoveryLosesUploadsOnlyIfTold(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "first", "victim", "later")
	s = s.crashed()
	for key, content := range s.bucket.Objects() {
		if bytes.Contains(content, []byte("victim")) {
			s.bucket.Set(key, nil)
		}
	}
	s.cannotRecover(broker.RecoverConfig{}, "would lose the last uploads of broker 1")
	if report := s.mustRecover(broker.RecoverConfig{AcceptLoss: true}); len(report.Lost) != 1 {
		t.Errorf("the report has the losses %q", report.Lost)
	}
	b = s.start(7) // it takes over from broker 1, which never returns
	s.write(b, "t", "new")
	s.holds(b, "t", "first", "new")
}
