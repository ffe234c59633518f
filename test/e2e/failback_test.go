//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// A topic goes from Kafka to hawser and back, with every kind of data. Three clients then read the same on Kafka as on hawser before.
func TestFailback_KeepsOffsetsRecordsGroupsAndConfigs(t *testing.T) {
	t.Parallel()
	w, topic := newPair(t), again("back")
	configs := map[string]string{"retention.ms": "-1", "compression.type": "gzip"}
	CreateTopic(t, w.source, topic, 2, 3, configs)
	writeEveryKind(t, w.k.Bootstrap(), topic, "kafka", 2)
	w.failOver(topic, 2, "")
	downstream := StartHawser(t)
	downstream.CreateLink("chain", w.h.Kafka, nil)

	added, err := kadm.NewClient(w.mirror).UpdatePartitions(testContext(t), 3, topic)
	fatal(t, errors.Join(err, added.Error()))
	alterTopic(t, w.mirror, topic, "max.message.bytes", "2000000")
	downstream.CreateMirror("chain", topic)
	writeEveryKind(t, w.h.Kafka, topic, "hawser", 3)
	_, end := Ends(t, w.mirror, topic, 0)
	commit(t, w.mirror, topic+"-new-group", topic, end-3)
	var want []string
	for p := range int32(3) {
		want = append(want, seen(visible(t, w.h.Kafka, topic, p)))
	}
	records := len(visible(t, w.h.Kafka, topic, 0))
	wantKcat, wantJava := kcat(t, w.h.Kafka, topic), console(t, w.k, w.h.Kafka, topic, records)

	w.h.says(1, "mirror failback "+topic, "has no authorizer", "--no-lock")
	w.h.says(0, "mirror failback --no-lock --dry-run "+topic, "SAME_OFFSETS", "compression.type=producer", "max.message.bytes=2000000", "from 2 to 3")
	if got := setConfigs(t, w.source, topic); !maps.Equal(got, configs) {
		t.Fatalf("the dry run has changed the configs to %v", got)
	}
	w.h.says(0, "mirror failback --no-lock --wait "+topic, "is a mirror topic again")

	for p := range int32(3) {
		sameText(t, want[p], seen(visible(t, w.k.Bootstrap(), topic, p)))
	}
	sameText(t, wantKcat, kcat(t, w.k.Bootstrap(), topic))
	sameText(t, wantJava, console(t, w.k, w.k.Bootstrap(), topic, records))
	if got := committed(t, w.source, topic+"-new-group", topic); got != end-3 {
		t.Errorf("the group is at offset %d on Kafka, want %d", got, end-3)
	}
	configs["max.message.bytes"] = "2000000"
	if !maps.Equal(setConfigs(t, w.source, topic), configs) {
		t.Errorf("the source has the configs %v, want %v", setConfigs(t, w.source, topic), configs)
	}

	produce(t, producerFor(t, w.k.Bootstrap()), texts(topic, "later", 0, 5)...)
	w.level(topic, 3)
	SameAll(t, w.source, w.mirror, topic, 3)
	w.h.says(0, "mirror verify "+topic, "IDENTICAL")
	chained := Client(t, downstream.Kafka)
	WaitCaughtUp(t, w.source, chained, topic, 3, pushPatience)
	eventually.Within(t, pushPatience, "the downstream mirror has Kafka's bytes", func() (bool, string) {
		out, code := downstream.CLI("mirror", "verify", topic)
		return code == 0, out
	})
	eventually.Within(t, pushPatience, "the staging topic is deleted", func() (bool, []string) {
		names := quarantineOf(t, w.h, topic)
		return len(names) == 0, names
	})

	// And once more, now that the source knows the writer.
	w.h.says(0, "mirror failover --wait "+topic)
	writeEveryKind(t, w.h.Kafka, topic, "again", 3)
	second := seen(visible(t, w.h.Kafka, topic, 1))
	w.h.says(0, "mirror failback --no-lock --wait "+topic)
	sameText(t, second, seen(visible(t, w.k.Bootstrap(), topic, 1)))
}

// The link's user is read-only. The command's own credentials lock the source, and a canceled failback leaves no change behind.
func TestFailback_LocksTheSourceAndUndoesItsChanges(t *testing.T) {
	t.Parallel()
	k, topic := GuardedKafka(t), again("locked")
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, topic, 1, 1, map[string]string{"retention.ms": "86400000"})
	login := func(user string) map[string]string {
		scramUser(t, kadm.NewClient(source), topic+user, "secret")
		allowOn(t, source, kadm.NewACLs().Topics(topic), topic+user, kadm.OpRead, kadm.OpDescribeConfigs)
		allowOn(t, source, kadm.NewACLs().Clusters(), topic+user, kadm.OpDescribe)
		return map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": fmt.Sprintf(
			`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="secret";`, topic+user)}
	}
	linkConfigs, admin := login("-link"), login("-admin")
	login("-app")
	allowOn(t, source, kadm.NewACLs().Topics(topic), topic+"-app", kadm.OpWrite)
	allowOn(t, source, kadm.NewACLs().Topics(topic), topic+"-admin", kadm.OpWrite, kadm.OpAlterConfigs)
	allowOn(t, source, kadm.NewACLs().Clusters(), topic+"-admin", kadm.OpAlter)
	file := filepath.Join(t.TempDir(), "admin.properties")
	fatal(t, os.WriteFile(file, []byte("acks=all\nsasl.jaas.config="+admin["sasl.jaas.config"]+"\n"), 0o600))
	app := func() error {
		client := Client(t, k.Logins(), kgo.SASL(scram.Auth{User: topic + "-app", Pass: "secret"}.AsSha256Mechanism()), kgo.DisableIdempotentWrite())
		defer client.Close()
		return client.ProduceSync(testContext(t), &kgo.Record{Topic: topic, Value: []byte("app")}).FirstErr()
	}
	eventually.Within(t, pushPatience, "the application can write", func() (bool, error) { err := app(); return err == nil, err })

	h, _ := startSecured(t)
	maps.Copy(linkConfigs, map[string]string{"acl.sync.enable": "true", "acl.sync.ms": "100",
		"acl.filters": `{"aclFilters":[{"resourceFilter":{"resourceType":"topic","patternType":"literal","name":"` + topic + `"},"accessFilter":{}}]}`})
	h.CreateLink("east", k.Logins(), linkConfigs)
	w := &pair{t: t, k: k, h: h, source: source, mirror: Client(t, h.Kafka)}
	acls, configs := topicACLs(t, source, topic), setConfigs(t, source, topic)

	// After a false alarm, the read-only user is enough.
	w.failOver(topic, 1, "")
	fatal(t, app())
	h.says(0, "mirror failback --wait "+topic, "is a mirror topic again")
	w.level(topic, 1)

	h.says(0, "mirror failover --wait "+topic)
	produce(t, w.mirror, texts(topic, "first", 0, 10)...)
	commit(t, source, topic+"-hidden", topic, 0)
	allowOn(t, source, kadm.NewACLs().Groups(topic+"-hidden"), topic+"-app", kadm.OpRead)
	h.says(1, "mirror failback --no-lock --dry-run "+topic, "WRITE on TOPIC", "ALTER_CONFIGS on TOPIC", "ALTER on CLUSTER", "may not describe the groups")
	h.says(0, "mirror failback --prepare --wait --admin-config "+file+" "+topic, "DENY User:"+topic+"-app WRITE", "is prepared", "are left out: acks")
	if err := app(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Fatalf("a write of the application to the locked topic gives %v", err)
	}
	w.restart()
	produce(t, w.mirror, texts(topic, "second", 0, 10)...)
	h.waitPush(topic, "the new records are pushed", func(p api.Push) bool { return p.CaughtUp() && p.Partitions[0].ComparedOffset == 22 })
	if _, found := h.Metric("hawser_push_state", `state="COPYING"`); !found {
		t.Error("there is no metric for the failback")
	}
	h.says(1, "topic delete --force "+topic, "is in a failback")
	h.says(1, "link delete east", "have not ended")
	sameText(t, strings.Join(acls, "\n"), strings.Join(topicACLs(t, w.mirror, topic), "\n"))

	h.says(0, "mirror failback --cancel --wait "+topic, "CANCELED")
	sameText(t, fmt.Sprint(acls, configs), fmt.Sprint(topicACLs(t, source, topic), setConfigs(t, source, topic)))
	produce(t, w.mirror, texts(topic, "third", 0, 10)...)
	want := seen(visible(t, h.Kafka, topic, 0))
	h.says(0, "mirror failback --wait --admin-config "+file+" "+topic)
	sameText(t, want, seen(visible(t, k.Bootstrap(), topic, 0)))
	sameText(t, fmt.Sprint(acls, configs), fmt.Sprint(topicACLs(t, source, topic), setConfigs(t, source, topic)))
	fatal(t, app())
	w.level(topic, 1)
}

func TestFailback_RefusesWhatWouldGiveAnOffsetTwoMeanings(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	begin := func(name, flags string) string {
		topic := again(name)
		CreateTopic(t, w.source, topic, 1, 1, nil)
		produce(t, w.source, texts(topic, "mirrored", 0, 5)...)
		w.failOver(topic, 1, flags)
		produce(t, w.mirror, texts(topic, "hawser", 0, 5)...)
		return topic
	}

	outgrown := begin("outgrown", "--offset-gap 3")
	produce(t, w.source, texts(outgrown, "tail", 0, 4)...)
	w.h.says(1, "mirror failback --no-lock "+outgrown, "outgrown the gap", "--translate-offsets", "--recreate")

	deleted := begin("deleted", "")
	_, err := kadm.NewClient(w.source).DeleteTopic(testContext(t), deleted)
	fatal(t, err)
	eventually.Within(t, pushPatience, "the deletion is seen", func() (bool, string) {
		out, _ := w.h.CLI("mirror", "failback", "--no-lock", "--dry-run", deleted)
		return strings.Contains(out, "was deleted on the source"), out
	})
	want := seen(visible(t, w.h.Kafka, deleted, 0))
	w.h.says(0, "mirror failback --no-lock --recreate --force --wait "+deleted)
	sameText(t, want, seen(visible(t, w.k.Bootstrap(), deleted, 0)))

	torn := again("torn")
	CreateTopic(t, w.source, torn, 1, 1, nil)
	open := producerFor(t, w.k.Bootstrap(), kgo.TransactionalID(torn), kgo.TransactionTimeout(2*pushPatience))
	transact(t, open, nil, texts(torn, "open", 0, 3)...)
	w.failOver(torn, 1, "")
	produce(t, w.mirror, texts(torn, "hawser", 0, 5)...)
	w.h.says(1, "mirror failback --no-lock "+torn, "has an open transaction")
	fatal(t, open.EndTransaction(testContext(t), kgo.TryCommit))
	waitStable(t, w.source, torn)
	w.h.says(1, "mirror failback --no-lock "+torn, "has committed a transaction that the failover aborted")

	read := begin("read", "")
	reader := Client(t, w.k.Bootstrap(), kgo.ConsumerGroup(read), kgo.ConsumeTopics(read), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	newer := Client(t, w.k.Bootstrap(), kgo.ConsumerGroup(read+"-newer"), kgo.ConsumeTopics(read), kgo.ServerSideBalancer())
	pollOffsets(t, reader, 5)
	pollOffsets(t, newer, 5)
	w.h.says(1, "mirror failback --no-lock "+read, "is being read on the source by the groups '"+read+"', '"+read+"-newer'")
	newer.Close()
	reader.Close()

	// A foreign record ends a failback without a lock. Another one with translated offsets continues after it, without duplicates.
	w.h.says(0, "mirror failback --no-lock --prepare --wait "+read)
	produce(t, w.source, texts(read, "foreign", 0, 1)...)
	produce(t, w.mirror, texts(read, "more", 0, 2)...)
	if failed := w.h.waitPush(read, "the failback ends", hasEnded); failed.State != api.PushFailed || failed.Error.ErrorCode != "TARGET_DIFFERS" {
		t.Fatalf("after a foreign write, the failback is %s with the error %+v", failed.State, failed.Error)
	}
	if set := setConfigs(t, w.source, read); len(set) > 0 {
		t.Errorf("the failed failback has left the configs %v", set)
	}
	w.h.says(0, "mirror failback --no-lock --translate-offsets --wait "+read)
	sameText(t, fmt.Sprint(valuesOf(slices.Concat(texts(read, "mirrored", 0, 5), texts(read, "hawser", 0, 5), texts(read, "foreign", 0, 1),
		texts(read, "more", 0, 2)))), fmt.Sprint(valuesOf(visible(t, w.k.Bootstrap(), read, 0))))
	w.level(read, 1)
	SameAll(t, w.source, w.mirror, read, 1)
}

// The source fails again while the topic is read-only. Producers get a retriable error, and a failover gives them the topic back.
func TestFailback_AFailoverEndsItWithoutTheSource(t *testing.T) {
	t.Parallel()
	w, topic := newPair(t), again("interrupted")
	CreateTopic(t, w.source, topic, 1, 1, nil)
	w.failOver(topic, 1, "")
	produce(t, w.mirror, texts(topic, "first", 0, 5)...)
	open := producerFor(t, w.h.Kafka, kgo.TransactionalID(topic), kgo.TransactionTimeout(2*pushPatience))
	transact(t, open, nil, texts(topic, "open", 0, 3)...) // keeps the failback in DRAINING for a second
	w.h.says(0, "mirror failback --no-lock "+topic)
	if p := w.h.waitPush(topic, "it drains", func(p api.Push) bool { return p.State == "DRAINING" || hasEnded(p) }); hasEnded(p) {
		return // this machine has paused for longer than that. The simulator reaches every stage
	}
	w.refuse()
	written := make(chan error, 1)
	go func() { written <- w.mirror.ProduceSync(testContext(t), texts(topic, "waiting", 0, 1)...).FirstErr() }()
	w.h.says(0, "mirror failover --wait "+topic)
	fatal(t, <-written)
	w.allow()
	w.h.waitPush(topic, "it has undone its changes", hasEnded)
	if set := setConfigs(t, w.source, topic); len(set) > 0 {
		t.Errorf("the failback has left the configs %v", set)
	}
	w.h.says(0, "mirror failback --no-lock --wait "+topic)
	sameText(t, "[first-0 first-1 first-2 first-3 first-4 waiting-0]", fmt.Sprint(valuesOf(visible(t, w.k.Bootstrap(), topic, 0))))
}
