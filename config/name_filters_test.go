package config

import (
	"slices"
	"strings"
	"testing"
)

func TestFiltersMatchNames(t *testing.T) {
	parse := func(filters ...string) Filters {
		t.Helper()
		f, err := ParseTopicFilters(`{"topicFilters":[` + strings.Join(filters, ",") + `]}`)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	one := func(name, pattern, kind string) string {
		return `{"name":"` + name + `","patternType":"` + pattern + `","filterType":"` + kind + `"}`
	}
	all := one("*", "LITERAL", "INCLUDE")
	cases := []struct {
		filters Filters
		name    string
		want    bool
	}{
		{parse(all), "anything", true},
		{parse(one("foo", "LITERAL", "INCLUDE")), "foo", true},
		{parse(one("foo", "LITERAL", "INCLUDE")), "football", false},
		{parse(one("foo", "LITERAL", "INCLUDE")), "Foo", false},
		{parse(one("foo", "PREFIXED", "INCLUDE")), "foo", true},
		{parse(one("foo", "PREFIXED", "INCLUDE")), "foo.fighters", true},
		{parse(one("foo", "PREFIXED", "INCLUDE")), "bar.foo", false},
		{parse(one("foo", "PREFIXED", "INCLUDE"), one("foo.bar", "PREFIXED", "EXCLUDE")), "foo.bar.fighters", false},
		{parse(one("foo.bar", "PREFIXED", "EXCLUDE"), one("foo", "PREFIXED", "INCLUDE")), "foo.bar.fighters", false},
		{parse(one("foo.bar", "PREFIXED", "EXCLUDE"), one("foo", "PREFIXED", "INCLUDE")), "foo.fighters", true},
		{parse(all, one("secret", "PREFIXED", "EXCLUDE")), "secret", false},
		{parse(all, one("secret", "PREFIXED", "EXCLUDE")), "secre", true},
		{parse(all, one("not-there", "LITERAL", "EXCLUDE")), "x", true},
		{parse(one("x", "LITERAL", "EXCLUDE")), "y", false},
		{parse(one("*", "LITERAL", "EXCLUDE"), all), "x", false},
		{parse(one("*", "PREFIXED", "INCLUDE")), "x", false},
		{parse(one("*", "PREFIXED", "INCLUDE")), "*x", true},
		{parse(one("a", "literal", "include")), "a", true},
		{Filters{}, "x", false},
	}
	for i, c := range cases {
		if got := c.filters.Match(c.name); got != c.want {
			t.Errorf("%d: %+v matches %q: %v", i, c.filters, c.name, got)
		}
	}
}

func TestInvalidFiltersAreRejected(t *testing.T) {
	for _, text := range []string{
		`{`, `[]`, `{"topicFilters":[]}`, `{}`, `{"topicFilters":[{"name":"","patternType":"LITERAL","filterType":"INCLUDE"}]}`,
		`{"topicFilters":[{"name":"x","patternType":"REGEX","filterType":"INCLUDE"}]}`,
		`{"topicFilters":[{"name":"x","patternType":"LITERAL","filterType":"MAYBE"}]}`,
		`{"topicFilters":[{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"}]} more`,
		`{"topicFilters":[{"name":"x","patternType":"LITERAL","filterType":"INCLUDE","more":1}]}`,
		`{"topicFilters":[{"name":"x","patternType":"LITERAL"}]}`,
		`{"topicFilters":[{"name":"x","filterType":"INCLUDE"}]}`,
		`{"topicFilters":[{"patternType":"LITERAL","filterType":"INCLUDE"}]}`,
		`{"topicFilters":[{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"}],"more":[]}`,
		`{"groupFilters":[{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"}]}`,
		`{"topicFilters":[` + strings.TrimSuffix(strings.Repeat(`{"name":"x","patternType":"LITERAL","filterType":"INCLUDE"},`, FiltersMax+1), ",") + `]}`,
	} {
		if _, err := ParseTopicFilters(text); err == nil {
			t.Errorf("%.80q is taken", text)
		}
	}
	if f, err := ParseTopicFilters(""); err != nil || !f.Empty() {
		t.Errorf("no filters: %v, %v", f, err)
	}
}

func TestGroupFiltersByTopicType(t *testing.T) {
	f, err := ParseGroupFilters(`{"groupFilters":[
		{"name":"here","patternType":"LITERAL","filterType":"INCLUDE","topicTypes":["LOCAL_MIRROR"]},
		{"name":"there","patternType":"LITERAL","filterType":"INCLUDE","topicTypes":["REMOTE_MIRROR"]},
		{"name":"both","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"here": true, "there": false, "both": true} {
		if got := f.MatchLocal(name); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestRegexFilters(t *testing.T) {
	f, err := ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},
		{"name":".*[-.]internal","patternType":"REGEXP","filterType":"EXCLUDE"},{"name":"a|b","patternType":"regexp","filterType":"EXCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"orders": true, "orders-internal": false, "internal": true, "x.internal.y": true, "a": false, "ab": true} {
		if f.Match(name) != want {
			t.Errorf("%s: %v", name, !want)
		}
	}
	if _, err := ParseTopicFilters(`{"topicFilters":[{"name":"(","patternType":"REGEXP","filterType":"INCLUDE"}]}`); err == nil {
		t.Error("a broken expression is accepted")
	}
}

func TestFiltersWithoutAPossibleMatchAreReported(t *testing.T) {
	f, err := ParseTopicFilters(`{"topicFilters":[{"name":"orders.*","patternType":"PREFIXED","filterType":"INCLUDE"},
		{"name":"pay*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},
		{"name":"ok-1_2.","patternType":"PREFIXED","filterType":"EXCLUDE"},{"name":"a b","patternType":"LITERAL","filterType":"EXCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	texts := f.Useless()
	if len(texts) != 3 || !strings.Contains(texts[0], `begin with "orders"`) || !strings.Contains(texts[1], `begin with "pay"`) || !strings.Contains(texts[2], `"a b"`) {
		t.Errorf("%q", texts)
	}
}

func FuzzParseFilters(f *testing.F) {
	f.Add(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`, "x")
	f.Add(`{"groupFilters":[{"name":"g","patternType":"PREFIXED","filterType":"EXCLUDE","topicTypes":["LOCAL_MIRROR"]}]}`, "g1")
	f.Fuzz(func(t *testing.T, text, name string) {
		for _, parse := range []func(string) (Filters, error){ParseTopicFilters, ParseGroupFilters} {
			filters, err := parse(text)
			if err == nil && filters.MatchLocal(name) && !slices.ContainsFunc(filters.list, func(one Filter) bool { return one.FilterType == filterInclude && one.matches(name) }) {
				t.Errorf("%q matches %q without an INCLUDE that does", text, name)
			}
		}
	})
}
