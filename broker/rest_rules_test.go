package broker_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// restRequest returns a request for a path below the cluster.
func restRequest(t *testing.T, b *broker.Broker, method, path string, body io.Reader) *http.Request {
	t.Helper()
	rq, err := http.NewRequestWithContext(within(t), method, "http://"+b.HTTPAddress()+"/v3/clusters/"+b.ClusterID()+path, body)
	if err != nil {
		t.Fatal(err)
	}
	return rq
}

// wantStatus sends a request, checks the status, and returns the body.
func wantStatus(t *testing.T, want int, rq *http.Request) string {
	t.Helper()
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	raw, err := io.ReadAll(rs.Body)
	if err != nil || rs.StatusCode != want {
		t.Errorf("%s %s: %d %s, %v, want %d", rq.Method, rq.URL, rs.StatusCode, raw, err, want)
	}
	return string(raw)
}

func wantREST(t *testing.T, b *broker.Broker, want int, method, path, body string) string {
	t.Helper()
	return wantStatus(t, want, restRequest(t, b, method, path, strings.NewReader(body)))
}

// startOpenWithACLs starts a broker on which all users can use the resources without an ACL.
func startOpenWithACLs(t *testing.T) *broker.Broker {
	t.Helper()
	return start(t, t.TempDir(), map[string]string{"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true"})
}

func topicACL(permission, host, operation, topic string) string {
	return fmt.Sprintf(`{"resource_type":"TOPIC","resource_name":%q,"pattern_type":"LITERAL","principal":"User:*","host":%q,"operation":%q,"permission":%q}`,
		topic, host, operation, permission)
}

func TestRESTKeepsInternalTopics(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"offsets.topic.num.partitions": "1"})
	c := client(t, b)
	create(t, c, "t", 1)
	admin := kadm.NewClient(c)
	commitOffset(t, admin, "g", "t", 0, 4)
	wantREST(t, b, 400, "PATCH", "/topics/"+kafka.ConsumerOffsetsTopic, `{"partitions_count":2}`)
	wantREST(t, b, 400, "DELETE", "/topics/"+kafka.ConsumerOffsetsTopic, "")
	if body := wantREST(t, b, 200, "GET", "/topics/"+kafka.ConsumerOffsetsTopic, ""); !strings.Contains(body, `"partitions_count":1,`) {
		t.Errorf("the topic has changed: %s", body)
	}
}

func TestNoTopicIsNamedLikeKafkasMetadataLog(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	rq := kmsg.NewPtrMetadataRequest()
	rq.AllowAutoTopicCreation, rq.Topics = true, []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("__cluster_metadata")}}
	if _, err := rq.RequestWith(within(t), client(t, b)); err != nil {
		t.Fatal(err)
	}
	wantREST(t, b, 404, "DELETE", "/topics/__cluster_metadata", "")
	wantREST(t, b, 400, "POST", "/topics", `{"topic_name":"__cluster_metadata"}`)
}

// Prometheus rejects the whole scrape if one label is not UTF-8.
func TestMetricsAreUTF8WithAnyGroupID(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"offsets.topic.num.partitions": "1"})
	c := client(t, b)
	create(t, c, "t", 1)
	commitOffset(t, kadm.NewClient(c), "caf\xe9", "t", 0, 0)
	rq := restRequest(t, b, "GET", "", nil)
	rq.URL.Path = "/metrics"
	if text := wantStatus(t, 200, rq); !utf8.ValidString(text) || !strings.Contains(text, `{group="caf`) {
		t.Errorf("the metrics are UTF-8: %t, and have the group: %t", utf8.ValidString(text), strings.Contains(text, `{group="caf`))
	}
}

func TestACLsForOneHostApplyToKafkaClients(t *testing.T) {
	b := startOpenWithACLs(t)
	c := client(t, b)
	create(t, c, "allowed", 1)
	create(t, c, "denied", 1)
	for _, acl := range []string{
		topicACL("ALLOW", "127.0.0.1", "ALL", "allowed"), topicACL("ALLOW", "*", "ALL", "denied"), topicACL("DENY", "127.0.0.1", "ALL", "denied"),
	} {
		wantREST(t, b, 201, "POST", "/acls", acl)
	}
	for topic, want := range map[string]kafka.ErrorCode{"allowed": kafka.None, "denied": kafka.TopicAuthorizationFailed} {
		rq := kmsg.NewPtrMetadataRequest()
		rq.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		rs, err := rq.RequestWith(within(t), c)
		if err != nil {
			t.Fatal(err)
		}
		if got := kafka.ErrorCode(rs.Topics[0].ErrorCode); got != want {
			t.Errorf("%s: %v, want %v", topic, got, want)
		}
	}
}

func TestRESTCreatesMoreACLsThanFitIntoATransaction(t *testing.T) {
	b := startOpenWithACLs(t)
	var acls []string
	for i := range 120 {
		acls = append(acls, topicACL("ALLOW", "*", "READ", fmt.Sprint("t", i)))
	}
	wantREST(t, b, 201, "POST", "/acls:batch", `{"data":[`+strings.Join(acls, ",")+`]}`)
	if n := strings.Count(wantREST(t, b, 200, "GET", "/acls", ""), `"KafkaAcl"`); n != len(acls) {
		t.Errorf("%d ACLs exist, want %d", n, len(acls))
	}
}

func TestRESTShowsDefaultsThatAreSetInAnotherUnit(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"log.retention.hours": "2"})
	wantREST(t, b, 201, "POST", "/topics", `{"topic_name":"default"}`)
	wantREST(t, b, 201, "POST", "/topics", `{"topic_name":"own","configs":[{"name":"retention.ms","value":"5"}]}`)
	for topic, want := range map[string]string{"default": "7200000", "own": "5"} {
		body := wantREST(t, b, 200, "GET", "/topics/"+topic+"/configs/retention.ms", "")
		var got api.TopicConfig
		if err := json.Unmarshal([]byte(body), &got); err != nil || got.Value == nil || *got.Value != want || strings.Contains(body, "604800000") {
			t.Errorf("%s: %s, %v, want only %s", topic, body, err, want)
		}
	}
}

func TestAnOpenProduceRequestLosesItsPermission(t *testing.T) {
	b := startOpenWithACLs(t)
	wantREST(t, b, 201, "POST", "/topics", `{"topic_name":"orders"}`)
	const record = `{"value":{"type":"STRING","data":"x"}}`
	body, in := io.Pipe()
	defer in.Close()
	go func() { _, _ = io.WriteString(in, record) }()
	rs, err := http.DefaultClient.Do(restRequest(t, b, "POST", "/topics/orders/records", body))
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	results := json.NewDecoder(rs.Body)
	var result api.ProduceResponse
	if err := results.Decode(&result); err != nil || result.ErrorCode != 200 {
		t.Fatalf("with the permission: %+v, %v", result, err)
	}
	wantREST(t, b, 201, "POST", "/acls", topicACL("DENY", "*", "WRITE", "orders"))
	if _, err := io.WriteString(in, record); err != nil {
		t.Fatal(err)
	}
	if err := results.Decode(&result); err != nil || result.ErrorCode != 40301 {
		t.Errorf("without the permission: %+v, %v", result, err)
	}
}

func TestRejectedRecordsAndUsersAreNoInternalErrors(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	wantREST(t, b, 201, "POST", "/topics",
		`{"topic_name":"t","configs":[{"name":"cleanup.policy","value":"compact"},{"name":"max.message.bytes","value":"200"}]}`)
	for record, want := range map[string]int{
		`{"value":{"type":"STRING","data":"no key"}}`:                             40002,
		`{"key":{"type":"STRING","data":"k"},"timestamp":"2999-01-01T00:00:00Z"}`: 40002,
		`{"key":{"type":"STRING","data":"` + strings.Repeat("k", 300) + `"}}`:     413,
	} {
		if _, results := produceByREST(t, b, "t", strings.NewReader(record)); len(results) != 1 || results[0].ErrorCode != want {
			t.Errorf("%.80s: %+v, want %d", record, results, want)
		}
	}
	wantREST(t, b, 400, "POST", "/users", `{"user_name":"u","password":"p","mechanisms":["SCRAM-SHA-256","scram-sha-256"]}`)
}

// Any web page can send an Authorization header. One that is no login would leave the client anonymous.
func TestOnlyALoginAllowsAForeignHostName(t *testing.T) {
	b := startOpenWithACLs(t)
	for header, want := range map[string]int{"Other x": 403, "Basic": 403, "Bearer x": 401} {
		rq := restRequest(t, b, "GET", "/topics", nil)
		rq.Host = "foreign.example.net"
		rq.Header.Set("Authorization", header)
		wantStatus(t, want, rq)
	}
}

func TestRESTSaysWhyALoginFailed(t *testing.T) {
	b := start(t, t.TempDir(), map[string]string{"hawser.http.authentication": "required"})
	for header, want := range map[string]string{"": "client certificate", "Bearer x": "bearer tokens are not enabled"} {
		rq := restRequest(t, b, "GET", "/topics", nil)
		rq.Header.Set("Authorization", header)
		if body := wantStatus(t, 401, rq); !strings.Contains(body, want) {
			t.Errorf("Authorization %q: %s, want %q", header, body, want)
		}
	}
}
