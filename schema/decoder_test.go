package schema_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/schema"
	"github.com/hawserio/hawser/schema/schematest"
)

func decoder(tb testing.TB, url, login string) *schema.Decoder {
	tb.Helper()
	d, err := schema.NewDecoder(schema.Registry{URLs: []string{url}, UserInfo: login})
	if err != nil {
		tb.Fatal(err)
	}
	return d
}

// exact keeps all digits of numbers.
func exact(t *testing.T, text []byte) (value any) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

func TestRecordsOfConfluentsSerializers(t *testing.T) {
	t.Parallel()
	registry := schematest.Start(t)
	d := decoder(t, registry.URL, schematest.UserInfo)
	decodeAll := func() int64 {
		for _, r := range registry.Records {
			got, err := d.Decode(t.Context(), r.Value)
			if err != nil || got.Type != r.Type || !reflect.DeepEqual(exact(t, got.JSON), exact(t, r.JSON)) {
				t.Fatalf("%s: got %s, %v, want %s", r.Type, got.JSON, err, r.JSON)
			}
			if _, err := d.Decode(t.Context(), r.Value[:len(r.Value)-1]); err == nil || !strings.Contains(err.Error(), "does not match schema") {
				t.Errorf("%s without its last byte: %v", r.Type, err)
			}
		}
		return registry.Requests.Load()
	}
	if first, second := decodeAll(), decodeAll(); first == 0 || second != first {
		t.Errorf("the registry got %d requests, and then %d more", first, second-first)
	}
}

func TestWhatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	registry := schematest.Start(t)
	d := decoder(t, registry.URL, schematest.UserInfo)
	for _, raw := range [][]byte{nil, {0, 1}, []byte("plain text"), binary.BigEndian.AppendUint64(nil, 7)} {
		if got, err := d.Decode(t.Context(), raw); got != nil || err != nil {
			t.Errorf("%q: %v, %v", raw, got, err)
		}
	}
	for id := range uint32(100) {
		_, err := d.Decode(t.Context(), binary.BigEndian.AppendUint32([]byte{0}, 1000+id))
		if err == nil || errors.Is(err, schema.ErrUnavailable) || id == 0 && !strings.Contains(err.Error(), "has no schema 1000") {
			t.Errorf("an unknown ID: %v", err)
		}
	}
	if n := registry.Requests.Load(); n >= 100 {
		t.Errorf("100 unknown IDs caused %d requests", n)
	}
	_, err := decoder(t, registry.URL, "reader:wrong").Decode(t.Context(), registry.Records[0].Value)
	if !errors.Is(err, schema.ErrUnavailable) || !strings.Contains(err.Error(), "Check the user and the password") {
		t.Errorf("a wrong password: %v", err)
	}
	if _, err := schema.NewDecoder(schema.Registry{URLs: []string{"https://user:secret@registry"}}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a URL with a password: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	registry := schematest.Start(f)
	d := decoder(f, registry.URL, schematest.UserInfo)
	for _, r := range registry.Records {
		f.Add(r.Value)
		for _, payload := range [][]byte{nil, {1}, {2, 1}, {2, 40}, binary.AppendVarint([]byte{2, 0, 0, 0}, 1<<40)} {
			f.Add(slices.Concat(r.Value[:5], payload))
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if got, _ := d.Decode(t.Context(), raw); got != nil && !json.Valid(got.JSON) {
			t.Errorf("%q is not JSON", got.JSON)
		}
	})
}
