package fence

import (
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Of returns the fence on the target of a failback, or nil.
func Of(img *meta.Image, rec *meta.Push) *meta.Fence {
	if !rec.Failback {
		return nil
	}
	return img.Fences[meta.FenceID(rec.Link, rec.Target.Name)]
}

// Closes reports whether a fence keeps a principal even from reading, until Lock lets it in.
func Closes(f *meta.Fence, principal string) bool {
	_, needed := passFor(f, principal)
	return needed
}

// withFences calls do with the fences of failbacks. A failback without a lock may lack the permission for ACLs, which the fence has had.
func (k *Keeper) withFences(target Target, pushes []*meta.Push, do func(Target, []*meta.Fence) (bool, error)) (done bool, err error) {
	byLogin := map[string][]*meta.Fence{}
	for _, rec := range pushes {
		if f := Of(k.Broker.Metadata.Image(), rec); f != nil {
			byLogin[f.Login] = append(byLogin[f.Login], f)
		}
	}
	for login, list := range byLogin {
		if done, err = do(target, list); kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed {
			own, unconnected := k.Connect(logins.Login{Name: login})
			if unconnected != nil {
				return false, errors.Join(err, unconnected)
			}
			done, err = do(own, list)
		}
		if !done {
			return false, err
		}
	}
	return true, nil
}

// passFor returns the ACL that a principal needs because a fence has given an open topic its first ACL.
func passFor(f *meta.Fence, principal string) (pass plan.ACL, needed bool) {
	if f == nil || principal == "" || principal == f.Reader {
		return pass, false
	}
	for _, a := range aclsOf(f) {
		if !a.Shuts("") {
			a.Principal = principal
			return a, true
		}
	}
	return pass, false
}

// passFences lets the principals of failbacks through their fences. Their locks keep the others out. Without one, the fence does that
// as far as it can. If the failback is canceled, the fence is PENDING, and closes again.
func (k *Keeper) passFences(ctx context.Context, target Target, pushes []*meta.Push) (bool, error) {
	byName := map[string]*meta.Push{}
	pushes = slices.DeleteFunc(slices.Clone(pushes), func(rec *meta.Push) bool {
		byName[rec.Target.Name] = rec
		_, closed := passFor(Of(k.Broker.Metadata.Image(), rec), rec.Principal)
		return !stored.MethodOf(rec).Writes() && !closed
	})
	return k.withFences(target, pushes, func(target Target, list []*meta.Fence) (bool, error) {
		existing, err := target.ACLs(ctx)
		if err != nil {
			return false, err
		}
		index := plan.IndexACLs(existing)
		list, err = k.storeFences(ctx, list, func(f *meta.Fence) bool {
			if stateOf(f) == plan.Fenced {
				f.State = string(plan.FencePending)
			}
			if pass, needed := passFor(f, byName[f.Name].Principal); needed {
				f.ACLs = withACLs(f.ACLs, pass)
			}
			if rec := byName[f.Name]; !Locks(rec) && len(index.Of(f.Name)) > 0 {
				lock, _ := plan.Lock(index.Of(f.Name), f.Name, rec.Principal) // the operator has accepted that there may be none
				f.ACLs = withACLs(f.ACLs, k.beyond(rec, lock)...)
			}
			return true
		})
		if err != nil {
			return false, err
		}
		want := map[plan.ACL]bool{}
		for _, a := range aclsOf(list...) {
			want[a] = !a.Shuts(byName[a.Resource].Principal)
		}
		return k.MatchACLs(ctx, target, existing, want)
	})
}

// Lift removes the fences of failbacks that open their source.
func (k *Keeper) Lift(ctx context.Context, target Target, pushes []*meta.Push) (bool, error) {
	return k.withFences(target, pushes, func(target Target, list []*meta.Fence) (bool, error) { return k.lift(ctx, target, list) })
}
