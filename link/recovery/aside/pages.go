package aside

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// withPages stores the group offsets of a described topic in records of their own, if they are too many for the topic's record. It returns
// the description that names those records. The cleaner of topics deletes pages that no topic names.
func withPages(ctx context.Context, b *local.Broker, a stored.Aside) (stored.Aside, error) {
	pages := meta.PageOffsets(a.Topic.ID, a.Whole.Offsets)
	if len(pages) == 0 {
		return a, nil
	}
	whole := *a.Whole
	whole.Offsets = nil
	for _, page := range pages {
		id := page.ID()
		err := b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if img.OffsetPages[id] != nil {
				return nil, nil
			}
			return []meta.Change{meta.PutOffsetPage(page)}, nil
		})
		if err != nil {
			return a, fmt.Errorf("store the offsets of groups: %w", err)
		}
		whole.Pages = append(whole.Pages, id)
	}
	a.Whole = &whole
	return a, nil
}
