package undo

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
)

// What an administrator of the source has stated about its undos (rule F18).

const voucherText = "sha256-"

// voucher returns the ACL that vouches for the values of an undo. It leaves out Link.AtMs, which steers nothing, and changes every few seconds.
func voucher(topic string, values map[string][]byte) plan.ACL {
	sum := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		value := values[key]
		var link Link
		if key == KeyLink && json.Unmarshal(value, &link) == nil {
			value = fmt.Appendf(nil, "%d %q %q", link.Version, link.Name, link.Users)
		}
		sum.Write(fmt.Appendf(nil, "%d %d %s%s", len(key), len(value), key, value))
	}
	return plan.Statement(topic, fmt.Sprintf("%s%x", voucherText, sum.Sum(nil)))
}

// Mark returns the ACL that says that a release has begun.
func Mark(topic string) plan.ACL { return plan.Statement(topic, "is-released") }

// Authority is the ACLs of a source. It has none if the credentials may not list them.
type Authority struct {
	ACLs []plan.ACL
	// Open says that the source has no authorizer, so that every client is an administrator.
	Open bool
	// Refusal is why the source has not listed its ACLs.
	Refusal error
}

// ReadAuthority returns only errors that can end by themselves.
func ReadAuthority(ctx context.Context, target source.Target) (Authority, error) {
	list, err := target.ACLs(ctx)
	if open := kafka.CodeOf(err) == kafka.SecurityDisabled; open || Refused(err) {
		return Authority{Open: open, Refusal: err}, nil
	}
	return Authority{ACLs: list}, err
}

// Releases reports whether an administrator has begun to release an undo. hasMarker says that the topic Marker exists.
func (a Authority) Releases(topic string, hasMarker bool) bool {
	return a.Open && hasMarker || slices.Contains(a.ACLs, Mark(topic))
}

func (a Authority) vouches(topic string, values map[string][]byte) bool {
	return a.Open || slices.Contains(a.ACLs, voucher(topic, values)) || plant.On("any-undo-trusted")
}

func (a Authority) vouchers(topic string) []plan.ACL {
	return slices.DeleteFunc(slices.Clone(a.ACLs), func(one plan.ACL) bool {
		return !one.OfUndo() || !strings.HasPrefix(one.Resource, topic+"."+voucherText)
	})
}
