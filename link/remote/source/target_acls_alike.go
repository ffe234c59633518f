package source

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// Kafka compares each filter of a deletion with every ACL, on the thread that also elects leaders. A lock has one DENY for each topic and writer, so
// opening 10,000 topics would take minutes. If all entries go that differ only in the name of their resource, one filter without a name removes them.
// It could also match an entry that somebody has created a moment ago. The response lists what has gone, so hawser creates such an entry again. But a
// response can get lost, so only a deletion that would really occupy the controller uses such filters.

const (
	// alikeFrom is the number of entries from which they share a filter, and alikeMax the number that Kafka removes with one request.
	alikeFrom = 20
	alikeMax  = 10_000
	// comparisonsMax is the number of filters times the number of ACLs that keeps a controller busy for a second or two.
	comparisonsMax = 25_000_000
	// filtersFew is the number of filters that are not worth a look at the number of ACLs.
	filtersFew = 500
)

// withoutName returns what an entry has in common with those that can share its filter.
func withoutName(a aclplan.ACL) aclplan.ACL {
	a.Resource = ""
	return a
}

// deleteAlike returns the entries that still need a filter each.
func (c *Cluster) deleteAlike(ctx context.Context, list []aclplan.ACL) ([]aclplan.ACL, error) {
	counts := map[aclplan.ACL]int{}
	for _, a := range list {
		if !a.HasNetwork() && !aclhost.IsUnmatched(a.Host) {
			counts[withoutName(a)]++
		}
	}
	maps.DeleteFunc(counts, func(_ aclplan.ACL, n int) bool { return n < alikeFrom || n > alikeMax })
	if len(counts) == 0 || len(list) < filtersFew {
		return list, nil
	}
	existing, err := c.ACLs(ctx)
	if err != nil || len(list)*len(existing) < comparisonsMax {
		return list, err
	}
	goes := aclplan.ACLSet(list, true)
	for _, a := range existing {
		if !goes[a] {
			delete(counts, withoutName(a))
		}
	}
	shared := slices.SortedFunc(maps.Keys(counts), compareACLs)
	err = inParts(shared, 1, func(one []aclplan.ACL) error { return c.deleteAllLike(ctx, one[0], goes) })
	return slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return counts[withoutName(a)] > 0 }), err
}

func (c *Cluster) deleteAllLike(ctx context.Context, like aclplan.ACL, goes map[aclplan.ACL]bool) error {
	one, err := creation(like)
	if err != nil {
		return err
	}
	unanswered := c.Unanswered()
	resp, err := change[*kmsg.DeleteACLsResponse](ctx, c, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filterOf(one, nil)}})
	if err != nil || c.Unanswered() != unanswered {
		c.cfg.Logger.Warn("a request that removes this ACL from all resources has got no answer. If somebody has just created such an ACL, check that "+
			"it still exists", "principal", like.Principal, "permission", like.Permission, "operation", like.Operation, "type", like.ResourceType)
	}
	if err != nil {
		return err
	}
	var others []aclplan.ACL
	for _, r := range resp.Results {
		for _, match := range r.MatchingACLs {
			like.Resource = match.ResourceName
			if !goes[like] && kafka.ErrorCode(match.ErrorCode) == kafka.None {
				others = append(others, like)
			}
		}
	}
	if len(others) > 0 {
		err = c.CreateACLs(context.WithoutCancel(ctx), others)
	}
	return cmp.Or(err, checkDeletions(resp, 1))
}
