package backend

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// wholeLinkCalls came with meta.Switchovers.
var wholeLinkCalls = []string{"links.status", "links.protect", "links.switch", "links.outage-report"}

// checkCoordinator refuses a call that the coordinator of a link is too old for. Another attempt would not help, so it is a bad request. Files then
// go on without the status, as with an old cluster.
func checkCoordinator(members []meta.Member, coordinator int32, call, name string) error {
	isOld := func(m meta.Member) bool { return m.NodeID == coordinator && m.Level < meta.Switchovers.Level }
	if !slices.Contains(wholeLinkCalls, call) || !slices.ContainsFunc(members, isOld) {
		return nil
	}
	return &link.Error{Kind: link.BadRequest, Code: string(mirror.InvalidRequest),
		Text: fmt.Sprintf("Broker %d coordinates cluster link '%s', and its version has no commands for a whole link.", coordinator, name),
		Hint: "Upgrade or stop that broker. In an emergency, fail over now with: hawser mirror failover --pattern '.*' --link " + shellword.Quote(name)}
}
