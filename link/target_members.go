package link

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The check of a link finds the groups on both Kafkas, but it begins with the source. When that is dead, the operator needs to see which
// applications have arrived on the target. So this file asks the target alone for as long as the source cannot be read.

const membersEvery = 5 * time.Second

func (r *runner) watchTargetMembers(ctx context.Context) {
	defer r.targetMembers.Store(nil)
	for backoff.Sleep(ctx, membersEvery) {
		img := r.ls.env.Metadata.Image()
		target := r.targetRunner(img)
		if target == nil || r.readableSource() != nil {
			r.targetMembers.Store(nil)
			continue
		}
		found := &moveplan.Members{At: r.ls.env.Now(), Readers: r.knownReaders(img, target)}
		bounded, cancel := context.WithTimeout(ctx, lastLookMax)
		groups, err := target.pushes.Members(bounded, slices.Concat(slices.Collect(maps.Values(found.Readers))...))
		cancel()
		if err == nil { // otherwise, the last answer grows old, and the groups become unknown
			found.Groups = groups
			r.targetMembers.Store(found)
		}
	}
}

func (r *runner) targetIsSilent() bool {
	target := r.targetRunner(r.ls.env.Metadata.Image())
	return target != nil && target.remote.State() == mirror.LinkUnavailable
}

// knownReaders returns the groups of each topic. A restart forgets those of the last check, but the pushes have stored whose offsets they copy.
func (r *runner) knownReaders(img *meta.Image, target *runner) map[string][]string {
	last, _ := r.checker.Last()
	all := map[string][]string{}
	for _, m := range stored.Mirrors(img, r.id) {
		checked := last.Readers[m.Topic.Name]
		groups := slices.Concat(checked.Running, checked.Idle, checked.Target.Running)
		if p := img.Pushes[meta.PushID(target.id, m.Topic.ID)]; p != nil {
			groups = slices.AppendSeq(groups, maps.Keys(p.Merged().Copied))
		}
		all[m.Topic.Name] = groups
	}
	return all
}
