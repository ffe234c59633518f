//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// TestYear does the chores of test/sim/life on Apache Kafka, beside a standby on a disk and one of three brokers. No shipped alert may page, and a
// drill must leave Kafka as it was. HAWSER_OLD_BIN runs another version.
func TestYear(t *testing.T) {
	tier.Nightly(t, "takes 40 minutes")
	t.Parallel()
	y := newKafkaYear(t)
	var recordings []*metricsRecording
	for _, h := range y.standbys {
		recordings = append(recordings, recordMetrics(t, h, scrapeInterval))
	}
	y.doChores(time.Duration(tier.Size("HAWSER_YEAR_MINUTES", 0, 30)) * time.Minute)
	for _, h := range y.standbys {
		y.until("all that was set aside has expired", func() (bool, string) {
			out, code := h.CLI("topic", "list")
			return code == 0 && !strings.Contains(out, "hawser.cut."), out
		})
	}
	y.each(func(h *Hawser) { h.alter("prod", map[string]string{"protection.hold.ms": "3600000"}) })
	y.drop("team-1")
	y.settles()
	backoff.Sleep(t.Context(), deletionAlertAfter)
	for _, recording := range recordings {
		recording.stop()
		if alerts := recording.alerts(); strings.Contains(alerts, "critical") || !strings.Contains(alerts, "warning HawserDeletionWaits") {
			t.Errorf("these alerts have fired:\n%s", alerts)
		}
	}
	y.each((*Hawser).Stop) // one standby would take the fence of the other for a chore
	for n, h := range y.standbys {
		y.standbys = []*Hawser{h}
		h.Start()
		y.drop(fmt.Sprint("team-", 2+n))
		y.drill(h)
		h.Stop()
	}
}

const (
	yearKafkaBrokers = 3
	// deletionAlertAfter is the wait of HawserDeletionWaits, and some scrapes. The deletions of the chores expire sooner.
	deletionAlertAfter = 6 * time.Minute
	// yearListener begins the configs of Kafka's listener for logins, which has TLS despite its name.
	yearListener = "listener.name.sasl_plaintext."
)

type kafkaYear struct {
	t        *testing.T
	source   *Kafka
	standbys []*Hawser
	client   *kgo.Client
	admin    *kadm.Client
	files    string // the directory of the certificates
	serial   int
	replaced int      // brokers so far
	users    []string // of the link. It has the first
}

// doChores does each at least once.
func (y *kafkaYear) doChores(d time.Duration) {
	random, end := rand.New(rand.NewPCG(tier.Seed(y.t), 0)), time.Now().Add(d)
	var deck []int
	for n := 0; n < len(yearChores) || time.Now().Before(end); n++ {
		if n == len(deck) {
			deck = append(deck, random.Perm(len(yearChores))...)
		}
		y.t.Log(time.Now().Format(time.TimeOnly), yearChores[deck[n]].name)
		y.write("orders", "queue", "clicks", "app-key-repartition")
		yearChores[deck[n]].do(y)
		y.settles()
		backoff.Sleep(y.t.Context(), d/120) // alerts would take chores without a pause for one long outage
	}
}

func (y *kafkaYear) drill(h *Hawser) {
	before := y.describe(y.source.Bootstrap(), true)
	h.says(0, "link failover prod --yes")
	h.says(0, "link failback prod --yes")
	y.until("Kafka is as before the drill:\n"+before, func() (bool, string) {
		after := y.describe(y.source.Bootstrap(), true)
		return after == before, after
	})
}

var yearChores = []struct {
	name string
	do   func(*kafkaYear)
}{
	{"create a topic again", func(y *kafkaYear) { y.renew("team-0", nil) }},
	{"reset Kafka Streams", func(y *kafkaYear) {
		y.renew("app-store-changelog", map[string]string{"cleanup.policy": "compact"})
		y.renew("app-key-repartition", nil)
	}},
	{"a scratch topic with a forgotten group, more partitions and compaction", func(y *kafkaYear) {
		name := fmt.Sprint("tmp-", y.serial)
		y.create(name, nil)
		commit(y.t, y.client, "console", name, 1)
		y.settles()
		y.must(y.admin.UpdatePartitions(y.t.Context(), 2, name))
		alterTopic(y.t, y.client, name, "cleanup.policy", "compact")
		y.settles()
		y.drop(name)
	}},
	{"lower the retention, and raise it", func(y *kafkaYear) {
		alterTopic(y.t, y.client, "clicks", "retention.ms", "5000")
		y.statusSays("retention.ms=5000")
		alterTopic(y.t, y.client, "clicks", "retention.ms", "604800000")
	}},
	{"delete records", func(y *kafkaYear) {
		y.settles()
		emptyPartition(y.t, y.client, "queue")
		emptyPartition(y.t, y.client, "app-key-repartition")
	}},
	{"load in bulk, and abandon a transaction", func(y *kafkaYear) {
		producer := producerFor(y.t, y.source.Bootstrap(), kgo.TransactionalID(fmt.Sprint("job-", y.serial)), kgo.TransactionTimeout(30*time.Second))
		defer producer.Close()
		fatal(y.t, producer.BeginTransaction())
		produce(y.t, producer, texts("orders", "bulk", 0, 5000)...)
	}},
	{"reset and delete a group", func(y *kafkaYear) {
		commit(y.t, y.client, "billing", "orders", 3)
		commit(y.t, y.client, "billing", "orders", 0)
		y.must(y.admin.DeleteGroups(y.t.Context(), "billing"))
	}},
	{"a team comes and goes", func(y *kafkaYear) {
		team := may("eve", "orders", kadm.OpRead, kadm.OpWrite)
		acl(y.t, y.admin, "add", team)
		y.settles()
		acl(y.t, y.admin, "remove", team)
	}},
	{"change a quota", func(y *kafkaYear) {
		y.must(y.admin.AlterClientQuotas(y.t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("eve")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(1e8 + y.serial)}}}}))
	}},
	{"rotate the link's login", func(y *kafkaYear) {
		slices.Reverse(y.users)
		y.each(func(h *Hawser) { h.alter("prod", y.login(y.users[0])) })
	}},
	{"renew all certificates", (*kafkaYear).renewCertificates},
	{"READ is missing", func(y *kafkaYear) {
		read := may(y.users[0], "*", kadm.OpRead)
		acl(y.t, y.admin, "remove", read)
		y.statusSays("NOT PROTECTED")
		acl(y.t, y.admin, "add", read)
	}},
	{"restart a broker of Kafka, with its controller", func(y *kafkaYear) {
		y.restart(1+y.serial%yearKafkaBrokers, func(*kafkaNode) {})
	}},
	{"replace a broker", func(y *kafkaYear) {
		y.restart(1+y.replaced%yearKafkaBrokers, y.replace) // the first is the only bootstrap server
		y.replaced++
	}},
	{"reassign a partition", func(y *kafkaYear) {
		replicas := []int32{int32(1 + y.serial%yearKafkaBrokers), int32(1 + (y.serial+1)%yearKafkaBrokers)}
		moved, err := y.admin.AlterPartitionAssignments(y.t.Context(), kadm.AlterPartitionAssignmentsReq{"orders": {0: replicas}})
		fatal(y.t, cmp.Or(err, moved.Error()))
	}},
	{"a topic is created again while hawser is down", func(y *kafkaYear) {
		y.settles()
		y.each((*Hawser).Stop)
		y.must(y.admin.DeleteTopic(y.t.Context(), "team-0"))
		y.create("team-0", nil)
		y.each((*Hawser).Start)
	}},
}

func newKafkaYear(t *testing.T) *kafkaYear {
	y := &kafkaYear{t: t, files: t.TempDir(), users: []string{"link1", "link2"}}
	y.issueCertificates()
	properties := []string{"super.users=User:ANONYMOUS;User:admin", "log.initial.task.delay.ms=1000", "replica.lag.time.max.ms=30000",
		"broker.session.timeout.ms=18000", "log.cleaner.backoff.ms=5000", yearListener + "ssl.client.auth=required",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_SSL"}
	for name, value := range y.stores("broker") {
		properties = append(properties, yearListener+name+"="+value)
	}
	y.source = NewKafka(t, KafkaOptions{Brokers: yearKafkaBrokers, Quorum: true, Properties: properties,
		Guarded: []plainUser{{"admin", "secret"}, {"link1", "secret"}, {"link2", "secret"}}})
	y.client = producerFor(t, y.source.Bootstrap())
	y.admin = kadm.NewClient(y.client)
	for _, user := range y.users {
		acl(t, y.admin, "add", may(user, "*", kadm.OpDescribe, kadm.OpDescribeConfigs).Groups("*").TransactionalIDs("*").Clusters())
		acl(t, y.admin, "add", may(user, "*", kadm.OpRead))
	}
	for _, topic := range []string{"orders", "queue", "clicks", "app-store-changelog", "app-key-repartition"} {
		y.create(topic, nil)
	}
	for n := range 12 { // the chores of 10 minutes must concern less than half of the topics
		y.create(fmt.Sprint("team-", n), nil)
	}
	y.protect(newLife(t, &lifeServices{}, y.source, 0, false))
	y.protect(newLife(t, &lifeServices{s3: startS3(t)}, y.source, 0, true))
	y.settles()
	return y
}

func (y *kafkaYear) protect(l *life) {
	for _, b := range l.h.brokers() {
		if os.Getenv("HAWSER_OLD_BIN") != "" {
			b.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	l.h.Start()
	l.create("link create prod --protect --source-bootstrap-server %s --config %s --config-file %s --admin-config %s", y.source.Logins(),
		"failover.offset.gap=1000,protection.hold.ms=45000,check.acknowledged=NO_CREDENTIALS", l.file("link", y.login("link1")), l.file("admin", y.login("admin")))
	y.standbys = append(y.standbys, l.h)
}

func (y *kafkaYear) each(do func(*Hawser)) {
	for _, h := range y.standbys {
		do(h)
	}
}

func (y *kafkaYear) statusSays(text string) {
	for _, h := range y.standbys {
		y.until("the status says "+text, func() (bool, string) {
			status, _ := h.CLI("link", "status", "prod")
			return strings.Contains(status, text), status
		})
	}
}

func (y *kafkaYear) stores(owner string) map[string]string {
	return map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": filepath.Join(y.files, owner+".both"),
		"ssl.truststore.type": "PEM", "ssl.truststore.location": filepath.Join(y.files, "ca.pem")}
}

func (y *kafkaYear) login(user string) map[string]string {
	configs := withConfigs(loginConfigs("PLAIN", user, "secret"), "security.protocol", "SASL_SSL")
	maps.Copy(configs, y.stores("link"))
	return configs
}

// issueCertificates uses a new authority, so that a link with any of the old files cannot connect.
func (y *kafkaYear) issueCertificates() {
	f := newPEMFiles(y.t)
	f.server("broker")
	f.client("link")
	for _, name := range []string{"ca.pem", "broker.both", "link.both"} {
		fatal(y.t, os.Rename(f.path(name), filepath.Join(y.files, name)))
	}
}

// renewCertificates tells only Kafka about the new files. A restarted broker then needs new connections.
func (y *kafkaYear) renewCertificates() {
	y.issueCertificates()
	var configs []kadm.AlterConfig
	for name, value := range y.stores("broker") {
		configs = append(configs, kadm.AlterConfig{Name: yearListener + name, Value: &value})
	}
	for _, node := range y.source.nodes {
		altered, err := y.admin.AlterBrokerConfigs(y.t.Context(), configs, int32(node.id))
		fatal(y.t, err)
		fatal(y.t, altered[0].Err)
	}
	y.restart(1+y.serial%yearKafkaBrokers, func(*kafkaNode) {})
}

func (y *kafkaYear) restart(id int, meanwhile func(*kafkaNode)) {
	y.source.Stop(y.t, id)
	meanwhile(y.source.nodes[id-1])
	y.source.Start(y.t, id)
	y.until("all replicas are in sync", func() (bool, string) {
		topics, err := y.admin.ListTopicsWithInternal(y.t.Context())
		lacking := 0
		topics.EachPartition(func(p kadm.PartitionDetail) { lacking += len(p.Replicas) - len(p.ISR) })
		return err == nil && lacking == 0, fmt.Sprint(lacking, err)
	})
	y.must(y.admin.ElectLeaders(y.t.Context(), kadm.ElectPreferredReplica, nil))
}

// replace gives a broker another address for logins, and an empty disk. Its controller stays.
func (y *kafkaYear) replace(node *kafkaNode) {
	files, err := filepath.Glob(filepath.Join(y.source.dir, fmt.Sprint("data-", node.id), "*"))
	fatal(y.t, err)
	for _, file := range files {
		if !slices.Contains([]string{"__cluster_metadata-0", "meta.properties", "bootstrap.checkpoint"}, filepath.Base(file)) {
			fatal(y.t, os.RemoveAll(file))
		}
	}
	node.movePort(y.t, &node.guarded)
}

func (y *kafkaYear) must(_ any, err error) {
	y.t.Helper()
	fatal(y.t, err)
}

func (y *kafkaYear) until(what string, test func() (bool, string)) {
	y.t.Helper()
	eventually.Within(y.t, lifePatience, what, func() (bool, string) {
		backoff.Sleep(y.t.Context(), 2*time.Second) // each test costs both clusters many requests
		return test()
	})
}

// write uses a producer that lives only for these records.
func (y *kafkaYear) write(topics ...string) {
	y.serial++
	producer := producerFor(y.t, y.source.Bootstrap())
	defer producer.Close()
	for _, topic := range topics {
		produce(y.t, producer, allKeys(topic, "v", 3+y.serial)...)
	}
}

func (y *kafkaYear) create(topic string, configs map[string]string) {
	client := Client(y.t, y.source.Bootstrap()) // another one may know the topic's predecessor
	defer client.Close()
	CreateTopic(y.t, client, topic, 1, yearKafkaBrokers, configs)
	y.write(topic)
}

func (y *kafkaYear) drop(topic string) {
	y.settles()
	y.must(y.admin.DeleteTopic(y.t.Context(), topic))
	y.statusSays(topic)
}

func (y *kafkaYear) renew(topic string, configs map[string]string) {
	y.drop(topic)
	y.create(topic, configs)
}

func (y *kafkaYear) settles() {
	y.t.Helper()
	for _, h := range y.standbys {
		y.until(fmt.Sprint("the link is protected, and the hawser of ", len(h.brokers()), " matches Kafka"), func() (bool, string) {
			status, code := h.CLI("link", "status", "prod")
			if code != 0 {
				return false, status
			}
			here, there := y.describe(h.Kafka, false), y.describe(y.source.Bootstrap(), false)
			return here == there, status + here + "\nKafka has:\n" + there
		})
	}
}

// describe returns the topics, ACLs and quotas of a cluster, with the configs of its topics or with their ends.
func (y *kafkaYear) describe(address string, withConfigs bool) string {
	admin, ctx := kadm.NewClient(Client(y.t, address)), y.t.Context()
	defer admin.Close()
	topics, topicsErr := admin.ListTopics(ctx)
	ends, endsErr := admin.ListEndOffsets(ctx, topics.Names()...)
	configs, configsErr := admin.DescribeTopicConfigs(ctx, topics.Names()...)
	acls, aclsErr := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts())
	quotas, quotasErr := admin.DescribeClientQuotas(ctx, false, nil)
	if err := cmp.Or(topicsErr, endsErr, configsErr, aclsErr, quotasErr); err != nil {
		return fmt.Sprint(time.Now(), err) // it equals no other description
	}
	var lines []string
	for _, topic := range configs {
		if !withConfigs {
			lines = append(lines, fmt.Sprintln(topic.Name, len(ends[topic.Name]), ends[topic.Name][0].Offset))
			continue
		}
		for _, c := range topic.Configs {
			lines = append(lines, fmt.Sprintln(topic.Name, topics[topic.Name].ID, len(ends[topic.Name]), c.Key, c.MaybeValue(), c.Source))
		}
	}
	for _, result := range acls {
		for _, a := range result.Described {
			lines = append(lines, fmt.Sprintln(a))
		}
	}
	for _, q := range quotas {
		lines = append(lines, fmt.Sprintln(q.Entity, q.Values))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
