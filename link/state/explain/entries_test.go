package explain

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

const root = "../../../"

// family is a list of codes that one package defines. A code that is in several has one entry, in the section of the first.
type family struct {
	section string // of docs/codes.md
	shownAs string
	dir     string // has the file codes.txt with the entries
	codes   []string
}

func families(t *testing.T) []family {
	var reasons, notes, health, steps, stages []string
	for _, r := range mirror.Reasons() {
		reasons = append(reasons, string(r.Reason))
	}
	for k := range sw.Kinds() {
		if code := k.Label(); code != "" && code == strings.ToUpper(code) {
			notes = append(notes, code)
		}
	}
	for h := mirror.LinkUnknown; h <= mirror.LinkFailed; h++ {
		health = append(health, h.String())
	}
	for _, row := range sw.Table() {
		steps = append(steps, string(row.Step))
	}
	for _, row := range pushplan.StageTable() {
		if row.Stage != "" {
			stages = append(stages, string(row.Stage))
		}
	}
	const obstacles, ofMove = "Obstacles and causes", "something that you can accept in a move"
	return []family{
		{"Errors", "an error or warning of a link, topic or task", "link/state/mirror", reasons},
		{obstacles, "an obstacle in a plan, or a cause in a status", "link/state/switching", notes},
		{obstacles, "an obstacle of one topic", "link/state/obstacle", declared(t, "link/state/obstacle/*.go", `\bCode += "(\w+)"`)},
		{"Findings", "a finding", "link/check/readiness", declared(t, "link/state/purpose/findings.go", `"([A-Z]+_[A-Z_]+)"`)},
		{"Findings", ofMove, "link/state/moveplan", []string{moveplan.RecordsMissed, moveplan.GapTooLarge, moveplan.DefinitionLosesRecords}},
		{"Findings", ofMove, "link/state/pushplan", []string{pushplan.ManyMarkers}},
		{"States of a link", "the state in a link's status", "link/state/switching", append(api.SwitchStates(), api.Mirroring)},
		{"States of a mirror topic", "the status of a mirror topic", "link/state/mirror", mirror.Statuses()},
		{"States of a link", "the state of a link's connection", "link/state/mirror", health},
		{"States of a task", "the state of a task", "link/mirroring/task", declared(t, "link/mirroring/task/task.go", `\bState\w+ += "(\w+)"`)},
		{"Results of a verification", "the result of a verification", "link/check/verify", declared(t, "link/check/verify/verification.go", `\bVerdict += "(\w+)"`)},
		{"Stages", "a stage of a push or failback", "link/state/pushplan", stages},
		{"Steps", "a step of a link", "link/state/pushplan", steps},
		{"States of a topic in a move", "the state of a topic in a move", "link/state/switching", api.TopicStates()},
	}
}

// declared finds codes in the source of a package that does not export a list of them.
func declared(t *testing.T, glob, pattern string) (codes []string) {
	files, _ := filepath.Glob(root + glob) // the pattern is valid
	for _, file := range files {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(readFile(t, file), -1) {
			codes = append(codes, m[1])
		}
	}
	if len(codes) == 0 {
		t.Fatalf("%s declares no codes", glob)
	}
	return codes
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// entry explains a code. Each line of a field is a paragraph or an item of a list.
type entry struct {
	file, meaning, do, cost, page string
}

// readEntries returns the entries of all files codes.txt, by their codes.
func readEntries(t *testing.T) map[string]*entry {
	entries := map[string]*entry{}
	err := filepath.WalkDir(root+"link", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "codes.txt" {
			parseEntries(t, strings.TrimPrefix(path, root), entries)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	// Messages and the REST API use the cause and remedy of an error, so those are in the Go code.
	for _, r := range mirror.Reasons() {
		if e := entries[string(r.Reason)]; e != nil {
			e.meaning, e.do = r.Cause+" "+e.meaning, r.Remedy+" "+e.do
		}
	}
	return entries
}

func parseEntries(t *testing.T, file string, entries map[string]*entry) {
	for _, block := range strings.Split(readFile(t, root+file), "\n== ")[1:] {
		code, text, _ := strings.Cut(block, "\n")
		if other := entries[code]; other != nil {
			t.Errorf("%s has an entry in %s, and another in %s. Keep one", code, other.file, file)
		}
		e := &entry{file: file}
		field, labeled := &e.meaning, map[string]*string{"Do": &e.do, "Cost": &e.cost, "Page": &e.page}
		for line := range strings.Lines(text) {
			if label, rest, _ := strings.Cut(line, ": "); labeled[label] != nil {
				field, line = labeled[label], rest
			}
			*field += line
		}
		e.page = strings.TrimSpace(e.page)
		entries[code] = e
	}
}

const entryFormat = `
== %s
What it means, in whole sentences.
Do: What the user should do.
Cost: What that costs. Leave this line out if it costs nothing.
Page: move.md
`

func TestCodesPageHasAnEntryForEveryCode(t *testing.T) {
	entries, defined := readEntries(t), map[string]bool{}
	for _, f := range families(t) {
		for _, code := range f.codes {
			if entries[code] == nil && !defined[code] {
				t.Errorf("%s has no entry for 'hawser explain'. Add these lines to %s/codes.txt, and run %s\n"+entryFormat, code, f.dir, rewriteCodes, code)
			}
			defined[code] = true
		}
	}
	for code, e := range entries {
		if !defined[code] {
			t.Errorf("%s explains %s, which hawser does not define. Delete the entry, or add its list of codes to families", e.file, code)
		}
		if strings.TrimSpace(e.meaning) == "" || strings.TrimSpace(e.do) == "" || e.page == "" {
			t.Errorf("%s: the entry needs its meaning, Do and Page:\n"+entryFormat, e.file, code)
		}
	}
}

// entriesBySection returns the Markdown of the entries, in alphabetical order.
func entriesBySection(t *testing.T) map[string]string {
	section, shownAs := map[string]string{}, map[string][]string{}
	var codes []string
	for _, f := range families(t) {
		for _, code := range slices.Compact(slices.Sorted(slices.Values(f.codes))) {
			kind := f.shownAs
			if kind == "a finding" {
				kind += " of the check (" + strings.Join(purpose.Concerned(code), ", ") + ")"
			}
			section[code], shownAs[code], codes = cmp.Or(section[code], f.section), append(shownAs[code], kind), append(codes, code)
		}
	}
	entries, texts := readEntries(t), map[string]string{}
	slices.Sort(codes)
	for _, code := range slices.Compact(codes) {
		if e := entries[code]; e != nil {
			texts[section[code]] += fmt.Sprintf("\n### %s\n%s%s%s\nAppears as: %s.\n\nMore: [%s](%[6]s)\n", code, paragraphs("", e.meaning),
				paragraphs("What to do: ", e.do), paragraphs("Cost: ", e.cost), strings.Join(shownAs[code], "; "), e.page)
		}
	}
	return texts
}

var listItem = regexp.MustCompile(`^(- |\d+\. )`)

// paragraphs puts an empty line before each line of a field, except between the items of a list.
func paragraphs(label, field string) (out string) {
	if strings.TrimSpace(field) == "" {
		return ""
	}
	inList := false
	for line := range strings.Lines(label + strings.TrimSpace(field)) {
		isItem := listItem.MatchString(line)
		if !isItem || !inList {
			out += "\n"
		}
		out, inList = out+strings.TrimSpace(line)+"\n", isItem
	}
	return out
}
