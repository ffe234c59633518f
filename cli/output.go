package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"go.yaml.in/yaml/v3"
)

var formats = []string{"human", "json", "yaml"}

func (a *app) checkFormat() error {
	if slices.Contains(formats, a.format) {
		return nil
	}
	return fmt.Errorf("unknown output format %q. Use -o %s", a.format, strings.Join(formats, ", -o "))
}

// A row is a struct: `human` tags are the columns' titles, `json` tags the fields.
// A field without a human tag is shown only to programs. At a terminal a `screen` tag is the title instead,
// which is shorter ("-": not shown there), a field with the tag unit:"ms" is a moment in Unix ms that is shown as date and time, and
// one with unit:"lag" or unit:"bytes" is unknown if it is below 0.

// printRows prints a list as a table or an array.
func printRows[T any](a *app, rows []T) error {
	if a.format != "human" {
		if rows == nil {
			rows = []T{}
		}
		return a.printData(rows)
	}
	if len(rows) == 0 {
		_, err := fmt.Fprintln(a.out, "None found.")
		return err
	}
	width := a.width()
	lines := [][]string{titles(reflect.TypeFor[T](), width)}
	for _, row := range rows {
		lines = append(lines, cells(reflect.ValueOf(row), width))
	}
	if width > 0 {
		return writeScreen(a.out, lines, width)
	}
	return writeTable(a.out, lines)
}

// printOne prints one row as an object, or with a line for each column that is not empty.
func printOne[T any](a *app, row T) error {
	if a.format != "human" {
		return a.printData(row)
	}
	return writeFields(a.out, titles(reflect.TypeFor[T](), 0), cells(reflect.ValueOf(row), 0))
}

// titles returns the titles of the columns. width is the width of the terminal, or 0.
func titles(t reflect.Type, width int) []string {
	var out []string
	for field := range fieldsOf(t, width) {
		title := field.Tag.Get("human")
		if short := field.Tag.Get("screen"); short != "" && width > 0 {
			title = short
		}
		out = append(out, title)
	}
	return out
}

func cells(v reflect.Value, width int) []string {
	var out []string
	for field := range fieldsOf(v.Type(), width) {
		value := v.FieldByIndex(field.Index)
		switch unit := field.Tag.Get("unit"); {
		case unit == "ms" && width > 0:
			out = append(out, time.UnixMilli(value.Int()).Format(time.DateTime))
		case unit != "" && width > 0 && value.Int() < 0:
			out = append(out, "unknown")
		case unit == "bytes" && width > 0:
			out = append(out, sizeText(value.Int()))
		default:
			out = append(out, cell(value))
		}
	}
	return out
}

// sizeText formats a number of bytes for people.
func sizeText(bytes int64) string { return humanize.Bytes(uint64(max(bytes, 0))) }

// fieldsOf returns the columns of a row.
func fieldsOf(t reflect.Type, width int) func(func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for _, field := range reflect.VisibleFields(t) {
			shown := field.Tag.Get("human") != "" && (width == 0 || field.Tag.Get("screen") != "-")
			if shown && !yield(field) {
				return
			}
		}
	}
}

func cell(v reflect.Value) string {
	if v.Kind() == reflect.Slice {
		var parts []string
		for i := range v.Len() {
			parts = append(parts, fmt.Sprint(v.Index(i).Interface()))
		}
		return clean(strings.Join(parts, ", "))
	}
	return clean(fmt.Sprint(v.Interface()))
}

// clean removes characters that could control the terminal or break a table from a server's text.
func clean(text string) string {
	text = strings.ReplaceAll(strings.TrimSpace(text), "\n", " ")
	return strings.Map(func(r rune) rune {
		if isControl(r) {
			return -1
		}
		return r
	}, text)
}

// isControl reports whether a character can control a terminal, break a line, or change the direction of text.
func isControl(r rune) bool {
	return unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// indented indents all lines of a server's message but the first. A name with a line break then cannot pose as a message of its own.
func indented(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\n  ", "\n"), "\n", "\n  ")
}

// valueMax is the maximum length of a config value in a table, in characters, so that a long PEM does not fill the screen.
const valueMax = 80

// fitting shortens a value for people. JSON and YAML contain all of it.
func (a *app) fitting(value string) string {
	runes := []rune(value)
	if a.format != "human" || len(runes) <= valueMax {
		return value
	}
	return string(runes[:valueMax-1]) + "…"
}

// cleanLines is clean for text with several lines. It keeps their indentation.
func cleanLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		lines[i] = line[:indent] + clean(line)
	}
	return strings.Join(lines, "\n")
}

// printData prints a value as JSON or YAML, with the same names in the same order.
func (a *app) printData(value any) error {
	a.printed = true
	var raw bytes.Buffer
	enc := json.NewEncoder(&raw)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(value); err != nil {
		return fmt.Errorf("encode the output: %w", err)
	}
	if a.format == "json" {
		_, err := a.out.Write(escapeControls(raw.Bytes()))
		return err
	}
	return writeYAML(a.out, raw.Bytes())
}

// writeYAML converts JSON to YAML. JSON is valid YAML, and a node keeps the order of the fields.
func writeYAML(to io.Writer, text []byte) error {
	var node yaml.Node
	if err := yaml.Unmarshal(escapeControls(text), &node); err != nil {
		return fmt.Errorf("convert the output to YAML: %w", err)
	}
	blockStyle(&node)
	var written bytes.Buffer
	out := yaml.NewEncoder(&written)
	out.SetIndent(2)
	if err := cmp.Or(out.Encode(&node), out.Close()); err != nil {
		return fmt.Errorf("encode the output: %w", err)
	}
	_, err := to.Write(escapeControls(written.Bytes()))
	return err
}

// needsEscape reports whether JSON allows a character in a string although a terminal would obey it, or although YAML does not allow it.
func needsEscape(r rune) bool {
	return r >= 0x7f && isControl(r) || r == 0xfeff || r == 0xfffe || r == 0xffff
}

// escapeControls escapes those characters in JSON, or in YAML that has them only in double quotes. A parser reads the same values.
func escapeControls(text []byte) []byte {
	if !bytes.ContainsFunc(text, needsEscape) {
		return text
	}
	var out []byte
	for _, r := range string(text) {
		if needsEscape(r) {
			out = fmt.Appendf(out, "\\u%04x", r)
			continue
		}
		out = utf8.AppendRune(out, r)
	}
	return out
}

func blockStyle(node *yaml.Node) {
	node.Style &^= yaml.FlowStyle
	// The encoder would write several lines that start with a tab as a block, which is not valid. Escapes are valid only in double quotes.
	if node.Kind == yaml.ScalarNode && node.Tag == "!!str" && !strings.HasPrefix(node.Value, "\t") && !strings.ContainsFunc(node.Value, needsEscape) {
		node.Style = 0 // the encoder adds quotes where they are needed
	}
	for _, child := range node.Content {
		blockStyle(child)
	}
}

// say prints a message for people. With JSON or YAML output, the messages are printed as one object at the end, or to stderr if the
// command prints data.
func (a *app) say(format string, args ...any) error {
	text := cleanLines(fmt.Sprintf(format, args...))
	if a.format == "json" || a.format == "yaml" {
		a.said = append(a.said, text)
		return nil
	}
	_, err := fmt.Fprintln(a.out, text)
	return err
}

// saidData are the messages of a command in JSON or YAML.
type saidData struct {
	Message string `json:"message"`
}

// endSaying prints the messages in JSON or YAML.
func (a *app) endSaying() error {
	if len(a.said) == 0 {
		return nil
	}
	text := strings.Join(a.said, "\n")
	if a.printed {
		_, err := fmt.Fprintln(a.err, text)
		return err
	}
	return a.printData(saidData{text})
}
