package readiness

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/purpose"
)

// A finding that has purposes also needs an entry, which package explain checks.
func TestEveryFindingHasPurposes(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	code := regexp.MustCompile(`(?:f\.(?:add|advise)\([^"\n]*|\b[cC]ode\w*(?:, text)? *[:=]=? )"([A-Z]+(?:_[A-Z]+)+)"`)
	files, _ := filepath.Glob("*.go")
	n := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, found := range code.FindAllStringSubmatch(read(file), -1) {
			n++
			if purpose.Concerned(found[1]) == nil {
				t.Errorf("%s of %s is in no list of link/state/purpose/findings.go", found[1], file)
			}
		}
	}
	if n < 60 {
		t.Errorf("only %d codes were found", n)
	}
}
