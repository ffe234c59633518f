package manual

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	pageLink = regexp.MustCompile(`\[[^\]]*\]\(([^)]+)\)`)
	listItem = regexp.MustCompile(`^(- |\d+\. )`)
	// word keeps a command in backticks together, so that it can be copied from one line.
	word = regexp.MustCompile("(?:`[^`]*`|[^ ])+")
)

// Plain returns the text for a terminal of this width. A page stays Markdown, because wrapping would break its tables and commands.
func (t Text) Plain(width int) string {
	if !t.IsEntry {
		return t.Markdown
	}
	text := strings.ReplaceAll(strings.TrimLeft(t.Markdown, "# "), "**", "")
	text = pageLink.ReplaceAllString(text, "`hawser explain docs/$1`")
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(wrap(strings.TrimSuffix(line, "\n"), width) + "\n")
	}
	return out.String()
}

func wrap(paragraph string, width int) string {
	indent := strings.Repeat(" ", len(listItem.FindString(paragraph)))
	var lines []string
	line := ""
	for _, w := range word.FindAllString(paragraph, -1) {
		switch {
		case line == "":
			line = w
		case utf8.RuneCountInString(line+" "+w) < width:
			line += " " + w
		default:
			lines, line = append(lines, line), indent+w
		}
	}
	return strings.Join(append(lines, line), "\n")
}
