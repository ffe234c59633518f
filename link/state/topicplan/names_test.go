package topicplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
)

func TestMirrorNames(t *testing.T) {
	for _, c := range []struct {
		prefix, source, given, want string
		ok                          bool
	}{
		{"", "t", "", "t", true},
		{"", "t", "t", "t", true},
		{"", "t", "u", "", false},
		{"w_", "t", "w_t", "w_t", true},
		{"w_", "t", "", "", false},
		{"w_", "t", "t", "", false},
		{"w_", "t", "x_t", "", false},
		{"", "a/b", "", "", false},
		{"", "", "", "", false},
		{"p", strings.Repeat("a", 249), "p" + strings.Repeat("a", 249), "", false},
	} {
		got, err := MirrorName(c.prefix, c.source, c.given)
		if got != c.want || (err == nil) != c.ok {
			t.Errorf("MirrorName(%q, %.20q, %.20q) = %.20q, %v", c.prefix, c.source, c.given, got, err)
		}
	}
}

func TestLinkNames(t *testing.T) {
	for _, good := range []string{"a", "a.b", "a-b", "_x", "configs", "mirrors", "...", strings.Repeat("x", 200)} {
		if err := CheckLinkName(good); err != nil {
			t.Errorf("%q: %v", good, err)
		}
	}
	for _, bad := range []string{"", ".", "..", "-", "a b", "a/b", "ü", "a\n", strings.Repeat("x", 201)} {
		if err := CheckLinkName(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
	if config.CheckPrefix("usa_") != nil || config.CheckPrefix("") != nil || config.CheckPrefix("a/b") == nil || config.CheckPrefix(strings.Repeat("x", 249)) == nil {
		t.Error("prefixes")
	}
}
