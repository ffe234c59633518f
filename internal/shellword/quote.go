// Package shellword quotes names for the commands that hawser suggests. Users paste these into a shell, and the names can come from
// another cluster.
package shellword

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

var plain = regexp.MustCompile(`^[\w.@/:-]+$`)

// Quote returns text as one argument, on one line.
//
// It does not use syntax.Quote of mvdan.cc/sh, which leaves ! unquoted or between double quotes. An interactive bash would replace the name
// with a line of its history.
func Quote(text string) string {
	if plain.MatchString(text) {
		return text
	}
	if !strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var escaped strings.Builder
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&escaped, `\%03o`, c)
		} else {
			escaped.WriteByte(c)
		}
	}
	return "$'" + escaped.String() + "'"
}

// Command adds a name and flags to a command. The name cannot be taken for a flag.
func Command(command, name string, flags ...string) string {
	words := append([]string{name}, flags...)
	if strings.HasPrefix(name, "-") {
		words = append(words[1:], "--", name)
	}
	for i, word := range words {
		words[i] = Quote(word)
	}
	return command + " " + strings.Join(words, " ")
}
