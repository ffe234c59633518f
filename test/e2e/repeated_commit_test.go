//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

// An application repeats a commit after the failover, as Flink does when it starts from a checkpoint.
func TestRepeatedCommitAfterAFailover(t *testing.T) {
	t.Parallel()
	const topic = "repeated-commit"
	w := newPair(t)
	CreateTopic(t, w.source, topic, 2, 1, nil)
	run := func(id string, end *kgo.TransactionEndTry, options ...kgo.Opt) *kmsg.EndTxnRequest {
		client := producerFor(t, w.k.Bootstrap(), append(options, kgo.TransactionalID(topic+id))...)
		records := []*kgo.Record{{Topic: topic}, {Topic: topic, Partition: 1}}
		transact(t, client, end, records...)
		if end != nil {
			waitStable(t, w.source, topic)
		}
		return &kmsg.EndTxnRequest{TransactionalID: topic + id, ProducerID: records[0].ProducerID, ProducerEpoch: records[0].ProducerEpoch, Commit: true}
	}
	old := kgo.MaxVersions(kversion.V3_5_0())
	committed, aborted := run("-new", new(kgo.TryCommit)), run("-aborted", new(kgo.TryAbort))
	listed, unlisted := run("-job-1", new(kgo.TryCommit), old), run("-other", new(kgo.TryCommit), old)
	open := run("-job-2", nil, old)
	w.h.alter("east", map[string]string{"transaction.confirm.ids": topic + "-job-*," + topic + "-aborted"})
	w.failOver(topic, 2, "")
	for range 2 {
		for rq, want := range map[*kmsg.EndTxnRequest]error{committed: nil, listed: nil, aborted: kerr.TransactionAbortable,
			unlisted: kerr.TransactionAbortable, open: kerr.TransactionAbortable} {
			eventually.Within(t, time.Minute, "the commit of "+rq.TransactionalID+" gets its answer", func() (bool, error) {
				rs, err := rq.RequestWith(testContext(t), w.mirror)
				if err == nil {
					err = kerr.ErrorForCode(rs.ErrorCode)
				}
				if err == nil && want != nil {
					t.Fatalf("the transaction of %s was confirmed", rq.TransactionalID)
				}
				return err == want, err
			})
		}
		w.restart()
	}
}

// A reversal mirrors all that the source has, so it proves a commit without KIP-890.
func TestRepeatedCommitAfterAReversal(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	a.mustCreateLink("dr", "", map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": b.Kafka})
	b.mustCreateLink("dr", "", map[string]string{"link.mode": "BIDIRECTIONAL", "bootstrap.servers": a.Kafka})
	CreateTopic(t, Client(t, a.Kafka), "out", 1, 1, nil)
	record := &kgo.Record{Topic: "out"}
	transact(t, producerFor(t, a.Kafka, kgo.MaxVersions(kversion.V3_5_0()), kgo.TransactionalID("job-0-1")), new(kgo.TryCommit), record)
	b.says(0, "mirror create out --link dr --wait")
	b.eventuallyOrder("dr", "reverse-and-start-mirror", "out")
	b.WaitStatus("dr", "out", "STOPPED", time.Minute)
	rq := &kmsg.EndTxnRequest{TransactionalID: "job-0-1", ProducerID: record.ProducerID, ProducerEpoch: record.ProducerEpoch, Commit: true}
	rs, err := rq.RequestWith(testContext(t), Client(t, b.Kafka))
	fatal(t, err)
	fatal(t, kerr.ErrorForCode(rs.ErrorCode))
}

// Running Java producers get the error that Flink ignores.
func TestClients_JavaAbortsALostCommit(t *testing.T) {
	tier.Nightly(t, "it starts two versions of the Java client")
	t.Parallel()
	source, h, address := StartHawser(t), StartHawser(t), ports.Address(t)
	h.CreateLink("dr", source.Kafka, map[string]string{"client.bootstrap.listener": address})
	producers := map[string]*watched{}
	for topic, libs := range map[string]string{"new": "HAWSER_KAFKA_LIBS", "old": "HAWSER_KAFKA39_LIBS"} {
		CreateTopic(t, Client(t, source.Kafka), topic, 1, 1, nil)
		h.says(0, "mirror create --link dr --wait "+topic)
		producers[topic] = startWatched(t, javaProgramWith(t, tool(t, libs), "Stepwise", address, topic))
		producers[topic].do("begin lost")
	}
	for _, b := range source.brokers() {
		b.Kill()
	}
	h.says(0, "link failover dr --accept-loss --yes")
	for topic, p := range producers {
		if answer := p.ask("commit"); !strings.Contains(answer, "UnknownProducerId") {
			t.Fatalf("the commit of %s: %s", topic, answer)
		}
		p.do("abort", "begin next", "commit")
		sameText(t, "next", strings.Join(valuesOf(visible(t, h.Kafka, topic, 0)), " "))
	}
	h.waitSays("link status dr", "has lost the last transaction of new, old. Each producer")
}
