package tree_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	mdLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mdHeading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	mdFence   = regexp.MustCompile("(?s)```.*?```")
	notInSlug = regexp.MustCompile(`[^\p{L}\p{N}_\- ]`)
)

// pages are the Markdown files of the tree, without their code.
func pages(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "dist" || d.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".md" {
			return nil
		}
		raw, err := os.ReadFile(path)
		found[path] = mdFence.ReplaceAllString(string(raw), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// anchors are the headings of a page as links name them.
func anchors(page string) map[string]bool {
	found := map[string]bool{}
	for _, m := range mdHeading.FindAllStringSubmatch(page, -1) {
		found[strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(strings.TrimSpace(m[1])), ""), " ", "-")] = true
	}
	return found
}

// TestLinksBetweenPagesAreAlive follows each link from one page of the tree to another file of it, and to the heading it names.
func TestLinksBetweenPagesAreAlive(t *testing.T) {
	t.Chdir(root)
	all, followed := pages(t), 0
	for path, page := range all {
		for _, m := range mdLink.FindAllStringSubmatch(page, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			followed++
			file, heading, _ := strings.Cut(m[1], "#")
			to := path
			if file != "" {
				to = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s links to %s, which is not there", path, m[1])
				continue
			}
			if text, is := all[to]; is && heading != "" && !anchors(text)[heading] {
				t.Errorf("%s links to %s, but %s has no such heading", path, m[1], to)
			}
		}
	}
	if followed < 50 {
		t.Errorf("only %d links were found", followed)
	}
}

// TestEveryPageIsInAnIndex checks that docs/README.md links to the pages for users, and docs/internals/README.md to the others.
func TestEveryPageIsInAnIndex(t *testing.T) {
	t.Chdir(root)
	all := pages(t)
	for path := range all {
		below, is := strings.CutPrefix(path, "docs/")
		if !is || filepath.Base(below) == "README.md" {
			continue
		}
		index := "docs/README.md"
		if strings.Contains(below, "/") {
			index = "docs/internals/README.md"
		}
		if link, err := filepath.Rel(filepath.Dir(index), path); err != nil || !strings.Contains(all[index], "]("+link+")") {
			t.Errorf("%s does not link to %s", index, path)
		}
	}
}

// TestPagesThatMessagesNameExist looks for each page that the code, the alerts, the console and the OpenAPI document name.
func TestPagesThatMessagesNameExist(t *testing.T) {
	t.Chdir(root)
	var texts []byte
	for _, s := range sources(t) {
		if !s.test {
			texts = append(texts, s.text...)
		}
	}
	for _, pattern := range []string{"deploy/prometheus/*", "console/page/*.js", "rest/openapi.yaml"} {
		files, _ := filepath.Glob(pattern) // the patterns are valid
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			texts = append(texts, text...)
		}
	}
	all := pages(t)
	inCode := regexp.MustCompile(`\bdocs/([a-z/-]+\.md(?:#[a-z-]+)?)`)
	for _, m := range inCode.FindAllSubmatch(texts, -1) {
		name := string(m[1])
		file, heading, _ := strings.Cut(name, "#")
		if text, is := all["docs/"+file]; !is || heading != "" && !anchors(text)[heading] {
			t.Errorf("a message or comment names docs/%s, which is not there", name)
		}
	}
}

// trailStep is a file of a procedure, with its declarations.
var trailStep = regexp.MustCompile("(?m)^\\d+\\. `([a-z_/]+\\.go)`, `(\\w+)`:")

// TestFollowACommand looks for each place that ARCHITECTURE.md names on the way of a command. A way has ten at most.
func TestFollowACommand(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"standby", "move", "failover", "failback", "repair"} {
		_, section, _ := strings.Cut(string(page), "## Follow a "+command)
		section, _, _ = strings.Cut(section, "\n## ")
		t.Run(command, func(t *testing.T) { followWay(t, section) })
	}
}

func followWay(t *testing.T, section string) {
	steps := trailStep.FindAllStringSubmatch(section, -1)
	if len(steps) < 5 || len(steps) > 10 {
		t.Errorf("the way has %d places, want 5 to 10", len(steps))
	}
	for _, step := range steps {
		text, err := os.ReadFile(step[1])
		if err != nil {
			t.Errorf("ARCHITECTURE.md names a file that does not exist: %v", err)
			continue
		}
		if !regexp.MustCompile(`(?m)^(func (\(.*\) )?|var )` + step[2] + `\b`).Match(text) {
			t.Errorf("%s declares no %s, which ARCHITECTURE.md names", step[1], step[2])
		}
	}
}

// testCommand is a command in a page that runs some tests of a package. It can begin with the directory of its module.
var testCommand = regexp.MustCompile("(?:in `(\\w+)`: .*?)?go test (?:-tags \\w+ )?\\./([\\w/]+) -run (\\w+)")

// TestCommandsForContributorsRunATest: after a test is renamed, go test passes without running anything.
func TestCommandsForContributorsRunATest(t *testing.T) {
	t.Chdir(root)
	all := pages(t)
	commands := testCommand.FindAllStringSubmatch(all["ARCHITECTURE.md"]+all["CONTRIBUTING.md"], -1)
	if len(commands) == 0 {
		t.Fatal("the pages have no commands")
	}
	for _, command := range commands {
		pkg := strings.TrimPrefix(command[1]+"/"+command[2], "/")
		test := regexp.MustCompile(`(?m)^func Test\w*` + strings.TrimPrefix(command[3], "Test"))
		if !slices.ContainsFunc(sources(t), func(s source) bool { return s.pkg == pkg && test.Match(s.text) }) {
			t.Errorf("%s matches no test", command[0])
		}
	}
}

var (
	writtenResults = regexp.MustCompile(`(?s)<!-- Test.*?<!-- end -->`)
	timeOrRate     = regexp.MustCompile(`\d (?:[µm]?s|minutes|times|%|\w+/s)(?:\W|$)`)
)

// The benchmarks write only medians of at least three runs, with their ranges.
func TestOnlyBenchmarksWriteTheirResults(t *testing.T) {
	t.Chdir(root)
	for line := range strings.Lines(writtenResults.ReplaceAllString(pages(t)["docs/benchmarks.md"], "")) {
		if timeOrRate.MatchString(line) && !strings.HasPrefix(line, "**Method:**") {
			t.Errorf("let a benchmark publish this figure (test/bench/report_test.go): %s", line)
		}
	}
}
