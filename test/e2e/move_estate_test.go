//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/eventually"
)

var (
	// moveWriters own the topics with their prefix, and moveUsers are all applications.
	moveWriters = []string{"billing", "sums", "web", "shop"}
	moveUsers   = append([]string{"archive", "dashboard"}, moveWriters...)

	// moveShapes has the configs of the topics that only fill the waves.
	moveShapes = []map[string]string{
		nil,
		{"cleanup.policy": "compact", "segment.ms": "60000", "min.cleanable.dirty.ratio": "0.1"},
		{"retention.ms": "604800000", "compression.type": "zstd"},
		{"cleanup.policy": "compact,delete", "retention.bytes": "1000000000", "max.message.bytes": "2000000"},
		{"message.timestamp.type": "LogAppendTime", "segment.bytes": "10000000"},
	}
)

// moveKafka is one side of a move.
type moveKafka struct {
	*Kafka
	root   *kgo.Client // a super user
	admin  *kadm.Client
	logins string // the address for everybody else
}

// startKafkas starts both at the same time. Their defaults differ, beyond what their versions bring. The target can get other jars and more properties.
func (m *realMove) startKafkas(target KafkaOptions) {
	patient := []string{"replica.lag.time.max.ms=30000", "broker.session.timeout.ms=30000", "offsets.topic.num.partitions=2",
		"transaction.state.log.num.partitions=2", "log.retention.check.interval.ms=10000", "log.cleaner.backoff.ms=5000",
		"controller.quorum.request.timeout.ms=15000"}
	if m.size.brokers > 1 { // these also delay the first election
		patient = append(patient, "controller.quorum.fetch.timeout.ms=15000", "controller.quorum.election.timeout.ms=5000")
	}
	sides := map[*moveKafka]KafkaOptions{
		&m.old: {Brokers: 1, ZooKeeper: true, Libs: tool(m.t, "HAWSER_KAFKA39_LIBS"), Properties: []string{"log.retention.hours=720"}},
		&m.new: {Brokers: m.size.brokers, Quorum: true, Libs: cmp.Or(target.Libs, tool(m.t, "HAWSER_KAFKA44_LIBS")),
			Properties: append(target.Properties, "log.segment.bytes=500000000", fmt.Sprint("default.replication.factor=", m.size.brokers))},
	}
	var starts errgroup.Group
	for side, options := range sides {
		options.Guarded, options.Properties = []plainUser{{"unused", "secret"}}, append(options.Properties, patient...)
		options.Java = []string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"}
		dir := m.t.TempDir()
		starts.Go(func() (err error) {
			side.Kafka, err = startKafka(dir, options)
			return err
		})
	}
	err := starts.Wait()
	for side := range sides {
		if side.Kafka != nil {
			m.t.Cleanup(side.Close)
		}
	}
	fatal(m.t, err)
	for side := range sides {
		var addresses []string
		for _, node := range side.nodes {
			addresses = append(addresses, fmt.Sprint("127.0.0.1:", node.guarded))
		}
		side.root, side.logins = Client(m.t, side.Bootstrap()), strings.Join(addresses, ",")
		side.admin = kadm.NewClient(side.root)
	}
}

// grant allows operations on the resources with a prefix, or on the cluster.
func (k moveKafka) grant(t *testing.T, user string, on *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
	t.Helper()
	results, err := k.admin.CreateACLs(testContext(t), on.ResourcePatternType(kadm.ACLPatternPrefixed).Operations(operations...).Allow("User:"+user).AllowHosts("*"))
	fatal(t, err)
	for _, r := range results {
		fatal(t, r.Err)
	}
}

// admitHawser gives its users what the table in docs/move.md lists, except the DESCRIBEs that version 0.8 did not ask for.
func (m *realMove) admitHawser() {
	t := m.t
	m.admitReader()
	for _, user := range moveWriters {
		m.new.grant(t, "mover", kadm.NewACLs().Topics(user+"-"), kadm.OpAll)
	}
	m.new.grant(t, "mover", kadm.NewACLs().Topics("hawser.probe."), kadm.OpAll)
	m.new.grant(t, "mover", kadm.NewACLs().Groups(moveUsers...), kadm.OpRead)
	allowOn(t, m.new.root, kadm.NewACLs().Clusters(), "mover", kadm.OpAlter, kadm.OpDescribe, kadm.OpDescribeConfigs, kadm.OpAlterConfigs)
	m.createUsers(m.new, "mover")
}

func (m *realMove) admitReader() {
	allowOn(m.t, m.old.root, kadm.NewACLs().Topics("*"), "reader", kadm.OpRead, kadm.OpDescribeConfigs)
	allowOn(m.t, m.old.root, kadm.NewACLs().Groups("*"), "reader", kadm.OpDescribe)
	allowOn(m.t, m.old.root, kadm.NewACLs().Clusters(), "reader", kadm.OpDescribe, kadm.OpDescribeConfigs)
	m.createUsers(m.old, "reader")
}

// createUsers returns when each broker knows them, and so the ACLs that were created before.
func (m *realMove) createUsers(k moveKafka, users ...string) {
	for _, user := range users {
		scramUser(m.t, k.admin, user, "secret")
	}
	for _, address := range splitComma(k.logins) {
		eventually.Within(m.t, pushPatience, "the users can log in", func() (bool, error) {
			client := m.client(address, users[len(users)-1])
			defer client.Close()
			err := client.Ping(testContext(m.t))
			return err == nil, err
		})
	}
}

func (m *realMove) admitApplications() {
	t := m.t
	for _, user := range []string{"billing", "web", "shop"} {
		m.old.grant(t, user, kadm.NewACLs().Topics(user+"-"), kadm.OpWrite)
	}
	m.old.grant(t, "web", kadm.NewACLs().TransactionalIDs("web"), kadm.OpWrite)
	m.old.grant(t, "sums", kadm.NewACLs().Topics("sums-").TransactionalIDs("sums"), kadm.OpAll)
	m.old.grant(t, "sums", kadm.NewACLs().Topics("shop-").Groups("sums"), kadm.OpRead)
	m.old.grant(t, "billing", kadm.NewACLs().Topics("shop-").Groups("billing"), kadm.OpRead)
	m.old.grant(t, "dashboard", kadm.NewACLs().Topics("web-").Groups("dashboard"), kadm.OpRead)
	allowOn(t, m.old.root, kadm.NewACLs().Topics(moveArchived...), "archive", kadm.OpRead)
	shop := "shop"
	altered, err := m.old.admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &shop}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 5e6}}}})
	fatal(t, err)
	fatal(t, altered[0].Err)
	m.createUsers(m.old, moveUsers...)

	// The target has a tenant already, and an ACL that the source has too.
	CreateTopic(t, m.new.root, moveOwn, movePartitions, -1, nil)
	m.new.grant(t, "tenant", kadm.NewACLs().Topics("shop-"), kadm.OpRead)
	m.new.grant(t, "dashboard", kadm.NewACLs().Groups("dashboard"), kadm.OpRead)
	m.createUsers(m.new, moveUsers...)
}

// admitTenant is for a target that is closed without ACLs.
func (m *realMove) admitTenant() {
	m.new.grant(m.t, "tenant", kadm.NewACLs().Topics("tenant-").Groups("tenant"), kadm.OpAll)
}

// createTopics creates all but the two of Streams, and the late one.
func (m *realMove) createTopics() {
	for _, topic := range []string{moveInvoices, moveTotals} {
		CreateTopic(m.t, m.old.root, topic, movePartitions, 1, nil)
	}
	for _, topic := range []string{moveOrders, moveNumbers, movePayments, moveClicks} {
		m.createFed(topic, nil)
	}
	startAt(m.t, m.old.root, moveOrders, m.size.start)
	m.createFed(movePrices, map[string]string{"cleanup.policy": "compact", "segment.ms": fmt.Sprint(10 * m.size.pause.Milliseconds())})
	const named = 10
	for i := range m.size.topics - named {
		m.createFed(fmt.Sprint([]string{"billing", "web", "shop"}[i%3], "-", i), moveShapes[i%len(moveShapes)])
	}
}

func (m *realMove) createFed(topic string, configs map[string]string) {
	CreateTopic(m.t, m.old.root, topic, movePartitions, 1, configs)
	m.feed(topic)
}

// restartTarget restarts one broker after the other, each when all replicas are in sync.
func (m *realMove) restartTarget() {
	for _, node := range m.new.nodes {
		m.note("broker %d of the target restarts", node.id)
		m.new.Stop(m.t, node.id)
		m.new.Start(m.t, node.id)
		m.until("all replicas are in sync", func() error {
			topics, err := m.new.admin.ListTopicsWithInternal(testContext(m.t))
			topics.EachPartition(func(p kadm.PartitionDetail) {
				if len(p.ISR) < len(p.Replicas) || p.Leader < 0 {
					err = cmp.Or(err, fmt.Errorf("%s-%d has %v", p.Topic, p.Partition, p.ISR))
				}
			})
			return err
		})
	}
}
