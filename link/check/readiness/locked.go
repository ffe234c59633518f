package readiness

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/switchover/undo"
)

func readUndos(ctx context.Context, src Source, topics []source.Topic, there *There) (err error) {
	there.Undos, err = undo.Find(ctx, src, topics)
	return err
}

// leftLocked finds failbacks of other clusters. This one does not mirror the topics of its own.
func (f *findings) leftLocked(here Here, there There) {
	for _, u := range there.Undos {
		names := slices.Collect(maps.Keys(u.Topics))
		if !u.Credible() || slices.ContainsFunc(names, func(name string) bool { return here.Stopped[name].Topic != "" }) {
			continue
		}
		f.add(Error, "SOURCE_LOCKED", u.Topic, "if that cluster is lost, run "+shellword.Command("hawser link release", u.Name)+" with the address of the source",
			"The failback of another hawser cluster has locked or changed %s on the source. If that cluster is lost, see 'hawser link release'.", brief.Quoted(names))
	}
}
