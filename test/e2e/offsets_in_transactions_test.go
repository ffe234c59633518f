//go:build e2e

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// offsetsProducer commits offsets of a group in transactions, one request at a time. Its transactional ID is the name of the group.
type offsetsProducer struct {
	t      *testing.T
	client *kgo.Client
	group  string
	writer
}

func newOffsetsProducer(t *testing.T, client *kgo.Client, group string) *offsetsProducer {
	p := &offsetsProducer{t: t, client: client, group: group}
	eventually.Within(t, pushPatience, "the producer has an ID", func() (bool, any) {
		rs, err := (&kmsg.InitProducerIDRequest{TransactionalID: &group, TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1}).
			RequestWith(testContext(t), client)
		if err != nil {
			return false, err
		}
		p.writer = writer{rs.ProducerID, rs.ProducerEpoch}
		return rs.ErrorCode == 0, rs.ErrorCode
	})
	return p
}

// commit adds an offset of partition 0 to the transaction, and returns the error of the first attempt that has reached it.
func (p *offsetsProducer) commit(topic string, offset int64) error {
	eventually.Within(p.t, pushPatience, "the group is in the transaction", func() (bool, any) {
		rs, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: p.group, ProducerID: p.id, ProducerEpoch: p.epoch, Group: p.group}).
			RequestWith(testContext(p.t), p.client)
		return err == nil && rs.ErrorCode == 0, []any{rs, err}
	})
	_, id, _, err := leader(testContext(p.t), p.client, topic, 0)
	if err != nil {
		return err
	}
	rs, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: p.group, Group: p.group, ProducerID: p.id, ProducerEpoch: p.epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}).
		RequestWith(testContext(p.t), p.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(rs.Topics[0].Partitions[0].ErrorCode)
}

func (p *offsetsProducer) mustCommit(topic string, offset int64) {
	eventually.Within(p.t, pushPatience, "the offset is in the transaction", func() (bool, error) {
		err := p.commit(topic, offset)
		return err == nil, err
	})
}

func (p *offsetsProducer) end() {
	rs, err := (&kmsg.EndTxnRequest{TransactionalID: p.group, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}).
		RequestWith(testContext(p.t), p.client)
	fatal(p.t, err)
	fatal(p.t, kerr.ErrorForCode(rs.ErrorCode))
}

// olderTransactions is a client whose transactions keep their epoch, and name their groups themselves.
func olderTransactions(t *testing.T, bootstrap string) *kgo.Client {
	return Client(t, bootstrap, kgo.MaxVersions(kversion.V3_5_0()), kgo.RequestRetries(0))
}

// The source must get the offsets of every transaction whose records it gets (rule F5).
func TestFailback_KeepsOffsetsWithTheirTransactions(t *testing.T) {
	t.Parallel()
	w, in, out := newPair(t), again("eos-in"), again("eos-out")
	for _, topic := range []string{in, out} {
		CreateTopic(t, w.source, topic, 1, 3, nil)
		w.failOver(topic, 1, "")
		produce(t, producerFor(t, w.h.Kafka), texts(topic, "here", 0, 5)...)
	}
	app := newOffsetsProducer(t, olderTransactions(t, w.h.Kafka), in+"-app")
	app.mustCommit(in, 3)
	w.h.says(0, "mirror failback --no-lock "+in)
	w.h.waitPush(in, "it waits for the transaction", func(p api.Push) bool {
		if hasEnded(p) {
			t.Fatal("the failback has not waited for the offsets of an open transaction")
		}
		return p.WaitingFor != nil && strings.Contains(p.WaitingFor.ErrorMessage, app.group)
	})

	w.h.alter("east", map[string]string{"cluster.link.paused": "true"}) // so the output stays writable
	w.h.says(0, "mirror failback --no-lock "+out)
	app.end()
	w.h.waitPush(in, "it ends", hasEnded)
	if got := committed(t, w.source, app.group, in); got != 3 {
		t.Errorf("the group is at offset %d on Kafka, want 3", got)
	}
	if err := app.commit(in, 4); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		t.Errorf("a transaction commits on the input while the output is writable: %v", err)
	}
	commit(t, w.mirror, in+"-plain", in, 4)

	w.h.alter("east", map[string]string{"cluster.link.paused": "false"})
	w.h.waitPush(out, "it ends", hasEnded)
	app.mustCommit(in, 4)
}

// reversibleInput returns two clusters whose reversals wait long for transactions. b mirrors topic "in", where group "app" is at offset 1.
func reversibleInput(t *testing.T) (a, b *Hawser) {
	a, b = StartHawser(t), StartHawser(t)
	configs := withConfigs(syncedGroups, "link.mode", "BIDIRECTIONAL", "reverse.transaction.grace.ms", "600000")
	a.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", b.Kafka))
	b.mustCreateLink("dr", "", withConfigs(configs, "bootstrap.servers", a.Kafka))
	source := producerFor(t, a.Kafka)
	CreateTopic(t, source, "in", 1, 1, nil)
	produce(t, source, texts("in", "a", 0, 5)...)
	commit(t, source, "app", "in", 1)
	b.says(0, "mirror create in --link dr --wait")
	return a, b
}

// A transaction that has committed offsets ends after the hand-over (rule R8).
func TestReverse_WaitsForOffsetsInTransactions(t *testing.T) {
	t.Parallel()
	a, b := reversibleInput(t)
	app := newOffsetsProducer(t, olderTransactions(t, a.Kafka), "app")
	app.mustCommit("in", 3)
	b.Command("dr", "reverse-and-start-mirror", "in")
	b.waitSays("mirror state-transition-error list in", "open transaction has offsets of group 'app'")
	app.end()
	waitCommitted(t, Client(t, b.Kafka), "app", "in", 3)
}

// A transaction has written its output when the reversal begins, and adds its offsets later, as those of Kafka Streams do (rule R10).
func TestReverse_KeepsOffsetsWithTheirTransactions(t *testing.T) {
	t.Parallel()
	a, b := reversibleInput(t)
	app := &offsetsProducer{t: t, client: olderTransactions(t, a.Kafka), group: "app"}
	CreateTopic(t, Client(t, a.Kafka), "out", 1, 1, nil)
	output := producerFor(t, a.Kafka, kgo.MaxVersions(kversion.V3_5_0()), kgo.TransactionalID("app"), kgo.TransactionTimeout(10*time.Minute))
	transact(t, output, nil, texts("out", "a", 1, 3)...)
	var err error
	app.id, app.epoch, err = output.ProducerID(testContext(t))
	fatal(t, err)
	b.says(0, "mirror create out --link dr --wait")

	b.says(0, "mirror reverse-and-start in out --link dr", `out: the open transaction of "app"`, "is aborted unless it ends")
	eventually.Within(t, pushPatience, "the input cannot get further", func() (bool, string) {
		out, _ := b.CLI("mirror", "state-transition-error", "list", "in")
		return strings.Contains(out, "transactions can still write") || b.Mirror("dr", "in").Status == "STOPPED", out
	})
	app.mustCommit("in", 3)
	app.end()
	for _, topic := range []string{"in", "out"} {
		b.WaitStatus("dr", topic, "STOPPED", pushPatience)
	}
	moved := Client(t, b.Kafka)
	if end, offset := stable(t, moved, "out"), committed(t, moved, "app", "in"); end != 3 || offset != 3 {
		t.Errorf("the output is stable up to offset %d, and the group is at offset %d, want 3 for both", end, offset)
	}
}
