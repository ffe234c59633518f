package settings

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// FencesSource reports whether a command that opens single topics fences their source. The owner of a shared topic still uses it, a reversal
// closes the other side itself, and a switch of the whole link has its own fence.
func FencesSource(img *meta.Image, link *meta.Link) bool {
	step := stored.StepOf(img, link.ID)
	joinsFencedOutage := step == pushplan.StepHere && img.Switchovers[link.ID].Unfenced == ""
	isOwnLink := !Bidirectional(link) && !stored.IsHidden(link)
	return PurposeOf(link).TakesOver && isOwnLink && (!step.Open() || joinsFencedOutage)
}

// PurposeOf returns what a link is for.
func PurposeOf(link *meta.Link) purpose.Row {
	return purpose.Of(link.Configs[config.LinkPurpose], Protecting(link))
}
