//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

const streamsGroupsTool = "org.apache.kafka.tools.streams.StreamsGroupCommand"

var eagerStreamsGroups = []string{"--set", "group.streams.min.heartbeat.interval.ms=500", "--set", "group.streams.heartbeat.interval.ms=500",
	"--set", "group.streams.min.session.timeout.ms=15000", "--set", "group.streams.session.timeout.ms=15000",
	"--set", "group.streams.num.standby.replicas=1"}

// streamsGroup is the application Sums with group.protocol=streams: two subtopologies with three tasks each, of which one has state.
type streamsGroup struct {
	summing
	libs, bootstrap string
	client          *kgo.Client
	written         int
}

// instance starts a process with two threads.
func (g *streamsGroup) instance(port int) *watched {
	file := filepath.Join(g.t.TempDir(), "sums.properties")
	text := fmt.Sprintf("group.protocol=streams\nnum.stream.threads=2\ncommit.interval.ms=500\napplication.server=127.0.0.1:%d\n", port)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		g.t.Fatal(err)
	}
	return startWatched(g.t, javaProgramWith(g.t, g.libs, "Sums", g.bootstrap, g.name+"-numbers", g.name+"-sums", g.t.TempDir(), g.name, file))
}

// write adds a fifth of the input.
func (g *streamsGroup) write() {
	var records []*kgo.Record
	for range sumsInput / 5 {
		records = append(records, g.number(g.written))
		g.written++
	}
	produce(g.t, g.client, records...)
}

// await waits until the group is stable with these numbers of active and standby tasks in its processes, and has committed all input.
func (g *streamsGroup) await(app *watched, tasks ...string) {
	g.t.Helper()
	eventually.Within(g.t, 4*time.Minute, fmt.Sprint("the processes have the tasks ", tasks), func() (bool, any) {
		resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{g.name}}).RequestWith(testContext(g.t), g.client)
		if err != nil {
			return false, err
		}
		counts := map[string][2]int{}
		for _, m := range resp.Groups[0].Members {
			n := counts[m.ProcessID]
			for role, list := range [][]kmsg.TaskIDs{m.Assignment.ActiveTasks, m.Assignment.StandbyTasks} {
				for _, ids := range list {
					n[role] += len(ids.Partitions)
				}
			}
			counts[m.ProcessID] = n
		}
		var got []string
		for _, n := range counts {
			got = append(got, fmt.Sprintf("%d+%d", n[0], n[1]))
		}
		slices.Sort(got)
		committed := 0
		offsets, _ := kadm.NewClient(g.client).FetchOffsets(testContext(g.t), g.name)
		for _, o := range offsets[g.name+"-numbers"] {
			committed += int(o.At)
		}
		return resp.Groups[0].State == "Stable" && slices.Equal(got, tasks) && committed == g.written,
			fmt.Sprintf("%s %v, %d committed: %s", resp.Groups[0].State, got, committed, app.lastLines())
	})
}

// countThroughFailures adds an instance, restarts the coordinator and kills an instance, each while records are processed. It returns the remaining instance.
func countThroughFailures(t *testing.T, bootstrap string, restart func(node int32)) (*streamsGroup, *watched) {
	g := &streamsGroup{summing: summing{t, "sums"}, libs: tool(t, "HAWSER_KAFKA44_LIBS"), bootstrap: bootstrap, client: Client(t, bootstrap)}
	CreateTopic(t, g.client, "sums-numbers", 3, 1, nil)
	CreateTopic(t, g.client, "sums-sums", 3, 1, nil)
	first := g.instance(1)
	g.write()
	g.await(first, "6+0")
	second := g.instance(2)
	g.write()
	g.await(second, "3+1", "3+2")
	g.write()
	restart(kadm.NewClient(g.client).FindGroupCoordinators(testContext(t), g.name)[g.name].NodeID)
	g.await(second, "3+1", "3+2")
	g.write()
	fatal(t, first.process.end(syscall.SIGKILL, time.Minute))
	g.write()
	g.await(second, "6+0")
	g.expect(bootstrap, second)
	return g, second
}

// checkRecords adds a share group, and lets Kafka's decoder read the records of both groups.
func (g *streamsGroup) checkRecords() {
	t, ctx := g.t, testContext(g.t)
	_, err := (&kmsg.ShareGroupHeartbeatRequest{GroupID: "jobs", MemberID: "worker", SubscribedTopicNames: []string{"sums-sums"}}).RequestWith(ctx, g.client)
	fatal(t, err)
	ends, err := kadm.NewClient(g.client).ListEndOffsets(ctx, kafka.ConsumerOffsetsTopic)
	fatal(t, err)
	file := filepath.Join(t.TempDir(), "00000000000000000000.log")
	fatal(t, os.WriteFile(file, Raw(t, g.client, kafka.ConsumerOffsetsTopic, 0, 0, ends[kafka.ConsumerOffsetsTopic][0].Offset), 0o600))
	out, err := runJava(ctx, g.libs, nil, "org.apache.kafka.tools.DumpLogSegments", "--offsets-decoder", "--files", file)
	fatal(t, err)
	for _, want := range []string{`"type":"10".*"subscribedTopicNames":\["sums-sums"\]`, `"type":"11".*"epoch":2`, `"type":"12".*"assignmentEpoch":2`,
		`"type":"13".*"partitions":\[0,1,2\]`, `"type":"14".*"memberEpoch":2.*"partitions":\[0,1,2\]`, `"type":"17".*"validatedTopologyEpoch":0`,
		`"type":"19".*"host":"127.0.0.1","port":2`, `"type":"20".*"assignmentEpoch"`, `"type":"21".*"standbyTasks":\[\{"subtopologyId":"1"`,
		`"type":"22".*"state":1.*"assignmentEpochs":\[\d`, `"type":"23".*"key":"cleanup.policy","value":"compact"`} {
		if !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, "Error") {
			t.Fatalf("want %s and no error: %.4000s", want, out)
		}
	}
}

func TestJava44_StreamsGroupCountsExactlyOnce(t *testing.T) {
	tier.Nightly(t, "it needs another version of Kafka")
	t.Parallel()
	h := StartHawser(t, append([]string{"--set", "offsets.topic.num.partitions=1"}, eagerStreamsGroups...)...)
	g, app := countThroughFailures(t, h.Kafka, func(int32) { h.Kill(); h.Start() })
	says := func(pattern, args string) {
		t.Helper()
		out, err := runJava(testContext(t), g.libs, nil, append([]string{streamsGroupsTool, "--bootstrap-server", h.Kafka}, strings.Fields(args)...)...)
		if err != nil || !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("kafka-streams-groups.sh %s: %v\n%s", args, err, out)
		}
	}
	says(`sums\s+Stable`, "--list --state")
	says(`ACTIVE: 0:\[`, "--describe --group sums --members --verbose")
	says(`sums\s+sums-numbers\s+2\s+0`, "--describe --group sums")
	g.checkRecords()
	app.stop()
	eventually.Within(t, time.Minute, "the group is empty", func() (bool, any) {
		groups, err := kadm.NewClient(g.client).ListGroups(testContext(t), "Empty")
		return groups["sums"].Group != "", err
	})
	says(`sums\s+sums-numbers\s+2\s+0`, "--reset-offsets --group sums --all-input-topics --to-earliest --execute")
	says(`successful`, "--delete --group sums --delete-all-internal-topics")
	if left := topicNames(t, g.client); slices.ContainsFunc(left, func(name string) bool { return strings.Contains(name, "STORE") }) {
		t.Errorf("the topics %v are left", left)
	}
}

func TestCluster_StreamsGroupCountsExactlyOnce(t *testing.T) {
	tier.Nightly(t, "it needs another version of Kafka")
	t.Parallel()
	c := startCluster(t, 3, eagerStreamsGroups...)
	countThroughFailures(t, c.all.Kafka, func(node int32) {
		c.brokers[node-1].Kill()
		c.leads(slices.DeleteFunc([]int32{1, 2, 3}, func(other int32) bool { return other == node })...)
		c.brokers[node-1].Start()
	})
}
