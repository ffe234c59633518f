package carry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The plan of a move and its sync read both clusters in the same way.

// ReadTarget finds out what a target has, and how it decides. probes has what is known already.
func ReadTarget(ctx context.Context, target source.Target, set settings.Settings, probes access.Probes) (t access.Target, err error) {
	t = access.Target{Principal: probes.Principal, Has: access.Names{}}
	topics, err := target.Topics(ctx, nil)
	if err != nil {
		return t, fmt.Errorf("list the topics: %w", err)
	}
	for _, topic := range topics {
		t.Has[access.Topic] = append(t.Has[access.Topic], topic.Name)
	}
	if t.Has[access.Group], err = target.AllGroups(ctx); err != nil {
		return t, fmt.Errorf("list the groups: %w", err)
	}
	probes.Describes = map[string]bool{}
	if t.Has[access.Transactional], err = readIDs(ctx, target, set, probes.Describes); err != nil {
		return t, fmt.Errorf("list the transactional IDs: %w", err)
	}
	if err := probe(ctx, target, &probes); err != nil {
		return t, fmt.Errorf("read the permissions: %w", err)
	}
	t.Authorizer = probes.Authorizer()
	return t, nil
}

// IsClosed reports whether a target with these ACLs is known to refuse a resource that has none.
func IsClosed(ctx context.Context, target source.Target, acls []aclplan.ACL) (bool, error) {
	probes := access.Probes{ACLs: acls, Describes: map[string]bool{}}
	if err := probe(ctx, target, &probes); err != nil {
		return false, fmt.Errorf("read the permissions on the target: %w", err)
	}
	return probes.Authorizer().Default == access.Closed, nil
}

// IsOpen reports whether a cluster with these ACLs is known to allow everybody a resource that has none. A super user gets the same answers from a
// closed cluster, so it may have to try whether a DENY binds the principal.
func IsOpen(ctx context.Context, target source.Target, acls []aclplan.ACL, principal string) (bool, error) {
	probes := access.Probes{Principal: principal, ACLs: acls, Describes: map[string]bool{}}
	err := probe(ctx, target, &probes)
	if err == nil && probes.Authorizer().Undecided && principal != "" {
		probes.Bound, err = tryDeny(ctx, target, access.Trial(principal))
	}
	return err == nil && probes.Authorizer().Default == access.Open, err
}

// trialMax limits the wait until all brokers have the entry of a trial.
const trialMax = 10 * time.Second

// tryDeny creates an entry for a moment. It has no other effect, and the next try removes it after a crash.
func tryDeny(ctx context.Context, target source.Target, trial aclplan.ACL) (binds *bool, err error) {
	entries := []aclplan.ACL{trial}
	defer func() { err = cmp.Or(err, target.DeleteACLs(ctx, entries)) }()
	if err := target.CreateACLs(ctx, entries); err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, trialMax)
	defer cancel()
	for isShown := false; !isShown; {
		if !backoff.Sleep(waiting, 50*time.Millisecond) {
			return nil, waiting.Err()
		}
		if isShown, err = target.Settled(waiting, nil, aclplan.ACLSet(entries, true)); err != nil {
			return nil, err
		}
	}
	allowed, err := MayDescribe(ctx, target, trial.Resource)
	return new(!allowed), err
}

// readIDs notes in describes whether hawser may see any ID, if the cluster lists them at all.
func readIDs(ctx context.Context, from source.Lister, set settings.Settings, describes map[string]bool) ([]string, error) {
	if set.Connection == config.Inbound { // an agent does not pass these requests
		return nil, nil
	}
	ids, lists, err := from.TransactionalIDs(ctx)
	if lists {
		describes[access.Transactional], err = from.MayDescribeTransaction(ctx, access.ProbeName)
	}
	return ids, err
}

func probe(ctx context.Context, target source.Target, p *access.Probes) (err error) {
	if p.Describes[access.Topic], err = MayDescribe(ctx, target, access.ProbeName); err != nil {
		return err
	}
	if p.Describes[access.Group], err = target.MayDescribeGroup(ctx, access.ProbeName); err != nil {
		return err
	}
	denied, err := target.Denied(ctx)
	p.ActsAsBroker = !slices.Contains(denied, "CLUSTER_ACTION")
	if err != nil || slices.Contains(denied, string(source.DescribeConfigs)) {
		return err
	}
	found, err := target.Probe(ctx)
	if err != nil {
		return err
	}
	p.Configs, err = target.BrokerConfigs(ctx, found.Brokers)
	if _, ok := errors.AsType[*source.Error](err); ok {
		return err
	}
	return ctx.Err() // a service may show none
}

// MayDescribe reports whether hawser may describe a topic, which need not exist.
func MayDescribe(ctx context.Context, target source.Target, topic string) (bool, error) {
	found, err := target.Describe(ctx, []string{topic})
	return !slices.Contains(found[topic].Denied, "DESCRIBE"), err
}

// ReadNames returns access.Move.OnSource.
func ReadNames(ctx context.Context, from source.Lister, set settings.Settings) (access.Names, error) {
	groups, err := from.AllGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	describes := map[string]bool{}
	ids, err := readIDs(ctx, from, set, describes)
	if err != nil {
		return nil, fmt.Errorf("list the transactional IDs: %w", err)
	}
	names := access.Names{access.Group: groups}
	if describes[access.Transactional] || len(ids) > 0 {
		names[access.Transactional] = ids
	}
	return names, nil
}
