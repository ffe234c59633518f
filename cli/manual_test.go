package cli_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
)

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	longFlag = regexp.MustCompile(`(?:^|\s)--([a-z][a-z-]*)`)
)

// documentedCalls returns the hawser commands of a page. A flag that stands alone belongs to the command in the title of its column, or else
// to the subject of the page.
func documentedCalls(page, subject string) (calls []string) {
	var titles []string
	inBlock := false
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", " ")) {
		line = strings.TrimSpace(line)
		cells := strings.Split(line, "|")
		switch {
		case strings.HasPrefix(line, "```"):
			inBlock = !inBlock
			continue
		case inBlock:
			if call := strings.TrimPrefix(strings.TrimPrefix(cells[0], "$ "), "Next: "); strings.HasPrefix(call, "hawser ") {
				calls = append(calls, call)
			}
			continue
		case !strings.HasPrefix(line, "|"):
			titles = nil
			cells = []string{line}
		case titles == nil:
			titles = cells
		}
		for i, cell := range cells {
			owner := subject
			if i < len(titles) && strings.HasPrefix(titles[i], " `hawser ") {
				owner = strings.Trim(titles[i], " `")
			}
			calls = append(calls, callsInText(cell, owner)...)
		}
	}
	return calls
}

func callsInText(text, owner string) (calls []string) {
	for _, span := range codeSpan.FindAllStringSubmatch(text, -1) {
		switch code := span[1]; {
		case strings.HasPrefix(code, "hawser "):
			calls = append(calls, code)
		case strings.HasPrefix(code, "link "), strings.HasPrefix(code, "mirror "):
			calls = append(calls, "hawser "+code)
		case strings.HasPrefix(code, "--"):
			calls = append(calls, owner+" "+code)
		}
	}
	return calls
}

// wrongCalls describes each command and flag that hawser does not have.
func wrongCalls(calls []string) (wrong []string) {
	root := cli.Command()
	for _, call := range calls {
		cmd, _, err := root.Find(strings.Fields(call)[1:])
		if err != nil || cmd.HasSubCommands() {
			wrong = append(wrong, call+" is no command")
			continue
		}
		cmd.InitDefaultHelpFlag()
		for _, name := range longFlag.FindAllStringSubmatch(call, -1) {
			if cmd.Flag(name[1]) == nil {
				wrong = append(wrong, fmt.Sprintf("%s has no --%s", cmd.CommandPath(), name[1]))
			}
		}
	}
	return wrong
}

func TestDisasterPagesGiveEachFlagToItsCommand(t *testing.T) {
	for _, verb := range []string{"failover", "failback"} {
		page, err := os.ReadFile("../docs/" + verb + ".md")
		if err != nil {
			t.Fatal(err)
		}
		calls := documentedCalls(string(page), "hawser link "+verb)
		if len(calls) < 20 {
			t.Errorf("only %d commands and flags were found in docs/%s.md", len(calls), verb)
		}
		for _, wrong := range wrongCalls(calls) {
			t.Errorf("docs/%s.md: %s", verb, wrong)
		}
	}
}

func TestDisasterPagesCannotBorrowFlags(t *testing.T) {
	const page = "| `hawser link failback` | `hawser mirror failback` |\n|---|---|\n| `--leave` | `--pattern`, `--leave` |\n\n" +
		"Add `--pattern`, or run `hawser link return`.\n```\n$ hawser link status prod \\\n  --prepare\n```\n"
	want := []string{"hawser mirror failback has no --leave", "hawser link failback has no --pattern", "hawser link return is no command",
		"hawser link status has no --prepare"}
	if got := wrongCalls(documentedCalls(page, "hawser link failback")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
