package links

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/explain"
)

var rewrite = flag.Bool("rewrite", false, "write the screens into the scenario files")

// In a scenario file, each line is a comment, a fact or a command: see terminal.run. The screen of a command follows it, behind this mark.
const screenMark = "  | "

func scenarios(t *testing.T) map[string]string {
	names, _ := filepath.Glob("testdata/*.txt")
	files := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	return files
}

func isInput(line string) bool { return !strings.ContainsAny(line[:1], " #\n") }

func TestScenarios(t *testing.T) {
	for name, want := range scenarios(t) {
		term := newTerminal(t)
		var got strings.Builder
		for line := range strings.Lines(want) {
			if !strings.HasPrefix(line, screenMark) {
				got.WriteString(line)
			}
			if isInput(line) {
				for shown := range strings.Lines(term.run(line)) {
					got.WriteString(screenMark + shown)
				}
			}
		}
		if *rewrite {
			os.WriteFile(name, []byte(got.String()), 0o644)
		} else if got.String() != want {
			t.Errorf("%s has other screens now. Run go test ./test/sim/links -run Scenarios -rewrite, and read the difference", name)
		}
	}
}

var (
	offer = regexp.MustCompile(`(?:add|with) (--[\w=:,'-]*[\w'])|(?:leave out|without) (--[a-z-]+)|^Next: (.*)|To [^.]*, run '(hawser [^']*)'`)
	// These commands only show something, so they cannot remove a cause.
	shows = regexp.MustCompile(`^hawser (link (check|describe|task)|mirror list)|--dry-run$`)
)

// The test reads the screens as an operator would. For each offer, it repeats the scenario up to there, and types what was offered.
func TestEveryRemedyWorks(t *testing.T) {
	followed := map[string]bool{}
	for name, text := range scenarios(t) {
		var lines []string
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "topics") {
				lines = nil
			}
			if isInput(line) {
				lines = append(lines, strings.TrimSpace(line))
			}
			said, is := strings.CutPrefix(strings.TrimRight(line, "\n"), screenMark)
			for _, found := range offer.FindAllStringSubmatch(said, -1) {
				if is {
					followed[found[0]] = true
					t.Run(filepath.Base(name)+" "+found[0], func(t *testing.T) { follow(t, lines, said, found[1], found[2], found[3]+found[4]) })
				}
			}
		}
	}
	all := strings.Join(slices.Collect(maps.Keys(followed)), "\n")
	for _, r := range explain.LinkRemedies() {
		typed := explain.Typed("prod", r, switching.Note{Names: []string{"orders"}})
		if r == obstacle.RunAgent { // it removes a limit on speed, which the simulator of failbacks has
			newTerminal(t).parse(strings.Fields(typed)[1:])
		} else if start, _, _ := strings.Cut(typed, "="); !strings.Contains(all, start) {
			t.Errorf("no scenario offers the remedy %s: %s", r, typed)
		}
	}
}

func follow(t *testing.T, lines []string, said, add, drop, command string) {
	term := newTerminal(t)
	var before, last string
	for _, line := range lines {
		before = term.run(line)
		if strings.HasPrefix(line, "hawser link fail") {
			last = strings.NewReplacer(" --dry-run", "", " --yes", "").Replace(line)
		}
	}
	switch {
	case add != "":
		command = last + " " + strings.Replace(add, "FILE", "testdata/admin.properties", 1)
	case drop != "":
		command = regexp.MustCompile(drop+`=\S+`).ReplaceAllString(last, "")
	case shows.MatchString(command):
		term.parse(strings.Fields(command)[1:])
		return
	}
	for _, one := range term.topics {
		one.is["idle"] = one.is["idle"] || add == "--no-fence" // its sentence says to stop the producers
	}
	switches := strings.HasPrefix(command, "hawser link fail")
	if switches {
		command += " --yes"
	}
	if out := term.run(command); strings.Contains(out, "Blocked:") || strings.Contains(out, "Error:") {
		t.Fatalf("%s is refused:\n%s", command, out)
	}
	term.run("pass 3m")
	again := lines[len(lines)-1]
	if switches {
		again = "hawser link status prod"
	}
	if after := term.run(again); strings.Contains(after, said+"\n") || strings.Contains(after, "given up") && switches || term.status().Switching {
		t.Fatalf("%s has not helped. Before:\n%sAfter:\n%s", command, before, after)
	}
}
