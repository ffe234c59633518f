package tree_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const rulesPage = "docs/internals/rules.md"

var (
	// ruleCited finds "rule E6", "rules E2 and T9" and "Rules T2, T3, T4 and T5" in comments and pages.
	ruleCited = regexp.MustCompile(`\b[Rr]ules? [A-Z][0-9]+\b(?:(?:, | and | or )[A-Z][0-9]+\b)*`)
	ruleID    = regexp.MustCompile(`\b[A-Z][0-9]+\b`)
	ruleRow   = regexp.MustCompile(`(?m)^\| ([A-Z][0-9]+) \| ([^|]+) \| ([^|]+) \| ([^|]+) \|$`)
)

// TestEveryCitedRuleIsDefined compares the rules that code, tests and pages cite with docs/internals/rules.md, in both directions.
func TestEveryCitedRuleIsDefined(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile(rulesPage)
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]bool{}
	for _, s := range sources(t) {
		packages[s.pkg] = true
	}
	cited := map[string]bool{} // by id; true once something cites it
	for _, row := range ruleRow.FindAllStringSubmatch(string(page), -1) {
		if _, twice := cited[row[1]]; twice {
			t.Errorf("%s defines rule %s twice", rulesPage, row[1])
		}
		cited[row[1]] = false
		for _, pkg := range strings.Split(row[4], ", ") {
			if !packages[strings.Trim(pkg, "`")] {
				t.Errorf("%s: rule %s names package %s, which does not exist", rulesPage, row[1], pkg)
			}
		}
	}
	check := func(path, text string) {
		for _, citation := range ruleCited.FindAllString(text, -1) {
			for _, id := range ruleID.FindAllString(citation, -1) {
				if _, defined := cited[id]; !defined {
					t.Errorf("%s cites rule %s, which %s does not define", path, id, rulesPage)
					continue
				}
				cited[id] = true
			}
		}
	}
	for _, s := range sources(t) {
		if s.path != "test/tree/rules_test.go" {
			check(s.path, string(s.text))
		}
	}
	for path, text := range pages(t) {
		if path != rulesPage {
			check(path, text)
		}
	}
	var unused []string
	for id, used := range cited {
		if !used {
			unused = append(unused, id)
		}
	}
	slices.Sort(unused)
	if len(unused) > 0 {
		t.Errorf("nothing cites the rules %v: remove them from %s", unused, rulesPage)
	}
}
