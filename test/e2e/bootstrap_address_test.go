//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
)

// leadsTo waits until a new client of an address reaches a cluster.
func leadsTo(t *testing.T, address, cluster string, options ...kgo.Opt) {
	t.Helper()
	eventually.Within(t, time.Minute, address+" leads to "+cluster, func() (bool, any) {
		client := Client(t, address, options...)
		defer client.Close()
		ctx, cancel := context.WithTimeout(testContext(t), 10*time.Second)
		defer cancel()
		rs, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
		return err == nil && *rs.ClusterID == cluster, fmt.Sprint(rs, err)
	})
}

// Clients use another listener than the link, with TLS and SASL. The address follows the topics, a command, and a restart.
func TestBootstrapAddress_FollowsTheTopics(t *testing.T) {
	t.Parallel()
	files := newPEMFiles(t)
	files.server("broker")
	start := func() (h *Hawser, secured string) {
		secured = ports.Address(t)
		return StartHawser(t, "--set", fmt.Sprintf("listeners=PLAINTEXT://%s,SASL_SSL://%s", ports.Address(t), secured),
			"--set", "hawser.http.authentication=none", "--set", "ssl.keystore.location="+files.path("broker.both"), "--set", "listener.name.sasl_ssl.plain.sasl.jaas.config="+
				`org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="secret";`), secured
	}
	a, secured := start()
	b, _ := start()
	authority, err := os.ReadFile(files.path("ca.pem"))
	fatal(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	login := []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.SASL(plain.Auth{User: "bob", Pass: "secret"}.AsMechanism())}
	address := ports.Address(t)
	b.CreateLink("dr", a.Kafka, map[string]string{"client.bootstrap.listener": address, "client.bootstrap.servers": ports.Address(t) + "," + secured,
		"client.bootstrap.local.listener": "sasl_ssl"})
	for _, topic := range []string{"one", "two"} {
		CreateTopic(t, Client(t, a.Kafka), topic, 1, 1, nil)
		b.CreateMirror("dr", topic)
	}
	leadsTo(t, address, a.Cluster, login...)
	b.says(0, "mirror failover --wait one", "other 1 mirror topics")
	leadsTo(t, address, a.Cluster, login...)
	b.says(0, "link switch dr --to here", `1 topics are read-only on this cluster, such as "two"`)
	leadsTo(t, address, b.Cluster, login...)
	b.says(0, "link switch dr --to source", "accept writes on this cluster")
	if out, _ := b.CLI("link", "check", "dr"); !strings.Contains(out, "CLIENTS_PINNED") { // it is not ready until topic two was fetched
		t.Errorf("the check does not warn:\n%s", out)
	}
	leadsTo(t, address, a.Cluster, login...)
	b.says(0, "link switch dr --to auto")
	b.says(0, "mirror failover --wait two")
	leadsTo(t, address, b.Cluster, login...)
	produce(t, Client(t, address, login...), texts("one", "after", 0, 3)...)

	b.says(0, "mirror failback --no-lock --wait one")
	b.Kill()
	b.Start()
	leadsTo(t, address, b.Cluster, login...) // half of the topics have returned
	b.says(0, "link describe dr", "HERE")
	eventually.Within(t, time.Minute, "the failback begins", func() (bool, string) {
		out, code := b.CLI("mirror", "failback", "--no-lock", "--wait", "two")
		return code == 0, out
	})
	leadsTo(t, address, a.Cluster, login...)
	if got := values(t, a.Kafka, "one", kgo.ReadCommitted(), 3); got[2] != "after-2" {
		t.Errorf("the source has %v", got)
	}
	b.says(0, "link delete dr --with-live-mirrors --dry-run", "bootstrap address "+address+" closes")
}

func TestBootstrapAddress_WrongConfigs(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	fatal(t, err)
	defer taken.Close()
	base := map[string]string{"bootstrap.servers": a.Kafka}
	b.mustCreateLink("first", "", withConfigs(base, "client.redirect.listeners", "PLAINTEXT"))
	for words, pairs := range map[string][]string{
		"free on every broker":     {"client.bootstrap.listener", taken.Addr().String()},
		"fixed port":               {"client.bootstrap.listener", "127.0.0.1:0"},
		"would lead to itself":     {"client.bootstrap.listener", a.Kafka},
		"link without a prefix":    {"client.bootstrap.listener", ports.Address(t), "link.prefix", "a."},
		"has no listener OTHER":    {"client.redirect.listeners", "other"},
		"'first' already redirect": {"client.redirect.listeners", "plaintext"},
		"has no mirror topics":     {"produce.forward.enable", "true", "link.mode", "PUSH"},
	} {
		b.linkIsRejected("second", "", withConfigs(base, pairs...), 400, words)
	}
	b.mustCreateLink("second", "", base)
	b.says(1, "link switch second --to here", "does not move clients")
}

// After a reversal of some topics, neither cluster sends its clients to the other in a circle, and producers of those topics wait.
func TestRedirection_WaitsForAllTopics(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	configs := map[string]string{"link.mode": "BIDIRECTIONAL", "client.redirect.listeners": "PLAINTEXT"}
	a.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", b.Kafka))
	b.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", a.Kafka))
	producer := Client(t, a.Kafka)
	for _, topic := range []string{"one", "two"} {
		CreateTopic(t, producer, topic, 1, 1, nil)
		produce(t, producer, texts(topic, "before", 0, 1)...)
		b.CreateMirror("dr", topic)
	}
	a.sendsClients("dr", "HERE")
	leadsTo(t, b.Kafka, a.Cluster)
	leadsTo(t, b.Kafka, b.Cluster, kgo.ClientID("hawser-cli"))
	b.Command("dr", "reverse-and-start-mirror", "one")
	b.WaitStatus("dr", "one", "STOPPED", time.Minute)
	a.WaitStatus("dr", "one", "ACTIVE", time.Minute)
	impatient := Client(t, a.Kafka, kgo.RecordRetries(1), kgo.DisableIdempotentWrite())
	if err := impatient.ProduceSync(testContext(t), &kgo.Record{Topic: "one"}).FirstErr(); !errors.Is(err, kerr.NotEnoughReplicas) && !errors.Is(err, kgo.ErrRecordRetries) {
		t.Errorf("a producer of the reversed topic got %v", err)
	}
	produce(t, producer, texts("two", "between", 0, 1)...)
	leadsTo(t, a.Kafka, a.Cluster)
	leadsTo(t, b.Kafka, a.Cluster)
	b.Command("dr", "reverse-and-start-mirror", "two")
	produce(t, producer, texts("one", "after", 0, 1)...)
	leadsTo(t, a.Kafka, b.Cluster)
	if got := values(t, b.Kafka, "one", kgo.ReadCommitted(), 2); got[1] != "after-0" {
		t.Errorf("the new source has %v", got)
	}
}

// Clients see the ID of the first source along a chain of mirrors. Older mirror topics get it on request.
func TestMirrorTopicsShowTheIDOfTheirSource(t *testing.T) {
	t.Parallel()
	k, b, c := SharedKafka(t), StartHawser(t), StartHawser(t)
	const topic = "shown-id"
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, topic, 1, 1, nil)
	produce(t, source, texts(topic, "record", 0, 1)...)
	idOn := func(bootstrap, name string) kadm.TopicID {
		client := Client(t, bootstrap)
		defer client.Close()
		return topicIDs(t, client)[name]
	}
	want := idOn(k.Bootstrap(), topic)
	b.CreateLink("east", k.Bootstrap(), nil)
	b.CreateLink("prefixed", k.Bootstrap(), map[string]string{"link.prefix": "p."})
	b.CreateMirror("east", topic)
	b.Must("POST", b.path("/links/prefixed/mirrors"), map[string]any{"source_topic_name": topic, "mirror_topic_name": "p." + topic})
	c.CreateLink("east", b.Kafka, map[string]string{"mirror.source.topic.ids": "none"})
	c.CreateMirror("east", topic)
	if idOn(b.Kafka, topic) != want || idOn(b.Kafka, "p."+topic) == want || idOn(c.Kafka, topic) == want {
		t.Errorf("the IDs are %v, %v with a prefix, and %v with none. The source has %v", idOn(b.Kafka, topic), idOn(b.Kafka, "p."+topic),
			idOn(c.Kafka, topic), want)
	}
	c.alter("east", map[string]string{"mirror.source.topic.ids": "new"})
	c.says(1, "link check east", "OWN_TOPIC_IDS")
	c.alter("east", map[string]string{"mirror.source.topic.ids": "all"})
	eventually.Within(t, time.Minute, "the older mirror topic shows the ID", func() (bool, any) { return idOn(c.Kafka, topic) == want, nil })
	c.Stop()
	c.Start()
	if got := values(t, c.Kafka, topic, kgo.ReadCommitted(), 1); idOn(c.Kafka, topic) != want {
		t.Errorf("after a restart, the topic has the ID %v and the records %v", idOn(c.Kafka, topic), got)
	}

	// A link still notices that its source was created again, although clients see the same ID.
	deleted, err := (&kmsg.DeleteTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: want}}}).
		RequestWith(testContext(t), Client(t, b.Kafka))
	fatal(t, err)
	fatal(t, kerr.ErrorForCode(deleted.Topics[0].ErrorCode))
	b.CreateMirror("east", topic)
	eventually.Within(t, time.Minute, "the second mirror topic fails", func() (bool, any) {
		m := c.Mirror("east", topic)
		return m.Error == "SOURCE_TOPIC_ID_CHANGED", m.Raw
	})
}

func TestBootstrapAddress_NeedsAListenerLikeThatOfTheSource(t *testing.T) {
	t.Parallel()
	_, secured := startSecured(t)
	StartHawser(t).linkIsRejected("dr", "", withConfigs(loginConfigs("PLAIN", "bob", "bob-secret"), "bootstrap.servers", secured,
		"client.bootstrap.listener", ports.Address(t)), 400, "no listener with the source's protocol SASL_PLAINTEXT")
}
