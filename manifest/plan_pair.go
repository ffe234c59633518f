package manifest

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/rest/api"
)

// A pair is a standby with a target: two Kafkas, of which one stands by for the other. After a switch, hawser reverses the link, but its configs
// and its live side keep the terms of the file. So source always means the Kafka of the link's own bootstrap.servers, and target the other one.

// IsPair reports whether the link makes its target the standby of its source.
func (l Link) IsPair() bool {
	return l.Target() != "" && strings.TrimSpace(l.AllConfigs()[PurposeConfig]) == api.PurposeStandby
}

// IsPair reports the same of an existing link.
func (s LinkState) IsPair() bool {
	return s.target() != "" && strings.TrimSpace(s.Configs[config.LinkPurpose].Value) == api.PurposeStandby
}

func isTargetOfNewPair(target Link, want Manifest, have Cluster) bool {
	return slices.ContainsFunc(want.Links, func(l Link) bool { return l.IsPair() && l.Target() == target.Name && lookup(have.Links, l.Name) == nil })
}

// liveSide needs the status. Its result is no valid side while both clusters accept writes.
func (s LinkState) liveSide() Side { return Side(strings.ToLower(s.Status.Live)) }

// awaitsReversal reports whether a pair has begun a switch, and does not mirror the new live Kafka yet.
func awaitsReversal(s api.LinkStatus) bool {
	return s.Switching || s.State == api.FailingOver || s.State == api.FailedOver
}

// checkSide refuses a side that the link does not have. have is nil for a new link.
func checkSide(want Link, have *LinkState) error {
	isPair := want.IsPair() || have != nil && have.IsPair()
	switch {
	case isPair && want.Live == Here:
		return refuse("live of link %q is here, but its standby is another Kafka, so no application uses hawser. Set live to source or target", want.Name)
	case !isPair && want.Live == Target:
		return refuse("live of link %q is target, which needs the purpose standby and the config %s. Add them, or correct live", want.Name, config.TargetLink)
	}
	return nil
}

// planPair is planLive for an existing pair. Its failback is the same planned switch as its failover.
func planPair(want Link, have LinkState) ([]Step, error) {
	s, live := *have.Status, have.liveSide()
	switch {
	case s.State == api.FailingOver, s.Switching && want.Live != live:
		return nil, switching(s)
	case want.Live == live:
		return nil, nil
	case want.LiveFrom == "" || want.LiveFrom != s.LiveFrom:
		return nil, Outdated(want, s)
	case want.Live == Target:
		return liveStep(FailoverIt, want, live, "planned: the target gets the last records and accepts writes, and the source becomes its standby"), nil
	}
	return liveStep(FailbackIt, want, live, "planned: the source gets the last records and accepts writes, and the target becomes its standby"), nil
}

// checkPairEnds refuses to end a pair. That needs a plan, which says what happens to the locks and copies on the standby.
func checkPairEnds(name string) error {
	return refuse("link %q and its %s stay, because one of its Kafkas is the standby of the other. Keep both, or end the standby with "+
		"'hawser link delete %s'", name, config.TargetLink, shellword.Quote(name))
}
