package writer

import (
	"cmp"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Acknowledged reports whether the operator has accepted a finding about the topic of a move.
func Acknowledged(img *meta.Image, rec *meta.Push, code string) bool {
	link := img.Links[rec.Merged().Move]
	return link != nil && topicplan.Acknowledges(settings.Acknowledged(link), code, rec.Target.Name)
}

// Acknowledge returns the command for that, in quotes.
func Acknowledge(img *meta.Image, rec *meta.Push, code string) string {
	link := cmp.Or(img.Links[rec.Merged().Move], &meta.Link{})
	return "'" + shellword.Command("hawser link check", link.Name, "--acknowledge", code+":"+rec.Target.Name) + "'"
}
