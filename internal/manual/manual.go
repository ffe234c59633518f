// Package manual finds a page of the manual, or the entry of a code, by the name that a message gives it.
//
// The entries are the sections of codes.md, which is generated from the files codes.txt beside the definitions of the codes.
package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
)

// CodesPage is the page with the entries.
const CodesPage = "codes.md"

// Text is an entry, a page, or a section of a page.
type Text struct {
	Name     string // such as SOURCE_DOWN or docs/offline.md
	Markdown string
	IsEntry  bool
}

var (
	heading     = regexp.MustCompile(`^(#+) +(.+)`)
	code        = regexp.MustCompile(`^[A-Z][A-Z_]+$`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N}_\- ]`)
	comment     = regexp.MustCompile(`(?s)<!--.*?-->\n*`)
)

// Find returns the text for a name. People paste names from messages, so it accepts "(SOURCE_DOWN)", "not protected", "SPLIT:orders" and
// "docs/offline.md#the-disk-is-full."
func Find(pages fs.FS, name string) (Text, error) {
	name = strings.Trim(name, " ()'\"`.,;:")
	codes, err := readPage(pages, CodesPage)
	if err != nil {
		return Text{}, err
	}
	asCode, _, _ := strings.Cut(strings.ToUpper(name), ":")
	asCode = strings.NewReplacer(" ", "_", "-", "_").Replace(asCode)
	var known []string
	for _, s := range sectionsOf(codes) {
		if !code.MatchString(s.title) {
			continue
		}
		if s.title == asCode {
			return Text{Name: asCode, Markdown: s.text, IsEntry: true}, nil
		}
		known = append(known, s.title)
	}
	text, err := findPage(pages, name)
	if !errors.Is(err, fs.ErrNotExist) {
		return text, err
	}
	if strings.Contains(name, ".md") || strings.Contains(name, "/") {
		return Text{}, fmt.Errorf("the manual has no page %q. To list the pages, run 'hawser explain docs/README.md'", name)
	}
	return Text{}, unknownCode(name, asCode, known)
}

func unknownCode(name, asCode string, known []string) error {
	const shortestPart, mostSuggested = 3, 8
	similar := slices.DeleteFunc(known, func(one string) bool { return len(asCode) < shortestPart || !strings.Contains(one, asCode) })
	if len(similar) > 0 {
		return fmt.Errorf("hawser has no code %q. Did you mean %s?", name, brief.List(similar, mostSuggested))
	}
	return fmt.Errorf("hawser has no code %q. To read all codes, run 'hawser explain docs/codes.md'. For an error that a Kafka client shows, "+
		"run 'hawser explain docs/troubleshooting.md'", name)
}

func findPage(pages fs.FS, name string) (Text, error) {
	file, anchor, _ := strings.Cut(strings.TrimPrefix(name, "docs/"), "#")
	file = strings.TrimSuffix(file, ".md") + ".md"
	if !fs.ValidPath(file) {
		return Text{}, fs.ErrNotExist
	}
	page, err := readPage(pages, file)
	if err != nil || anchor == "" {
		return Text{Name: "docs/" + file, Markdown: page}, err
	}
	for _, s := range sectionsOf(page) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(s.title), ""), " ", "-") == anchor {
			return Text{Name: "docs/" + file + "#" + anchor, Markdown: s.text}, nil
		}
	}
	return Text{}, fmt.Errorf("docs/%s has no heading %q. To read the whole page, run 'hawser explain docs/%[1]s'", file, anchor)
}

// readPage leaves out the comments, which are for contributors.
func readPage(pages fs.FS, file string) (string, error) {
	raw, err := fs.ReadFile(pages, file)
	if err != nil {
		return "", fmt.Errorf("read the manual: %w", err)
	}
	return comment.ReplaceAllString(string(raw), ""), nil
}

// section is a heading with its text, which includes the sections below it.
type section struct {
	title, text  string
	level, start int
}

func sectionsOf(page string) []section {
	var all []section
	at, inCodeBlock := 0, false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			inCodeBlock = !inCodeBlock
		}
		if m := heading.FindStringSubmatch(line); m != nil && !inCodeBlock {
			all = append(all, section{title: strings.TrimSpace(m[2]), level: len(m[1]), start: at})
		}
		at += len(line)
	}
	for i, s := range all {
		end := len(page)
		if n := slices.IndexFunc(all[i+1:], func(later section) bool { return later.level <= s.level }); n >= 0 {
			end = all[i+1+n].start
		}
		all[i].text = strings.TrimSpace(page[s.start:end]) + "\n"
	}
	return all
}
