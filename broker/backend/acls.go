package backend

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest"
)

// restACLs returns a nil interface if there is no authorizer, and not an interface with a nil pointer.
func (b *Backend) restACLs() rest.ACLs {
	if !b.HasACLs {
		return nil
	}
	return &restACLs{b}
}

// restACLs provides ACLs to the REST API, with the same checks as for Kafka clients.
type restACLs struct{ b *Backend }

func aclFilter(f rest.ACL) auth.Filter {
	return auth.Filter{
		ResourceType: cmp.Or(f.ResourceType, "ANY"), Resource: f.ResourceName, PatternType: cmp.Or(f.PatternType, "ANY"),
		Principal: f.Principal, Host: f.Host, Operation: cmp.Or(f.Operation, "ANY"), Permission: cmp.Or(f.Permission, "ANY"),
	}
}

func restACLsOf(acls []*meta.ACL) []rest.ACL {
	var out []rest.ACL
	for _, a := range acls {
		out = append(out, rest.ACL{
			ResourceType: a.ResourceType, ResourceName: a.Resource, PatternType: a.PatternType,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission, Synced: !a.Link.IsZero(),
		})
	}
	return out
}

// ListACLs implements rest.ACLs.
func (r *restACLs) ListACLs(_ context.Context, f rest.ACL) ([]rest.ACL, error) {
	filter := aclFilter(f)
	if err := filter.Check(); err != nil {
		return nil, err
	}
	return restACLsOf(auth.List(r.b.Metadata.Image(), filter)), nil
}

// CreateACLs implements rest.ACLs.
func (r *restACLs) CreateACLs(ctx context.Context, acls []rest.ACL) error {
	var list []*meta.ACL
	for _, a := range acls {
		made := &meta.ACL{
			ResourceType: a.ResourceType, Resource: a.ResourceName, PatternType: a.PatternType,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission,
		}
		if err := cmp.Or(auth.CheckACL(*made), auth.CheckOperation(*made)); err != nil {
			return err
		}
		list = append(list, made)
	}
	return r.b.Security.Add(ctx, list)
}

// DeleteACLs implements rest.ACLs.
func (r *restACLs) DeleteACLs(ctx context.Context, f rest.ACL) ([]rest.ACL, error) {
	filter := aclFilter(f)
	if err := filter.Check(); err != nil {
		return nil, err
	}
	removed, err := r.b.Security.Remove(ctx, filter)
	return restACLsOf(removed), err
}
