package task

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/mirror"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reasons.md again")

const reasonsPath = "../../../docs/reasons.md"

// TestReasonsPageIsFresh compares docs/reasons.md with the error codes and task states.
func TestReasonsPageIsFresh(t *testing.T) {
	want := reasonsPage()
	if *rewrite {
		if err := os.WriteFile(reasonsPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(reasonsPath)
	if err != nil || string(got) != want {
		t.Errorf("docs/reasons.md is not what the lists say (%v); run go test ./link/mirroring/task -run ReasonsPage -rewrite", err)
	}
}

func reasonsPage() string {
	var b strings.Builder
	b.WriteString("# Errors\n\n")
	b.WriteString("Generated from package link/state/mirror and link/mirroring/task by `go test ./link/mirroring/task -run ReasonsPage -rewrite`. Do not edit.\n\n")
	b.WriteString("This page lists all error codes of links, mirror topics and tasks. REST (`mirror_topic_error`, `mirror_state_transition_errors`, `link_error`, a task's `errors`), the command line, ")
	b.WriteString("the topic config `hawser.mirror.error`, the console and the log (`code=`) use the same codes.\n\n")
	b.WriteString("| Error code | Cause | What to do |\n|---|---|---|\n")
	for _, r := range mirror.Reasons() {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", r.Reason, r.Cause, r.Remedy)
	}
	b.WriteString("\n## States of a task\n\nTasks are `" + strings.Join([]string{TopicConfigsSync, ConsumerOffsetSync, AutoCreateMirror, ACLSync, QuotaSync, SchemaSync}, "`, `") + "`.\n\n")
	b.WriteString("| State | Meaning | What to do |\n|---|---|---|\n")
	for _, s := range States() {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", s.State, s.Meaning, s.Remedy)
	}
	return b.String()
}
