package source

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The same ACL means different things on two clusters if its host is a network. This file gives the rest of hawser one meaning: a network in
// a aclplan.ACL always matches, and one that its cluster only stores is listed with an unmatched host (rule G14).

// networksLevel is the metadata.version 4.4-IV1.
const networksLevel = 32

// networkSupport says what a cluster does with networks. The authorizer of a broker matches them as soon as it runs Kafka 4.4. The controller
// accepts new ones only after the upgrade was finalized, which shows that all brokers match them.
type networkSupport struct{ matches, accepts, isHidden bool }

// applies reports whether the network of an entry counts as matching. If the cluster hides its version, the doubt must let nobody in.
func (s networkSupport) applies(a aclplan.ACL) bool { return s.matches || s.isHidden && a.Denies() }

func (c *Cluster) networkSupport(ctx context.Context) (s networkSupport, _ error) {
	const feature = "metadata.version"
	resp, err := c.askAny(ctx, versionsRequest)
	if _, err := offeredIn(resp, err); err != nil {
		return s, err
	}
	answer := resp.(*kmsg.ApiVersionsResponse)
	s.accepts = slices.ContainsFunc(answer.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == feature && f.MaxVersionLevel >= networksLevel
	})
	answer.UnknownTags.Each(func(tag uint32, _ []byte) { s.accepts = s.accepts || tag == protocol.NetworksTag })
	s.matches = s.accepts || slices.ContainsFunc(answer.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == feature && f.MaxVersion >= networksLevel
	})
	showsVersion := slices.ContainsFunc(answer.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == feature }) ||
		slices.ContainsFunc(answer.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool { return f.Name == feature })
	usesZooKeeper := slices.ContainsFunc(answer.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { // so it is older than Kafka 4
		return k.ApiKey == kmsg.LeaderAndISR.Int16() && k.MaxVersion > 0
	})
	s.isHidden = !showsVersion && !usesZooKeeper
	return s, nil
}

// LacksNetworks implements Target.
func (c *Cluster) LacksNetworks(ctx context.Context, list []aclplan.ACL) (bool, error) {
	if !slices.ContainsFunc(list, aclplan.ACL.HasNetwork) {
		return false, nil
	}
	support, err := c.networkSupport(ctx)
	return !support.accepts, err
}

// markUnmatched changes the networks in a list of this cluster's ACLs, if it does not match them.
func (c *Cluster) markUnmatched(ctx context.Context, list []aclplan.ACL) error {
	if !slices.ContainsFunc(list, aclplan.ACL.HasNetwork) {
		return nil
	}
	support, err := c.networkSupport(ctx)
	if err != nil || support.matches {
		return err
	}
	for i := range list {
		if !support.applies(list[i]) {
			list[i].Host = aclhost.Unmatched(list[i].Host)
		}
	}
	return nil
}

// withStoredForms adds the entries that markUnmatched would turn into those of a list.
func (c *Cluster) withStoredForms(ctx context.Context, list []aclplan.ACL) ([]aclplan.ACL, error) {
	var originals []aclplan.ACL
	for _, a := range list {
		if aclhost.IsUnmatched(a.Host) {
			a.Host = aclhost.Original(a.Host)
			originals = append(originals, a)
		}
	}
	if len(originals) == 0 {
		return list, nil
	}
	support, err := c.networkSupport(ctx)
	if err != nil || support.matches {
		return list, err
	}
	return slices.Concat(list, slices.DeleteFunc(originals, support.applies)), nil
}
