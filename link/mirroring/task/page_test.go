package task

import (
	"os"
	"strings"
	"testing"
)

func TestEachTaskIsOnThePageOfCodes(t *testing.T) {
	page, err := os.ReadFile("../../../docs/codes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{TopicConfigsSync, ConsumerOffsetSync, AutoCreateMirror, ACLSync, QuotaSync, SchemaSync} {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/codes.md does not name the task %s", name)
		}
	}
}
