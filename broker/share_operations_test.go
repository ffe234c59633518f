package broker_test

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/hawserio/hawser/store/storetest"
)

// The member stays connected, so the leader has the removed offsets in memory as finished.
func TestShareGroup_GetsTheRecordsThatReplaceTruncatedOnes(t *testing.T) {
	t.Parallel()
	a, b := twoSites(t)
	a.create("jobs", 1)
	setGroupConfigs(t, a.kgo, "share.auto.offset.reset", "earliest")
	a.must(a.put("jobs", 1, 5, "both"))
	b.mirror("jobs")
	b.ends("jobs", 1, 5)
	b.mustCommand("failover", "jobs")
	b.status("jobs", "STOPPED")
	a.must(a.put("jobs", 1, 3, "only A"))
	b.must(b.put("jobs", 1, 4, "only B"))
	ann := hire(t, a.b, "ann")
	ann.gets(10, "0-7x1")
	ann.says("", ack(0, 3, ranges.Accept), ack(4, 4, ranges.Release), ack(5, 7, ranges.Accept))
	a.mustCommand("truncate-and-restore", "jobs")
	a.status("jobs", "ACTIVE")
	a.ends("jobs", 1, 9)
	ann.gets(10, "4-4x2 5-8x1")
}

func TestShareGroup_ReturnsWithABackupAndWithAnUndeletedTopic(t *testing.T) {
	t.Parallel()
	s, backups := newCloud(t), storetest.StartS3(t)
	maps.Copy(s.more, shareSettings())
	b := s.start(1)
	c := manual(t, b)
	create(t, c, "jobs", 1)
	s.says(b, 1, "share.auto.offset.reset", "config", "alter", "--group", "workers", "--config", "share.auto.offset.reset=never")
	s.says(b, 0, "Changed 1 config", "config", "alter", "--group", "workers", "--config", "share.auto.offset.reset=earliest")
	s.says(b, 0, "DRY RUN", "config", "alter", "--group", "workers", "--remove", "share.auto.offset.reset", "--dry-run")
	addJobs(t, c, 0, 6)
	ann := hire(t, b, "ann")
	ann.gets(4, "0-3x1")
	ann.says("", ack(0, 3, ranges.Accept, ranges.Release, ranges.Accept, ranges.Accept))
	cfg := broker.BackupConfig{Backups: backups.URL, Settings: s.config(1).Settings}
	made, err := broker.CreateBackup(t.Context(), cfg, io.Discard)
	s.ok(err)

	s.says(b, 0, "", "topic", "delete", "jobs")
	wantStarts(t, c, "")
	s.says(b, 0, "Undeleted", "topic", "undelete", "jobs")
	s.isOpen(b, "jobs")
	hire(t, b, "bob").gets(4, "1-1x2 4-5x1")

	restored := newCloud(t)
	cfg.Settings, cfg.Name = restored.config(1).Settings, made.Name
	_, err = broker.RestoreBackup(t.Context(), cfg, io.Discard)
	s.ok(err)
	b = restored.start(1)
	restored.isOpen(b, "jobs")
	hire(t, b, "cat").gets(4, "1-1x2 4-5x1")
}

func TestShareGroup_QuotaAndAuditLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, c := queue(t, dir, 1500)
	alterStart(t, c, 0)
	ann := hire(t, b, "ann")
	alterStart(t, c, 0)
	log, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err != nil || !regexp.MustCompile(`AlterShareGroupOffsets.*workers.*\n.*AlterShareGroupOffsets.*NON_EMPTY_GROUP`).Match(log) {
		t.Errorf("the audit log has %s, %v", log, err)
	}
	_, err = kadm.NewClient(c).AlterClientQuotas(within(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 5}}}})
	if err != nil {
		t.Fatal(err)
	}
	ann.gets(1, "0-0x1")
	if n := scrape(t, b)["hawser_kafka_throttle_seconds_total"].samples[`api="ShareFetch"`]; n <= 0 {
		t.Errorf("the member was throttled for %g s", n)
	}
}

func TestStreamsGroup_IsShownWithItsMembers(t *testing.T) {
	t.Parallel()
	b, _ := queue(t, t.TempDir(), 3, "streams.initial.rebalance.delay.ms", "0")
	c := client(t, b)
	rq := &kmsg.StreamsGroupHeartbeatRequest{Group: "workers", MemberID: "ann", RebalanceTimeoutMillis: 60_000, ProcessID: kmsg.StringPtr("process"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"jobs"}}}}}
	if resp, err := rq.RequestWith(within(t), c.SeedBrokers()[0]); err != nil || len(resp.ActiveTasks) != 1 {
		t.Fatalf("%+v, %v", resp, err)
	}
	for path, want := range map[string]string{
		"/streams-groups":                                    `"member_count":1`,
		"/consumer-groups":                                   `"data":[]`,
		"/consumer-groups?all_types=true":                    `"type":"STREAMS"`,
		"/consumer-groups/workers/lags":                      `"consumer_id":"ann"`,
		"/consumer-groups/workers/consumers/ann/assignments": `"topic_name":"jobs"`,
	} {
		if got := wantREST(t, b, 200, "GET", path, ""); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s: %s", path, want, got)
		}
	}
}
