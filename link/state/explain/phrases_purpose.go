package explain

import (
	"strings"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/wayback"
)

// All names a few things in a sentence.
func (v view) All() string {
	last := len(v.Names) - 1
	if last < 1 {
		return v.Name()
	}
	return strings.Join(v.Names[:last], ", ") + ", and " + v.Names[last]
}

// PromoteAll is the command that moves the remaining topics without a loss.
func (v view) PromoteAll() string {
	return `hawser mirror promote --pattern ".*" --link=` + shellword.Quote(v.link) + " --wait"
}

// MarkerSize is the space for as many transaction markers as the note counts.
func (v view) MarkerSize() string { return Size(v.N * pushplan.MarkerBytes) }

// AbandonReturns is the command that gives the topics of the note back to the target.
func (v view) AbandonReturns() string {
	return Line("hawser mirror failback", v.Names, "--link="+shellword.Quote(v.link), wayback.AbandonFlags)
}

// OnMirror and OnTarget are commands for the first topic of the note.
func (v view) OnMirror(verb string) string {
	return shellword.Command("hawser mirror "+verb, v.Name(), "--link", v.link, "--wait")
}

func (v view) OnTarget(verb string) string {
	return shellword.Command("hawser push "+verb, v.Name(), "--link", v.Clusters.TargetLink, "--wait")
}

// CreateMirror is the command for any topic. The text of the note is the prefix of the link.
func (v view) CreateMirror() string {
	if v.Text == "" {
		return "hawser mirror create TOPIC --link " + v.Link()
	}
	return "hawser mirror create " + v.Text + "TOPIC --source-topic TOPIC --link " + v.Link()
}
