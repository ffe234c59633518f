//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/eventually"
)

// copiesInput runs an exactly-once application until it has copied a value from topic "in" to topic "out".
func copiesInput(t *testing.T, bootstrap, last string) {
	t.Helper()
	app, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(bootstrap), kgo.TransactionalID("app"), kgo.ConsumerGroup("app"), kgo.ConsumeTopics("in"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	fatal(t, err)
	defer app.Close()
	for ctx, done := testContext(t), false; !done; {
		records := app.PollRecords(ctx, 20).Records()
		fatal(t, cmp.Or(ctx.Err(), app.Begin()))
		for _, r := range records {
			app.Produce(ctx, &kgo.Record{Topic: "out", Value: r.Value}, nil)
		}
		committed, err := app.End(ctx, kgo.TryCommit)
		fatal(t, err)
		done = committed && slices.Contains(valuesOf(records), last)
	}
}

func TestProtect_HawserIsDestroyedWhilePrepared(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"operator", "operator-secret"}, {"shop", "shop-secret"}}})
	h, _ := startSecured(t)
	there, here := producerFor(t, k.Bootstrap()), producerFor(t, h.Kafka)
	admin := kadm.NewClient(there)
	CreateTopic(t, there, "in", 1, 1, map[string]string{"retention.ms": "86400000", "compression.type": "gzip"})
	CreateTopic(t, there, "out", 1, 1, nil)
	CreateTopic(t, there, "events", 1, 1, nil)
	CreateTopic(t, there, "prices", 1, 1, map[string]string{"cleanup.policy": "compact"})
	acl(t, admin, "add", may("operator", "*", kadm.OpAll).Groups("*").Clusters().TransactionalIDs("*"))
	acl(t, admin, "add", may("shop", "in", kadm.OpWrite))
	price := func(value string) *kgo.Record {
		return &kgo.Record{Topic: "prices", Key: []byte("tea"), Value: []byte(value)}
	}
	produce(t, there, append(texts("in", "before", 0, 10), price("1"))...)
	var text strings.Builder
	for key, value := range loginConfigs("PLAIN", "operator", "operator-secret") {
		fmt.Fprintf(&text, "%s=%s\n", key, value)
	}
	login := filepath.Join(t.TempDir(), "admin.properties")
	fatal(t, os.WriteFile(login, []byte(text.String()), 0o600))
	create := "link create prod --protect --source-bootstrap-server " + k.Logins() + quickLink + " --config-file " + login
	release := "link release prod --source-bootstrap-server " + k.Logins() + " --admin-config " + login
	configsOf := func() string {
		found, err := admin.DescribeTopicConfigs(testContext(t), "in")
		fatal(t, err)
		values := map[string]string{}
		for _, c := range found[0].Configs {
			values[c.Key] = c.MaybeValue()
		}
		return values["retention.ms"] + " " + values["compression.type"]
	}
	h.says(0, create)
	h.says(0, release+" --dry-run", "a mark of the release")
	h.waitSays("acl list", "User:shop")
	for _, topic := range []string{"in", "out", "events", "prices"} {
		WaitCaughtUp(t, there, here, topic, 1, time.Minute)
	}
	h.says(0, "link failover prod --accept-loss --yes")
	produce(t, there, append(texts("events", "unmirrored", 0, 1), price("unmirrored"))...)
	produce(t, here, texts("in", "outage", 0, 50)...)
	copiesInput(t, h.Kafka, "outage-49")
	produce(t, here, texts("events", "copied", 0, 5)...)
	h.says(0, "acl create --allow --principal User:new --operations READ --topic in")
	h.says(0, "link failback prod --prepare --yes --accept-difference", "PREPARED", "Its RPO is")
	sameText(t, "86400000 producer", configsOf())

	// Kafka gets more input, but an open transaction keeps its output back.
	slow := producerFor(t, h.Kafka, kgo.TransactionalID("slow"), kgo.TransactionTimeout(10*time.Minute))
	fatal(t, slow.BeginTransaction())
	produce(t, slow, append(texts("out", "open", 0, 1), texts("events", "open", 0, 1)...)...)
	produce(t, here, texts("events", "missed", 0, 2)...)
	produce(t, here, texts("in", "prepared", 0, 50)...)
	copiesInput(t, h.Kafka, "prepared-49")
	eventually.Within(t, pushPatience, "Kafka has the input", func() (bool, int) {
		n := len(visible(t, k.Bootstrap(), "in", 0))
		return n == 110, n
	})
	h.Kill()

	next, _ := startSecured(t)
	next.says(0, create)
	next.waitSays("link status prod", "another hawser cluster has locked")
	next.Stop()
	h.says(1, release, "Confirm the plan with --yes")
	h.says(0, release+" --dry-run", "all records up to", "Grant    ALLOW User:new", "Delete   DENY User:shop WRITE",
		"Set      compression.type=gzip on in", "Nothing was changed")
	h.says(0, release+" --yes", "The source is live")
	h.says(0, release+" --yes", "The release is marked")
	shop := producerFor(t, k.Logins(), kgo.SASL(plain.Auth{User: "shop", Pass: "shop-secret"}.AsMechanism()))
	produce(t, shop, texts("in", "after", 0, 5)...)
	copiesInput(t, k.Bootstrap(), "after-4")
	sameText(t, fmt.Sprint(valuesOf(visible(t, k.Bootstrap(), "in", 0))), fmt.Sprint(valuesOf(visible(t, k.Bootstrap(), "out", 0))))
	sameText(t, "map[tea:1]", fmt.Sprint(lastValues(visible(t, k.Bootstrap(), "prices", 0))))
	state := func() string {
		offsets, err := admin.FetchOffsets(testContext(t), "app")
		fatal(t, err)
		acls := fmt.Sprint(topicACLs(t, there, "in"))
		return fmt.Sprintln(configsOf(), strings.Contains(acls, "DENY"), strings.Contains(acls, "User:new"), offsets["in"][0].At)
	}
	const released = "86400000 gzip false true 1115\n"
	sameText(t, released, state())

	h.Start()
	h.waitSays("link status prod", "The source was released, and is live")
	h.says(1, "link failback prod --yes", "has made the source live")
	h.says(1, "link failover prod --yes", "--accept-loss")
	h.waitSays("link status prod", "Next: hawser mirror failback")
	h.says(0, "mirror failback --pattern .* --link=prod --discard-writes --accept-difference --wait")
	h.waitSays("link status prod", "mirrors 4 topics") // it is not protected once a check has seen that Kafka's users have no password here
	produce(t, shop, texts("in", "last", 0, 1)...)
	WaitCaughtUp(t, there, here, "in", 1, time.Minute)
	sameText(t, released, state())

	// A replay adds what Kafka has missed or its groups have passed, but neither the copied records nor the output that was computed again.
	h.waitSays("link repair prod --dry-run", "[DRY RUN]") // the link ends its switch a moment after the last topic
	h.says(0, "mirror replay --link prod")
	h.says(0, "link repair prod --yes --deliver-all events")
	h.says(0, "mirror replay --link prod", "Replayed 0 records")
	sameText(t, "[copied-0 copied-1 copied-2 copied-3 copied-4 missed-0 missed-1 unmirrored-0 unmirrored-0]",
		fmt.Sprint(slices.Sorted(slices.Values(valuesOf(visible(t, k.Bootstrap(), "events", 0))))))
}
