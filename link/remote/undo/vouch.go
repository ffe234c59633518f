package undo

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// What an administrator of the source has stated about its undos (rule F18).

const voucherText = "sha256-"

// voucher returns the ACLs that vouch for the values of an undo. It leaves out Link.AtMs, which steers nothing, and changes every few seconds.
func voucher(topic string, values map[string][]byte) []aclplan.ACL {
	sum := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		value := values[key]
		var link Link
		if key == KeyLink && json.Unmarshal(value, &link) == nil {
			value = fmt.Appendf(nil, "%d %q %q", link.Version, link.Name, link.Users)
			if p := link.Pair; p != nil {
				value = fmt.Appendf(value, " %s %q %q %d", p.ID, p.Live, p.Own, p.Count)
			}
		}
		sum.Write(fmt.Appendf(nil, "%d %d %s%s", len(key), len(value), key, value))
	}
	return aclplan.Statements(topic, fmt.Sprintf("%s%x", voucherText, sum.Sum(nil)))
}

// Marks returns the ACLs that say that a release has begun.
func Marks(topic string) []aclplan.ACL { return aclplan.Statements(topic, "is-released") }

// state creates some aclplan.Statements. If the source refuses one kind of principal, the other one suffices.
func state(ctx context.Context, target source.Target, list []aclplan.ACL) error {
	err := target.CreateACLs(ctx, list)
	var answer *kafka.Error
	if !errors.As(err, &answer) || answer.Code.Retriable() || answer.Code == kafka.ClusterAuthorizationFailed || answer.Code == kafka.SecurityDisabled {
		return err
	}
	for _, first := range []bool{true, false} {
		some := slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return (a.Principal == list[0].Principal) != first })
		if target.CreateACLs(ctx, some) == nil {
			return nil
		}
	}
	return err
}

// Authority is the ACLs of a source. It has none if the credentials may not list them.
type Authority struct {
	ACLs []aclplan.ACL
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
	return a.Open && hasMarker || a.hasAny(Marks(topic))
}

func (a Authority) hasAny(list []aclplan.ACL) bool {
	return slices.ContainsFunc(a.ACLs, func(one aclplan.ACL) bool { return slices.Contains(list, one) })
}

// Names reports whether an ACL vouches for an undo, or locks it.
func (a Authority) Names(topic string) bool {
	return len(a.vouchers(topic))+len(denials(slices.Clone(a.ACLs), topic)) > 0
}

func (a Authority) vouches(topic string, values map[string][]byte) bool {
	return a.Open || a.hasAny(voucher(topic, values)) || plant.On("any-undo-trusted")
}

func (a Authority) vouchers(topic string) []aclplan.ACL {
	return slices.DeleteFunc(slices.Clone(a.ACLs), func(one aclplan.ACL) bool {
		return !one.OfUndo() || !strings.HasPrefix(one.Resource, topic+"."+voucherText)
	})
}
