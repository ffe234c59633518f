package link

import (
	"context"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// guardRestores refuses the restores that may remove the records of the live cluster, unless the command confirms their number (rule T11). A dry
// run only warns, so that it shows that number.
func (e *execution) guardRestores(ctx context.Context, img *meta.Image) {
	r := e.ls.runner(e.link.ID)
	if len(e.restores) == 0 || r == nil {
		return
	}
	pairs, err := r.roles.Takeovers(ctx) // after an error, they say that they are unknown
	e.keepPatternToLink(img, pairs, err)
	if plant.On("live-side-restored") {
		return
	}
	doubtful := map[kafka.TopicID]roleplan.Takeover{}
	var total int64
	for id, found := range e.restores {
		pair, related := pairs[img.Topics[id].Name]
		begun := img.Mirrors[id] != nil && stored.NewMirror(img.Mirrors[id], nil).State.Live() && pair.Last == roleplan.TakeoverUnknown
		if related && !begun && pair.Last.NeedsConfirmation(found.Removed()) {
			doubtful[id] = pair.Last
			total += found.Removed()
		}
	}
	for id, last := range doubtful {
		found := e.restores[id]
		text := explain.Restore{Topic: img.Topics[id].Name, Link: e.link.Name, Clusters: e.ls.clusters(e.link), Last: last, Here: found.Removed(),
			There: found.Gained, Total: total}.String()
		e.doubts[id] = text
		if !e.cmd.ValidateOnly && (e.cmd.ConfirmTruncated == nil || *e.cmd.ConfirmTruncated != total) {
			e.refusals[id] = fmt.Errorf("%s", text)
			delete(e.restores, id)
		}
	}
}

// The other cluster can have mirrored a topic over a second link. A restore would move that topic to this link, so a command must name it.
// keepPatternToLink removes such topics from what a pattern has selected. unknown is why the other cluster has not listed its copies, or nil.
func (e *execution) keepPatternToLink(img *meta.Image, pairs map[string]roleplan.Pair, unknown error) {
	if e.cmd.Pattern == "" {
		return
	}
	for id := range e.restores {
		name := img.Topics[id].Name
		if pair, isCopy := pairs[name]; isCopy && !pair.OfOtherLink {
			continue
		}
		delete(e.restores, id)
		e.unrelated[name] = unknown == nil
		e.refusals[id] = fmt.Errorf("Hawser cannot tell whether topic '%s' belongs to link '%s'. To restore it anyway, name it instead of a pattern.",
			name, e.link.Name)
	}
}

// Takeovers implements protect.Mirrors.
func (w linkMirrors) Takeovers(ctx context.Context) (map[string]roleplan.Pair, error) {
	pairs, err := w.roles.Takeovers(ctx)
	maps.DeleteFunc(pairs, func(_ string, pair roleplan.Pair) bool { return pair.OfOtherLink })
	return pairs, err
}
