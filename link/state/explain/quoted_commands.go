package explain

import (
	"regexp"
	"slices"
	"strings"

	sw "github.com/hawserio/hawser/link/state/switching"
)

// A problem quotes its commands within its sentences, and can come from a stored record. This file finds those commands, so that
// a terminal can give each a line of its own. That is only layout. No button and no next step is made of them.

// quotedCommand matches a command with arguments, of which each is either quoted or means nothing to a shell.
var quotedCommand = regexp.MustCompile(`'((?:hawser [a-z-]+ [a-z-]+|kafka-[a-z-]+\.sh)(?: (?:[\w.@/:=,%-]+|(?:--[a-z-]+=)?'[^']*'))+)'`)

// commandsIn returns the commands of a problem. Anybody who can join a group can name it like a command, so it returns none if the status has
// such a name. The error of a task can quote groups that the status does not know.
func commandsIn(message string, n sw.Note, s sw.Status) (commands []string) {
	for _, found := range quotedCommand.FindAllStringSubmatch(message, -1) {
		commands = append(commands, found[1])
	}
	if len(commands) == 0 || label(n) == "TASK_IN_ERROR" {
		return nil
	}
	names := slices.Concat(n.Names, n.Damage.Principals)
	if n.Cause != nil {
		names = append(names, n.Cause.Names...)
	}
	if s.Migration != nil {
		for _, row := range s.Migration.GroupRows {
			names = append(names, row.Group)
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "hawser ") || strings.Contains(name, ".sh ") }) {
		return nil
	}
	return commands
}

// commandsMax is for how many topics a problem repeats each of its commands.
const commandsMax = 25

// withCommandsOf returns the first of some texts that differ only in their topic. Each of its commands is followed by those of the other texts.
func withCommandsOf(texts []string) string {
	var commands [][]string // by text
	for _, text := range texts[:min(len(texts), commandsMax)] {
		commands = append(commands, quotedCommand.FindAllString(text, -1))
	}
	nth := 0
	isCut := false
	joined := quotedCommand.ReplaceAllStringFunc(texts[0], func(string) string {
		var all []string
		for _, of := range commands {
			if nth < len(of) && !slices.Contains(all, of[nth]) {
				all = append(all, of[nth])
			}
		}
		nth++
		isCut = isCut || len(all) > 1 && len(texts) > commandsMax
		return strings.Join(all, ", ")
	})
	if isCut {
		joined += " The other topics need the same commands."
	}
	return joined
}
