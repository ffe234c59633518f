package push

import "strings"

// The record of a push has its error and its warnings only as sentences, which an earlier version may have written. Only this file reads them.

// withoutStoredAdvice removes the advice that version 0.8 has stored with an error. The status adds its own, which depends on what is at stake.
func withoutStoredAdvice(text string) string {
	text = strings.TrimSuffix(text, " If you delete the topic on the target, hawser copies it again.")
	text, _, _ = strings.Cut(text, " To delete the topic on the target and copy it again, run ")
	return text
}

// keepsDefinition begins the warning that says how a declared topic differs from its original. A newer one replaces it.
const keepsDefinition = "The topic keeps its definition on the target. "

func isAboutDefinition(warning string) bool { return strings.HasPrefix(warning, keepsDefinition) }
