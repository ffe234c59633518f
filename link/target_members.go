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

// firstMembersMax is how long a target that hangs can delay one status.
const firstMembersMax = 2 * time.Second

func (r *runner) watchTargetMembers(ctx context.Context) {
	defer r.targetMembers.Store(nil)
	for backoff.Sleep(ctx, membersEvery) {
		r.askTargetMembers(ctx, lastLookMax)
	}
}

// membersOnTarget returns the last answer. The first status after a restart, or after the source has died, does not wait for the next round.
func (r *runner) membersOnTarget(ctx context.Context) *moveplan.Members {
	if r.targetMembers.Load() == nil {
		r.askTargetMembers(ctx, firstMembersMax)
	}
	return r.targetMembers.Load()
}

func (r *runner) askTargetMembers(ctx context.Context, patience time.Duration) {
	img := r.ls.env.Metadata.Image()
	target := r.targetRunner(img)
	if target == nil || r.readableSource() != nil {
		r.targetMembers.Store(nil)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	at, readers := r.ls.env.Now(), r.knownReaders(img, target)
	groups, err := target.pushes.Members(ctx, slices.Concat(slices.Collect(maps.Values(readers))...))
	if err != nil { // an earlier answer grows old. Without one, the groups are unknown at once
		r.targetMembers.CompareAndSwap(nil, &moveplan.Members{Readers: readers})
		return
	}
	r.targetMembers.Store(&moveplan.Members{At: at, Readers: readers, Groups: groups})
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
