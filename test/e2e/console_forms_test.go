//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

// TestConsole_FindsRecords searches a topic by offset, by time and by key.
func TestConsole_FindsRecords(t *testing.T) {
	t.Parallel()
	h := StartHawser(t)
	client := Client(t, h.Kafka)
	CreateTopic(t, client, "orders", 1, 1, nil)
	first := time.Now().Add(-10 * time.Hour)
	for n := range 6 {
		produce(t, client, &kgo.Record{Topic: "orders", Key: fmt.Append(nil, "key-", n%3), Value: fmt.Append(nil, "order-", n), Timestamp: first.Add(time.Duration(n) * time.Hour)})
	}
	person := atPage(t, h.HTTP+"/#topics/orders")
	finds := func(count string, orders ...string) {
		t.Helper()
		person.clicks("Show records")
		person.sees(count)
		for _, order := range orders {
			person.sees(order)
		}
	}
	person.sees("Show records")
	person.chooses("Start at", "offset")
	person.fills("First offset", "3")
	finds("3 records", "order-3", "order-5")

	person.chooses("Start at", "time")
	person.chooses("First time (UTC)", first.Add(90*time.Minute).UTC().Format("2006-01-02T15:04:05"))
	finds("4 records", "order-2", "order-5")

	person.chooses("Start at", "earliest")
	person.fills("Key", "key-1")
	finds("2 records", "order-1", "order-4")
}

// TestConsole_MirrorsWhatThePreviewShows turns on the automatic creation of mirror topics with prefixes.
func TestConsole_MirrorsWhatThePreviewShows(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	for _, topic := range []string{"orders", "orders-test", "payments"} {
		CreateTopic(t, byHand(t, src.Kafka), topic, 1, 1, nil)
	}
	person := atPage(t, h.HTTP+"/#new")
	person.clicks("Share topics*")
	person.clicks("Next: connection")
	person.fills("Source brokers", src.Kafka)
	person.clicks("Next: topics")
	person.clicks("Topics by prefix*")
	person.fills("Topics that start with", "ord")
	person.fills("Except those that start with", "orders-")
	person.sees("Selects 1 of 3 current topics: orders")
	person.clicks("Next: summary")
	person.clicks("Create link")
	person.sees("Link prod\n")
	h.WaitStatus("prod", "orders", "ACTIVE", time.Minute)
	if out, _ := h.CLI("mirror", "list"); strings.Contains(out, "orders-test") || strings.Contains(out, "payments") {
		t.Errorf("the link mirrors more than the preview showed:\n%s", out)
	}
}

// TestConsole_AddsAndDeletesAnACL must delete only the ACL in the row of the button.
func TestConsole_AddsAndDeletesAnACL(t *testing.T) {
	t.Parallel()
	h := StartHawser(t, "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	person := atPage(t, h.HTTP+"/#permissions")
	for _, topic := range []string{"orders", "payments"} {
		person.fills("Principal", "User:alice")
		person.fills("Resource name", topic)
		person.clicks("Add ACL")
		person.sees("Added: allow User:alice to read on topic " + topic)
	}
	person.clicks("Delete: allow User:alice to read on topic orders")
	person.clicks("Delete")
	person.sees("Deleted: allow")
	if out, _ := h.CLI("acl", "list"); strings.Contains(out, "orders") || !strings.Contains(out, "payments") {
		t.Errorf("the ACLs are\n%s", out)
	}
}

func TestConsole_FailsBackToKafka(t *testing.T) {
	t.Parallel()
	w, topic := newPair(t), again("console-failback")
	CreateTopic(t, w.source, topic, 1, 1, nil)
	w.failOver(topic, 1, "")
	produce(t, w.mirror, texts(topic, "during", 0, 5)...)
	person := atPage(t, w.h.HTTP+"/#link/east")
	person.clicks("Check the link")
	person.sees("Check of link east", "ready for a failover.")
	person.inspects("check")
	person.clicks("Select " + topic)
	for _, last := range []string{"Confirm: prepare 1 topic", "Confirm: fail back 1 topic"} {
		person.clicks("Fail back")
		person.clicks("Do not lock the source topics*")
		if last == "Confirm: prepare 1 topic" {
			person.sees("Append the records of about 5 offsets")
			person.clicks("Do not lock the source topics*")
			person.sees("cannot be locked")
			person.clicks("Do not lock the source topics*")
		}
		person.sees(last)
		produce(t, w.mirror, texts(topic, last, 0, 2)...) // the plan has not counted these, and the source must get them too
		person.clicks(last)
		person.sees(map[string]string{"Confirm: prepare 1 topic": "writable, copying back", "Confirm: fail back 1 topic": "ACTIVE mirroring"}[last])
	}
	SameAll(t, w.source, w.mirror, topic, 1)
}

// TestConsole_FailsOverToAnEarlierTime removes bad records.
func TestConsole_FailsOverToAnEarlierTime(t *testing.T) {
	t.Parallel()
	topic := again("console-earlier")
	w := newPairTo(t, SharedKafka(t), windowConfigs(topic))
	CreateTopic(t, w.source, topic, 1, 1, nil)
	produce(t, w.source, allKeys(topic, "good", 5)...)
	w.h.CreateMirror("east", topic)
	w.level(topic, 1)
	w.h.checkpointed("east")
	asOf := time.Now().Truncate(time.Second).Add(time.Second) // the field has whole seconds
	backoff.Sleep(testContext(t), time.Until(asOf))
	produce(t, w.source, allKeys(topic, "bad", 3)...)
	w.level(topic, 1)
	person := atPage(t, w.h.HTTP+"/#link/east")
	person.clicks("Select " + topic)
	person.clicks("Fail over")
	person.sees("Confirm: fail over")
	person.clicks("More options")
	person.chooses("Return to a time (UTC)", asOf.UTC().Format("2006-01-02T15:04:05"))
	person.seesNot("Confirm: fail over") // that was the plan of other options
	person.clicks("Check again")
	person.sees("The records of 3 offsets go to a quarantine topic.")
	person.clicks("Confirm: fail over")
	w.h.WaitStatus("east", topic, "STOPPED", time.Minute)
	if got := visible(t, w.h.Kafka, topic, 0); len(got) != 5 {
		t.Errorf("the topic has %q", valuesOf(got))
	}
}
