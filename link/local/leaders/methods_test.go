package leaders

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// One broker answers a call itself, so only a cluster would notice that Methods lacks it. Package link serves the exported ones.
func TestMethodsHasEachCall(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	var all []byte
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	listed := regexp.MustCompile(`(?s)\nfunc Methods\(\).*?\n}`).Find(all)
	calls := regexp.MustCompile(`(?m)^(?:var |\t)([a-z]\w*) += (?:Call|Query)\[\*local\.Broker`).FindAllSubmatch(all, -1)
	if len(calls) < len(Methods())/2 {
		t.Fatalf("the pattern finds only %d calls", len(calls))
	}
	for _, call := range calls {
		if !regexp.MustCompile(`\b` + string(call[1]) + `\b`).Match(listed) {
			t.Errorf("Methods lacks %s", call[1])
		}
	}
}
