package explain

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	sw "github.com/hawserio/hawser/link/state/switching"
)

// TestCodesPageIsFresh compares the tables of docs/codes.md with the code. The findings and the states of a task are written by hand.
// Packages readiness, purpose and task check them.
func TestCodesPageIsFresh(t *testing.T) {
	const page = "../../../docs/codes.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	fresh := string(text)
	for heading, rows := range map[string][]string{"Errors": errorRows(), "Obstacles and causes": obstacleRows(),
		"Remedies": remedyRows(), "Steps": stepRows(), "Stages": stageRows()} {
		at := regexp.MustCompile(`(?s)\n## ` + heading + `\n.*?---\|\n((?:\|[^\n]*\n)*)`).FindStringSubmatchIndex(fresh)
		if at == nil {
			t.Fatalf("docs/codes.md has no table below %q", heading)
		}
		fresh = fresh[:at[2]] + strings.Join(rows, "") + fresh[at[3]:]
	}
	if *rewrite {
		if err := os.WriteFile(page, []byte(fresh), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if fresh != string(text) {
		t.Error("docs/codes.md is outdated. Run go test ./link/switchover/explain -run CodesPage -rewrite")
	}
}

func errorRows() (rows []string) {
	for _, r := range mirror.Reasons() {
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", r.Reason, r.Cause, r.Remedy))
	}
	return rows
}

func obstacleRows() (rows []string) {
	for k := range sw.Kinds() {
		if code := k.Label(); code != "" && code == strings.ToUpper(code) {
			rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", code, Note("prod", example(k))))
		}
	}
	slices.Sort(rows)
	return rows
}

func remedyRows() (rows []string) {
	for _, r := range LinkRemedies() {
		text := linkRemedies[r].sentence
		if typed := Typed("prod", r, sw.Note{Names: []string{"NAME"}}); typed != "" {
			text = "`" + typed + "`"
		} else if r == obstacle.Wait {
			text = "None. The obstacle usually ends by itself."
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", r, text))
	}
	return rows
}

func stepRows() (rows []string) {
	for _, row := range sw.Table() {
		var next []string
		for _, e := range slices.Sorted(maps.Keys(row.Next)) {
			if row.Next[e] != row.Step {
				next = append(next, fmt.Sprintf("`%s` if %s", row.Next[e], e))
			}
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", row.Step, row.Work, strings.Join(next, "<br>")))
	}
	return rows
}

func stageRows() (rows []string) {
	for _, row := range pushplan.StageTable() {
		events := map[pushplan.Stage][]string{}
		for _, e := range slices.Sorted(maps.Keys(row.Next)) {
			text := string(e)
			if e == pushplan.OnCanceled && row.Deleted {
				text += " (after `--recreate`, only of the whole link)"
			}
			events[row.Next[e]] = append(events[row.Next[e]], text)
		}
		var next []string
		for _, to := range pushplan.StageTable() {
			if to.Stage != row.Stage && events[to.Stage] != nil {
				next = append(next, fmt.Sprintf("`%s`: %s", to.Stage, strings.Join(events[to.Stage], ", ")))
			}
		}
		if row.Work != "" {
			rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", row.Stage, row.Work, row.Accepts, strings.Join(next, "<br>")))
		}
	}
	return rows
}
