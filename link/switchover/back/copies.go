package back

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// copiesAtOnce is how many mirror topics a return creates at the same time, unless the storage asks for more. Each of them waits for several
// answers of the target and of the metadata, so a large wave would otherwise need many steps.
const copiesAtOnce = 16

// mirrorTarget creates the mirror topics through which a wave reads the target.
func (w work) mirrorTarget(ctx context.Context, wave []wayback.Topic) {
	errs := make([]error, len(wave))
	parallel.Do(max(copiesAtOnce, w.broker.CreatesAtOnce), wave, func(i int, t wayback.Topic) {
		if ctx.Err() == nil {
			errs[i] = w.links.Mirror(ctx, w.back.ID, w.copyName(t), t.Name, t.Starts)
		}
	})
	for i, t := range wave {
		if errs[i] != nil {
			w.met[t.Name] = mirror.Problem{Code: errcode.Of(errs[i]), Text: fromHidden(t, errs[i].Error())}
		}
	}
}

// copyName returns the name of such a mirror topic. The move's own copy has the real name, so this one is named like a quarantine topic, which
// the other procedures leave alone.
//
// The name depends only on the record of the return. A creation that has timed out can still be stored later. The second try then fails, because
// its name is taken. With another name, the topic would get two pushes to the source.
func (w work) copyName(t wayback.Topic) string {
	original := &meta.Topic{ID: cmp.Or(t.Copy, t.TargetID), Name: t.Name}
	if plant.On("late-copy-gets-another-name") {
		return quarantine.Name(w.broker.Metadata.Image(), original, t.SinceMs)
	}
	return quarantine.NameAt(original, t.SinceMs)
}
