package fence

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Copy makes the ACLs of applications that the link owns on its target be the wanted ones. seen has all that the target has listed, and principal
// is hawser's. It reports whether all brokers show that.
func (k *Keeper) Copy(ctx context.Context, target source.Target, seen, wanted []aclplan.ACL, principal string) (done bool, _ error) {
	before, wants, exists := footprint.Copied(k.Broker.Metadata.Image(), k.Link), aclplan.ACLSet(wanted, true), aclplan.ACLSet(seen, true)
	going := slices.DeleteFunc(slices.Clone(before), func(a aclplan.ACL) bool { return wants[a] })
	if err := k.storeCopies(ctx, slices.Concat(wanted, going)); err != nil {
		return false, err
	}
	l := k.view()
	l.Copies = wants
	changes, confirm := footprint.NextCopies(l.Want(nil), exists, principal)
	k.copiesShown = k.copiesShown && len(changes)+len(going) == 0
	for _, c := range changes {
		if k.overtakes(c, wanted) {
			return false, nil
		}
		_, err := k.Send(ctx, target, k.loginOf(""), c)
		if refused := source.RefusedACLs(err); err == nil || len(refused) > 0 {
			k.Broker.AuditACLs("push-create-acls", k.Name, aclplan.WithoutACLs(c.Create, slices.Collect(maps.Keys(refused))))
			k.Broker.AuditACLs("push-delete-acls", k.Name, c.Delete)
		}
		if err != nil {
			return false, err
		}
	}
	if !k.copiesShown {
		if shown, err := k.Send(ctx, target, k.loginOf(""), footprint.Change{Confirm: confirm}); !shown {
			return false, err
		}
	}
	k.copiesShown = true
	return !slices.ContainsFunc(wanted, k.mayVanish), k.storeCopies(ctx, wanted)
}

// overtakes reports whether a request without an answer could leave an ALLOW without its DENY, if it arrived after a change.
func (k *Keeper) overtakes(c footprint.Change, wanted []aclplan.ACL) bool {
	if len(c.Create) > 0 && !c.Create[0].Denies() {
		return slices.ContainsFunc(wanted, func(a aclplan.ACL) bool { return a.Denies() && k.mayVanish(a) })
	}
	return k.anyRecent(c.Delete)
}

// Claim makes some entries of the target copies of the link, so that Copy can remove them.
func (k *Keeper) Claim(ctx context.Context, claimed []aclplan.ACL) error {
	return k.storeCopies(ctx, slices.Concat(footprint.Copied(k.Broker.Metadata.Image(), k.Link), claimed))
}

// Leave gives some copies to the target for good.
func (k *Keeper) Leave(ctx context.Context, left []aclplan.ACL) error {
	k.doubt(func(d *footprint.Doubts) { d.Forget(left) })
	if err := k.storeDoubts(ctx); err != nil {
		return err
	}
	return k.storeCopies(ctx, aclplan.WithoutACLs(footprint.Copied(k.Broker.Metadata.Image(), k.Link), left))
}

func (k *Keeper) storeCopies(ctx context.Context, list []aclplan.ACL) error {
	if slices.Equal(footprint.Copied(k.Broker.Metadata.Image(), k.Link), list) {
		return nil
	}
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[k.Link] == nil {
			return nil, nil
		}
		next := *img.Links[k.Link]
		next.PushedACLs = stored.MetaACLs(list)
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
