//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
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
	tier.Nightly(t, "takes 30 minutes")
	t.Parallel()
	for _, brokers := range []int{1, 3} {
		t.Run(fmt.Sprint(brokers), func(t *testing.T) {
			t.Parallel()
			y := newKafkaYear(t, brokers)
			firing := y.recordAlerts()
			random := rand.New(rand.NewPCG(tier.Seed(t), 0))
			end := time.Now().Add(time.Duration(tier.Size("HAWSER_YEAR_MINUTES", 0, 30)) * time.Minute)
			for more := true; more; more = time.Now().Before(end) {
				for _, n := range random.Perm(len(yearChores)) {
					t.Log(time.Now().Format(time.TimeOnly), yearChores[n].name)
					y.write("orders", "queue", "clicks", "app-key-repartition")
					yearChores[n].do(y)
					y.settles()
				}
			}
			y.until("all that was set aside has expired", func() (bool, string) {
				out, _ := y.h.CLI("topic", "list")
				return !strings.Contains(out, "hawser.cut."), out
			})
			y.drop("team-1")
			y.settles()
			if alerts := firing(); strings.Contains(alerts, "critical") || !strings.Contains(alerts, "warning HawserDeletionWaits") {
				t.Errorf("these alerts have fired:\n%s", alerts)
			}
			y.drop("team-2")
			before := y.describe(y.source.Bootstrap(), true)
			y.h.says(0, "link failover prod --yes")
			y.h.says(0, "link failback prod --yes")
			y.until("Kafka is as before the drill:\n"+before, func() (bool, string) {
				after := y.describe(y.source.Bootstrap(), true)
				return after == before, after
			})
		})
	}
}

type kafkaYear struct {
	t       *testing.T
	source  *Kafka
	brokers int // of Kafka
	h       *Hawser
	client  *kgo.Client
	admin   *kadm.Client
	serial  int
	users   []string // of the link. It has the first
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
		y.h.waitSays("link status prod", "retention.ms=5000")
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
		y.h.alter("prod", loginConfigs("PLAIN", y.users[0], "secret"))
	}},
	{"READ is missing", func(y *kafkaYear) {
		read := may(y.users[0], "*", kadm.OpRead)
		acl(y.t, y.admin, "remove", read)
		y.h.waitSays("link status prod", "NOT PROTECTED")
		acl(y.t, y.admin, "add", read)
	}},
	{"restart a broker of Kafka, with its controller", func(y *kafkaYear) {
		y.source.Stop(y.t, 1+y.serial%y.brokers)
		y.source.Start(y.t, 1+y.serial%y.brokers)
	}},
	{"a topic is created again while hawser is down", func(y *kafkaYear) {
		y.settles()
		y.h.Stop()
		y.must(y.admin.DeleteTopic(y.t.Context(), "team-0"))
		y.create("team-0", nil)
		y.h.Start()
	}},
}

func newKafkaYear(t *testing.T, brokers int) *kafkaYear {
	y := &kafkaYear{t: t, brokers: tier.Size("HAWSER_YEAR_KAFKA_BROKERS", 1, 3), users: []string{"link1", "link2"}}
	y.source = NewKafka(t, KafkaOptions{Brokers: y.brokers, Quorum: true, Guarded: []plainUser{{"admin", "secret"}, {"link1", "secret"}, {"link2", "secret"}},
		Properties: []string{"super.users=User:ANONYMOUS;User:admin", "log.initial.task.delay.ms=1000"}})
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
	l := newLife(t, &lifeServices{s3: startS3(t)}, y.source, 0, brokers == 3)
	y.h = l.h
	for _, b := range y.h.brokers() {
		if os.Getenv("HAWSER_OLD_BIN") != "" {
			b.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	y.h.Start()
	l.create("link create prod --protect --source-bootstrap-server %s%s,protection.hold.ms=45000,check.acknowledged=NO_CREDENTIALS --config-file %s --admin-config %s",
		y.source.Logins(), quickLink, l.file("link", loginConfigs("PLAIN", "link1", "secret")), l.file("admin", loginConfigs("PLAIN", "admin", "secret")))
	y.settles()
	return y
}

func (y *kafkaYear) must(_ any, err error) {
	y.t.Helper()
	fatal(y.t, err)
}

func (y *kafkaYear) until(what string, test func() (bool, string)) {
	y.t.Helper()
	eventually.Within(y.t, lifePatience, what, func() (bool, string) {
		backoff.Sleep(y.t.Context(), time.Second) // each test costs both clusters many requests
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
	CreateTopic(y.t, client, topic, 1, int16(y.brokers), configs)
	y.write(topic)
}

func (y *kafkaYear) drop(topic string) {
	y.settles()
	y.must(y.admin.DeleteTopic(y.t.Context(), topic))
	y.h.waitSays("link status prod", topic)
}

func (y *kafkaYear) renew(topic string, configs map[string]string) {
	y.drop(topic)
	y.create(topic, configs)
}

func (y *kafkaYear) settles() {
	y.t.Helper()
	y.until("the link is protected, and hawser matches Kafka", func() (bool, string) {
		status, code := y.h.CLI("link", "status", "prod")
		here, there := y.describe(y.h.Kafka, false), y.describe(y.source.Bootstrap(), false)
		return code == 0 && here == there, status + here + "\nKafka has:\n" + there
	})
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

// recordAlerts scrapes the brokers as Prometheus does. The returned function ends that, and lists the alerts that have fired.
func (y *kafkaYear) recordAlerts() (firing func() string) {
	var urls []string
	for _, b := range y.h.brokers() {
		urls = append(urls, b.HTTP+"/metrics")
	}
	ctx, cancel := context.WithCancel(y.t.Context())
	var scrapes []map[string]float64
	var scraping sync.WaitGroup
	scraping.Go(func() {
		for backoff.Sleep(ctx, 15*time.Second) {
			scrapes = append(scrapes, scrapeAll(urls))
		}
	})
	return func() string {
		cancel()
		scraping.Wait()
		text, err := json.Marshal(append(scrapes, scrapeAll(urls)))
		fatal(y.t, err)
		cmd := exec.CommandContext(y.t.Context(), "go", "run", ".", "../../../../deploy/prometheus/alerts.yml", saved(y.t, y.t.TempDir(), "scrapes", string(text)))
		cmd.Dir = "testdata/alerts"
		out, err := cmd.CombinedOutput()
		y.t.Logf("over %d scrapes, these alerts fire:\n%s", len(scrapes)+1, out)
		fatal(y.t, err)
		return string(out)
	}
}

var scrapedSample = regexp.MustCompile(`(?m)^((?:hawser|process)_\w+)(?:\{(.*)\})? (-?\d\S*)$`)

func scrapeAll(urls []string) map[string]float64 {
	values := map[string]float64{}
	client := http.Client{Timeout: 10 * time.Second}
	for n, url := range urls {
		up := fmt.Sprintf(`up{target="%d"}`, n)
		values[up] = 0
		rs, err := client.Get(url)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(rs.Body)
		rs.Body.Close()
		values[up] = 1
		for _, found := range scrapedSample.FindAllStringSubmatch(string(text), -1) {
			values[fmt.Sprintf(`%s{target="%d",%s}`, found[1], n, found[2])], _ = strconv.ParseFloat(found[3], 64)
		}
	}
	return values
}
