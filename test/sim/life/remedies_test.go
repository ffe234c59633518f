package life

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/switching"
)

var (
	offer = regexp.MustCompile(`(?:add|with) (--[\w=:,'-]*[\w'])|(?:leave out|without) (--[a-z-]+)|^Next: (.*)|To [^.]*, run '(hawser [^']*)'`)
	// These commands only show something, so they cannot remove a cause.
	onlyShows = regexp.MustCompile(`^hawser (link (check|describe|task)|mirror list)|--dry-run$`)
	// These remedies are for what the simulator lacks: an agent's port, a schema registry, and a Kafka that hides the principal.
	notOffered = []obstacle.Remedy{obstacle.RunAgent, obstacle.NoSchemaSync, obstacle.ListTasks, obstacle.NamePrincipal}
)

// The test reads the screens of whole links as an operator would. For each offer, it repeats the scenario up to there, and types what was offered.
func TestEveryRemedyWorks(t *testing.T) {
	t.Parallel()
	var offered string
	files, _ := filepath.Glob("testdata/*.txt")
	for _, file := range files {
		_, list := readScenarios(t, file)
		for _, s := range list {
			for i, last := range s.steps {
				for _, line := range last.marked {
					offered += line
					said, whole := strings.CutPrefix(line, screenMark+" ")
					for _, found := range offer.FindAllStringSubmatch(said, -1) {
						if whole && strings.HasPrefix(last.line, "hawser link") {
							t.Run(last.place+" "+found[0], func(t *testing.T) { takeOffer(t, s.steps[:i+1], said, found) })
						}
					}
				}
			}
		}
	}
	for _, r := range explain.LinkRemedies() {
		typed := explain.Typed(linkName, r, switching.Note{Names: []string{"orders"}})
		if strings.HasPrefix(typed, "hawser") {
			parses(t, typed)
		}
		if start, _, _ := strings.Cut(typed, "="); !strings.Contains(offered, start) && !slices.Contains(notOffered, r) {
			t.Errorf("no scenario offers the remedy %s: %s", r, typed)
		}
	}
}

func parses(t *testing.T, command string) {
	cmd, rest, err := cli.Command().Find(strings.Fields(command)[1:])
	if err == nil {
		err = cmp.Or(cmd.ParseFlags(rest), cmd.ValidateArgs(cmd.Flags().Args()))
	}
	if err != nil || cmd.HasSubCommands() {
		t.Errorf("there is no command %q: %v", command, err)
	}
}

func takeOffer(t *testing.T, steps []*step, said string, found []string) {
	var last string
	for _, s := range steps {
		if strings.HasPrefix(s.line, "hawser link fail") || strings.HasPrefix(s.line, "hawser mirror failback") {
			last = strings.Replace(s.line, " --dry-run", "", 1)
		}
	}
	command := found[3] + found[4]
	if strings.Contains(said, found[0]+" FILE to the fence command") {
		command = "hawser link fence " + linkName + " " + found[1] + " testdata/admin.properties"
	} else if add := found[1]; add != "" {
		command = last + " " + strings.Replace(add, "FILE", "testdata/admin.properties", 1)
	} else if drop := found[2]; drop != "" {
		command = regexp.MustCompile(drop+`(=\S+)?`).ReplaceAllString(last, "")
	}
	parses(t, command)
	if onlyShows.MatchString(command) {
		return
	}
	tier.Nightly(t, "it repeats a scenario")
	simulate(t, 0, func(w *world) {
		w.play(steps)
		w.script(confirmed(command), "pass 70s")
		again := steps[len(steps)-1].line
		switches := strings.HasPrefix(command, "hawser link fail")
		if switches {
			again = "hawser link status prod"
		}
		after, _ := w.try("%s", again)
		if strings.Contains(varying.ReplaceAllString(after, "${1}…"), said+"\n") || switches && strings.Contains(after, "given up") || w.status().Switching {
			w.fail("%s has not helped", command)
		}
	})
}
