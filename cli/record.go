package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordPrinter returns the function that prints a record in the chosen output format.
func (a *app) recordPrinter(out *bufio.Writer, f *consumeFlags) func(*kgo.Record) error {
	switch a.format {
	case "json":
		return func(r *kgo.Record) error {
			line, err := jsonOf(r)
			if err != nil {
				return err
			}
			_, err = out.Write(line)
			return err
		}
	case "yaml":
		return func(r *kgo.Record) error { // one YAML document for each record
			line, err := jsonOf(r)
			if err != nil {
				return err
			}
			if _, err := out.WriteString("---\n"); err != nil {
				return err
			}
			return writeYAML(out, line)
		}
	}
	shown := func(b []byte) string { return string(b) }
	if a.width() > 0 {
		shown = visible
	}
	return func(r *kgo.Record) error {
		_, err := out.WriteString(strings.Join(f.parts(r, shown), f.delimiter) + "\n")
		return err
	}
}

// parts returns what the flags ask to print of a record.
func (f *consumeFlags) parts(r *kgo.Record, shown func([]byte) string) []string {
	var parts []string
	if f.withOffset {
		parts = append(parts, fmt.Sprintf("%d:%d", r.Partition, r.Offset))
	}
	if f.withTime {
		parts = append(parts, fmt.Sprint(r.Timestamp.UnixMilli()))
	}
	if f.withHeads {
		var pairs []string
		for _, h := range r.Headers {
			pairs = append(pairs, shown([]byte(h.Key))+"="+shown(h.Value))
		}
		parts = append(parts, strings.Join(pairs, ","))
	}
	if f.withKey {
		parts = append(parts, shown(r.Key))
	}
	return append(parts, shown(r.Value))
}

// visible writes control characters as escapes, so that a record cannot control the terminal.
func visible(b []byte) string {
	var out strings.Builder
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, "\\x%02x", b[0])
		case r != '\t' && r != '\n' && unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control):
			escaped := fmt.Sprintf("%+q", r) // '\x1b'
			out.WriteString(escaped[1 : len(escaped)-1])
		default:
			out.Write(b[:size])
		}
		b = b[size:]
	}
	return out.String()
}

// consumedRecord is one record for programs. JSON text must be UTF-8, so other bytes are in the _base64 field instead.
type consumedRecord struct {
	Topic       string            `json:"topic"`
	Partition   int32             `json:"partition"`
	Offset      int64             `json:"offset"`
	Timestamp   int64             `json:"timestamp_ms"`
	Key         *string           `json:"key"`
	KeyBase64   []byte            `json:"key_base64,omitempty"`
	Value       *string           `json:"value"`
	ValueBase64 []byte            `json:"value_base64,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`     // the last one of each name
	HeaderList  []consumedHeader  `json:"header_list,omitempty"` // all, in order
}

type consumedHeader struct {
	Name        string  `json:"name"`
	Value       *string `json:"value"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// jsonOf returns a record as one line of JSON.
func jsonOf(r *kgo.Record) ([]byte, error) {
	record := consumedRecord{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli()}
	record.Key, record.KeyBase64 = textOrBytes(r.Key)
	record.Value, record.ValueBase64 = textOrBytes(r.Value)
	if len(r.Headers) > 0 {
		record.Headers = map[string]string{}
	}
	for _, h := range r.Headers {
		one := consumedHeader{Name: h.Key}
		one.Value, one.ValueBase64 = textOrBytes(h.Value)
		record.HeaderList = append(record.HeaderList, one)
		record.Headers[h.Key] = string(h.Value)
	}
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(record); err != nil {
		return nil, fmt.Errorf("encode a record: %w", err)
	}
	return escapeControls(line.Bytes()), nil
}

// textOrBytes returns b as text if it is UTF-8, else as bytes, which JSON shows in base64.
func textOrBytes(b []byte) (*string, []byte) {
	if b == nil {
		return nil, nil
	}
	if !utf8.Valid(b) {
		return nil, b
	}
	text := string(b)
	return &text, nil
}
