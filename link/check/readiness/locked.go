package readiness

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

func readUndos(ctx context.Context, src Source, topics []topicplan.SourceTopic, there *There) error {
	const strangersMax = 4 // version 0.5 has written undos that no ACL names
	named := make([]source.Topic, len(topics))
	for i, t := range topics {
		named[i].Name = t.Name
	}
	found, err := undo.Find(ctx, src, named, strangersMax)
	there.Undos = found.Undos
	return cmp.Or(err, found.Unread)
}

// leftLocked finds failbacks of other clusters. This one does not mirror the topics of its own.
func (f *findings) leftLocked(here Here, there There) {
	isMirrored := func(name string) bool { // otherwise, it is the outage of another team
		_, is := here.Mirrors[name]
		return is
	}
	for _, u := range there.Undos {
		names := slices.Collect(maps.Keys(u.Topics))
		shared := slices.ContainsFunc(names, isMirrored)
		// The undo of a standby outlasts a switch if a deleted topic stays locked there. All other topics have opened before the reversal.
		isOwn := u.Topic == here.Undo || u.Pair != nil && u.Pair.ID == here.PairID
		if !shared || !u.Credible() || isOwn || slices.ContainsFunc(names, func(name string) bool { return here.Stopped[name].Topic != "" }) {
			continue
		}
		if rivals := undo.Rivals([]undo.Undo{u}, isMirrored, here.Kafkas); len(rivals) > 0 && here.hasStandby() {
			f.add(Error, stored.CodeRival, u.Topic, "fail that link back, or delete this one", "%s", rivals[0])
			continue
		}
		f.add(Error, "SOURCE_LOCKED", u.Topic, "if that cluster is lost, run "+shellword.Command("hawser link release", u.Name)+" with the address of the source",
			"The failover or failback of another hawser cluster has locked or changed %s on the source. If that cluster is lost, see 'hawser link release'.", brief.Quoted(names))
	}
}
