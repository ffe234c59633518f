//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/test/permits"
)

// The judge gets the target's ACLs after each request from its metadata log. At rest, it asks Kafka itself, as each user.
func TestMove_Access(t *testing.T) {
	tier.Nightly(t, "TestTwinsOfAMove has the same stories and the same judge")
	t.Parallel()
	var users []plainUser
	for _, name := range append([]string{permits.Hawser}, permits.Users...) {
		users = append(users, plainUser{name, "secret"})
	}
	sources, targets := map[bool]*Kafka{}, map[bool]*Kafka{}
	start := func(known map[bool]*Kafka, open bool) *Kafka {
		if known[open] == nil {
			options := KafkaOptions{Brokers: 1, Guarded: users, Properties: []string{fmt.Sprint("allow.everyone.if.no.acl.found=", open),
				"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}}
			k, err := startKafka(t.TempDir(), options)
			fatal(t, err)
			t.Cleanup(k.Close)
			known[open] = k
		}
		return known[open]
	}
	first := tier.Seed(t)
	for n := range uint64(tier.Size("HAWSER_MOVES", 5, 5)) {
		plot := permits.PlotOf(first + n)
		from, to := start(sources, plot.SourceOpen), start(targets, plot.TargetOpen)
		t.Run(fmt.Sprint(plot.Seed), func(t *testing.T) {
			m := &accessMove{t: t, open: plot.TargetOpen, from: emptied(t, from), to: emptied(t, to), hawser: StartHawser(t), shell: newShell(t),
				clients: map[string]*kgo.Client{}}
			for _, u := range users {
				m.clients[u.name] = Client(t, to.Logins(), kgo.SASL(plain.Auth{User: u.name, Pass: u.password}.AsMechanism()))
			}
			permits.Run(plot, m, &m.judge)
		})
	}
}

// accessKafka is a permits.Kafka.
type accessKafka struct {
	*Kafka
	t     *testing.T
	root  *kgo.Client
	admin *kadm.Client
	acls  *source.Cluster
}

// emptied removes what an earlier seed has left.
func emptied(t *testing.T, of *Kafka) accessKafka {
	acls, err := source.Dial(source.Config{Bootstrap: []string{of.Bootstrap()}})
	fatal(t, err)
	t.Cleanup(acls.Close)
	root := Client(t, of.Bootstrap())
	k := accessKafka{of, t, root, kadm.NewClient(root), acls}
	k.Revoke(k.ACLs()...)
	topics, err := k.admin.ListTopics(testContext(t))
	fatal(t, err)
	for name := range topics {
		k.Delete(name)
	}
	groups, err := k.admin.ListGroups(testContext(t))
	fatal(t, err)
	k.admin.DeleteGroups(testContext(t), groups.Groups()...)
	return k
}

func (k accessKafka) ACLs() []aclplan.ACL {
	list, err := k.acls.ACLs(testContext(k.t))
	fatal(k.t, err)
	return list
}

func (k accessKafka) Grant(list ...aclplan.ACL) {
	fatal(k.t, k.acls.CreateACLs(testContext(k.t), slices.Collect(maps.Keys(aclplan.ACLSet(list, true)))))
	k.settle(list, true)
}

func (k accessKafka) Revoke(list ...aclplan.ACL) {
	fatal(k.t, k.acls.DeleteACLs(testContext(k.t), list))
	k.settle(list, false)
}

func (k accessKafka) settle(list []aclplan.ACL, exist bool) {
	eventually.Within(k.t, pushPatience, "the broker has the change", func() (bool, error) {
		return k.acls.Settled(testContext(k.t), nil, aclplan.ACLSet(list, exist))
	})
}

func (k accessKafka) Create(r permits.Resource, topic string) {
	ctx := testContext(k.t)
	switch r.Kind {
	case permits.Topic:
		_, err := k.admin.CreateTopic(ctx, 1, 1, nil, r.Name)
		fatal(k.t, err)
		producer := Client(k.t, k.Bootstrap(), kgo.UnknownTopicRetries(-1))
		defer producer.Close()
		for range 3 {
			fatal(k.t, producer.ProduceSync(ctx, &kgo.Record{Topic: r.Name, Value: []byte("v")}).FirstErr())
		}
		if r.Name == permits.Trimmed {
			_, err = kadm.NewClient(producer).DeleteRecords(ctx, kadm.OffsetsList{{Topic: r.Name, At: 1}}.Offsets())
			fatal(k.t, err)
		}
	case permits.Group:
		fatal(k.t, k.admin.CommitAllOffsets(ctx, r.Name, kadm.OffsetsList{{Topic: topic, At: 2, LeaderEpoch: -1}}.Offsets()))
	case permits.ID:
		_, _, err := Client(k.t, k.Bootstrap(), kgo.TransactionalID(r.Name)).ProducerID(ctx)
		fatal(k.t, err)
	}
}

func (k accessKafka) Delete(topic string) {
	_, err := k.admin.DeleteTopic(testContext(k.t), topic)
	fatal(k.t, err)
	eventually.Within(k.t, pushPatience, "the topic is gone", func() (bool, error) {
		found, err := k.acls.Describe(testContext(k.t), []string{topic})
		return err == nil && !found[topic].Exists, err
	})
}

// history returns the ACLs that the cluster has had after each batch of its metadata log that changes them. A request is one batch.
func (k accessKafka) history() (states [][]aclplan.ACL) {
	const created, removed, lengthEnd = 18, 19, 12
	log, err := os.ReadFile(filepath.Join(k.dir, fmt.Sprint("data-", k.nodes[0].id), "__cluster_metadata-0", "00000000000000000000.log"))
	fatal(k.t, err)
	acls := map[[16]byte]aclplan.ACL{}
	for b := (kmsg.RecordBatch{}); b.ReadFrom(log) == nil; log = log[lengthEnd+b.Length:] {
		before := len(acls)
		for rest := b.Records; len(rest) > 0; {
			var record kmsg.Record
			size, n := kbin.Varint(rest)
			fatal(k.t, record.ReadFrom(rest))
			rest = rest[n+int(size):]
			r := kbin.Reader{Src: record.Value}
			_, kind, _, id := r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uuid()
			switch kind {
			case created:
				acls[id] = aclplan.ACL{ResourceType: kmsg.ACLResourceType(r.Int8()).String(), Resource: r.CompactString(),
					PatternType: kmsg.ACLResourcePatternType(r.Int8()).String(), Principal: r.CompactString(), Host: r.CompactString(),
					Operation: kafka.ACLOperation(r.Int8()), Permission: kmsg.ACLPermissionType(r.Int8()).String()}
			case removed:
				delete(acls, id)
			}
		}
		if len(acls) != before {
			states = append(states, slices.Collect(maps.Values(acls)))
		}
	}
	return states
}

// accessMove is a permits.World.
type accessMove struct {
	t        *testing.T
	open     bool
	from, to accessKafka
	hawser   *Hawser
	shell    *shell
	clients  map[string]*kgo.Client // on the target, by user
	judge    permits.Judge
	topics   []string
	// judged counts the states of the history that are done, and linkedAt those before the link.
	judged, linkedAt int
}

func (m *accessMove) Source() permits.Kafka           { return m.from }
func (m *accessMove) Target() permits.Kafka           { return m.to }
func (m *accessMove) Note(format string, args ...any) { m.t.Logf(format, args...) }

func (m *accessMove) run(format string, args ...any) {
	cmd := exec.CommandContext(testContext(m.t), "bash", "-c", fmt.Sprintf(format, args...))
	cmd.Dir, cmd.Env = m.shell.dir, append(slices.Clip(m.shell.env), "HAWSER_REST_URL="+m.hawser.HTTP)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	m.judgeRequests()
}

func (m *accessMove) judgeRequests() {
	for _, acls := range m.to.history()[m.judged:] {
		m.judged++
		if err := m.judge.Check(acls, permits.Rules{ACLs: acls, Open: m.open}.Allows); err != nil {
			m.t.Fatalf("%v. The target had %v", err, acls)
		}
	}
}

func (m *accessMove) Link(topics []string) {
	m.topics, m.linkedAt = slices.Clone(topics), len(m.to.history())
	m.judged = m.linkedAt
	fatal(m.t, os.WriteFile(filepath.Join(m.shell.dir, "target.properties"), []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="`+permits.Hawser+`" password="secret";`), 0o600))
	m.run("hawser link create move --source-bootstrap-server %s --target-bootstrap-server %s --target-config target.properties --auto-mirror %s --yes "+
		"--config acl.sync.ms=1000,promote.quiet.ms=1000,consumer.offset.sync.ms=1000", m.from.Bootstrap(), m.to.Logins(), strings.Join(topics, ","))
	eventually.Within(m.t, pushPatience, "the target has the records", func() (bool, error) {
		backoff.Sleep(m.t.Context(), time.Second)
		ends, err := m.to.admin.ListEndOffsets(testContext(m.t), topics...)
		return !slices.ContainsFunc(topics, func(name string) bool { return ends[name][0].Offset != 3 }), err
	})
}

func (m *accessMove) Promote(topic string) {
	m.run("timeout 180 hawser mirror promote %s --link move --wait", topic)
}

func (m *accessMove) Unlink() {
	m.run("hawser link delete move --with-live-mirrors")
	for _, name := range m.topics {
		m.run("hawser topic delete %s --force", name)
	}
	var last []aclplan.ACL
	for _, last = range m.to.history() {
	}
	if now := m.to.ACLs(); !maps.Equal(aclplan.ACLSet(last, true), aclplan.ACLSet(now, true)) {
		m.t.Fatalf("the metadata log ends with %v, but the target has %v", last, now)
	}
	m.Note("%d requests were judged", m.judged-m.linkedAt)
}

func (m *accessMove) Await(test func(func(permits.Question) bool) error) {
	eventually.Within(m.t, pushPatience, "the target follows the source", func() (bool, error) {
		backoff.Sleep(m.t.Context(), 3*time.Second)
		model, asked := permits.Rules{ACLs: m.to.ACLs(), Open: m.open}, map[permits.Question]int32{}
		err := test(func(q permits.Question) bool {
			operation, _ := kmsg.ParseACLOperation(q.Operation)
			isTold := q.Kind != permits.ID && !strings.HasPrefix(q.Name, topicplan.ScratchPrefix) && model.Allows(permits.Question{User: q.User,
				Operation: "DESCRIBE", Resource: q.Resource})
			if operation != kmsg.ACLOperationDescribe && !isTold { // Kafka tells the other operations only to who may describe
				return model.Allows(q)
			}
			q.Operation = ""
			if _, known := asked[q]; !known {
				asked[q] = m.operations(m.clients[q.User], q.Resource)
			}
			return asked[q]&(1<<operation) != 0
		})
		m.judgeRequests()
		return err == nil, err
	})
}

// operations returns the bits of what a client may do.
func (m *accessMove) operations(client *kgo.Client, r permits.Resource) int32 {
	resp, err := client.SeedBrokers()[0].RetriableRequest(testContext(m.t), map[string]kmsg.Request{
		permits.Topic:   &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &r.Name}}, IncludeTopicAuthorizedOperations: true},
		permits.Group:   &kmsg.DescribeGroupsRequest{Groups: []string{r.Name}, IncludeAuthorizedOperations: true},
		permits.ID:      &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{r.Name}},
		permits.Cluster: &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1},
	}[r.Kind])
	fatal(m.t, err)
	unless := func(code int16, refusal kafka.ErrorCode, bits int32) int32 {
		if kafka.ErrorCode(code) == refusal {
			return 0
		}
		return bits | 1<<kmsg.ACLOperationDescribe
	}
	switch answer := resp.(type) {
	case *kmsg.MetadataResponse:
		return unless(answer.Topics[0].ErrorCode, kafka.TopicAuthorizationFailed, answer.Topics[0].AuthorizedOperations)
	case *kmsg.DescribeGroupsResponse:
		return unless(answer.Groups[0].ErrorCode, kafka.GroupAuthorizationFailed, answer.Groups[0].AuthorizedOperations)
	case *kmsg.DescribeTransactionsResponse:
		return unless(answer.TransactionStates[0].ErrorCode, kafka.TransactionalIDAuthorizationFailed, 0)
	}
	return resp.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations
}
