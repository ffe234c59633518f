//go:build e2e

package e2e

import (
	"regexp"
	"strings"
)

// clusterLabel is the address or the ID that a status shows for a cluster without a name. It differs in each run.
var clusterLabel = regexp.MustCompile(` \([^() ]+\)`)

// saysText reports whether an output has a text, with or without those labels.
func saysText(out, text string) bool {
	return strings.Contains(out, text) || strings.Contains(clusterLabel.ReplaceAllString(out, ""), text)
}
