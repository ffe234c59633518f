package broker_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/rest/api"
	"github.com/twmb/franz-go/pkg/kgo"
)

// produceByREST sends a body and returns the results of its records.
func produceByREST(t *testing.T, b *broker.Broker, topic string, body io.Reader) (int, []api.ProduceResponse) {
	t.Helper()
	url := fmt.Sprintf("http://%s/kafka/v3/clusters/%s/topics/%s/records", b.HTTPAddress(), b.ClusterID(), topic)
	rq, err := http.NewRequestWithContext(within(t), http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	rq.Header.Set("Content-Type", "application/json")
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	var results []api.ProduceResponse
	for decoder := json.NewDecoder(rs.Body); ; {
		var one api.ProduceResponse
		if err := decoder.Decode(&one); errors.Is(err, io.EOF) {
			return rs.StatusCode, results
		} else if err != nil {
			t.Fatal(err)
		}
		results = append(results, one)
	}
}

func TestRecordsByREST(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	java := client(t, b, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil))) // hashes keys as Java's producer does
	create(t, java, "orders", 7)
	var body strings.Builder
	for i := range 500 {
		fmt.Fprintf(&body, `{"key":{"type":"STRING","data":"customer-%d"},"value":{"type":"JSON","data":{"n": %d}}}`, i, i)
	}
	fmt.Fprint(&body, `{"partition_id":3,"headers":[{"name":"h","value":"/wA="},{"name":"h","value":null}],"value":{"type":"BINARY","data":"/wA="},"timestamp":"2024-01-02T03:04:05Z"}`)
	fmt.Fprint(&body, `{"partition_id":7,"value":{"type":"STRING","data":"x"}}`)
	fmt.Fprint(&body, `{"value":{"type":"AVRO","data":"x"}}{"value":`)
	status, results := produceByREST(t, b, "orders", strings.NewReader(body.String()))
	if status != 200 || len(results) != 504 {
		t.Fatalf("status %d, %d results, want one for each record", status, len(results))
	}
	for i := range 500 {
		same := kgo.KeyStringRecord(fmt.Sprintf("customer-%d", i), "")
		same.Topic = "orders"
		if i%50 == 0 { // where the other client puts the key
			if err := java.ProduceSync(within(t), same).FirstErr(); err != nil || same.Partition != *results[i].PartitionID {
				t.Errorf("%s is in partition %d, the other client has it in %d: %v", same.Key, *results[i].PartitionID, same.Partition, err)
			}
		}
		if results[i].ErrorCode != 200 {
			t.Fatalf("record %d: %+v", i, results[i])
		}
	}
	bin := results[500]
	reader := client(t, b, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {3: kgo.NewOffset().At(*bin.Offset)}}))
	got := reader.PollFetches(within(t)).Records()[0]
	if string(got.Value) != "\xff\x00" || len(got.Headers) != 2 || got.Headers[1].Value != nil || got.Timestamp.UTC().Format("2006-01-02") != "2024-01-02" {
		t.Errorf("a binary record is %+v", got)
	}
	for i, want := range map[int]string{501: "no partition 7", 502: "does not encode records with a schema", 503: ""} {
		if r := results[i]; r.ErrorCode < 400 || !strings.Contains(r.Message, want) {
			t.Errorf("bad record %d: %+v", i, r)
		}
	}
	if status, _ := produceByREST(t, b, "nope", strings.NewReader("{}")); status != 404 {
		t.Errorf("an unknown topic: status %d", status)
	}
	if status, _ := produceByREST(t, b, "orders", strings.NewReader("")); status != 400 {
		t.Errorf("no body: status %d", status)
	}
	large := io.MultiReader(strings.NewReader(`{"value":{"type":"STRING","data":"`), strings.NewReader(strings.Repeat("x", 9<<20)), strings.NewReader(`"}}`))
	if status, _ := produceByREST(t, b, "orders", large); status != 413 {
		t.Errorf("a record of 9 MiB: status %d", status)
	}
}

// TestARecordByRESTIsAnsweredWhileMoreMayCome: a client may keep its request open.
func TestARecordByRESTIsAnsweredWhileMoreMayCome(t *testing.T) {
	b := start(t, t.TempDir(), nil)
	create(t, client(t, b), "orders", 1)
	body, in := io.Pipe()
	url := fmt.Sprintf("http://%s/v3/clusters/%s/topics/orders/records", b.HTTPAddress(), b.ClusterID())
	rq, err := http.NewRequestWithContext(within(t), http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	rq.Header.Set("Content-Type", "application/json")
	go func() { _, _ = io.WriteString(in, `{"value":{"type":"STRING","data":"1"}}`) }()
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	results := json.NewDecoder(rs.Body)
	for i := range int64(3) {
		var one api.ProduceResponse
		if err := results.Decode(&one); err != nil || one.ErrorCode != 200 || *one.Offset != i {
			t.Fatalf("record %d: %+v, %v", i, one, err)
		}
		if _, err := io.WriteString(in, `{"value":{"type":"STRING","data":"more"}}`); err != nil {
			t.Fatal(err)
		}
	}
	_ = in.Close()
}
