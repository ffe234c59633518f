package carry

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A move remembers the ALLOWs that its target has revoked for topics and groups that have returned, so that it does not copy them again (rule G17).

// Followed returns the ACLs that this cluster has taken from the source of a move.
func Followed(img *meta.Image, move kafka.TopicID) (list []aclplan.ACL) {
	for _, a := range img.ACLs {
		if OfMove(img, move, a) {
			list = append(list, stored.PlanACL(a))
		}
	}
	return append(list, aclplan.WithoutACLs(stored.AlsoACLs(img, move), list)...)
}

func revokedOf(img *meta.Image, move kafka.TopicID) []aclplan.ACL {
	if link := img.Links[move]; link != nil {
		return stored.PlanACLs(link.RevokedACLs)
	}
	return nil
}

// CheckRevocations returns an error if a move cannot remember some more revocations.
func CheckRevocations(img *meta.Image, move kafka.TopicID, more []aclplan.ACL) error {
	known := revokedOf(img, move)
	if n := len(known) + len(aclplan.WithoutACLs(more, known)); n > access.RevokedMax {
		return fmt.Errorf("the target lacks %d ALLOWs for single topics and groups that return, and a link can remember %d. Create them there again, "+
			"or return fewer topics at a time and revoke them on the source too", n, access.RevokedMax)
	}
	return nil
}

// StoreRevocations adds some revocations to the record of a move, and removes others.
func StoreRevocations(ctx context.Context, b *local.Broker, move kafka.TopicID, more, settled []aclplan.ACL) error {
	more = aclplan.WithoutACLs(more, revokedOf(b.Metadata.Image(), move))
	if len(more)+len(settled) == 0 {
		return nil
	}
	return b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[move] == nil {
			return nil, nil
		}
		if err := CheckRevocations(img, move, more); err != nil {
			return nil, err
		}
		next := *img.Links[move]
		kept := aclplan.WithoutACLs(revokedOf(img, move), slices.Concat(settled, more))
		next.RevokedACLs = stored.MetaACLs(append(kept, more...))
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
