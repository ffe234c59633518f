//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	rest "github.com/hawserio/hawser/rest/client"
)

// quickLink lets a link notice within moments that its source is back or quiet, and leaves a gap that is filled as fast.
const quickLink = " --config availability.check.ms=500,reconnect.backoff.max.ms=500,promote.quiet.ms=300,failover.offset.gap=1000"

// readmeCommand returns the last command of the README that begins like this. Those of a standby come last.
func readmeCommand(t *testing.T, start string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "README.md"))
	fatal(t, err)
	for _, line := range slices.Backward(strings.Split(string(text), "\n")) {
		if command, is := strings.CutPrefix(line, "hawser "); is && strings.HasPrefix(command, start) {
			command, _, _ = strings.Cut(command, "#")
			return strings.TrimSpace(command)
		}
	}
	t.Fatalf("the README has no command 'hawser %s'", start)
	return ""
}

// The user types the four commands, and answers their questions. Kafka has no authorizer, and has records that were never mirrored.
func TestProtect_TheCommandsOfTheREADME(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1})
	h := StartHawser(t)
	there, here := producerFor(t, k.Bootstrap()), producerFor(t, h.Kafka)
	CreateTopic(t, here, "local", 1, 1, nil)
	CreateTopic(t, there, "orders", 2, 1, nil)
	CreateTopic(t, there, "prices", 1, 1, map[string]string{"cleanup.policy": "compact"})
	price := func(key, value string) *kgo.Record {
		return &kgo.Record{Topic: "prices", Key: []byte(key), Value: []byte(value)}
	}
	produce(t, there, append(texts("orders", "before", 0, 5), price("tea", "1"))...)
	commit(t, there, "billing", "orders", 3)

	status, failover, failback := readmeCommand(t, "link status"), readmeCommand(t, "link failover")+" --yes", readmeCommand(t, "link failback")+" --yes"
	h.says(0, strings.Replace(readmeCommand(t, "link create"), "broker-1:9092", k.Bootstrap(), 1), "a gap of 1000 to 1000000 offsets", "no authorizer")
	h.alter("prod", map[string]string{"failover.offset.gap.max": "100000"}) // without room for bursts, which takes time to fill
	h.waitSays(status, "PROTECTED. The source is live. This cluster mirrors 2 topics")
	h.says(0, status)
	waitCommitted(t, here, "billing", "orders", 3)

	h.Stop()
	produce(t, there, append(texts("orders", "unmirrored", 0, 3), price("tea", "2"))...)
	k.KillAll()
	h.Start()
	h.waitSays(status, "SOURCE DOWN")
	h.says(1, status, "Next: hawser link failover prod")
	h.says(1, "link failover prod --yes --max-rpo 1ms", "--max-rpo", "Nothing was changed")
	CreateTopic(t, here, "refunds", 1, 1, nil) // an application is faster than the operator
	h.says(1, "link failover prod", "add --yes")
	h.says(0, failover, "FAILED OVER")
	h.says(1, status, "no standby")
	h.says(0, failover, "live already")

	produce(t, here, append(texts("orders", "here", 0, 4), append(texts("refunds", "here", 0, 2), price("cake", "3"))...)...)
	written := visible(t, h.Kafka, "orders", 0)
	commit(t, here, "billing", "orders", written[6].Offset)
	commit(t, here, "audit", "refunds", 1)
	h.says(1, failback, "does not answer", "Nothing was changed")

	k.Start(t, 1)
	h.says(1, failback, "overwrite them with older ones")
	h.says(0, failback+" --accept-difference", "at the same offsets", "Create   1 topic", "up to 4 unmirrored records", "before the outage: local")
	h.waitSays(status, "PROTECTED. The source is live. This cluster mirrors 3 topics")
	returned := visible(t, k.Bootstrap(), "orders", 0)
	sameText(t, seen(written[:5])+seen(written[5:]), seen(returned[:5])+seen(returned[8:]))
	sameText(t, "[unmirrored-0 unmirrored-1 unmirrored-2]", fmt.Sprint(valuesOf(returned[5:8])))
	sameText(t, seen(visible(t, h.Kafka, "refunds", 0)), seen(visible(t, k.Bootstrap(), "refunds", 0)))
	sameText(t, "map[cake:3 tea:1]", fmt.Sprint(lastValues(visible(t, k.Bootstrap(), "prices", 0))))
	waitCommitted(t, there, "billing", "orders", written[6].Offset)
	waitCommitted(t, there, "audit", "refunds", 1)
	h.says(0, "link report prod", "EMERGENCY")
	h.says(0, failback, "live already")

	// The second time, Kafka answers. Nothing is lost, although the link has not seen the last topic yet.
	CreateTopic(t, there, "late", 1, 1, nil)
	produce(t, there, append(texts("late", "there", 0, 2), texts("orders", "last", 0, 2)...)...)
	h.says(0, failover, "no record is lost", "cannot be fenced", "FAILED OVER")
	for _, topic := range []string{"orders", "late"} {
		sameText(t, seen(visible(t, k.Bootstrap(), topic, 0)), seen(visible(t, h.Kafka, topic, 0)))
	}
	produce(t, here, texts("late", "here", 0, 2)...)
	h.says(0, failback)
	sameText(t, seen(visible(t, h.Kafka, "late", 0)), seen(visible(t, k.Bootstrap(), "late", 0)))
}

// lastValues is what a table made of these records holds.
func lastValues(records []*kgo.Record) map[string]string {
	table := map[string]string{}
	for _, r := range records {
		table[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(table, string(r.Key))
		}
	}
	return table
}

// The link's user can only read. Kafka is fenced, becomes the standby, and gets back what has changed.
func TestProtect_WithCredentialsForTheFence(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"link", "link-secret"}, {"operator", "operator-secret"}, {"shop", "shop-secret"},
		{"fencer", "fencer-secret"}}})
	h, _ := startSecured(t)
	there, here := producerFor(t, k.Bootstrap()), producerFor(t, h.Kafka)
	admin := kadm.NewClient(there)
	for _, topic := range []string{"orders", "drafts"} {
		CreateTopic(t, there, topic, 1, 1, nil)
		produce(t, there, texts(topic, "before", 0, 3)...)
	}
	everything := func(user string, operations ...kadm.ACLOperation) *kadm.ACLBuilder {
		return may(user, "*", operations...).Groups("*").Clusters().TransactionalIDs("*")
	}
	acl(t, admin, "add", everything("link", kadm.OpRead, kadm.OpDescribe, kadm.OpDescribeConfigs))
	acl(t, admin, "add", everything("operator", kadm.OpAll))
	acl(t, admin, "add", may("shop", "orders", kadm.OpWrite))
	acl(t, admin, "add", may("former", "orders", kadm.OpRead))
	file := func(user, password string) string {
		var text strings.Builder
		for key, value := range loginConfigs("PLAIN", user, password) {
			fmt.Fprintf(&text, "%s=%s\n", key, value)
		}
		name := filepath.Join(t.TempDir(), "client.properties")
		fatal(t, os.WriteFile(name, []byte(text.String()), 0o600))
		return name
	}
	create := "link create prod --protect --source-bootstrap-server " + k.Logins() + quickLink + " --config-file " + file("link", "link-secret")
	h.says(1, create+" --admin-config "+file("operator", "wrong"), "do not work", "not created")
	h.says(0, create+" --admin-config "+file("operator", "operator-secret"))
	allowOn(t, there, kadm.NewACLs().Clusters(), "fencer", kadm.OpAlter)
	h.waitSays("link update prod --admin-config "+file("fencer", "fencer-secret"), "lack DESCRIBE_CONFIGS on the cluster")
	h.says(0, "link update prod --config consumer.offset.sync.ms=1000 --admin-config "+file("operator", "operator-secret"))
	if out := h.says(0, "link describe prod -o json") + h.says(0, "export"); strings.Contains(out, "operator-secret") {
		t.Fatal("the stored credentials are shown")
	}
	h.waitSays("acl list", "User:former")

	h.says(0, "link failover prod --yes", "Fence", "FAILED OVER", "The source is fenced")
	sameText(t, "true", fmt.Sprint(strings.Contains(fmt.Sprint(topicACLs(t, there, "orders")), "DENY")))
	produce(t, here, texts("orders", "here", 0, 3)...)
	h.says(0, "topic delete drafts --force")
	h.says(0, "acl delete --principal User:former --topic orders")
	h.says(0, "acl create --allow --principal User:new --operations READ --topic orders")
	scramUser(t, kadm.NewClient(here), "carol", "carol-secret")

	h.says(0, "link failback prod --prepare --yes", "--passwords-set", "PREPARED")
	h.says(0, "link status prod", "PREPARED")
	h.says(0, "link failback prod --cancel")
	h.waitSays("link status prod", "FAILED OVER")
	h.says(0, "link failback prod --prepare --yes", "PREPARED")
	CreateTopic(t, here, "refunds", 1, 1, nil)
	produce(t, here, texts("refunds", "here", 0, 2)...)
	eventually.Within(t, pushPatience, "the standby gets a new topic", func() (bool, string) {
		ends, err := admin.ListEndOffsets(testContext(t), "refunds")
		end, _ := ends.Lookup("refunds", 0)
		return end.Offset == 2, fmt.Sprint(ends, err)
	})

	h.says(1, "link failback prod --yes", "carol", "--delete NAME", "If you choose that, run: hawser link failback prod --passwords-set")
	h.says(0, "link failback prod --yes --passwords-set --delete drafts", "Grant    1 ACL", "Revoke   1 ACL", "Delete   1 topic",
		"no SCRAM credentials for carol")
	sameText(t, seen(visible(t, h.Kafka, "orders", 0)), seen(visible(t, k.Bootstrap(), "orders", 0)))
	eventually.Within(t, time.Minute, "Kafka has the ACLs of the outage, and no fence", func() (bool, string) {
		acls := fmt.Sprint(topicACLs(t, there, "orders"), topicACLs(t, there, "drafts"), topicACLs(t, there, "refunds"))
		return strings.Contains(acls, "User:new") && strings.Contains(acls, "User:shop") && !strings.Contains(acls, "former") && !strings.Contains(acls, "DENY"), acls
	})
	topics, err := admin.ListTopics(testContext(t))
	fatal(t, err)
	sameText(t, "[orders refunds]", fmt.Sprint(topics.Names()))
}

func TestProtect_TheSourceIsBuiltAgain(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	a.says(0, "topic create orders --partitions 1")
	a.says(0, "topic create secret --partitions 1")
	produce(t, producerFor(t, a.Kafka), texts("orders", "before", 0, 3)...)
	b.says(0, "link create prod --source-bootstrap-server "+a.Kafka+quickLink)
	b.says(1, "link status prod", "The link is no standby")
	b.says(0, "link update prod --protect --auto-mirror *,!secret")
	WaitCaughtUp(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1, time.Minute)
	a.Kill()
	b.says(0, "link failover prod --yes", "Miss     1 topic that only the source has: secret")
	creating := producerFor(t, b.Kafka, kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(1))
	if err := creating.ProduceSync(testContext(t), texts("secret", "here", 0, 1)...).FirstErr(); err == nil {
		t.Fatal("a producer has created a topic that only the source has")
	}
	creating.Close()
	produce(t, producerFor(t, b.Kafka), texts("orders", "here", 0, 3)...)

	if os.Getenv("HAWSER_E2E_STORE") != "" {
		t.Skip("the rest needs a source whose data is in its directory")
	}
	fatal(t, os.RemoveAll(a.data()))
	a.Start()
	_, next, _ := strings.Cut(b.says(1, "link failback prod --yes", "--new-cluster-id"), "If you choose that, run: hawser ")
	b.says(0, next+" --yes", "Create   1 topic", "PROTECTED")
	idOn := func(h *Hawser) string {
		topics, err := kadm.NewClient(Client(t, h.Kafka)).ListTopics(testContext(t), "orders")
		fatal(t, err)
		return topics["orders"].ID.String()
	}
	sameText(t, idOn(a), idOn(b)) // a client that starts now must not see the ID change
	sameText(t, seen(visible(t, b.Kafka, "orders", 0)), seen(visible(t, a.Kafka, "orders", 0)))
	produce(t, producerFor(t, a.Kafka), texts("orders", "after", 0, 3)...)
	WaitCaughtUp(t, Client(t, a.Kafka), Client(t, b.Kafka), "orders", 1, time.Minute)
}

func TestProtect_BetweenTwoHawsers(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	onA, onB := producerFor(t, a.Kafka), producerFor(t, b.Kafka)
	a.says(0, "topic create orders --partitions 1")
	produce(t, onA, texts("orders", "before", 0, 3)...)
	a.says(0, "link create prod --remote-bootstrap-server "+b.Kafka+quickLink)
	b.says(0, "link create prod --protect --remote-bootstrap-server "+a.Kafka+quickLink)
	b.waitSays("link status prod", "PROTECTED. The source is live.")
	a.waitSays("link status prod", "PROTECTED. This cluster is live. The other cluster mirrors its 1 topic")
	WaitCaughtUp(t, onA, onB, "orders", 1, time.Minute)

	b.Stop()
	produce(t, onA, texts("orders", "unmirrored", 0, 2)...)
	a.Kill()
	b.Start()
	b.says(0, "link failover prod --yes", "FAILED OVER")
	b.says(0, "topic create refunds --partitions 1")
	produce(t, onB, append(texts("orders", "here", 0, 2), texts("refunds", "here", 0, 2)...)...)
	a.Start()
	b.says(1, "link failback prod --yes", "on the old source")
	a.waitSays("link status prod", "Next: hawser link failback")
	a.says(0, "link failback prod --yes", "Restore  1 topic", "Save     2 records", "Mirror   1 topic")
	produce(t, onA, append(texts("orders", "after", 0, 1), texts("refunds", "after", 0, 1)...)...)
	sameText(t, "[before-0 before-1 before-2 here-0 here-1 after-0]", fmt.Sprint(valuesOf(visible(t, a.Kafka, "orders", 0))))
	b.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors 2 topics")

	// With both clusters up, a failover swaps them, in either direction.
	b.says(0, "link failover prod --yes", "Reverse  2 topics")
	produce(t, onB, texts("refunds", "swapped", 0, 1)...)
	a.says(0, "link failover prod --yes", "Reverse  2 topics")
	sameText(t, "[here-0 here-1 after-0 swapped-0]", fmt.Sprint(valuesOf(visible(t, a.Kafka, "refunds", 0))))
	b.waitSays("link status prod", "PROTECTED. The source is live.")
}

// The source's fetch session still has an empty partition that returns at once, and does not report it again by itself.
func TestProtect_AnEmptyTopicIsCurrentAfterAQuickReturn(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	a.says(0, "topic create orders --partitions 2")
	b.says(0, "link create prod --config promote.quiet.ms=0 --source-bootstrap-server "+a.Kafka)
	b.says(0, "mirror create orders --link prod --wait")
	b.says(0, "link failover prod --yes")
	b.says(0, "link failback prod --yes")
	c, err := rest.New(b.HTTP, rest.Options{})
	fatal(t, err)
	returned := time.Now()
	eventually.Within(t, 30*time.Second, "the topic has caught up since the failback", func() (bool, any) {
		least := time.Since(returned)
		s, err := c.LinkStatus(testContext(t), "prod", false)
		return err == nil && s.RPOMs != nil && *s.RPOMs < least.Milliseconds(), []any{s, err}
	})
}
