package access

import (
	"fmt"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/moveplan"
)

const anyEntity = "<default>"

// Quotas has the client quotas of a move.
type Quotas struct {
	Source, There aclplan.Quotas
	Given         moveplan.GivenQuotas
	HasOwnTopics  bool
	// Principal and ClientID are hawser's on the target.
	Principal, ClientID string
}

// Select returns those that the target gets. A default would limit its own users too, but one that it has got already stays.
func (q Quotas) Select() (selected aclplan.Quotas, notes []aclplan.AccessNote) {
	selected = aclplan.Quotas{}
	isAny := func(part string) bool { return part == "" || part == anyEntity }
	for _, e := range q.Source.Entities() {
		limits, isNew := q.Source[e], len(q.Given[e]) == 0
		if isNew && len(q.There[e]) > 0 { // the target's own stays
			continue
		}
		if isDefault := isAny(e.User) && isAny(e.ClientID) && isAny(e.IP); isDefault && isNew && q.HasOwnTopics {
			notes = append(notes, aclplan.AccessNote{Code: CodeQuotaLeft, Subject: e.String(), Fix: "set quotas for your applications, and acknowledge this",
				Text: fmt.Sprintf("The default quota %s is not copied, because %s.", e, words[ofCluster].because)})
			continue
		}
		selected[e] = limits
		ofUser := "User:"+e.User == q.Principal || isAny(e.User) && !q.hasOwnQuota()
		if ofUser && isAny(e.IP) && (isAny(e.ClientID) || e.ClientID == q.ClientID) {
			notes = append(notes, aclplan.AccessNote{Code: CodeQuotaLimits, Subject: e.String(),
				Fix:  "give hawser's user a higher quota on the target, or acknowledge this",
				Text: fmt.Sprintf("The copied quota %s also limits hawser's copy on the target: %v.", e, limits)})
		}
	}
	return selected, notes
}

// hasOwnQuota reports whether hawser's user has a limit for its writes, which replaces that of a default.
func (q Quotas) hasOwnQuota() bool {
	for e, limits := range q.There {
		if "User:"+e.User == q.Principal && e.ClientID == "" && limits["producer_byte_rate"] > 0 {
			return true
		}
	}
	return false
}
