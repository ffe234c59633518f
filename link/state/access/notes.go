package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The codes of the notes. They are those of the link's check.
const (
	CodeNarrowed    = "ACLS_NARROWED"
	CodeLeftOut     = "ACLS_LEFT_OUT"
	CodeRefused     = "ACL_REFUSED"
	CodeRevoked     = "ACL_REVOKED_ON_SOURCE"
	CodeDiffers     = "ACLS_DIFFER"
	CodeUserDeleted = "USER_DELETED_ON_SOURCE"
	CodeUnknownIDs  = "TRANSACTIONAL_IDS_UNKNOWN"
	CodeUnbound     = "LOCK_MAY_NOT_BIND"
	CodeQuotaLeft   = "QUOTA_LEFT_OUT"
	CodeQuotaLimits = "QUOTA_LIMITS_HAWSER"
)

// entriesShown is how many ACLs one note names.
const entriesShown = 20

const byHand = "create what your applications need on the target, and acknowledge this"

var words = []struct{ subject, because, fix string }{
	coversOwn: {"in-use", "they cover topics, groups or transactional IDs of the target's own", byHand},
	coversUnseen: {"hidden", "hawser may not see what else they cover on the target",
		"give hawser's user DESCRIBE on the topics and transactional IDs that are closed to it on the target, or acknowledge this"},
	closes:      {"open", "they could close what is open to everybody on the target", byHand},
	ofCluster:   {"cluster", "the target has topics of its own, or does not show all to hawser", byHand},
	shutsHawser: {"hawser", "they would stop hawser too", "create them on the target when it is live, and acknowledge this"},
	stopsUsedID: {"transactions", "they would stop transactional IDs that are in use on the target", byHand},
	revokedThere: {"revoked", "the target had revoked them when their topics or groups returned",
		"revoke them on the source too, or create them on the target, or acknowledge this"},
	lacksNetworks: {SubjectNetworks, "they or a DENY that limits them have a network as their host, and the target is not known to match networks",
		"upgrade the target to Kafka 4.4 with its metadata.version. Otherwise, " + byHand},
	lacksDeny: {"deny", "the target does not get a DENY that limits them", byHand},
}

func listed(list []aclplan.ACL) string {
	texts := make([]string, len(list))
	for i, a := range list {
		texts[i] = a.String()
	}
	return brief.List(texts, entriesShown)
}

// Notes says how the ACLs of a move's target differ from those of its source. It leaves out what only spares the topics that have moved.
// It also leaves out the ALLOWs of hawser's own users, because no application misses them.
func (c Copies) Notes() (notes []aclplan.AccessNote) {
	d := c.d
	source := slices.DeleteFunc(slices.Clone(d.source.list()), d.allowsHawser)
	those := func(test func(aclplan.ACL) bool) []aclplan.ACL {
		return slices.DeleteFunc(slices.Clone(source), func(a aclplan.ACL) bool { return !test(a) })
	}
	for why := coversOwn; why <= lacksDeny; why++ {
		notes = append(notes, d.notesFor(why, source)...)
	}
	if _, known := d.Move.OnSource[Transactional]; !known && d.Move.Default != Open {
		if list := those(func(a aclplan.ACL) bool {
			return a.ResourceType == Transactional && grants(a, "WRITE") && !a.Denies() && !d.wanted[a]
		}); len(list) > 0 {
			notes = append(notes, aclplan.AccessNote{Code: CodeUnknownIDs, IsError: true,
				Text: "Transactional producers may be refused on the target. Hawser cannot list the IDs that they use on the source, and cannot copy " +
					listed(list) + ".",
				Fix: "give the link's user DESCRIBE on the source's transactional ID *. Otherwise, " + byHand})
		}
	}
	for _, a := range c.Refused() {
		notes = append(notes, aclplan.AccessNote{Code: CodeRefused, Subject: a.Resource, Text: c.Refusal(a),
			Fix: "replace it on the source by one that the target accepts. Otherwise, " + byHand})
	}
	return notes
}

// notesFor names those entries of the source that the target does not get as they are, for one reason.
func (d *decision) notesFor(why reason, source []aclplan.ACL) (notes []aclplan.AccessNote) {
	add := func(code, what string, partial bool) {
		list := slices.DeleteFunc(slices.Clone(source), func(a aclplan.ACL) bool { return d.reasons[a] != why || d.partial[a] != partial })
		if len(list) > 0 {
			notes = append(notes, aclplan.AccessNote{Code: code, Subject: words[why].subject, Fix: words[why].fix,
				Text: fmt.Sprintf("These ACLs are %s, because %s: %s.", what, words[why].because, listed(list))})
		}
	}
	add(CodeNarrowed, "narrowed to the names that the link copies", true)
	add(CodeLeftOut, "not copied", false)
	return notes
}

// Refused lists the wanted entries that the target does not accept.
func (c Copies) Refused() []aclplan.ACL {
	return slices.DeleteFunc(slices.Clone(c.Wanted), func(a aclplan.ACL) bool { return c.d.Refused[a] == "" || c.d.seen[a] })
}

// Refusal is a sentence about one of them.
func (c Copies) Refusal(a aclplan.ACL) string {
	return fmt.Sprintf("The target refuses the ACL %s: %s.", a, strings.TrimSuffix(c.d.Refused[a], "."))
}

// NeedsNames reports whether the result depends on the groups or transactional IDs of the source.
func (c Copies) NeedsNames() bool {
	return slices.ContainsFunc(c.d.Source, func(a aclplan.ACL) bool {
		return c.d.reasons[a] != fits && (a.ResourceType == Group || a.ResourceType == Transactional)
	})
}

// HasOwnTopics reports whether the target has topics that the link does not bring, or may have.
func (c Copies) HasOwnTopics() bool { return c.d.hasTopics }

// Revoked is the note about such a result of Shared.
func Revoked(a aclplan.ACL) aclplan.AccessNote {
	return revocation(a, "this link has not created it there")
}

func revocation(a aclplan.ACL, because string) aclplan.AccessNote {
	return aclplan.AccessNote{Code: CodeRevoked, Subject: a.Principal, Fix: "delete it on the target, or acknowledge this",
		Text: "The source has revoked the ACL " + a.String() + ". The target keeps it, because " + because + "."}
}

// Unbound is the note about Authorizer.Unbound.
var Unbound = aclplan.AccessNote{Code: CodeUnbound,
	Text: "The ACLs of the target do not bind hawser's user. If producers log in the same way, the lock does not stop them.",
	Fix:  "if hawser's user is a super user, acknowledge this. Otherwise, keep producers away from a topic there until it has opened"}
