package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/resttest"
)

func TestEveryBrokerHasAllPartitions(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil)
	s.topic("t")
	for n, p := range s.same("/topics/t/partitions")["data"].([]any) {
		if p := p.(map[string]any); p["end_offset"] != float64(n+1) || p["size_bytes"] == float64(0) {
			t.Errorf("partition %d: %v", n, p)
		}
	}
	s.same("/topics")
	for n := range s.brokers {
		at := fmt.Sprintf("/topics/t/partitions/%d", n)
		s.same(at)
		if found := s.same(at + "/records")["data"].([]any); len(found) != n+1 {
			t.Errorf("partition %d has %v", n, found)
		}
		if found := s.same(at + "/records?key=k0")["data"].([]any); len(found) != 1 {
			t.Errorf("the record with key k0 in partition %d: %v", n, found)
		}
	}
	if found := s.same("/topics/t/partitions/2/records?timestamp=1500&limit=1")["data"].([]any); found[0].(map[string]any)["offset"] != float64(1) {
		t.Errorf("by time: %v", found)
	}
}

// TestRecordsByRESTReachEveryPartition: one request writes to all partitions. Its records keep their order in each.
func TestRecordsByRESTReachEveryPartition(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil)
	s.topic("t")
	const each = 500
	for i, b := range s.brokers {
		var body strings.Builder
		for n := range each * 3 {
			fmt.Fprintf(&body, `{"partition_id":%d,"value":{"type":"STRING","data":"%d"}}`, n%3, n)
		}
		status, results := produceByREST(t, b, "t", strings.NewReader(body.String()))
		if status != 200 || len(results) != 3*each {
			t.Fatalf("broker %d: %d, %d results", i+1, status, len(results))
		}
		for n, r := range results {
			if want := int64(n%3 + 1 + i*each + n/3); r.ErrorCode != 200 || *r.Offset != want || *r.PartitionID != int32(n%3) {
				t.Fatalf("broker %d, record %d: %+v; want offset %d", i+1, n, r, want)
			}
		}
	}
}

func TestEveryBrokerHasAllGroups(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil)
	s.topic("t")
	admin := kadm.NewClient(client(t, s.brokers[0]))
	const groups = 12 // on 6 partitions of 3 brokers
	for i := range groups {
		for n := range int32(3) {
			commitOffset(t, admin, fmt.Sprintf("g%d", i), "t", n, 1)
		}
	}
	if found := s.same("/consumer-groups")["data"].([]any); len(found) != groups {
		t.Errorf("%d groups, want %d", len(found), groups)
	}
	for _, one := range s.same("/consumer-groups/-/lag-summary")["data"].([]any) {
		if one := one.(map[string]any); one["total_lag"] != float64(0+1+2) {
			t.Errorf("lag: %v", one)
		}
	}
	for i := range groups {
		at := fmt.Sprintf("/consumer-groups/g%d", i)
		s.same(at)
		s.same(at + "/lags")
		s.same(at + "/lag-summary")
		b := s.brokers[i%3]
		if code, answer := s.call(b, "POST", at+"/offsets:reset", `{"to":"TIMESTAMP","value":1500,"topics":[{"topic_name":"t"}]}`); code != 200 {
			t.Errorf("reset: %d %v", code, answer)
		}
		for n, want := range []int64{1, 1, 1} {
			if got := committedOffset(t, admin, fmt.Sprintf("g%d", i), "t", int32(n)); got != want {
				t.Errorf("group g%d, partition %d: offset %d, want %d", i, n, got, want)
			}
		}
		if code, answer := s.call(b, "POST", at+"/offsets:reset", `{"to":"LATEST","topics":[{"topic_name":"t"}]}`); code != 200 {
			t.Errorf("reset: %d %v", code, answer)
		}
		if got := committedOffset(t, admin, fmt.Sprintf("g%d", i), "t", 2); got != 3 {
			t.Errorf("group g%d was reset to the end, %d", i, got)
		}
		if code, answer := s.call(b, "POST", at+"/offsets:delete", `{"topics":[{"topic_name":"t","partitions":[1]}]}`); code != 200 {
			t.Errorf("delete offsets: %d %v", code, answer)
		}
		if got := committedOffset(t, admin, fmt.Sprintf("g%d", i), "t", 1); got != -1 {
			t.Errorf("group g%d still has offset %d", i, got)
		}
		if code, answer := s.call(b, "DELETE", at, ""); code != 204 {
			t.Errorf("delete: %d %v", code, answer)
		}
	}
	if found := s.same("/consumer-groups")["data"].([]any); len(found) != 0 {
		t.Errorf("deleted groups: %v", found)
	}
}

// farFromEtcd lets a broker hear of changes of the metadata later than the others.
func farFromEtcd(t *testing.T, far int32) func(int32, map[string]string) {
	return func(id int32, settings map[string]string) {
		if id != far {
			return
		}
		line, err := distance.New(settings["hawser.metadata.endpoints"], 60*time.Millisecond, 1<<20)
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(line.Close)
		settings["hawser.metadata.endpoints"] = line.Addr()
	}
}

// TestSecurityIsTheSameOnEveryBroker creates users and ACLs on one broker, and uses them on all at once.
func TestSecurityIsTheSameOnEveryBroker(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, map[string]string{
		"listeners":                            "INSIDE://127.0.0.1:0,CLIENTS://127.0.0.1:0",
		"listener.security.protocol.map":       "INSIDE:SASL_PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
		"inter.broker.listener.name":           "INSIDE",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
		"listener.name.inside.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_broker="b-secret" ` +
			`user_root="r-secret" username="broker" password="b-secret";`,
		"listener.name.inside.sasl.enabled.mechanisms":  "PLAIN",
		"listener.name.clients.sasl.enabled.mechanisms": "SCRAM-SHA-256",
		"authorizer.class.name":                         "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                   "User:broker;User:root",
	}, farFromEtcd(t, 3))
	inside := func(i int) *kadm.Client {
		return kadm.NewClient(client(t, s.brokers[i], kgo.SASL(plain.Auth{User: "root", Pass: "r-secret"}.AsMechanism())))
	}
	if made, err := inside(0).CreateTopic(within(t), 3, 1, nil, "t"); err != nil || made.Err != nil {
		t.Fatal(err, made.Err)
	}
	for n := range 9 {
		at, user := n%3, fmt.Sprint("u", n)
		admin := inside(at)
		if _, err := admin.AlterUserSCRAMs(within(t), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "pw"}}); err != nil {
			t.Fatal(err)
		}
		acls := kadm.NewACLs().Allow("User:"+user).AllowHosts("*").Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite, kadm.OpDescribe)
		if _, err := admin.CreateACLs(within(t), acls); err != nil {
			t.Fatal(err)
		}
		for i, b := range s.brokers {
			c, err := kgo.NewClient(kgo.SeedBrokers(b.ListenerAddress("CLIENTS")), kgo.SASL(scram.Auth{User: user, Pass: "pw"}.AsSha256Mechanism()),
				kgo.DefaultProduceTopic("t"), kgo.RequestRetries(0))
			if err != nil {
				t.Fatal(err)
			}
			if found, err := kadm.NewClient(c).ListTopics(within(t), "t"); err != nil || found["t"].Err != nil {
				t.Errorf("user %s, created on broker %d, on broker %d: %v, %v", user, at+1, i+1, err, found["t"].Err)
			}
			c.Close()
		}
	}
}

// TestEveryBrokerHasTheConfigsOfAll changes a config of each broker on another one.
func TestEveryBrokerHasTheConfigsOfAll(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil, func(id int32, settings map[string]string) {
		settings["log.retention.hours"] = fmt.Sprint(id)
	}, farFromEtcd(t, 3))
	for id := 1; id <= 3; id++ {
		at := fmt.Sprintf("/brokers/%d/configs", id)
		if found := s.same(at + "/log.retention.hours"); found["value"] != fmt.Sprint(id) {
			t.Errorf("broker %d: %v", id, found)
		}
		if code, answer := s.call(s.brokers[id%3], "PUT", at+"/log.retention.bytes", fmt.Sprintf(`{"value":"%d000"}`, id)); code != 204 {
			t.Errorf("set a config of broker %d: %d %v", id, code, answer)
		}
		s.same(at)
		if found := s.same(at + "/log.retention.bytes"); found["value"] != fmt.Sprintf("%d000", id) {
			t.Errorf("broker %d: %v", id, found)
		}
	}
	if code, answer := s.call(s.brokers[0], "PUT", "/broker-configs/log.retention.ms", `{"value":"77777777"}`); code != 204 {
		t.Errorf("set a config of all: %d %v", code, answer)
	}
	for id := 1; id <= 3; id++ {
		if found := s.same(fmt.Sprintf("/brokers/%d/configs/log.retention.ms", id)); found["value"] != "77777777" {
			t.Errorf("broker %d: %v", id, found)
		}
	}
	s.same("/broker-configs")
	s.same("/brokers")
}

// behindLine puts a line before the listener through which other brokers reach a broker. They cannot reach it once the line is closed, while it
// stays alive for etcd.
func behindLine(t *testing.T, one int32) (line *distance.Line, own func(int32, map[string]string)) {
	t.Helper()
	line, err := distance.New("", 0, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(line.Close)
	return line, func(id int32, settings map[string]string) {
		settings["listeners"] = "CLIENTS://127.0.0.1:0,INSIDE://127.0.0.1:0"
		settings["listener.security.protocol.map"] = "CLIENTS:PLAINTEXT,INSIDE:PLAINTEXT"
		settings["inter.broker.listener.name"] = "INSIDE"
		if id == one {
			settings["advertised.listeners"] = "INSIDE://" + line.Addr()
		}
	}
}

// TestABrokerThatDoesNotAnswerIsNamed: nothing that it has may look empty, or as if it did not exist.
func TestABrokerThatDoesNotAnswerIsNamed(t *testing.T) {
	t.Parallel()
	line, own := behindLine(t, 2)
	s := startSeveral(t, 3, nil, own)
	line.To(s.brokers[1].ListenerAddress("INSIDE"))
	s.topic("t")
	admin := kadm.NewClient(client(t, s.brokers[0]))
	there := "" // a group of broker 2
	for i := 0; there == ""; i++ {
		group := fmt.Sprint("g", i)
		commitOffset(t, admin, group, "t", 1, 1)
		if _, found := s.call(s.brokers[0], "GET", "/consumer-groups/"+group, ""); strings.HasSuffix(fmt.Sprint(found["coordinator"]), "/brokers/2]") {
			there = group
		}
	}
	line.Close()
	for _, asked := range []struct {
		method, path, body string
		code               int
	}{
		{"GET", "/topics/t/partitions/1/records", "", 503},
		{"GET", "/consumer-groups/" + there, "", 503},
		{"GET", "/consumer-groups/" + there + "/lags", "", 503},
		{"POST", "/consumer-groups/" + there + "/offsets:reset", `{"to":"LATEST","topics":[{"topic_name":"t"}]}`, 503},
		{"DELETE", "/consumer-groups/" + there, "", 503},
		{"GET", "/brokers/2/configs", "", 503},
		{"GET", "/topics/t/partitions/1", "", 200},
		{"GET", "/topics/t/partitions", "", 200},
		{"GET", "/consumer-groups", "", 200},
		{"GET", "/consumer-groups/-/lag-summary", "", 200},
	} {
		begun := time.Now()
		code, answer := s.call(s.brokers[0], asked.method, asked.path, asked.body)
		if text := fmt.Sprint(answer); code != asked.code || !strings.Contains(text, "roker 2") || !strings.Contains(text, "ry again") || strings.Contains(text, "end_offset:0") {
			t.Errorf("%s %s: %d %s", asked.method, asked.path, code, text)
		}
		if took := time.Since(begun); took > 8*time.Second {
			tier.TooSlow(t, "%s %s took %v", asked.method, asked.path, took)
		}
	}
	_, results := produceByREST(t, s.brokers[0], "t", strings.NewReader(`{"partition_id":1,"value":{"type":"STRING","data":"x"}}`))
	if r := results[0]; r.ErrorCode < 500 || !strings.Contains(r.Message, "roker 2") {
		t.Errorf("a record: %+v", r)
	}
}

// TestABrokerMayLeave asks for everything while a broker gives its partitions to others. Every question is answered.
func TestABrokerMayLeave(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil)
	s.topic("t")
	admin := kadm.NewClient(client(t, s.brokers[0]))
	for i := range 6 {
		commitOffset(t, admin, fmt.Sprint("g", i), "t", int32(i%3), 1)
	}
	left := make(chan struct{})
	go func() {
		defer close(left)
		stop(t, s.brokers[2])
	}()
	asked := 0
	for more := true; more; asked++ {
		select {
		case <-left:
			more = false // once more, with two brokers
		default:
		}
		b := s.brokers[asked%2]
		for n := range 3 {
			code, found := s.call(b, "GET", fmt.Sprintf("/topics/t/partitions/%d/records", n), "")
			if list, _ := found["data"].([]any); code != 200 || len(list) != n+1 {
				t.Errorf("records of partition %d: %d %v", n, code, found)
			}
		}
		code, found := s.call(b, "GET", "/consumer-groups/-/lag-summary", "")
		if list, _ := found["data"].([]any); code != 200 || len(list) != 6 || strings.Contains(fmt.Sprint(found), "missing") {
			t.Errorf("groups: %d %v", code, found)
		}
		if _, found := s.call(b, "GET", "/topics/t/partitions", ""); strings.Contains(fmt.Sprint(found), "error_message") {
			t.Errorf("partitions: %v", found)
		}
	}
	t.Logf("asked %d times", asked)
}

// TestEveryBrokerAnswersEveryQuestion sends every GET request of the OpenAPI document to each broker, and compares the answers.
func TestEveryBrokerAnswersEveryQuestion(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 3, nil)
	s.topic("t")
	for i := range 3 {
		c := client(t, s.brokers[i], kgo.ConsumerGroup(fmt.Sprint("g", i)), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*time.Millisecond))
		for read := 0; read < 6; {
			read += c.PollFetches(within(t)).NumRecords()
		}
		if err := c.CommitUncommittedOffsets(within(t)); err != nil {
			t.Fatal(err)
		}
	}
	member := func(group string) string {
		_, found := s.call(s.brokers[0], "GET", "/consumer-groups/"+group+"/consumers", "")
		return found["data"].([]any)[0].(map[string]any)["consumer_id"].(string)
	}
	if code, answer := s.call(s.brokers[0], "POST", "/users", `{"user_name":"ann","password":"pw"}`); code >= 300 {
		t.Fatal(code, answer)
	}
	if code, answer := s.call(s.brokers[0], "PUT", "/broker-configs/log.retention.ms", `{"value":"77777777"}`); code != 204 {
		t.Fatal(code, answer)
	}
	asked := 0
	for path, item := range resttest.NewChecker(t).Doc().Paths.Map() {
		path, is := strings.CutPrefix(path, "/clusters/{cluster_id}")
		if !is || item.Get == nil || strings.Contains(path, "{link_name}") || strings.HasPrefix(path, "/acls") {
			continue
		}
		if path == "/trends" {
			continue // a new minute can begin between two requests
		}
		for n := range 3 {
			group, config := fmt.Sprint("g", n), "retention.ms"
			if strings.Contains(path, "broker") {
				config = "log.retention.ms"
			}
			one := strings.NewReplacer("{topic_name}", "t", "{partition_id}", fmt.Sprint(n), "{consumer_group_id}", group, "{user_name}", "ann", "{config_name}", config).Replace(path)
			if strings.Contains(one, "{consumer_id}") {
				one = strings.ReplaceAll(one, "{consumer_id}", member(group))
			}
			one = strings.ReplaceAll(one, "{broker_id}", fmt.Sprint(n+1))
			if strings.Contains(one, "{") {
				t.Errorf("GET %s has an unknown parameter", path)
			}
			s.same(one)
			asked++
			if one == path {
				break // it has no parameters
			}
		}
	}
	t.Logf("%d questions", asked)
}
