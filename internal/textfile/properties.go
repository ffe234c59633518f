package textfile

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// ReadProperties reads a properties file and resolves its config providers. Values have no blanks around them, as in Kafka. warn is told what
// is read in another way than its writer may expect.
func ReadProperties(path string, warn func(text string)) (map[string]string, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	set, err := Properties(raw)
	if err == nil {
		for _, name := range slices.Sorted(maps.Keys(set)) {
			if !marked(raw) && isUTF8(set[name]) {
				warn(fmt.Sprintf("%s: the value of %s is UTF-8, but properties files are read as Latin-1, as by Java. Write \\uxxxx for "+
					"characters beyond ASCII, or save the file with a byte order mark", path, name))
			}
		}
		err = resolve(set)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	delete(set, "") // what Java makes of a backslash at the end of the file
	for name, value := range maps.Clone(set) {
		set[name] = Trim(value)
	}
	return set, nil
}

// isUTF8 reports whether text that was read as Latin-1 was meant as UTF-8.
func isUTF8(text string) bool {
	raw, err := charmap.ISO8859_1.NewEncoder().String(text)
	return err == nil && raw != text && utf8.ValidString(raw)
}

// Trim removes what Java's String.trim does: all characters up to the blank, but no other Unicode blanks.
func Trim(text string) string { return strings.TrimFunc(text, func(c rune) bool { return c <= ' ' }) }

// Properties reads what java.util.Properties.load reads, with the same result. A file without a byte order mark is in Latin-1 there.
//
// It does not use magiconair/properties, whose version 1.19 splits a continued sasl.jaas.config with Windows line ends into three configs,
// without an error.
func Properties(raw []byte) (map[string]string, error) {
	text, err := decode(raw, charmap.ISO8859_1.NewDecoder())
	if err != nil {
		return nil, err
	}
	set := map[string]string{}
	for rest := string(text); rest != ""; {
		var line string
		var is bool
		line, rest, is = logicalLine(rest)
		if !is {
			continue
		}
		key, value := splitLine(line)
		if key, err = unescape(key); err == nil {
			set[key], err = unescape(value)
		}
		if err != nil {
			return nil, err
		}
	}
	return set, nil
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\f' }

// logicalLine joins the lines that a backslash at their end continues. Comments and empty lines are none.
func logicalLine(text string) (line, rest string, is bool) {
	var b strings.Builder
	for {
		for text != "" && isBlank(text[0]) {
			text = text[1:]
		}
		end := strings.IndexAny(text, "\r\n")
		if end < 0 {
			end = len(text)
		}
		part := text[:end]
		text = text[end:]
		windows := strings.HasPrefix(text, "\r\n")
		if windows {
			text = text[1:]
		}
		if text != "" {
			text = text[1:]
		}
		if b.Len() == 0 && part != "" && (part[0] == '#' || part[0] == '!') {
			return "", text, false
		}
		backslashes := len(part) - len(strings.TrimRight(part, `\`))
		if backslashes%2 == 0 {
			line = b.String() + part
			return line, text, line != ""
		}
		b.WriteString(part[:len(part)-1])
		if text == "" {
			return b.String(), "", b.Len() > 0 || !windows // an empty key, in Java
		}
	}
}

// splitLine finds the end of the key: the first =, : or blank without a backslash before it.
func splitLine(line string) (key, value string) {
	end := 0
	for end < len(line) && line[end] != '=' && line[end] != ':' && !isBlank(line[end]) {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value = strings.TrimLeft(line[end:], " \t\f")
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], " \t\f")
	}
	return line[:end], value
}

var escapes = map[byte]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f'}

func unescape(text string) (string, error) {
	if !strings.Contains(text, `\`) {
		return text, nil
	}
	var units []uint16 // two \u escapes can make one character
	for text != "" {
		if text[0] != '\\' || len(text) == 1 {
			c, size := utf8.DecodeRuneInString(text)
			units = utf16.AppendRune(units, c)
			text = text[size:]
			continue
		}
		if text[1] == 'u' {
			code, err := strconv.ParseUint(text[2:min(6, len(text))], 16, 16)
			if err != nil || len(text) < 6 || text[2] == '+' || text[2] == '_' {
				return "", fmt.Errorf(`malformed \uxxxx encoding: %.8q. Write four hexadecimal digits, or \\ for a backslash`, text)
			}
			units = append(units, uint16(code))
			text = text[6:]
			continue
		}
		if c, is := escapes[text[1]]; is {
			units = append(units, uint16(c))
			text = text[2:]
			continue
		}
		c, size := utf8.DecodeRuneInString(text[1:])
		units = utf16.AppendRune(units, c)
		text = text[1+size:]
	}
	return string(utf16.Decode(units)), nil
}
