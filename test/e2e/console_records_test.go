//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/schema/schematest"
)

// TestConsole_DecodesFollowsAndProducesRecords uses records of Confluent's Python serializers, also with hawser consume.
func TestConsole_DecodesFollowsAndProducesRecords(t *testing.T) {
	t.Parallel()
	registry := schematest.Start(t)
	h := StartHawser(t, "--set", "hawser.schema.registry.url="+registry.URL, "--set", "hawser.schema.registry.basic.auth.user.info="+schematest.UserInfo)
	client := Client(t, h.Kafka)
	CreateTopic(t, client, "orders", 1, 1, nil)
	produce(t, client, &kgo.Record{Topic: "orders", Value: []byte("\x00\x00\x00\x00\x63lost")})
	for _, r := range registry.Records {
		record := &kgo.Record{Topic: "orders", Value: r.Value}
		if r.Type == "AVRO" {
			record.Value, record.Headers = r.Value[5:], []kgo.RecordHeader{{Key: "__value_schema_id", Value: r.Value[:5]}}
		}
		produce(t, client, record)
	}
	shown := []string{`"city":"Zürich"`, `"id":9007199254740993`, `"item":"rope"`, `"host":"quay"`, `"price":{"cents":250}`}

	consume := exec.CommandContext(testContext(t), binary, "consume", "orders", "--exit-at-end", "--url", h.HTTP, "--schema-registry-url", registry.URL)
	consume.Env = append(consume.Environ(), "HAWSER_SCHEMA_REGISTRY_USER_INFO="+schematest.UserInfo)
	out, err := consume.CombinedOutput()
	for _, want := range append(shown, "lost", "offset 0 of partition 0: the schema registry has no schema 99") {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("hawser consume does not print %s: %v\n%s", want, err, out)
		}
	}

	person := atPage(t, h.HTTP+"/#topics")
	person.sees(" B\n")
	person.clicks("orders")
	person.clicks("Show records")
	for _, want := range shown {
		person.sees(want)
	}
	fatal(t, person.page.Run(`document.querySelectorAll(".record summary").forEach((one) => one.click())`))
	person.sees("Value: Avro, schema")
	person.sees("Value not decoded: the schema registry has no schema 99")
	person.photographs("records")
	person.fills("Value contains", "SHIPPED") // only the decoded value has the name of the enum
	person.clicks("Show records")
	person.sees("1 record.")

	person.fills("Value contains", "by hand")
	person.clicks("Follow live")
	person.sees("Following.")
	produce(t, client, &kgo.Record{Topic: "orders", Value: []byte("not wanted")})
	person.fills("Key of the record", "k")
	person.fills("Value of the record", "written by hand")
	person.fills("Headers", "from=Zürich")
	person.clicks("Key of the record")
	person.presses("Enter")
	person.sees("The record is in partition 0 at offset 6.")
	person.sees("written by hand")
	if text, err := person.page.Text(); err != nil || strings.Contains(text, "not wanted") {
		t.Errorf("following shows records that do not match: %v\n%s", err, text)
	}
	person.clicks("Stop following")
	person.sees("Stopped following.")
	if out, _ := h.CLI("consume", "orders", "--partition", "0", "--offset", "6", "--exit-at-end", "--print-key", "--print-headers"); out != "from=Zürich\tk\twritten by hand" {
		t.Errorf("the record is %q", out)
	}
}
