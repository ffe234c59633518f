package explain

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	sw "github.com/hawserio/hawser/link/state/switching"
)

const rewriteCodes = "go test ./link/state/explain -run CodesPage -rewrite"

const codesIntro = `# Codes

This page explains every code and state that hawser shows for a link: what it means, what to do, and what that costs. 'hawser explain CODE' prints the same entry, and needs no broker. For a problem without a code, see [Troubleshooting](troubleshooting.md).

"This cluster" is hawser, and the "new cluster" is the one that your applications would move to. In commands, replace 'LINK', 'TOPIC' and 'FILE' with your own names.

<!-- ` + rewriteCodes + ` writes this page from the files codes.txt below link. Do not edit. -->
`

// TestCodesPageIsFresh compares docs/codes.md with the entries of the codes. The binary prints them from that page.
func TestCodesPageIsFresh(t *testing.T) {
	const page = root + "docs/codes.md"
	sections := []struct {
		title, intro string
		table        []string
	}{
		{"Errors", "These codes say why a link, a mirror topic or a task does not work, or what a command for mirror topics warns of.", nil},
		{"Obstacles and causes", "These codes say why a command is blocked, or why a link has its status.", nil},
		{"Findings", "A *finding* is a problem that 'hawser link check' reports, together with its fix. It says what would happen if applications " +
			"moved to the copy now. If a finding does not matter to you, *acknowledge* it with 'hawser link check LINK --acknowledge CODE'. Each " +
			"entry names the purposes of a link for which the check reports it.", nil},
		{"States of a link", "'hawser link status' begins with one of these states, or with one that is also a cause, such as 'SOURCE_DOWN'.", nil},
		{"States of a topic in a move", "The status of a move shows these states in lowercase, in its table of topics.", nil},
		{"States of a mirror topic", "'hawser mirror list' shows these states. [States](states.md) says which commands each of them allows.", nil},
		{"States of a task", "Besides mirroring records, a link runs periodic *tasks*: 'TopicConfigsSync', 'ConsumerOffsetSync', 'AutoCreateMirror', " +
			"'AclSync', 'QuotaSync' and 'SchemaSync'. 'hawser link task list' shows the state of each.", nil},
		{"Results of a verification", "'hawser mirror verify' compares a copy with its source, and ends with one of these results.", nil},
		{"Steps", "A link goes through these steps in 'hawser link failover' and 'hawser link failback'.",
			append([]string{"| Step | Work | Next step |\n|---|---|---|\n"}, stepRows()...)},
		{"Stages", "Each topic that hawser copies into a Kafka goes through these stages, which 'hawser push list' shows. The event *discard* means " +
			"that hawser abandons its copy, because the source was replaced, or hawser was restored from a backup.",
			append([]string{"| Stage | Work | In a failback, hawser accepts | Next stage |\n|---|---|---|---|\n"}, stageRows()...)},
		{"Remedies", "In JSON output, each flag or command that a plan suggests has one of these codes. Some can lose data, so read the entry of the obstacle first.",
			append([]string{"| Code | Option or command |\n|---|---|\n"}, remedyRows()...)},
	}
	entries, contents, body := entriesBySection(t), "\n", ""
	for _, s := range sections {
		contents += fmt.Sprintf("- [%s](#%s)\n", s.title, strings.ReplaceAll(strings.ToLower(s.title), " ", "-"))
		body += "\n## " + s.title + "\n\n" + strings.ReplaceAll(s.intro, "'", "`") + "\n"
		if s.table != nil {
			body += "\n" + strings.Join(s.table, "")
		}
		body += entries[s.title]
		delete(entries, s.title)
	}
	for title := range entries {
		t.Errorf("a family of codes names the section %q, which the page does not have", title)
	}
	fresh := strings.ReplaceAll(codesIntro, "'", "`") + contents + body
	if *rewrite {
		if err := os.WriteFile(page, []byte(fresh), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if fresh != readFile(t, page) {
		t.Error("docs/codes.md is outdated. Run " + rewriteCodes)
	}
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
