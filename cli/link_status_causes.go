package cli

import (
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// A message has its commands in quotes, within its sentences. On a terminal, each gets a line of its own, so that it can be copied. That is only
// layout: the words keep their order, so a command stays below its condition, and nothing runs it or offers it as the next step.

// causeText returns the lines of an error or a warning. The first one ends with its code.
func causeText(cause api.Cause) string {
	parts := splitCommands(cause)
	head := "  Warning: "
	if cause.Severity == api.SeverityError {
		head = "  Error: "
	}
	first, lead := parts[0], ""
	if end := strings.LastIndex(first, ". "); end >= 0 && len(parts) > 1 && !strings.HasSuffix(first, ".") {
		first, lead = first[:end+1], first[end+2:]
	}
	if cause.Code != "" {
		first += " (" + clean(cause.Code) + ")"
	}
	lines := []string{head + first}
	parts[0] = lead
	for i, text := range parts {
		if i%2 == 1 {
			lines = append(lines, "      "+text)
		} else if text != "" {
			lines = append(lines, "    "+text)
		}
	}
	return strings.Join(lines, "\n")
}

// splitCommands returns words and commands in turn. It begins and ends with words, which can be empty.
func splitCommands(cause api.Cause) (parts []string) {
	rest := cause.Message
	for _, command := range cause.Commands {
		if before, after, found := strings.Cut(rest, "'"+command+"'"); found {
			parts = append(parts, clean(before), clean(command))
			rest = strings.TrimLeft(after, ".,")
		}
	}
	return append(parts, clean(rest))
}
