package cli

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"
)

func printed(t *testing.T, format string, f consumeFlags, records ...*kgo.Record) string {
	t.Helper()
	var out bytes.Buffer
	buffered := bufio.NewWriter(&out)
	a := &app{format: format, out: &out}
	show := a.recordPrinter(buffered, &f)
	for _, r := range records {
		if err := show(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := buffered.Flush(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestConsumedRecordsKeepTheirBytes(t *testing.T) {
	binary := []byte{0xff, 0x00, 'a'}
	record := &kgo.Record{Topic: "t", Key: []byte("k"), Value: binary, Timestamp: time.UnixMilli(5),
		Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h", Value: binary}, {Key: "null"}}}
	tombstone := &kgo.Record{Topic: "t", Key: []byte("k"), Timestamp: time.UnixMilli(6)}

	lines := strings.Split(strings.TrimSpace(printed(t, "json", consumeFlags{}, record, tombstone)), "\n")
	if len(lines) != 2 {
		t.Fatalf("got %d lines, want one for each record: %q", len(lines), lines)
	}
	var got map[string]any
	if err := json.Unmarshal([]byte(lines[0]), &got); err != nil {
		t.Fatal(err)
	}
	encoded := base64.StdEncoding.EncodeToString(binary)
	if got["value"] != nil || got["value_base64"] != encoded || got["key"] != "k" {
		t.Errorf("a binary value: got %v", got)
	}
	headers := got["header_list"].([]any)
	if len(headers) != 3 || headers[0].(map[string]any)["value"] != "1" || headers[1].(map[string]any)["value_base64"] != encoded {
		t.Errorf("two headers of one name: got %v", headers)
	}
	if strings.Contains(lines[1], "base64") || !strings.Contains(lines[1], `"value":null`) {
		t.Errorf("a tombstone: got %s", lines[1])
	}
}

func TestConsumedRecordsAsYAML(t *testing.T) {
	values := []string{"plain", "del \x7f and \u0085 and \ufeff", "a: b\n- c", "\x1b[31m", "\n", "\na", "\ta\nb", " a\nb", "a\n ", "a\n\n", "a\r\nb", "\u2028a\nb", "a\n\tb", "<<", "null", "~", "", "\n a", "\n\n"}
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: "t", Value: []byte(v)})
	}
	documents := yaml.NewDecoder(strings.NewReader(printed(t, "yaml", consumeFlags{}, records...)))
	for _, want := range values {
		var got struct{ Value string }
		if err := documents.Decode(&got); err != nil || got.Value != want {
			t.Errorf("got %q, %v, want %q", got.Value, err, want)
		}
	}
}

func TestDataWithControlCharactersIsYAML(t *testing.T) {
	var out bytes.Buffer
	a := &app{format: "yaml", out: &out}
	name := "al\x7fice\u0090"
	if err := a.printData([]userRow{{Name: name}}); err != nil {
		t.Fatal(err)
	}
	var got []struct {
		User string `yaml:"user_name"`
	}
	if err := yaml.Unmarshal(out.Bytes(), &got); err != nil || len(got) != 1 || got[0].User != name {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestVisibleHasNoControlCharacters(t *testing.T) {
	for in, want := range map[string]string{"\x1b[2Jx": `\x1b[2Jx`, "a\tb": "a\tb", "\xff": `\xff`, "grüße": "grüße", "\u202e": `\u202e`} {
		if got := visible([]byte(in)); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

func TestAFlagForOneNameIsGivenOnce(t *testing.T) {
	for _, row := range []struct {
		args string
		want string
	}{
		{"--topic a", ""},
		{"--topic a --topic a", ""},
		{"--topic a --topic b", `set twice, to "a" and "b"`},
	} {
		var topic string
		cmd := &cobra.Command{RunE: func(*cobra.Command, []string) error { return nil }, SilenceErrors: true, SilenceUsage: true}
		nameVar(cmd, &topic, "topic", "", "")
		cmd.SetArgs(strings.Fields(row.args))
		err := cmd.Execute()
		if (err == nil) != (row.want == "") || err != nil && !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: got %v", row.args, err)
		}
	}
}

func TestALongPasswordIsRefusedNotCut(t *testing.T) {
	for size, good := range map[int]bool{1: true, 4097: true, passwordMax: true, passwordMax + 1: false, 2 * passwordMax: false} {
		a := &app{hooks: Hooks{In: strings.NewReader(strings.Repeat("x", size) + "\n")}}
		got, err := a.readPassword(t.Context(), "alice")
		if good && (err != nil || len(got) != size) || !good && err == nil {
			t.Errorf("%d bytes: got %d, %v", size, len(got), err)
		}
	}
}
