package meta

import (
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestEveryStoredFieldHasAFeatureLevel finds new fields and kinds of records, at which brokers of the previous release would stop.
func TestEveryStoredFieldHasAFeatureLevel(t *testing.T) {
	text, err := os.ReadFile("testdata/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 2 && words[0] != "#" {
			if level, err := strconv.Atoi(words[0]); err != nil || level > Level || level < PreviousLevel {
				t.Errorf("this version has no such level: %s", line)
			}
			listed[words[1]] = append(listed[words[1]], words[2:]...)
		}
	}
	check := func(owner, name string) {
		if !slices.Contains(listed[owner], name) {
			t.Errorf("%s %s is new. See \"Feature levels\" in cluster/DESIGN.md", owner, name)
		}
	}
	for kind := range newSchema(nil) {
		check("kinds", kind)
	}
	seen := map[reflect.Type]bool{}
	var walk func(reflect.Type)
	walk = func(of reflect.Type) {
		switch kind := of.Kind(); {
		case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map:
			walk(of.Elem())
		case kind == reflect.Struct && !seen[of]:
			seen[of] = true
			for field := range of.Fields() {
				if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && name != "-" {
					check(of.Name(), name)
				}
				walk(field.Type)
			}
		}
	}
	walk(reflect.TypeFor[Image]())
	walk(reflect.TypeFor[clusterRecord]())
}
