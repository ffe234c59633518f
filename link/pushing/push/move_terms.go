package push

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// MoveTerms is what the review of a push knows of its move, whose links need not exist yet.
type MoveTerms struct {
	Link, TargetLink string
	Acknowledged     []string

	byOperator bool // who accepts a topic that is in use
}

func (r *tracker) moveTerms() MoveTerms {
	terms := MoveTerms{TargetLink: r.name}
	if move := stored.MoveOver(r.broker.Metadata.Image(), r.id); move != nil {
		terms.Link, terms.Acknowledged = move.Name, settings.Acknowledged(move)
	}
	return terms
}

func (m MoveTerms) create(topic string, flags ...string) string {
	return "'" + shellword.Command("hawser push create", topic, append([]string{"--link", m.TargetLink}, flags...)...) + "'"
}

func (m MoveTerms) unlocked(topic string) string { return m.create(topic, "--no-lock") }

// refuseDefinition says what the definition of a declared topic needs. It is empty if the operator has accepted all of that.
func (m MoveTerms) refuseDefinition(topic string, needs map[string]string) string {
	var flags []string
	open := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(needs)) {
		if subject := topic + "/" + name; !topicplan.Acknowledges(m.Acknowledged, moveplan.DefinitionLosesRecords, subject) {
			open[name] = needs[name]
			flags = append(flags, "--acknowledge", moveplan.DefinitionLosesRecords+":"+subject)
		}
	}
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("The target's topic would delete or refuse records that the source keeps. Its definition needs%s. To accept the difference "+
		"instead, run '%s'.", listed(" ", open), shellword.Command("hawser link check", m.Link, flags...))
}
