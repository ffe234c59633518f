//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
)

// loginFile writes the configs of a SCRAM user of the guarded Kafka.
func loginFile(t *testing.T, user string) string {
	var text strings.Builder
	for name, value := range loginConfigs("SCRAM-SHA-256", user, user+"-secret") {
		fmt.Fprintf(&text, "%s=%s\n", name, value)
	}
	return saved(t, t.TempDir(), "login.properties", text.String())
}

// mayWrite reports whether a SCRAM user of the guarded Kafka can write a record.
func mayWrite(t *testing.T, user, topic string) bool {
	t.Helper()
	client := Client(t, GuardedKafka(t).Logins(), kgo.DisableIdempotentWrite(), kgo.SASL(scram.Auth{User: user, Pass: user + "-secret"}.AsSha256Mechanism()))
	defer client.Close()
	err := client.ProduceSync(testContext(t), texts(topic, user, 0, 1)...).FirstErr()
	if err != kerr.TopicAuthorizationFailed {
		fatal(t, err)
	}
	return err == nil
}

// fenceUsers creates the users TOPIC-link, who reads, TOPIC-app, who writes, and TOPIC-admin, who may do all that a failback needs.
func fenceUsers(t *testing.T, source *kgo.Client, topic string) {
	t.Helper()
	for user, operations := range map[string][]kadm.ACLOperation{"-link": {kadm.OpRead, kadm.OpDescribeConfigs}, "-app": {kadm.OpWrite}, "-admin": {kadm.OpAll}} {
		scramUser(t, kadm.NewClient(source), topic+user, topic+user+"-secret")
		allowOn(t, source, kadm.NewACLs().Topics(topic), topic+user, operations...)
	}
	allowOn(t, source, kadm.NewACLs().Clusters(), topic+"-link", kadm.OpDescribe)
	allowOn(t, source, kadm.NewACLs().Clusters(), topic+"-admin", kadm.OpAlter)
}

// The source is fenced while it is down, and hawser restarts before it is back. A failback takes the fence over, gives it back, and lifts it.
func TestFence_FromTheOutageToTheFailback(t *testing.T) {
	t.Parallel()
	const topic = "fenced"
	k := GuardedKafka(t)
	source, proxy := Client(t, k.Bootstrap()), NewProxy(t, k.Logins())
	CreateTopic(t, source, topic, 1, 1, nil)
	fenceUsers(t, source, topic)
	before, admin := fmt.Sprint(topicACLs(t, source, topic)), " --admin-config "+loginFile(t, "fenced-admin")
	h, _ := startSecured(t)
	configs := loginConfigs("SCRAM-SHA-256", "fenced-link", "fenced-link-secret")
	configs["bootstrap.address.map"], configs["acl.sync.enable"], configs["acl.sync.ms"] = k.Logins()+"="+proxy.Addr(), "true", "100"
	configs["acl.filters"] = `{"aclFilters":[{"resourceFilter":{"resourceType":"topic","name":"fenced","patternType":"literal"},"accessFilter":{"operation":"any","permissionType":"any"}}]}`
	eventually.Within(t, time.Minute, "the source knows its users", func() (bool, string) {
		out, code := h.CLI("link", "create", "east", "--dry-run", "--source-bootstrap-server", k.Logins(), "--config", loginFile(t, "fenced-admin"))
		return code == 0, out
	})
	h.CreateLink("east", k.Logins(), configs)
	produce(t, source, texts(topic, "before", 0, 3)...)
	h.says(0, "mirror create fenced --link east --wait")
	h.says(1, "link fence east", "has no topic that was failed over")
	h.says(0, "mirror failover --wait fenced")
	h.says(1, "link fence east", "needs ALTER and DESCRIBE")
	h.says(1, "link fence east other"+admin, "has no topic 'other'")
	h.says(0, "link fence east --dry-run"+admin, "User:*", "Super users of the source cannot be fenced")
	h.says(0, "link fences east", "None found")

	proxy.Refuse()
	h.says(0, "link fence east"+admin, "PENDING", "it is unknown who may write")
	h.Kill()
	h.Start()
	h.says(1, "link delete east --force", "it has fences")
	proxy.Allow()
	fenced := func() {
		t.Helper()
		eventually.Within(t, pushPatience, "the source is fenced", func() (bool, string) {
			out, _ := h.CLI("link", "fences", "east")
			return strings.Contains(out, "FENCED"), out
		})
		if mayWrite(t, "fenced-app", topic) || mayWrite(t, "fenced-admin", topic) {
			t.Fatal("a producer has written through the fence")
		}
	}
	fenced()
	if n, _ := h.Metric("hawser_link_fences", `state="FENCED"`); n != 1 {
		t.Errorf("the metric shows %v fences", n)
	}
	here := Client(t, h.Kafka)
	allowOn(t, source, kadm.NewACLs().Topics(topic), "fenced-link", kadm.OpDescribe)
	eventually.Within(t, time.Minute, "only the later ACL is synced", func() (bool, []string) {
		list := topicACLs(t, here, topic)
		return len(list) == 5 && !slices.ContainsFunc(list, func(a string) bool { return strings.Contains(a, "DENY") }), list
	})
	acl(t, kadm.NewClient(source), "remove", may("fenced-link", topic, kadm.OpDescribe))
	h.says(0, "link unfence east --wait", "lifted")
	eventually.Within(t, time.Minute, "the ACLs are as before", func() (bool, []string) {
		return fmt.Sprint(topicACLs(t, source, topic)) == before, topicACLs(t, source, topic)
	})
	h.says(0, "link fence east fenced --wait"+admin, "FENCED")

	produce(t, here, texts(topic, "during", 0, 3)...)
	h.says(0, "mirror failback fenced --prepare --wait"+admin, "Take over the fence")
	h.says(1, "link unfence east", "is in a failback")
	if mayWrite(t, "fenced-app", topic) {
		t.Fatal("a producer has written during the failback")
	}
	h.says(0, "mirror failback fenced --cancel --wait")
	fenced()
	h.says(0, "mirror failback fenced --wait"+admin)
	h.says(0, "link fences east", "None found")
	sameText(t, before, fmt.Sprint(topicACLs(t, source, topic)))
	if !mayWrite(t, "fenced-app", topic) {
		t.Error("the source is still fenced")
	}
	WaitCaughtUp(t, source, here, topic, 1, time.Minute)
	sameText(t, "[before-0 before-1 before-2 during-0 during-1 during-2 fenced-app-0]", fmt.Sprint(valuesOf(visible(t, h.Kafka, topic, 0))))
}
