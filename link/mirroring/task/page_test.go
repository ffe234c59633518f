package task

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestEachTaskAndStateIsOnThePageOfCodes(t *testing.T) {
	page, err := os.ReadFile("../../../docs/codes.md")
	if err != nil {
		t.Fatal(err)
	}
	table := "| State | Meaning | What to do |\n|---|---|---|\n"
	for _, s := range States() {
		table += fmt.Sprintf("| `%s` | %s | %s |\n", s.State, s.Meaning, s.Remedy)
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("docs/codes.md needs this table:\n%s", table)
	}
	for _, name := range []string{TopicConfigsSync, ConsumerOffsetSync, AutoCreateMirror, ACLSync, QuotaSync, SchemaSync} {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/codes.md does not name the task %s", name)
		}
	}
}
