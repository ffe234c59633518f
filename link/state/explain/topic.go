package explain

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// topicRemedies words each remedy for the commands for single topics. LINK stands for the name of the link.
var topicRemedies = map[obstacle.Remedy]string{
	obstacle.Wait:             "Then try again.",
	obstacle.TranslateOffsets: "To append this cluster's records at other offsets, use --translate-offsets.",
	obstacle.Recreate: "To give the source this cluster's records at their offsets, use --recreate. It saves the source's own records in a " +
		"quarantine topic, deletes its topic, and creates it again.",
	obstacle.DiscardWrites:    "To move this cluster's records to a quarantine topic instead, use --discard-writes.",
	obstacle.AcceptDifference: "To accept that, add --accept-difference.",
	obstacle.LiveWins:         "To keep the values of this cluster, add --live-wins.",
	obstacle.NoLock:           "To continue without a lock, stop its producers there, and use --no-lock.",
	obstacle.NoClients:        "If no client uses the topic there, add --no-lock.",
	obstacle.NamePrincipal:    "Name the principal with --principal.",
	obstacle.AdminLogin:       "Grant the permissions, or use other credentials with --admin-config.",
	obstacle.Prepare:          "To avoid that, begin with --prepare.",
	obstacle.RunAgent:         "To remove that limit, run 'hawser agent --link LINK --allow-writes' beside the other cluster.",
}

// ForReturn is ForTopic for the failback of a moved topic, whose records come from the target.
func ForReturn(link string, o obstacle.Obstacle) string {
	switch {
	case slices.Contains(o.Remedies, obstacle.Recreate):
		return o.Reason + " To give the source the target's records at their offsets, use --recreate. It saves the records that only the source " +
			"has in a quarantine topic, deletes its topic, and creates it again."
	case slices.Contains(o.Remedies, obstacle.AdminLogin):
		return o.Reason + " Grant the permissions, or use another login with --admin-config."
	}
	return ForTopic(link, o)
}

// ForTopic words an obstacle or a warning for 'mirror failback', 'push', 'link fence' and the trial of a failback.
func ForTopic(link string, o obstacle.Obstacle) string {
	if len(o.Remedies) == 0 {
		return o.Reason
	}
	sentences := []string{strings.TrimSuffix(o.Reason, ".") + "."}
	for _, remedy := range o.Remedies {
		sentences = append(sentences, strings.ReplaceAll(topicRemedies[remedy], "LINK", shellword.Quote(link)))
	}
	return strings.Join(sentences, " ")
}
