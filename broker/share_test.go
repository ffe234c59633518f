package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	restclient "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/share/ranges"
)

func TestShareGroup_VerdictsSurviveARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, c := queue(t, dir, 10)
	ann, bob := hire(t, b, "ann"), hire(t, b, "bob")
	ann.gets(4, "0-3x1")
	bob.gets(4, "4-7x1")
	bob.says("INVALID_RECORD_STATE", ack(3, 4, ranges.Accept))
	ann.says("", ack(0, 3, ranges.Accept, ranges.Release, ranges.Reject, ranges.Accept))
	ann.says("INVALID_RECORD_STATE", ack(3, 3, ranges.Accept))
	bob.says("", ack(4, 4, ranges.Renew), ack(5, 6, ranges.Accept))
	wantStarts(t, c, "1+5")
	got := scrape(t, b)
	if n := got["hawser_share_records_total"].samples; n[`result="delivered"`] != 8 || n[`result="accepted"`] != 4 || n[`result="rejected"`] != 1 ||
		got["hawser_share_locked_records"].samples[""] != 2 || got["hawser_group_lag_records"].samples[`group="workers",topic="jobs"`] != 5 {
		t.Errorf("metrics: %v, %v, %v", n, got["hawser_share_locked_records"], got["hawser_group_lag_records"])
	}
	bob.c.Close() // a lost connection returns the records
	eventually.True(t, "bob has no records", func() bool { return scrape(t, b)["hawser_share_locked_records"].samples[""] == 0 })
	ann.gets(3, "1-1x2 4-4x2 7-7x2")
	ann.says("", ack(1, 1, ranges.Release), ack(4, 4, ranges.Accept), ack(7, 7, ranges.Release))
	stop(t, b)
	hire(t, start(t, dir, shareSettings()), "cat").gets(10, "1-1x3 7-7x3 8-9x1")
}

func TestShareGroup_LocksTimeOutUntilTheLimit(t *testing.T) {
	t.Parallel()
	b, c := queue(t, t.TempDir(), 1, "share.record.lock.duration.ms", "1000", "share.delivery.count.limit", "2", "share.renew.acknowledge.enable", "false")
	ann, bob := hire(t, b, "ann"), hire(t, b, "bob")
	ann.gets(1, "0-0x1")
	ann.says("INVALID_RECORD_STATE", ack(0, 0, ranges.Renew))
	bob.gets(1, "0-0x2")
	wantStarts(t, c, "1+0")
	if n := scrape(t, b)["hawser_share_records_total"].samples; n[`result="expired"`] != 2 || n[`result="exhausted"`] != 1 {
		t.Error(n)
	}
}

func TestShareGroup_FetchWaitsForTheWindowAndForRecords(t *testing.T) {
	t.Parallel()
	b, c := queue(t, t.TempDir(), 110, "share.partition.max.record.locks", "100")
	ann, bob := hire(t, b, "ann"), hire(t, b, "bob")
	ann.gets(500, "0-99x1")
	ann.says("", ack(1, 99, ranges.Accept))
	bob.gets(500, "")
	got := make(chan string)
	for _, step := range []struct {
		do   func()
		want string
	}{{func() { ann.says("", ack(0, 0, ranges.Accept)) }, "100-109x1"}, {func() { addJobs(t, c, 0, 1) }, "110-110x1"}} {
		go func() { got <- bob.send(exactly(500, true)) }()
		step.do()
		if g := <-got; g != step.want {
			t.Fatalf("got %q, want %q", g, step.want)
		}
	}
	// Without the exact mode, a member gets the whole batch, also if that is above its limit of bytes.
	batching := manual(t, b, kgo.ManualFlushing())
	for range 5 {
		batching.Produce(within(t), &kgo.Record{Topic: "jobs"}, nil)
	}
	if err := batching.Flush(within(t)); err != nil {
		t.Fatal(err)
	}
	if g := ann.send(func(rq *kmsg.ShareFetchRequest) { rq.MaxRecords, rq.MaxBytes, rq.MaxWaitMillis = 1, 1, 25_000 }); g != "111-115x1" {
		t.Errorf("got %q", g)
	}
}

func TestShareGroup_WrongRequests(t *testing.T) {
	t.Parallel()
	settings := shareSettings()
	settings["group.share.max.share.sessions"] = "1"
	b := start(t, t.TempDir(), settings)
	create(t, client(t, b), "jobs", 1)
	ann, bob := hire(t, b, "ann"), hire(t, b, "bob")
	ann.says("INVALID_REQUEST", ack(0, 0, ranges.Accept)) // it opens the session
	ann.gets(1, "")
	bob.gets(1, "SHARE_SESSION_LIMIT_REACHED")
	ann.says("INVALID_REQUEST", ack(1, 0, ranges.Accept))
	ann.says("INVALID_REQUEST", ack(0, 1, ranges.Accept), ack(1, 2, ranges.Accept))
	ann.says("INVALID_REQUEST", ack(0, 2, ranges.Accept, ranges.Accept))
	ann.says("INVALID_REQUEST", ack(0, 0))
	ann.says("INVALID_REQUEST", ack(0, 0, 5))
	ann.says("INVALID_RECORD_STATE", ack(0, 1<<63-1, ranges.Accept))
	for i, c := range []struct {
		want   string
		change func(*kmsg.ShareFetchRequest)
	}{
		{"INVALID_SHARE_SESSION_EPOCH", func(rq *kmsg.ShareFetchRequest) { rq.ShareSessionEpoch++ }},
		{"SHARE_SESSION_NOT_FOUND", func(rq *kmsg.ShareFetchRequest) { rq.MemberID = &bob.id }},
		{"INVALID_REQUEST", func(rq *kmsg.ShareFetchRequest) { rq.GroupID = nil }},
		{"INVALID_REQUEST", func(rq *kmsg.ShareFetchRequest) { rq.MemberID = nil }},
		{"INVALID_REQUEST", func(rq *kmsg.ShareFetchRequest) { rq.IsRenewAck, rq.MaxRecords = true, 1 }},
		{"INVALID_REQUEST", func(rq *kmsg.ShareFetchRequest) {
			for p := range int32(10_000) {
				rq.Topics[0].Partitions = append(rq.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p + 1})
			}
		}},
		{"UNKNOWN_TOPIC_OR_PARTITION", func(rq *kmsg.ShareFetchRequest) { rq.Topics[0].Partitions[0].Partition = 7 }},
		{"UNKNOWN_TOPIC_ID", func(rq *kmsg.ShareFetchRequest) { rq.ShareSessionEpoch, rq.Topics[0].TopicID = 0, [16]byte{9} }},
		{"", func(rq *kmsg.ShareFetchRequest) { rq.ShareSessionEpoch = -1 }},
	} {
		if got := ann.send(c.change); got != c.want {
			t.Errorf("request %d: %q, want %q", i, got, c.want)
		}
	}
	bob.gets(1, "")
}

func TestShareGroup_ReadCommittedPassesAbortedRecords(t *testing.T) {
	t.Parallel()
	b, c := queue(t, t.TempDir(), 1, "share.isolation.level", "read_committed", "share.partition.max.record.locks", "100")
	producer, ann := manual(t, b, kgo.TransactionalID("txn")), hire(t, b, "ann")
	ann.gets(1, "0-0x1")
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		addJobs(t, producer, 0, 150)
		ann.gets(10, "")
		if err := producer.EndTransaction(within(t), commit); err != nil {
			t.Fatal(err)
		}
	}
	ann.gets(500, "152-250x1")
	ann.says("", ack(0, 0, ranges.Accept), ack(152, 250, ranges.Accept))
	ann.gets(500, "251-301x1")
	ann.says("", ack(251, 301, ranges.Accept))
	wantStarts(t, c, "303+0")
}

func TestShareGroup_WhereItStarts(t *testing.T) {
	t.Parallel()
	for strategy, want := range map[string]string{"latest": "5+0", "earliest": "0+5", "by_duration:PT1H": "2+3"} {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			b := start(t, t.TempDir(), shareSettings())
			c := manual(t, b)
			admin := kadm.NewClient(c)
			create(t, c, "jobs", 1)
			setGroupConfigs(t, c, "share.auto.offset.reset", strategy)
			for range 2 {
				if err := c.ProduceSync(within(t), &kgo.Record{Topic: "jobs", Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			addJobs(t, c, 0, 3)
			ann := hire(t, b, "ann")
			ann.send(exactly(1, false))
			wantStarts(t, c, want)

			// No record of a new partition is skipped, and the start follows the log.
			if _, err := admin.CreatePartitions(within(t), 1, "jobs"); err != nil {
				t.Fatal(err)
			}
			addJobs(t, manual(t, b), 1, 9)
			bob := hire(t, b, "bob")
			bob.partition = 1
			bob.gets(2, "0-1x1")
			if _, err := admin.DeleteRecords(within(t), kadm.Offsets{"jobs": {1: {Topic: "jobs", Partition: 1, At: 6}}}); err != nil {
				t.Fatal(err)
			}
			bob.gets(2, "6-7x1")
			bob.says("", ack(0, 1, ranges.Accept))
			wantStarts(t, c, want+" 6+3")
		})
	}
}

func alterStart(t *testing.T, c *kgo.Client, offset int64) string {
	t.Helper()
	resp, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: "workers", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "jobs",
		Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}}}}).RequestWith(within(t), c)
	if err != nil {
		t.Fatal(err)
	}
	if resp.ErrorCode == 0 {
		resp.ErrorCode = resp.Topics[0].Partitions[0].ErrorCode
	}
	return kafka.ErrorCode(resp.ErrorCode).String()
}

// The session of a member that has left keeps the old state in the memory of the leader.
func TestShareGroup_ResetBeatsAnOpenSession(t *testing.T) {
	t.Parallel()
	b, c := queue(t, t.TempDir(), 10)
	if got := alterStart(t, c, 12); got != "NONE" {
		t.Fatal(got)
	}
	ann := hire(t, b, "ann")
	ann.gets(10, "") // it waits above the end
	addJobs(t, c, 0, 4)
	ann.gets(10, "12-13x1")
	if got := alterStart(t, c, 3); got != "NON_EMPTY_GROUP" {
		t.Fatal(got)
	}
	ann.beat(-1)
	if got := alterStart(t, c, 3); got != "NONE" {
		t.Fatal(got)
	}
	ann.says("NOT_LEADER_FOR_PARTITION", ack(12, 13, ranges.Accept))
	wantStarts(t, c, "3+11")
	bob := hire(t, b, "bob")
	bob.gets(20, "3-13x1")
	bob.says("", ack(3, 13, ranges.Accept))
	bob.beat(-1)
	alterStart(t, c, 5)
	cat := hire(t, b, "cat")
	cat.gets(2, "5-6x1")

	cat.beat(-1)
	if deleted, err := kadm.NewClient(c).DeleteGroup(within(t), "workers"); err != nil || deleted.Err != nil {
		t.Fatal(err, deleted.Err)
	}
	cat.says("NOT_LEADER_FOR_PARTITION", ack(5, 6, ranges.Accept))
	cat.gets(2, "KAFKA_STORAGE_ERROR")
	wantStarts(t, c, "")
	hire(t, b, "dan").gets(2, "0-1x1")
}

func TestShareGroup_Permissions(t *testing.T) {
	t.Parallel()
	settings := shareSettings()
	settings["authorizer.class.name"], settings["allow.everyone.if.no.acl.found"] = config.StandardAuthorizer, "true"
	b := start(t, t.TempDir(), settings)
	c := manual(t, b)
	create(t, c, "jobs", 1)
	ann := hire(t, b, "ann")
	ann.gets(1, "")
	addJobs(t, c, 0, 2)
	ann.gets(1, "0-0x1")
	ann.beat(-1)
	wantREST(t, b, 201, "POST", "/acls", topicACL("ALLOW", "*", "DESCRIBE", "jobs"))
	ann.gets(1, "TOPIC_AUTHORIZATION_FAILED")
	ann.says("TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED", ack(0, 0, ranges.Accept))
	deleted, err := kadm.NewClient(c).DeleteShareGroupOffsets(within(t), "workers", "jobs")
	if got := alterStart(t, c, 1); got != "TOPIC_AUTHORIZATION_FAILED" || !strings.Contains(fmt.Sprint(deleted, err), "TOPIC_AUTHORIZATION_FAILED") {
		t.Error(got, deleted, err)
	}
	wantStarts(t, c, "0+2")
	wantREST(t, b, 201, "POST", "/acls", topicACL("DENY", "*", "DESCRIBE", "jobs"))
	wantStarts(t, c, "")
	wantREST(t, b, 201, "POST", "/acls", strings.Replace(topicACL("DENY", "*", "ALL", "workers"), "TOPIC", "GROUP", 1))
	ann.gets(1, "GROUP_AUTHORIZATION_FAILED")
	_, err = kadm.NewClient(c).DeleteShareGroupOffsets(within(t), "workers", "jobs")
	if got := startsOf(t, c) + fmt.Sprint(err); strings.Count(got, "GROUP_AUTHORIZATION_FAILED") != 2 {
		t.Error(got)
	}
}

func TestShareGroup_ReadsAMirrorAndPassesTheGapOfItsFailover(t *testing.T) {
	t.Parallel()
	source, _ := queue(t, t.TempDir(), 10)
	b := start(t, t.TempDir(), shareSettings())
	c := manual(t, b)
	setGroupConfigs(t, c, "share.auto.offset.reset", "earliest")
	wantREST(t, b, 201, "POST", "/links?link_name=east", fmt.Sprintf(`{"configs":[{"name":"bootstrap.servers","value":%q},`+
		`{"name":"failover.offset.gap","value":"1000000"}]}`, source.KafkaAddress()))
	wantREST(t, b, 201, "POST", "/links/east/mirrors", `{"source_topic_name":"jobs"}`)
	eventually.True(t, "the jobs are mirrored", func() bool {
		ends, _ := kadm.NewClient(c).ListEndOffsets(within(t), "jobs")
		return ends["jobs"][0].Offset == 10
	})
	ann := hire(t, b, "ann")
	ann.gets(10, "0-9x1")
	ann.says("", ack(0, 9, ranges.Accept, ranges.Release, 1, 1, 1, 1, 1, 1, 1, 1))
	wantREST(t, b, 200, "POST", "/links/east/mirrors:failover", `{"mirror_topic_names":["jobs"]}`)
	eventually.True(t, "the failover is complete", func() bool {
		return strings.Contains(wantREST(t, b, 200, "GET", "/links/east/mirrors/jobs", ""), `"mirror_status":"STOPPED"`)
	})
	addJobs(t, c, 0, 3)
	wantStarts(t, c, "1+4")
	hire(t, b, "bob").gets(10, "1-1x2 1000010-1000012x1")
	wantStarts(t, c, "1+4")
}

func TestShareGroup_FollowsItsPartitionsAndIsManagedFromAnyBroker(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, shareSettings())
	s.topic("jobs")
	c := manual(t, s.brokers[0])
	setGroupConfigs(t, c, "share.auto.offset.reset", "earliest")
	var workers []*worker
	for p, b := range s.brokers {
		addJobs(t, c, int32(p), 9-p)
		w := hire(t, b, fmt.Sprint("w", p))
		w.partition, workers = int32(p), append(workers, w)
		w.gets(5, "0-4x1")
		w.says("", ack(0, 4, ranges.Accept, ranges.Release, ranges.Accept, ranges.Accept, ranges.Accept))
	}
	wantStarts(t, c, "1+6 1+6 1+6")
	if g := s.same("/consumer-groups/workers"); g["type"] != "SHARE" || s.same("/consumer-groups/workers/lag-summary")["total_lag"] != 18.0 {
		t.Errorf("%v", g)
	}
	lists := fmt.Sprint(s.same("/consumer-groups")["data"], s.same("/share-groups")["data"])
	if !strings.HasPrefix(lists, "[] [") || !strings.Contains(lists, "consumer_count:3") {
		t.Error(lists)
	}
	rest, err := restclient.New("http://"+s.brokers[0].HTTPAddress(), restclient.Options{})
	if err != nil {
		t.Fatal(err)
	}
	reset := api.ResetOffsetsRequest{To: api.ToEarliest}
	if _, err := rest.ResetOffsets(within(t), "workers", reset); err == nil || !strings.Contains(err.Error(), "is active") {
		t.Errorf("a reset with members: %v", err)
	}
	for _, w := range workers {
		w.beat(-1)
	}

	stop(t, s.brokers[1])
	stop(t, s.brokers[2])
	wantStarts(t, c, "1+6 1+6 1+6")
	for p := range int32(3) {
		w := hire(t, s.brokers[0], fmt.Sprint("later", p))
		w.partition = p
		w.gets(3, "1-1x2 5-6x1")
		w.beat(-1)
	}

	reset.ValidateOnly = true
	if changes, err := rest.ResetOffsets(within(t), "workers", reset); err != nil || len(changes) != 3 || *changes[2].CurrentOffset != 1 {
		t.Errorf("%+v, %v", changes, err)
	}
	wantStarts(t, c, "1+6 1+6 1+6")
	wantREST(t, s.brokers[0], 200, "POST", "/consumer-groups/workers/offsets:reset", `{"to":"EARLIEST"}`)
	wantStarts(t, c, "0+10 0+10 0+10")
	wantREST(t, s.brokers[0], 400, "POST", "/consumer-groups/workers/offsets:delete", `{"topics":[{"topic_name":"jobs","partitions":[1]}]}`)
	wantREST(t, s.brokers[0], 200, "POST", "/consumer-groups/workers/offsets:delete", `{"topics":[{"topic_name":"jobs"}],"validate_only":true}`)
	wantStarts(t, c, "0+10 0+10 0+10")
	wantREST(t, s.brokers[0], 200, "POST", "/consumer-groups/workers/offsets:delete", `{"topics":[{"topic_name":"jobs"}]}`)
	wantStarts(t, c, "")
	if groups, err := rest.Groups(within(t)); err != nil || len(groups) != 1 || rest.DeleteGroup(within(t), "workers") != nil {
		t.Errorf("%+v, %v", groups, err)
	}
	wantREST(t, s.brokers[0], 404, "GET", "/consumer-groups/workers", "")
}
