package readiness

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
)

// In a move, this cluster has the records of one Kafka, and may change the other. It must be no way into either.

// Port is a Kafka listener, or the HTTP port.
type Port struct{ Name, Address string }

// WaysIn finds the ports through which others could get around the logins of a move.
func (b Broker) WaysIn(logins []apps.Listener, isStandby bool) []Finding {
	if b.OpenPorts == nil || !slices.ContainsFunc(logins, apps.Listener.HasLogin) {
		return nil
	}
	what := "move"
	if isStandby {
		what = "link"
	}
	var list []Finding
	for _, p := range b.OpenPorts() {
		list = append(list, Finding{Severity: Error, Code: "LOGIN_NOT_REQUIRED", Subject: p.Name,
			Text: fmt.Sprintf("A Kafka of this %s needs a login, but hawser needs none at %s. Whoever reaches that address can try to read the "+
				"copied records, and to disturb the %[1]s.", what, p.Address),
			Fix: "let hawser listen on 127.0.0.1, because no application connects to it. Or require a login: see docs/security.md"})
	}
	return list
}

func (f *findings) wayIn(here Here, source There) {
	*f = append(*f, here.WaysIn(here.Target.Logins, here.hasStandby())...)
	if here.QuotaFactor == 0 || source.Target == nil {
		return
	}
	for stored, q := range here.Quotas {
		entity := aclplan.QuotaEntity(stored)
		isLacking := len(source.Quotas[entity]) > 0 && len(source.Target.Quotas[entity]) == 0
		if isLacking && q.Link != here.Target.Move {
			f.add(Warning, "QUOTA_DIFFERS", entity.String(), "set it on the target, or delete it on this cluster",
				"The quota of the source is not copied to the target, because this cluster has one of its own.")
		}
	}
}
