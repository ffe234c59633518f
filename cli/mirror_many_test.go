package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

func humanOutput(t *testing.T, print func(*app) error) string {
	t.Helper()
	var out bytes.Buffer
	a := &app{}
	a.out, a.format = &out, "human"
	if err := print(a); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestAFailoverOfManyTopicsPrintsTotalsAndEachCauseOnce(t *testing.T) {
	var done []api.AlteredMirror
	for i := range 1000 {
		name := fmt.Sprint("t", i)
		done = append(done, api.AlteredMirror{MirrorTopicName: name, MirrorLags: []api.MirrorLag{{Lag: -1, LagAtLeast: 2, RPOMs: new(int64(2000 + i))}},
			SourceError: &api.CodedError{ErrorMessage: "no broker responded"}, Warnings: []api.CodedError{{ErrorMessage: "Topic '" + name + "' stays."}}})
	}
	done[7] = api.AlteredMirror{MirrorTopicName: "t7", ErrorMessage: new("it is being restored")}
	got := strings.Split(humanOutput(t, func(a *app) error { return a.printResult(verbs[1], done, false, true) }), "\n")
	want := []string{"[DRY RUN] 999 of 1000 topics would accept the failover. Partitions: 999. Lag: at least 1998. Highest RPO: 3",
		"t7: refused: it is being restored", "999 topics (t0, t1, t2 and 996 more), such as t0: the lag is at least 2",
		"Warning: 999 topics (t0, t1, t2 and 996 more): Topic 'TOPIC' stays.", "To see each partition", ""}
	for i, line := range got {
		if len(got) != len(want) || !strings.HasPrefix(line, want[i]) {
			t.Fatal(strings.Join(got, "\n"))
		}
	}

	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var stderr bytes.Buffer
	script := &app{}
	script.out, script.err, script.format = file, &stderr, "human"
	err = script.printResult(verbs[1], done, false, false)
	text, _ := os.ReadFile(file.Name())
	if err != nil || !bytes.HasPrefix(text, []byte("Mirror Topic Name")) || bytes.Count(text, []byte("\n")) < 1000 || !strings.HasPrefix(stderr.String(), "999 of") {
		t.Fatalf("a script gets %.300q and %q, %v", text, &stderr, err)
	}
}

func TestAFailbackOfManyTopicsPrintsTotalsAndEachCauseOnce(t *testing.T) {
	var done []api.PushOutcome
	for _, name := range []string{"a", "b", "c", "d"} {
		done = append(done, api.PushOutcome{TopicName: name, Method: "SAME_OFFSETS", Changes: []string{"Deny all writes to " + name + "."}})
	}
	done = append(done, api.PushOutcome{TopicName: "e", ErrorCode: 400, ErrorMessage: "No gap.", Warnings: []string{"Late."}})
	got := humanOutput(t, func(a *app) error { return (&pushRun{app: a, dryRun: true}).printOutcomes(done) })
	if got != `[DRY RUN] Nothing was changed. 5 topics: 1 refused, 4 with method SAME_OFFSETS.
e: refused: No gap.
On the cluster that gets the records, hawser would:
  - 4 topics (a, b, c and 1 more): Deny all writes to TOPIC.
Warning: e: Late.
` {
		t.Error(got)
	}
}
