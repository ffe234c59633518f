package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.yaml.in/yaml/v3"

	"github.com/hawserio/hawser/rest/client"
)

// A terminal obeys these characters also within JSON and YAML. A parser must still get them.
func TestDataHasNoRawControlCharacters(t *testing.T) {
	t.Parallel()
	const controls = "\u007f\u0085\u009b\u061c\u200f\u202e\u2066\u2028"
	for _, r := range controls {
		value := "ä" + string(r) + "b"
		for _, format := range []string{"json", "yaml"} {
			var out bytes.Buffer
			if err := (&app{format: format, out: &out}).printData(map[string]string{"value": value}); err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{out.String(), printed(t, format, consumeFlags{}, &kgo.Record{Value: []byte(value)})} {
				var back struct{ Value string }
				if err := yaml.Unmarshal([]byte(text), &back); err != nil || back.Value != value || strings.ContainsAny(text, controls) {
					t.Errorf("%s: %q is read as %q, %v", format, text, back.Value, err)
				}
			}
		}
	}
}

// Any client chooses the ID of its group, and the broker repeats it in errors.
func TestANameInAnErrorBeginsNoLine(t *testing.T) {
	t.Parallel()
	err := &client.Error{Status: 404, Message: "Consumer group 'a\nApplied 3 changes.\u2028b' does not exist."}
	if got, want := (&app{}).explain(err), "Consumer group 'a\n  Applied 3 changes.b' does not exist."; !strings.Contains(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
