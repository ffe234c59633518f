package schemas

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"github.com/hawserio/hawser/link/schemas/merge"
)

// A read-only topic waits until the source has its schemas. Usually none is new since the last run, and the target alone can show that.

// fingerprints identify the versions that the source registry has.
type fingerprints map[[32]byte]bool

func fingerprintOf(v merge.Version) [32]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%d %d %s%s", v.ID, len(v.Subject), v.Subject, v.Text))
}

// noteReturned is called when the source has all versions of both catalogs.
func (r *run) noteReturned(here, there merge.Catalog) {
	all := fingerprints{}
	for _, v := range slices.Concat(here.Versions(), there.Versions()) {
		all[fingerprintOf(v)] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.returnedMs, r.atSource, r.comparedMs = max(r.returnedMs, r.at.UnixMilli()), all, 0
}

// syncAndAnswer is sync. During a failback, it also answers Returned.
func (r *run) syncAndAnswer(ctx context.Context) error {
	if r.state.Returns && r.set.Enabled {
		asked := make(chan struct{}, 1)
		r.mu.Lock()
		r.asked = asked
		r.mu.Unlock()
		var answering sync.WaitGroup
		defer answering.Wait()
		beside, cancel := context.WithCancel(ctx)
		defer cancel()
		answering.Go(func() { r.answerReturned(beside, asked) })
	}
	return r.sync(ctx)
}

// answerReturned lists the target for each new question of Returned, until ctx ends. It runs beside a run, which may be waiting for the source.
func (r *run) answerReturned(ctx context.Context, asked <-chan struct{}) {
	target := r.connect(r.set.Target)
	defer target.close()
	for {
		r.mu.Lock()
		atSource, open := r.atSource, r.askedMs >= max(r.returnedMs, r.comparedMs)
		r.mu.Unlock()
		if atSource != nil && open {
			r.compareTarget(ctx, target, atSource)
		}
		select {
		case <-asked:
		case <-ctx.Done():
			return
		}
	}
}

func (r *run) compareTarget(ctx context.Context, target *registry, atSource fingerprints) {
	at := r.Broker.Now().UnixMilli()
	here, err := target.list(ctx)
	if ctx.Err() != nil {
		return
	}
	isNew := func(v merge.Version) bool { return !merge.IsReserved(v.Subject) && !atSource[fingerprintOf(v)] }
	returned := err == nil && !slices.ContainsFunc(here.Versions(), isNew) // the run reports errors
	r.mu.Lock()
	defer r.mu.Unlock()
	r.comparedMs = at
	if returned {
		r.returnedMs = max(r.returnedMs, at)
	}
}
