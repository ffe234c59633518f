package life

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/back"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

func restVerbs(w *world) {
	w.verbs["get"] = func(args []string) (string, error) { return w.restAs(args[0], "GET", args[1], ""), nil } // USER PATH
}

var hiddenName = regexp.MustCompile(`hawser\.(back|cut|old)\.[\w.-]+`)

// Even a super user gets the same answers about the links and topics of a return as about names that nothing has.
func TestHiddenLinksAndTopicsDoNotExist(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.do("start hawser.topic.undelete.ms=3600000")
		topics := w.moveMany(1)
		w.script("hawser link fence prod --wait", "never-both t-000", "hawser link failback prod --prepare --yes", "pass 70s")
		move := w.image().LinkIDs[linkName]
		hidden := stored.Mirrors(w.image(), stored.ReturnLink(w.image(), move).ID)[0].Topic
		missing := &meta.Topic{ID: kafka.NewTopicID(), Name: "hawser.cut.t-000.20200101T000000.000Z"}

		for _, link := range back.HiddenLinks(w.image(), move) {
			for _, rt := range w.routes(func(_, path string) bool { return strings.Contains(path, "{link_name}") }) {
				got := w.rest(rt[0], strings.Replace(rt[1], "{link_name}", link.Name, 1), "{}")
				if !strings.Contains(got, "404 Not Found") || !strings.Contains(got, link.Name+"' does not exist") {
					t.Errorf("a hidden link answers %s", got)
				}
			}
			w.compareAnswers(link.Name, "hawser.back.none", func(name string) string {
				shown, _ := w.try("hawser link update prod --config target.link=%s", name)
				return shown + w.rest("POST", "/clusters/{cluster_id}/replays", `{"link_name": "`+name+`"}`) + w.createOverLink(name)
			})
		}
		for _, rt := range w.routes(func(_, path string) bool { return strings.Contains(path, "{topic_name}") }) {
			w.compareAnswers(hidden.Name, missing.Name, func(name string) string {
				return w.rest(rt[0], strings.Replace(rt[1], "{topic_name}", name, 1), "{}")
			})
		}
		w.compareAnswers(hidden.Name, missing.Name, func(name string) string {
			return w.askAboutTopic(map[bool]*meta.Topic{true: hidden, false: missing}[name == hidden.Name])
		})
		for _, line := range []string{"mirror failover %s --link prod", "mirror failback %s --link prod", "push create %s --link prod-target", "mirror replay %s"} {
			w.shows("hawser "+fmt.Sprintf(line, hidden.Name), "does not exist")
		}
		w.expectNoHiddenNames()
		w.do("hawser link failback prod --yes")
		w.expectReturned(topics)
		w.expectNoHiddenNames()
	})
}

// compareAnswers wants the same answer for a hidden name and for a missing one.
func (w *world) compareAnswers(hidden, missing string, ask func(name string) string) {
	got, want := ask(hidden), ask(missing)
	if hiddenName.ReplaceAllString(got, "NAME") != hiddenName.ReplaceAllString(want, "NAME") {
		w.t.Errorf("a hidden name gets the answer\n%s\nand a missing one\n%s", got, want)
	}
}

// routes returns the methods and paths of the API that match.
func (w *world) routes(match func(method, path string) bool) (list [][2]string) {
	document, err := os.ReadFile("../../../rest/openapi.yaml")
	w.must(err)
	var path string
	for _, found := range regexp.MustCompile(`(?m)^  (/clusters\S*):$|^    (get|post|put|patch|delete):$`).FindAllStringSubmatch(string(document), -1) {
		if method := strings.ToUpper(found[2]); method == "" {
			path = found[1]
		} else if match(method, path) {
			list = append(list, [2]string{method, path})
		}
	}
	if len(list) < 10 {
		w.t.Fatalf("only %d routes were found", len(list))
	}
	return list
}

func (w *world) rest(method, path, body string) string {
	return w.restAs(stubtest.Admin, method, path, body)
}

// restAs sends a request. Parameters that are left in the path get the values of the move.
func (w *world) restAs(user, method, path, body string) string {
	if strings.HasPrefix(path, "/clusters") {
		path = "/kafka/v3" + strings.NewReplacer("{cluster_id}", w.image().Cluster.ID, "{link_name}", linkName, "{topic_name}", "t-000",
			"{mirror_topic_name}", "t-000", "{consumer_group_id}", "billing").Replace(path)
		path = regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, "0")
	}
	rq, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+w.hawser.broker.HTTPAddress()+path, strings.NewReader(body))
	w.must(err)
	rq.SetBasicAuth(user, password)
	rq.Header.Set("Content-Type", "application/json")
	resp, err := w.hawser.http.RoundTrip(rq)
	w.must(err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	w.must(err)
	return fmt.Sprintf("%s %s: %s %s", method, path, resp.Status, answer)
}

func (w *world) kafkaAnswer(rq kmsg.Request) string {
	answer, err := json.Marshal(ask[kmsg.Response](here{w}, stubtest.Admin, rq))
	w.must(err)
	return string(answer) + "\n"
}

func (w *world) createOverLink(link string) string {
	return w.kafkaAnswer(&kmsg.CreateTopicsRequest{Version: 5, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "hawser.mirror.link", Value: &link}}}}})
}

func (w *world) askAboutTopic(t *meta.Topic) (answers string) {
	const topic = kmsg.ConfigResourceTypeTopic
	for _, rq := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: &t.Name}}},
		&kmsg.ListOffsetsRequest{Version: 3, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: t.Name,
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}},
		&kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1000, Topics: []kmsg.FetchRequestTopic{{Topic: t.Name,
			Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}}}},
		&kmsg.DescribeConfigsRequest{Version: 2, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: topic, ResourceName: t.Name}}},
		&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: topic, ResourceName: t.Name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "hawser.mirror.command", Value: new("failover")}}}}},
		&kmsg.DeleteRecordsRequest{Version: 1, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: t.Name,
			Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}},
		&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{t.Name}},
	} {
		answers += w.kafkaAnswer(rq)
	}
	byID := ask[*kmsg.MetadataResponse](here{w}, stubtest.Admin, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: t.ID}}})
	return fmt.Sprint(answers, byID.Topics[0].ErrorCode, here{w}.Commit(stubtest.Admin, "reader", kafka.TopicPartition{Topic: t.Name}, 1))
}

// expectNoHiddenNames reads all that the API lists. The console has no other source.
func (w *world) expectNoHiddenNames() {
	shown := w.rest("GET", "/metrics", "") + w.rest("GET", "/clusters/{cluster_id}/events?limit=1000", "")
	for _, rt := range w.routes(func(method, _ string) bool { return method == "GET" }) {
		shown += w.rest(rt[0], rt[1], "") + w.rest(rt[0], strings.Replace(rt[1], "{link_name}", "-", 1), "")
	}
	shown += w.kafkaAnswer(&kmsg.DescribeLogDirsRequest{Version: 1}) + w.kafkaAnswer(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100})
	for _, at := range hiddenName.FindAllStringIndex(shown, -1) {
		w.t.Errorf("an answer has a hidden name: %s", shown[max(at[0]-200, 0):at[1]])
	}
}
