package manifest

import (
	"fmt"
	"regexp"
	"strings"
)

// Lookup returns the value of a reference. provider is env or file.
type Lookup func(provider, name string) (string, error)

// reference is a reference to a value in Kafka's format: ${env:NAME} or ${file:/path}. ${dollar} is the $ of a text that only looks like one.
var reference = regexp.MustCompile(`\$\{(?:(env|file):([^}]*)|dollar)\}`)

const dollar = "${dollar}"

// literal returns a value that Expand turns into this text. A value can have names that somebody else has chosen.
var literal = strings.NewReplacer("${env:", dollar+"{env:", "${file:", dollar+"{file:", dollar, dollar+"{dollar}").Replace

// Expand replaces the references in the configs of links and topics. Values with a reference are not shown later.
func (m Manifest) Expand(lookup Lookup) (Manifest, error) {
	var faults Faults
	size := 0 // of all values so far
	expand := func(of string, set Configs) (Configs, map[string]bool) {
		out, hidden := Configs{}, map[string]bool{}
		for _, name := range sorted(set) {
			out[name] = reference.ReplaceAllStringFunc(set[name], func(found string) string {
				if found == dollar {
					return "$"
				}
				if size > expandedMax {
					return ""
				}
				hidden[name] = true
				parts := reference.FindStringSubmatch(found)
				value, err := lookup(parts[1], parts[2])
				if err != nil {
					faults.add("%s: %s refers to %s, which cannot be read: %v", of, name, found, err)
				}
				size += len(value)
				if size > expandedMax {
					faults.add("%s: the values of all references are larger than %d MiB. Refer to smaller files, or split this file", of, expandedMax>>20)
				}
				return value
			})
		}
		if set == nil {
			out = nil
		}
		return out, hidden
	}
	for i := range m.Links {
		l := &m.Links[i]
		l.Configs, l.hidden = expand(fmt.Sprintf("link %q", l.Name), l.Configs)
	}
	for i := range m.Topics {
		t := &m.Topics[i]
		t.Configs, _ = expand(fmt.Sprintf("topic %q", t.Name), t.Configs)
	}
	return m, faults.orNil()
}

// FileKey splits the reference ${file:/path:key} into the file and the key in it, as Kafka does. A path without a key is the whole file.
func FileKey(name string) (path, key string) {
	if i := strings.LastIndex(name, ":"); i > 0 {
		return name[:i], name[i+1:]
	}
	return name, ""
}
