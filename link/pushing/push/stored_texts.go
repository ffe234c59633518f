package push

import "strings"

// The record of a push has its error and its warnings only as sentences, which an earlier version may have written. Only this file reads them.

// keepsDefinition begins the warning that says how a declared topic differs from its original. A newer one replaces it.
const keepsDefinition = "The topic keeps its definition on the target. "

func isAboutDefinition(warning string) bool { return strings.HasPrefix(warning, keepsDefinition) }
