//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

// thread sends the heartbeats of a thread of Kafka Streams that has one task.
type thread struct {
	t       *testing.T
	session *streamsSession
	owned   []kmsg.TaskIDs
	listed  bool // the coordinator knows its tasks
}

func threadOf(t *testing.T, s *streamsSession) *thread {
	return &thread{t: t, session: s, owned: []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0}}}, listed: true}
}

// released sends a heartbeat, and reports whether it has ended the membership. That must not happen while the thread has tasks.
func (th *thread) released() (bool, error) {
	rq := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	rq.Group, rq.MemberID, rq.MemberEpoch = th.session.group, th.session.member, th.session.epoch
	if !th.listed {
		rq.ActiveTasks, rq.StandbyTasks, rq.WarmupTasks = th.owned, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	}
	rs, err := rq.RequestWith(th.t.Context(), th.session.broker)
	if err == nil {
		err = kerr.ErrorForCode(rs.ErrorCode)
	}
	gone := errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NotCoordinator)
	if gone && len(th.owned) > 0 {
		th.t.Fatalf("a thread with tasks gets %v", err)
	}
	th.listed = err == nil
	if err == nil {
		th.session.epoch = rs.MemberEpoch
		if rs.ActiveTasks != nil {
			th.owned, th.listed = rs.ActiveTasks, false
		}
	}
	return gone, err
}

func TestStreamsGroups_AThreadGivesUpItsTasksBeforeItMoves(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "release", StartHawser(t).Kafka)
	h, app := q.h, q.name+"-app"
	q.add(q.from, 1)
	q.link("")
	q.failOver("")
	h.says(0, "link update east --config client.redirect.listeners=PLAINTEXT")
	h.sendsClients("east", "HERE")
	q.add(h.Kafka, 1)
	configureGroup(t, q.here, app, "streams.initial.rebalance.delay.ms", "0")
	client := Client(t, h.Kafka, kgo.ClientID("app-StreamThread-1-consumer"))
	var s *streamsSession
	eventually.Within(t, pushPatience, "a thread joins", func() (_ bool, err error) {
		s, err = joinStreamsGroup(t.Context(), client, app, "running", q.name)
		return err == nil, err
	})
	producer := Client(t, h.Kafka, kgo.TransactionalID(app))
	id, epoch, err := producer.ProducerID(testContext(t))
	fatal(t, err)
	_, topicID, _, err := leader(t.Context(), producer, q.name, 0)
	fatal(t, err)
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: app, ProducerID: id, ProducerEpoch: epoch, Group: app, MemberID: s.member, Generation: s.epoch,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: q.name, TopicID: topicID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}}}
	send := func(to kmsg.Requestor) error {
		rs, err := commit.RequestWith(t.Context(), to)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(rs.Topics[0].Partitions[0].ErrorCode)
	}
	eventually.Within(t, pushPatience, "the group commits in a transaction", func() (bool, error) {
		err := send(producer)
		return err == nil, err
	})
	eventually.Within(t, pushPatience, "the transaction ends", func() (bool, any) {
		rs, err := (&kmsg.EndTxnRequest{TransactionalID: app, ProducerID: id, ProducerEpoch: epoch, Commit: true}).RequestWith(t.Context(), producer)
		return err == nil && rs.ErrorCode == 0, []any{rs, err}
	})
	// A connection of its own stays with this cluster, whatever the metadata say.
	at, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: app}).RequestWith(t.Context(), client)
	fatal(t, err)
	s.broker = Client(t, fmt.Sprint(at.Host, ":", at.Port), kgo.ClientID("app-StreamThread-1-consumer")).SeedBrokers()[0]
	stranger := func(member string) *thread {
		return threadOf(t, &streamsSession{broker: s.broker, group: app, member: member, epoch: 7})
	}
	eventually.Within(t, pushPatience, "a thread of the source is released", stranger("arriving").released)

	h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	eventually.Within(t, pushPatience, "the member is released", threadOf(t, s).released)
	h.sendsClients("east", "SOURCE")
	eventually.Within(t, pushPatience, "a late thread is released", stranger("late").released)

	// Kafka would answer with an error that ends the application.
	if err := send(Client(t, h.Kafka, kgo.ClientID("app-StreamThread-1-producer")).SeedBrokers()[0]); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("a commit of offsets gets %v", err)
	}
}

// The Kafka is its own, because no producer may have asked it for a coordinator.
func TestRunningClients_AFailbackCreatesTheTransactionLog(t *testing.T) {
	t.Parallel()
	k, h := NewKafka(t, KafkaOptions{Brokers: 1}), StartHawser(t)
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, "t", 1, 1, nil)
	h.CreateLink("dr", k.Bootstrap(), map[string]string{"client.redirect.listeners": "PLAINTEXT"})
	h.says(0, "mirror create t --link dr --wait")
	h.says(0, "mirror failover t --wait")
	h.sendsClients("dr", "HERE")
	transaction(t, h.Kafka, "running", "t", "during", kgo.TryCommit)
	hasLog := func() (bool, any) {
		topics, err := kadm.NewClient(source).ListTopicsWithInternal(t.Context())
		return topics.Has("__transaction_state"), err
	}
	h.waitSays("mirror failback --no-lock --dry-run t", "Create the topic __transaction_state if the source lacks it")
	if has, _ := hasLog(); has {
		t.Fatal("the source has a transaction log before the failback")
	}
	h.says(0, "mirror failback --no-lock --wait t")
	eventually.Within(t, pushPatience, "the source has a transaction log", hasLog)
}
