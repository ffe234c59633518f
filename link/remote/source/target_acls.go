package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// aclsAsked is the maximum number of ACLs in one request.
const aclsAsked = 1000

func creation(a aclplan.ACL) (c kmsg.CreateACLsRequestCreation, _ error) {
	c.ResourceName, c.Principal, c.Host = a.Resource, a.Principal, a.Host
	var errs [4]error
	c.ResourceType, errs[0] = kmsg.ParseACLResourceType(a.ResourceType)
	c.ResourcePatternType, errs[1] = kmsg.ParseACLResourcePatternType(a.PatternType)
	var operation int8
	operation, errs[2] = kafka.ParseACLOperation(a.Operation) // the client library lacks TWO_PHASE_COMMIT
	c.Operation = kmsg.ACLOperation(operation)
	c.PermissionType, errs[3] = kmsg.ParseACLPermissionType(a.Permission)
	if err := errors.Join(errs[:]...); err != nil {
		return c, fmt.Errorf("encode the ACL %s: %w", a, err)
	}
	return c, nil
}

type aclRefusal struct {
	error
	reasons map[aclplan.ACL]string
}

func (e *aclRefusal) Unwrap() error { return e.error }

// RefusedACLs returns the entries for which an error of CreateACLs stands, with the cluster's reasons. It may have created the others.
func RefusedACLs(err error) map[aclplan.ACL]string {
	if e, is := errors.AsType[*aclRefusal](err); is {
		return e.reasons
	}
	return nil
}

// unsendable returns an aclRefusal for the entries that must not reach the cluster. An older Kafka would store a DENY for a network without
// enforcing it. And it cannot parse a request with an operation that it does not know, so that the other entries would never arrive.
func (c *Cluster) unsendable(ctx context.Context, list []aclplan.ACL) error {
	lacksNetworks, err := c.LacksNetworks(ctx, list)
	if err != nil {
		return err
	}
	isTwoPhase := func(a aclplan.ACL) bool { return a.Operation == "TWO_PHASE_COMMIT" }
	var age Age
	if slices.ContainsFunc(list, isTwoPhase) {
		if age, err = c.Age(ctx); err != nil {
			return err
		}
	}
	refused := &aclRefusal{reasons: map[aclplan.ACL]string{}}
	for _, a := range list {
		switch _, unknown := creation(a); {
		case unknown != nil:
			refused.reasons[a] = "this version of hawser cannot send its values"
		case lacksNetworks && a.HasNetwork():
			refused.reasons[a] = "a network as the host needs Kafka 4.4"
		case age.OldCommits && isTwoPhase(a):
			refused.reasons[a] = "its operation needs Kafka 4.1"
		default:
			continue
		}
		refused.error = kafka.Errorf(kafka.InvalidRequest, "the other cluster cannot get the ACL %s: %s", a, refused.reasons[a])
	}
	if refused.error == nil {
		return nil
	}
	return refused
}

// CreateACLs implements Target.
func (c *Cluster) CreateACLs(ctx context.Context, list []aclplan.ACL) error {
	if err := c.unsendable(ctx, list); err != nil {
		return err
	}
	return inParts(list, aclsAsked, func(some []aclplan.ACL) error {
		rq := kmsg.NewPtrCreateACLsRequest()
		for _, a := range some {
			one, err := creation(a)
			if err != nil {
				return err
			}
			rq.Creations = append(rq.Creations, one)
		}
		resp, err := change[*kmsg.CreateACLsResponse](ctx, c, rq)
		if err != nil {
			return err
		}
		refused := map[aclplan.ACL]string{}
		for i, r := range resp.Results[:min(len(resp.Results), len(some))] {
			err = cmp.Or(err, refusal(r.ErrorCode, r.ErrorMessage, "create ACLs"))
			code := kafka.ErrorCode(r.ErrorCode)
			if ofAll := code == kafka.ClusterAuthorizationFailed || code == kafka.SecurityDisabled; code != kafka.None && !code.Retriable() && !ofAll {
				refused[some[i]] = fmt.Sprintf("%.300s", cmp.Or(kafka.OrEmpty(r.ErrorMessage), "it gave no reason"))
			}
		}
		if len(refused) > 0 {
			return &aclRefusal{err, refused}
		}
		return cmp.Or(err, checkResults(len(resp.Results), len(some), "create ACLs"))
	})
}

// DeleteACLs implements Target. Each filter matches exactly one ACL, unless there are many.
func (c *Cluster) DeleteACLs(ctx context.Context, list []aclplan.ACL) error {
	list, err := c.deleteAlike(ctx, list)
	if err == nil {
		list, err = c.withStoredForms(ctx, list)
	}
	if err != nil {
		return err
	}
	return inParts(list, aclsAsked, func(some []aclplan.ACL) error {
		rq := kmsg.NewPtrDeleteACLsRequest()
		for _, a := range some {
			one, err := creation(a)
			if err != nil {
				return err
			}
			rq.Filters = append(rq.Filters, filterOf(one))
		}
		resp, err := change[*kmsg.DeleteACLsResponse](ctx, c, rq)
		if err != nil {
			return err
		}
		return checkDeletions(resp, len(some))
	})
}

// filterOf returns a filter that matches exactly one entry.
func filterOf(a kmsg.CreateACLsRequestCreation) kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{ResourceType: a.ResourceType, ResourceName: &a.ResourceName, ResourcePatternType: a.ResourcePatternType,
		Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.PermissionType}
}

func checkDeletions(resp *kmsg.DeleteACLsResponse, filters int) (err error) {
	for _, r := range resp.Results {
		err = cmp.Or(err, refusal(r.ErrorCode, r.ErrorMessage, "delete ACLs"))
		for _, match := range r.MatchingACLs {
			err = cmp.Or(err, refusal(match.ErrorCode, match.ErrorMessage, "delete ACLs"))
		}
	}
	return cmp.Or(err, checkResults(len(resp.Results), filters, "delete ACLs"))
}

// checkResults returns an error for an authorizer that only lists its ACLs, and answers changes without a result.
func checkResults(got, want int, what string) error {
	if got >= want {
		return nil
	}
	return refusal(int16(kafka.InvalidRequest), new("its authorizer does not change ACLs"), what)
}

func (c *Cluster) hasACLs(ctx context.Context, broker int32, want map[aclplan.ACL]bool) (bool, error) {
	if len(want) == 0 {
		return true, nil
	}
	list, err := c.ACLs(context.WithValue(ctx, pinned{}, broker))
	if err != nil {
		return false, err
	}
	has := make(map[aclplan.ACL]bool, len(list))
	for _, a := range list {
		has[a] = true
	}
	for a, present := range want {
		if has[a] != present {
			return false, nil
		}
	}
	return true, nil
}

// inParts sends the requests for the parts of a list together, so that they share a round trip.
func inParts[T any](list []T, size int, send func([]T) error) error {
	const atOnce = 32
	return parallel.All(atOnce, slices.Collect(slices.Chunk(list, size)), func(_ int, some []T) error { return send(some) })
}
