package explain

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

var rewrite = flag.Bool("rewrite", false, "write docs/codes.md and docs/internals/status.md")

func example(k sw.Kind) sw.Note {
	return sw.Note{Kind: k, Names: []string{"NAME"}, N: 5000, Text: "REASON", Span: new(time.Minute), Time: time.Date(2026, 12, 26, 14, 5, 0, 0, time.UTC),
		Cause: &sw.Note{Kind: sw.Quoted, Text: "REASON"},
		Damage: loss.Total{Count: 1, Finding: loss.Finding{Records: 5000, Partitions: 2, ACLs: make([]aclplan.ACL, 2)},
			Quarantines: []string{"QUARANTINE"}, Principals: []string{"User:NAME"}}}
}

func TestEveryKindHasASentence(t *testing.T) {
	for k := sw.None + 1; k < sw.Kinds(); k++ {
		yes := example(k)
		yes.Yes = true
		if text := Note("prod", example(k)) + Note("prod", yes) + Note("prod", sw.Note{Kind: k}); text == "" || strings.Contains(text, "BUG") {
			t.Errorf("the kind after %q has the sentence %q", (k - 1).Template(), text)
		}
	}
}

func TestOneCauseIsOneLine(t *testing.T) {
	n := sw.Note{Kind: sw.TopicProblem}
	for i := range 1000 {
		n.Each = append(n.Each, sw.TopicText{Topic: fmt.Sprint("t", i), Text: fmt.Sprintf("Partition %d of 't%[1]d' cannot be read.", i)})
	}
	if c := Status(sw.Status{Errors: sw.Notes{n}}).Causes; len(c) != 1 || !strings.HasPrefix(c[0].Message, "1000 topics") || len(c[0].Message) > 160 {
		t.Fatalf("got %+v", c)
	}
}

func TestAGroupSaysWhoseNumbersItShows(t *testing.T) {
	for second, differs := range map[string]bool{"Topic 't2' has 1000.": false, "Topic 't2' has 5000.": true} {
		got := grouped([]sw.TopicText{{Topic: "t1", Text: "Topic 't1' has 1000."}, {Topic: "t2", Text: second}}, 1)
		if len(got) != 1 || strings.HasSuffix(got[0], "The numbers are those of t1.") != differs {
			t.Errorf("got %q", got)
		}
	}
}

func TestNoNextCommandAddsADeletion(t *testing.T) {
	for _, r := range LinkRemedies() {
		n := sw.Note{Names: []string{"orders"}, Remedies: []obstacle.Remedy{obstacle.Recreate, r}}
		if next, _ := nextFailback("prod", api.FailbackRequest{}, sw.Notes{n}); strings.Contains(next, "--recreate") || strings.Contains(next, "--delete") {
			t.Errorf("with %s, the next command is %s", r, next)
		}
	}
}

func TestASmallSizeHasNoExponent(t *testing.T) {
	if got := Size(70); got != "1.0 KiB" {
		t.Errorf("70 bytes are %s", got)
	}
}

// A template that names no command would print empty quotes.
func TestEachRemedyOfASentenceIsACommand(t *testing.T) {
	named := regexp.MustCompile("[.](?:Do|Use|UseFirst) `(\\w+)`")
	for k := range sw.Kinds() {
		for _, found := range named.FindAllStringSubmatch(k.Template()+shortWords[k].text, -1) {
			if commands[obstacle.Remedy(found[1])].action == "" {
				t.Errorf("%s has no button, in %q", found[1], k.Template())
			}
		}
	}
}

func TestStatusPageIsFresh(t *testing.T) {
	const page, begin = "../../../docs/internals/status.md", "| Row | If | Unless | State | Next step |\n|---|---|---|---|---|\n"
	text, _ := os.ReadFile(page)
	before, _, _ := strings.Cut(string(text), begin)
	fresh := before + begin
	for i, row := range sw.Verdicts() {
		fresh += fmt.Sprintf("| %d | %s | %s | %s | %s |\n", i+1, cmp.Or(strings.Join(row.When, ";<br>"), "always"), strings.Join(row.Unless, ";<br>"),
			strings.ReplaceAll("`"+row.State+"`", "``", ""), stepOf(row))
	}
	if *rewrite {
		os.WriteFile(page, []byte(fresh), 0o644)
	} else if string(text) != fresh {
		t.Error("docs/internals/status.md is outdated. Run go test ./link/state/explain -run StatusPage -rewrite")
	}
}

func stepOf(row sw.Verdict) string {
	step := map[obstacle.Remedy]string{obstacle.Wait: "none", obstacle.FixFinding: "that command"}[row.Next]
	if typed := Command("LINK", sw.Advice{Remedy: row.Next}); typed != "" {
		step = "`" + typed + "`"
	}
	if button := Action(api.LinkClusters{}, sw.Advice{Remedy: row.Button, Names: []string{"TOPICS"}}); button != nil {
		step += ". The console offers *" + button.Title + "* first"
	}
	return step
}

func TestAGroupThatIsNamedLikeACommandIsNone(t *testing.T) {
	const own, posed = "hawser link check prod --acknowledge 'OFFSETS_LOST:t/a b'", "hawser link delete prod"
	for group, want := range map[string]string{"billing": own, posed: "", "x' or run '" + posed: ""} {
		n := sw.Note{Kind: sw.Found, Code: "OFFSETS_LOST", Names: []string{"t/" + group}, Text: "Group '" + group + "' is lost. Run '" + own + "'."}
		if got := Status(sw.Status{Errors: sw.Notes{n}}).Causes[0].Commands; strings.Join(got, "\n") != want {
			t.Errorf("with the group %q, the commands are %q", group, got)
		}
	}
}
