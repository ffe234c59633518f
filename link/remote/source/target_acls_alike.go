package source

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Kafka compares each filter of a deletion with every ACL, on the thread that also elects leaders. A lock has one DENY for each topic and writer, so
// removing 50,000 of them would take minutes. If all entries go that differ only in their principal, or only in the name of their resource, one
// filter removes them. It could also match an entry that somebody has created a moment ago. The response lists what has gone, so hawser creates such
// an entry again. But a response can get lost, so only a deletion that would really occupy the controller uses such filters.

const (
	// alikeFrom is the number of entries from which they share a filter, and alikeMax the number that Kafka removes with one request.
	alikeFrom = 20
	alikeMax  = 10_000
	// comparisonsMax is the number of filters times the number of ACLs that keeps a controller busy for a second or two.
	comparisonsMax = 25_000_000
	// filtersFew is the number of filters that are not worth a look at the number of ACLs.
	filtersFew = 500
)

// sharedFilter matches the entries that equal like, apart from their principal, or else apart from the name of their resource.
type sharedFilter struct {
	like         aclplan.ACL
	anyPrincipal bool
}

// filtersMatching returns both filters that an entry can share with others.
func filtersMatching(a aclplan.ACL) (ofResource, ofPrincipal sharedFilter) {
	ofResource, ofPrincipal = sharedFilter{like: a, anyPrincipal: true}, sharedFilter{like: a}
	ofResource.like.Principal = ""
	ofPrincipal.like.Resource = ""
	return ofResource, ofPrincipal
}

// locksUndo reports whether an entry is one of hawser's DENYs on an undo. Each writer has one, so sparing them would leave no writer a filter.
// Hawser creates them again at once, and regularly. Meanwhile, the voucher of the undo shows whether somebody else has written to it.
func locksUndo(a aclplan.ACL) bool {
	isLock := a.ResourceType == "TOPIC" && a.PatternType == "LITERAL" && a.Operation == "WRITE" && a.Host == "*" && a.Denies()
	return isLock && strings.HasPrefix(a.Resource, topicplan.UndoPrefix)
}

// sharedFilters counts the entries that each filter would remove.
type sharedFilters map[sharedFilter]int

func countAlike(list []aclplan.ACL) sharedFilters {
	counts := sharedFilters{}
	for _, a := range list {
		if !a.HasNetwork() && !aclhost.IsUnmatched(a.Host) {
			ofResource, ofPrincipal := filtersMatching(a)
			counts[ofResource]++
			counts[ofPrincipal]++
		}
	}
	maps.DeleteFunc(counts, func(_ sharedFilter, n int) bool { return n < alikeFrom })
	return counts
}

// spare drops the filters that would remove an entry which stays, or more entries than Kafka allows.
func (counts sharedFilters) spare(staying []aclplan.ACL) {
	for _, a := range staying {
		ofResource, ofPrincipal := filtersMatching(a)
		delete(counts, ofResource)
		if locksUndo(a) && counts[ofPrincipal] > 0 {
			counts[ofPrincipal]++
		} else {
			delete(counts, ofPrincipal)
		}
	}
	maps.DeleteFunc(counts, func(_ sharedFilter, n int) bool { return n > alikeMax })
}

// choose gives each entry the larger of its filters, and returns the entries that have none.
func (counts sharedFilters) choose(list []aclplan.ACL) (chosen []sharedFilter, rest []aclplan.ACL) {
	taken := map[sharedFilter]bool{}
	for _, a := range list {
		best, other := filtersMatching(a)
		if counts[other] > counts[best] {
			best, other = other, best
		}
		switch {
		case counts[best] == 0:
			rest = append(rest, a)
		case !taken[best] && !taken[other]:
			taken[best] = true
			chosen = append(chosen, best)
		}
	}
	return chosen, rest
}

// deleteAlike returns the entries that still need a filter each.
func (c *Cluster) deleteAlike(ctx context.Context, list []aclplan.ACL) ([]aclplan.ACL, error) {
	if len(list) < filtersFew {
		return list, nil
	}
	counts := countAlike(list)
	if len(counts) == 0 {
		return list, nil
	}
	existing, err := c.ACLs(ctx)
	if err != nil || len(list)*len(existing) < comparisonsMax {
		return list, err
	}
	goes := aclplan.ACLSet(list, true)
	staying := slices.DeleteFunc(slices.Clone(existing), func(a aclplan.ACL) bool { return goes[a] })
	counts.spare(staying)
	chosen, rest := counts.choose(list)
	return rest, inParts(chosen, 1, func(one []sharedFilter) error { return c.deleteMatches(ctx, one[0], goes) })
}

func (c *Cluster) deleteMatches(ctx context.Context, f sharedFilter, goes map[aclplan.ACL]bool) error {
	one, err := creation(f.like)
	if err != nil {
		return err
	}
	filter := filterOf(one)
	if f.anyPrincipal {
		filter.Principal = nil
	} else {
		filter.ResourceName = nil
	}
	unanswered := c.Unanswered()
	resp, err := change[*kmsg.DeleteACLsResponse](ctx, c, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}})
	if err != nil || c.Unanswered() != unanswered {
		c.cfg.Logger.Warn("a request that removes all ACLs of this kind has got no answer. If somebody has just created such an ACL, check that it "+
			"still exists", "principal", cmp.Or(f.like.Principal, "any"), "permission", f.like.Permission, "operation", f.like.Operation,
			"type", f.like.ResourceType, "resource", cmp.Or(f.like.Resource, "any"))
	}
	if err != nil {
		return err
	}
	var others []aclplan.ACL
	for _, r := range resp.Results {
		for _, match := range r.MatchingACLs {
			gone := f.like
			gone.Resource, gone.Principal = match.ResourceName, match.Principal
			if !goes[gone] && kafka.ErrorCode(match.ErrorCode) == kafka.None {
				others = append(others, gone)
			}
		}
	}
	if len(others) > 0 {
		err = c.CreateACLs(context.WithoutCancel(ctx), others)
	}
	return cmp.Or(err, checkDeletions(resp, 1))
}
