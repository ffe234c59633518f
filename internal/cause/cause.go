// Package cause groups messages about topics that differ only in the name of the topic and in numbers. The command line and the status of a
// link use it to say each cause once.
package cause

import (
	"regexp"
	"strings"
	"unicode"
)

// Groups collects messages of any type. Its zero value is ready.
type Groups[M any] struct {
	List  []*Group[M] // in the order of their first messages
	byKey map[string]*Group[M]
}

// Group is the messages that have one cause.
type Group[M any] struct {
	Topics   []string // several messages in a row about one topic name it once
	Messages []M
}

// Add adds a message about a topic. Its key is from Key or QuotedKey.
func (gs *Groups[M]) Add(key, topic string, message M) {
	g := gs.byKey[key]
	if g == nil {
		if gs.byKey == nil {
			gs.byKey = map[string]*Group[M]{}
		}
		g = &Group[M]{}
		gs.byKey[key], gs.List = g, append(gs.List, g)
	}
	if len(g.Topics) == 0 || g.Topics[len(g.Topics)-1] != topic {
		g.Topics = append(g.Topics, topic)
	}
	g.Messages = append(g.Messages, message)
}

var numbers, digits = regexp.MustCompile(`\d+(\.\d+)?`), regexp.MustCompile(`\d+`)

// Key returns the cause of a text, for callers that show it with WithoutName.
func Key(text, topic string) string { return numbers.ReplaceAllString(WithoutName(text, topic), "N") }

// QuotedKey is Key for callers that show the first text for all topics. A name without quotes is part of a command, so such texts stay apart.
func QuotedKey(text, topic string) string {
	return digits.ReplaceAllString(strings.ReplaceAll(text, "'"+topic+"'", ""), "")
}

// WithoutName replaces the name of a topic by TOPIC, where it is not a part of another name.
func WithoutName(text, topic string) string {
	inName := func(c byte) bool {
		return c == '_' || c == '-' || unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c))
	}
	var out strings.Builder
	for topic != "" {
		before, after, found := strings.Cut(text, topic)
		if !found {
			break
		}
		word := "TOPIC"
		if before != "" && inName(before[len(before)-1]) || after != "" && inName(after[0]) {
			word = topic
		}
		out.WriteString(before + word)
		text = after
	}
	return out.String() + text
}
