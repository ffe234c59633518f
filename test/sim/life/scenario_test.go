package life

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/resttest"
)

var rewrite = flag.Bool("rewrite", false, "write the screens into the scenario files")

// These marks begin what a line must show: its whole screen, a part of it, and what it must lack.
const screenMark, partMark, lacksMark = "  |", "  ~ ", "  ! "

// failsMark says that a line must fail. It is needed unless another mark shows the error.
const failsMark = "  fails"

// step is a line of a scenario file, with the marked lines that follow it.
type step struct {
	place, line string
	marked      []string
}

func (s *step) runs() bool { return s.line != "" && !strings.ContainsAny(s.line[:1], "#=") }

// scenario begins with a line "== NAME". Its steps follow those at the top of its file.
type scenario struct {
	name  string
	steps []*step
}

func readScenarios(t *testing.T, file string) (all []*step, list []scenario) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var top []*step
	for i, line := range strings.Split(strings.TrimRight(string(text), "\n"), "\n") {
		if strings.HasPrefix(line, " ") {
			all[len(all)-1].marked = append(all[len(all)-1].marked, line)
			continue
		}
		s := &step{place: fmt.Sprint(file, ":", i+1), line: line}
		all = append(all, s)
		switch name, begins := strings.CutPrefix(line, "== "); {
		case begins:
			list = append(list, scenario{name, slices.Clone(top)})
		case !s.runs():
		case list == nil:
			top = append(top, s)
		default:
			list[len(list)-1].steps = append(list[len(list)-1].steps, s)
		}
	}
	return all, list
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	playFiles(t, "testdata/*.txt")
}

func TestLargeScenarios(t *testing.T) {
	tier.Nightly(t, "a thousand topics take minutes")
	t.Parallel()
	playFiles(t, "testdata/large/*.txt")
}

func playFiles(t *testing.T, pattern string) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			all, list := readScenarios(t, file)
			for _, s := range list {
				t.Run(s.name, func(t *testing.T) { simulate(t, 0, func(w *world) { w.play(s.steps) }, s.limitBuffer) })
			}
			if *rewrite {
				var lines []string
				for _, s := range all {
					lines = append(append(lines, s.line), s.marked...)
				}
				os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
			}
		})
	}
}

// limitBuffer gives hawser room for about a dozen batches, unless a line says that the scenario needs more.
func (s scenario) limitBuffer(w *world) {
	if !slices.ContainsFunc(s.steps, func(one *step) bool { return one.line == noBufferLimit }) {
		w.hawser.settings[bufferConfig] = "1000"
	}
}

// varying matches what depends on the order of goroutines, or on random IDs.
var varying = regexp.MustCompile(`\d\d:\d\d:\d\d|\d+\.\d+ s\b|(answered for |RPO is )\d+ s|\d{8}T[\d.]+Z|127\.0\.0\.1:\d+`)

func (w *world) play(steps []*step) {
	w.openAPI = resttest.NewChecker(w.t)
	for _, s := range steps {
		shown, ok := w.try("%s", s.line)
		if wrong := s.compare(shown, ok); wrong != "" {
			w.t.Fatalf("%s: %s %s:\n%s", s.place, s.line, wrong, shown)
		}
	}
}

func (s *step) compare(shown string, ok bool) (wrong string) {
	marks := slices.DeleteFunc(slices.Clone(s.marked), func(line string) bool { return line == failsMark })
	fails := len(marks) < len(s.marked)
	if fails && ok {
		return "has not failed"
	}
	var parts []string
	if len(marks) > 0 && strings.HasPrefix(marks[0], screenMark) {
		var screen []string
		for line := range strings.SplitSeq(strings.TrimRight(varying.ReplaceAllString(shown, "${1}…"), "\n"), "\n") {
			screen = append(screen, strings.TrimRight(screenMark+" "+line, " "))
		}
		if *rewrite {
			s.marked = append(screen, slices.DeleteFunc(s.marked, func(line string) bool { return line != failsMark })...)
		} else if !slices.Equal(marks, screen) {
			return "has another screen. Run go test ./test/sim/life -run Scenarios -rewrite, and read the difference"
		}
		marks, parts = nil, []string{""} // it has any error
	}
	for _, line := range marks {
		if part, is := strings.CutPrefix(line, partMark); is && strings.Contains(shown, part) {
			parts = append(parts, part)
		} else if part, is := strings.CutPrefix(line, lacksMark); !is || strings.Contains(shown, part) {
			return fmt.Sprintf("does not match %q", line)
		}
	}
	if !ok && !fails && (len(s.marked) == 0 || !namesError(s.line, shown, parts)) {
		return fmt.Sprintf("has failed. If it must, add the line %q", failsMark)
	}
	return ""
}

// errorLine begins the reason why a line has failed.
var errorLine = regexp.MustCompile(`(?m)^(Error|Blocked): `)

// namesError reports whether one of some texts shows why a line has failed. The exit code of a status or a check only repeats its screen.
func namesError(line, shown string, parts []string) bool {
	at := errorLine.FindStringIndex(shown)
	switch {
	case (at == nil || at[0] > 0) && (strings.HasPrefix(line, "hawser link status ") || strings.HasPrefix(line, "hawser link check ")):
		return true
	case at == nil:
		return false
	case !strings.Contains(shown, "See the lines above"):
		shown = shown[at[0]:]
	}
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(shown, part) })
}

func TestAStepNoticesAFailure(t *testing.T) {
	const refused = "Plan\nError: unknown flag: --yse\n"
	for _, c := range []struct {
		marked     []string
		ok, passes bool
	}{
		{[]string{lacksMark + "lost"}, false, false},
		{[]string{partMark + "Plan"}, false, false},
		{[]string{partMark + "Plan"}, true, true},
		{[]string{partMark + "unknown flag"}, false, true},
		{[]string{partMark + "Plan", failsMark}, false, true},
		{[]string{partMark + "Plan", failsMark}, true, false},
	} {
		if wrong := (&step{marked: c.marked}).compare(refused, c.ok); (wrong == "") != c.passes {
			t.Errorf("%+v: %q", c, wrong)
		}
	}
}
