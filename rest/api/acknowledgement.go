package api

import (
	"strconv"
	"strings"
	"unicode"
)

// The link config check.acknowledged is a list with commas. Its entries are CODE, CODE:SUBJECT, or CODE:PREFIX*. Others choose the subjects, so one
// that the list would misread is in double quotes, with the escapes of Go, and without any comma.

// Acknowledgement returns the entry that accepts exactly one finding.
func Acknowledgement(code, subject string) string {
	switch {
	case subject == "":
		return code
	case strings.HasSuffix(subject, "*"), strings.HasPrefix(subject, `"`), subject != strings.TrimSpace(subject), strings.ContainsAny(subject, ",$"),
		strings.ContainsFunc(subject, unicode.IsControl):
		return code + ":" + strings.NewReplacer(",", `\u002c`, "$", `\u0024`).Replace(strconv.Quote(subject))
	}
	return code + ":" + subject
}

// Acknowledges reports whether an entry accepts a finding.
func Acknowledges(entry, code, subject string) bool {
	accepted, pattern, narrow := strings.Cut(strings.TrimSpace(entry), ":")
	prefix, open := strings.CutSuffix(pattern, "*")
	if accepted != code {
		return false
	}
	continues := func(beginning string) bool { return open && strings.HasPrefix(subject, beginning) }
	if !narrow || pattern == subject || continues(prefix) {
		return true
	}
	if !strings.HasPrefix(prefix, `"`) {
		return false
	}
	name, err := strconv.Unquote(prefix)
	return err == nil && (name == subject || continues(name))
}
