package auth

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Records stores ACLs, credentials and quotas. *meta.Meta implements it.
type Records interface {
	Image() *meta.Image
	Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error
}

// updateMax is the number of records that one metadata transaction can write.
const updateMax = 50

// Keeper manages ACLs, SCRAM credentials and quotas. It implements handler.Security.
type Keeper struct {
	records Records
	// disabled means that there is no authorizer. ACLs cannot be used then, but credentials and quotas can.
	disabled bool
}

// NewKeeper returns a keeper with ACLs.
func NewKeeper(records Records) *Keeper { return &Keeper{records: records} }

// NewKeeperWithoutACLs returns a keeper for a broker without an authorizer.
func NewKeeperWithoutACLs(records Records) *Keeper { return &Keeper{records: records, disabled: true} }

var errDisabled = kafka.Errorf(kafka.SecurityDisabled, "No Authorizer is configured. Set authorizer.class.name and restart the broker.")

// Filter selects ACLs. Empty fields and ANY match everything. The pattern type MATCH matches every pattern that covers the name.
type Filter struct {
	ResourceType, Resource, PatternType string
	Principal, Host                     string
	Operation, Permission               string
}

const (
	anyWord   = "ANY"
	matchWord = "MATCH"
)

// Check returns INVALID_REQUEST if the filter is not valid.
func (f Filter) Check() error {
	_, kind := kmsg.ParseACLResourceType(f.ResourceType)
	_, pattern := kmsg.ParseACLResourcePatternType(f.PatternType)
	_, op := kafka.ParseACLOperation(f.Operation)
	_, permission := kmsg.ParseACLPermissionType(f.Permission)
	if err := errors.Join(kind, pattern, op, permission); err != nil {
		return kafka.Errorf(kafka.InvalidRequest, "The filter has an unknown value: %v", err)
	}
	for _, word := range []string{f.ResourceType, f.PatternType, f.Operation, f.Permission} {
		if word == "UNKNOWN" {
			return kafka.Errorf(kafka.InvalidRequest, "The filter has the value UNKNOWN. Use ANY to match all.")
		}
	}
	return nil
}

// Matches reports whether the filter selects an ACL.
func (f Filter) Matches(acl *meta.ACL) bool {
	is := func(wanted, have string) bool {
		return wanted == "" || wanted == anyWord || letters(wanted) == letters(have)
	}
	return is(f.ResourceType, acl.ResourceType) && f.covers(acl) &&
		(f.Principal == "" || f.Principal == acl.Principal) && (f.Host == "" || f.Host == acl.Host) &&
		is(f.Operation, acl.Operation) && is(f.Permission, acl.Permission)
}

// letters removes the separators from a type or operation. REST also stores spellings such as DESCRIBE-CONFIGS, which the authorizer
// applies.
func letters(word string) string {
	return strings.Map(func(c rune) rune {
		if c < 'A' || c > 'Z' {
			return -1
		}
		return c
	}, word)
}

func (f Filter) covers(acl *meta.ACL) bool {
	prefixed := kmsg.ACLResourcePatternTypePrefixed.String()
	switch f.PatternType {
	case "", anyWord:
		return f.Resource == "" || f.Resource == acl.Resource
	case matchWord:
		return f.Resource == "" || acl.Resource == f.Resource ||
			acl.PatternType == prefixed && strings.HasPrefix(f.Resource, acl.Resource) ||
			acl.PatternType != prefixed && acl.Resource == Wildcard
	}
	return f.PatternType == acl.PatternType && (f.Resource == "" || f.Resource == acl.Resource)
}

// List returns the ACLs that match a filter, in a fixed order.
func List(img *meta.Image, f Filter) []*meta.ACL {
	var found []*meta.ACL
	for _, acl := range img.ACLs {
		if f.Matches(acl) {
			found = append(found, acl)
		}
	}
	slices.SortFunc(found, compareACLs)
	return found
}

// compareACLs sorts ACLs by resource.
func compareACLs(a, b *meta.ACL) int {
	for _, pair := range [...][2]string{
		{a.ResourceType, b.ResourceType}, {a.PatternType, b.PatternType}, {a.Resource, b.Resource},
		{a.Principal, b.Principal}, {a.Operation, b.Operation}, {a.Permission, b.Permission}, {a.Host, b.Host},
	} {
		if n := strings.Compare(pair[0], pair[1]); n != 0 {
			return n
		}
	}
	return 0
}

// hasEmpty reports whether one of the names in the filter of a request is empty. Unlike null, this matches no ACL.
func hasEmpty(names ...*string) bool {
	return slices.ContainsFunc(names, func(name *string) bool { return name != nil && *name == "" })
}

// DescribeACLs implements handler.Security.
func (k *Keeper) DescribeACLs(_ context.Context, rq *kmsg.DescribeACLsRequest) *kmsg.DescribeACLsResponse {
	resp := rq.ResponseKind().(*kmsg.DescribeACLsResponse)
	f := Filter{
		ResourceType: rq.ResourceType.String(), Resource: kafka.OrEmpty(rq.ResourceName), PatternType: rq.ResourcePatternType.String(),
		Principal: kafka.OrEmpty(rq.Principal), Host: kafka.OrEmpty(rq.Host), Operation: kafka.ACLOperation(int8(rq.Operation)),
		Permission: rq.PermissionType.String(),
	}
	err := f.Check()
	if k.disabled {
		err = errDisabled
	}
	if err != nil || hasEmpty(rq.ResourceName, rq.Principal, rq.Host) {
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		return resp
	}
	for _, acl := range List(k.records.Image(), f) {
		kind, _ := kmsg.ParseACLResourceType(acl.ResourceType)
		pattern, _ := kmsg.ParseACLResourcePatternType(acl.PatternType)
		n := len(resp.Resources)
		if n == 0 || resp.Resources[n-1].ResourceType != kind || resp.Resources[n-1].ResourcePatternType != pattern ||
			resp.Resources[n-1].ResourceName != acl.Resource {
			r := kmsg.NewDescribeACLsResponseResource()
			r.ResourceType, r.ResourceName, r.ResourcePatternType = kind, acl.Resource, pattern
			resp.Resources = append(resp.Resources, r)
		}
		entry := kmsg.NewDescribeACLsResponseResourceACL()
		entry.Principal, entry.Host = acl.Principal, acl.Host
		entry.Operation, _ = parseOperation(acl.Operation)
		entry.PermissionType, _ = kmsg.ParseACLPermissionType(acl.Permission)
		last := &resp.Resources[len(resp.Resources)-1]
		last.ACLs = append(last.ACLs, entry)
	}
	return resp
}

// CreateACLs implements handler.Security. If one ACL is not valid, the others are still created.
func (k *Keeper) CreateACLs(ctx context.Context, rq *kmsg.CreateACLsRequest) *kmsg.CreateACLsResponse {
	resp := rq.ResponseKind().(*kmsg.CreateACLsResponse)
	results := make([]error, len(rq.Creations))
	var good []*meta.ACL
	places := map[kafka.TopicID][]int{} // a repeated ACL is created once
	for i, in := range rq.Creations {
		acl := &meta.ACL{
			ResourceType: in.ResourceType.String(), Resource: in.ResourceName, PatternType: in.ResourcePatternType.String(),
			Principal: in.Principal, Host: in.Host, Operation: kafka.ACLOperation(int8(in.Operation)), Permission: in.PermissionType.String(),
		}
		results[i] = CheckACL(*acl)
		if k.disabled {
			results[i] = errDisabled
		}
		if results[i] != nil {
			continue
		}
		key := acl.Key()
		if places[key] == nil {
			good = append(good, acl)
		}
		places[key] = append(places[key], i)
	}
	var mu sync.Mutex
	inParts(good, func(part []*meta.ACL) {
		err := k.addPart(ctx, part)
		mu.Lock()
		defer mu.Unlock()
		for _, acl := range part {
			for _, i := range places[acl.Key()] {
				results[i] = err
			}
		}
	})
	for _, err := range results {
		r := kmsg.NewCreateACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		resp.Results = append(resp.Results, r)
	}
	return resp
}

// Add creates ACLs that the caller has checked. Existing ones stay unchanged, so it can be repeated after an error.
func (k *Keeper) Add(ctx context.Context, acls []*meta.ACL) error {
	var mu sync.Mutex
	var failed error
	inParts(acls, func(part []*meta.ACL) {
		err := k.addPart(ctx, part)
		mu.Lock()
		defer mu.Unlock()
		failed = cmp.Or(failed, err)
	})
	return failed
}

// addPart creates at most updateMax ACLs in one transaction.
func (k *Keeper) addPart(ctx context.Context, acls []*meta.ACL) error {
	return k.records.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		var changes []meta.Change
		seen := map[kafka.TopicID]bool{}
		for _, acl := range acls {
			// An ACL that a user created stays when the sync of a link would delete it.
			old := img.ACLs[acl.Key()]
			keepsOwner := old != nil && (old.Link.IsZero() || passesOn(img, old.Link))
			if seen[acl.Key()] || keepsOwner {
				continue
			}
			seen[acl.Key()] = true
			changes = append(changes, meta.PutACL(acl))
		}
		return changes, nil
	})
}

// updatesAtOnce is how many metadata transactions of one request run in parallel. They then share the next metadata image, which
// takes longer to build the more ACLs there are.
const updatesAtOnce = 32

// inParts calls do with groups of ACLs that fit into one transaction, several in parallel.
func inParts(acls []*meta.ACL, do func([]*meta.ACL)) {
	parallel.Do(updatesAtOnce, slices.Collect(slices.Chunk(acls, updateMax)), func(_ int, part []*meta.ACL) { do(part) })
}

// Remove deletes the ACLs that match a filter, and returns them in the order of List.
func (k *Keeper) Remove(ctx context.Context, f Filter) ([]*meta.ACL, error) {
	var mu sync.Mutex
	var removed []*meta.ACL
	var errs []error
	img := k.records.Image()
	matching := List(img, f)
	for _, acl := range matching {
		if passesOn(img, acl.Link) {
			return nil, passedOnError(img.Links[acl.Link], "a matching ACL of "+acl.Principal)
		}
	}
	inParts(matching, func(part []*meta.ACL) {
		var there []*meta.ACL
		err := k.records.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			there = nil
			var changes []meta.Change
			for _, acl := range part {
				if img.ACLs[acl.Key()] != nil {
					there = append(there, acl)
					changes = append(changes, meta.DeleteACL(acl))
				}
			}
			return changes, nil
		})
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs = append(errs, err)
			return
		}
		removed = append(removed, there...)
	})
	slices.SortFunc(removed, compareACLs)
	if len(errs) > 0 {
		return removed, errs[0]
	}
	return removed, nil
}

// listedAgainMax limits how many deleted ACLs a response lists for further filters that match them.
const listedAgainMax = 100_000

// DeleteACLs implements handler.Security. As in Kafka, an ACL that matches several filters is in the result of each.
func (k *Keeper) DeleteACLs(ctx context.Context, rq *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse {
	resp := rq.ResponseKind().(*kmsg.DeleteACLsResponse)
	var gone []*meta.ACL
	done := map[Filter]bool{}
	room := listedAgainMax
	for _, in := range rq.Filters {
		result := kmsg.NewDeleteACLsResponseResult()
		f := Filter{
			ResourceType: in.ResourceType.String(), Resource: kafka.OrEmpty(in.ResourceName), PatternType: in.ResourcePatternType.String(),
			Principal: kafka.OrEmpty(in.Principal), Host: kafka.OrEmpty(in.Host), Operation: kafka.ACLOperation(int8(in.Operation)),
			Permission: in.PermissionType.String(),
		}
		err := f.Check()
		if k.disabled {
			err = errDisabled
		}
		var removed []*meta.ACL
		if err == nil && !hasEmpty(in.ResourceName, in.Principal, in.Host) {
			earlier := gone
			if !done[f] {
				removed, err = k.Remove(ctx, f)
				done[f] = err == nil
				gone = append(gone, removed...)
			}
			for i := 0; i < len(earlier) && room > 0; i++ {
				if f.Matches(earlier[i]) {
					removed = append(removed, earlier[i])
					room--
				}
			}
		}
		result.ErrorCode, result.ErrorMessage = int16(kafka.CodeOf(err)), kafka.MessageOf(err)
		for _, acl := range removed {
			match := kmsg.NewDeleteACLsResponseResultMatchingACL()
			match.ResourceType, _ = kmsg.ParseACLResourceType(acl.ResourceType)
			match.ResourcePatternType, _ = kmsg.ParseACLResourcePatternType(acl.PatternType)
			match.Operation, _ = parseOperation(acl.Operation)
			match.PermissionType, _ = kmsg.ParseACLPermissionType(acl.Permission)
			match.ResourceName, match.Principal, match.Host = acl.Resource, acl.Principal, acl.Host
			result.MatchingACLs = append(result.MatchingACLs, match)
		}
		resp.Results = append(resp.Results, result)
	}
	return resp
}
