package auth

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// recorded reads a file that testdata/Principals.java has written. Most columns are in hexadecimal.
func recorded(t *testing.T, name string) [][]string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	var rows [][]string
	for line := range strings.Lines(string(raw)) {
		row := strings.Split(strings.TrimRight(line, "\n"), "\t")
		for i, column := range row {
			if text, err := hex.DecodeString(strings.TrimSuffix(column, ".")); err == nil {
				row[i] = string(text)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// TestSubjectsAreWrittenAsInJava compares 1,500 subjects with their names in Java. An ACL applies only if the name is the same.
func TestSubjectsAreWrittenAsInJava(t *testing.T) {
	for _, row := range recorded(t, "names.tsv") {
		if got, err := distinguishedName([]byte(row[0])); row[1] != "!" && (err != nil || got != row[1]) {
			t.Errorf("%x: %q, %v; Java writes %q", row[0], got, err, row[1])
		}
	}
	for _, bad := range []string{"", "30", "3005310330", "0400", "300000"} {
		raw, err := hex.DecodeString(bad)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := distinguishedName(raw); err == nil {
			t.Errorf("%s: %q", bad, got)
		}
	}
}

// TestMappingRulesGiveTheSameNamesAsKafka compares with SslPrincipalMapper of Apache Kafka 4.1. A rule can be rejected, but must not give
// another name.
func TestMappingRulesGiveTheSameNamesAsKafka(t *testing.T) {
	refused := map[string]bool{}
	for _, row := range recorded(t, "rules.tsv") {
		rules, subject, want := row[0], row[1], row[2]
		m, err := ParseMapping(rules)
		if err != nil {
			refused[rules] = refused[rules] || want != "refused" && !strings.HasPrefix(want, "none ")
			continue
		}
		if want == "refused" {
			t.Errorf("%s is accepted", rules)
			continue
		}
		got, err := m.Apply(subject)
		if denied := strings.HasPrefix(want, "none "); denied != (err != nil) || !denied && got != want {
			t.Errorf("%s of %q: %q, %v; Kafka answers %q", rules, subject, got, err, want)
		}
	}
	for rules, valid := range refused {
		known := strings.Contains(rules, "&&") || strings.Contains(rules, "*+") || strings.Contains(rules, "(?<name>") || strings.Contains(rules, "(?s)")
		if valid && !known {
			_, err := ParseMapping(rules)
			t.Errorf("%s is refused: %v", rules, err)
		}
	}
}

func TestCharacterClassesMatchAsInJava(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		matches       bool
	}{
		{`[Ss]ervice`, "Service", true},
		{`[Ss]ervice`, " ervice", false},
		{`[Dd][Pp][wW]`, "dPw", true},
		{`[sS]`, "x", false},
		{`[^,d]+`, "a,d", false},
		{`[a-z\d]+`, "a1", true},
		{`[\S]`, "\U00020BB7", true},
		{`[\D][\W]`, "\U00020BB7\U00020BB7", true},
		{`[^\S]`, "\U00020BB7", false},
	} {
		m, err := ParseMapping("RULE:" + c.pattern + "/user/")
		if err != nil {
			t.Errorf("%s is refused: %v", c.pattern, err)
			continue
		}
		if _, err := m.Apply(c.name); (err == nil) != c.matches {
			t.Errorf("%s matches %q: %t", c.pattern, c.name, err == nil)
		}
	}
}
