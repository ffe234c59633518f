package purpose

import (
	"slices"

	"github.com/hawserio/hawser/rest/api"
)

// TopicNotMirrored is the finding for a topic of the source that the link must hold, and does not.
const TopicNotMirrored = "TOPIC_NOT_MIRRORED"

// Finding is what the table needs to know of a finding of a link's check.
type Finding struct {
	Code, Subject string
	// Manual says that the link has no filters for topics, so that its mirror topics are the chosen ones.
	Manual bool
}

// Finds reports whether the check of a link reports a finding.
func (r Row) Finds(f Finding) bool { return r.finds == nil || r.finds(f) }

// Blames reports whether an error of the check is an error of the status too. Otherwise, it is a warning there.
func (r Row) Blames(f Finding) bool { return r.blames == nil || r.blames(f) }

// ofDisasters has the findings that matter only to an emergency failover, or to a failback.
var ofDisasters = []string{"NO_RECOVERY_WINDOW", "NOT_REHEARSED", "TRANSACTIONS_OVER_LIMIT", "OFFSETS_OVER_LIMIT", "NO_OFFSET_GAP",
	"OFFSET_GAP_TOO_SMALL", "NO_FAILBACK", "FAILBACK_CHANGES_OFFSETS", "NO_FAILBACK_PERMISSION", "NO_FAILBACK_LOCK", "FAILBACK_TOO_SLOW",
	"FAILBACK_TRIAL_FAILED", "TRANSACTION_LOG_HIDDEN", "PRINCIPAL_UNKNOWN", "NO_UNDO_TOPIC", "NO_ACL_CHANGES", "ACLS_MAY_NOT_BIND",
	"REPAIR_CANNOT_CREATE", "LOGIN_NOT_CONFIRMED", "ONE_WAY_PERMISSIONS", "PRODUCERS_NOT_KEPT_OUT", "STANDBY_OWN_TOPIC", "AGENT_NEEDED",
	"ACL_PREVENTS_LOCK", "STANDBY_WITHOUT_TRANSACTIONS"}

// ofApplications has the findings that matter whenever applications continue on this cluster.
var ofApplications = []string{"ACLS_NOT_SYNCED", "ADDRESS_NOT_REACHABLE", "BOOTSTRAP_CERTIFICATE", "CONFIG_DIFFERS", "DEAD_LETTER_TOPIC",
	"GROUP_NOT_SYNCED", "LOGIN_NOT_REQUIRED", "LOGIN_REQUIRED", "NOT_CHECKED", "NO_ACLS", "NO_AUTHORIZER", "NO_CREDENTIALS", "RECORDS_STRANDED",
	"OTHER_STANDBY_LIVE",
	"RECORDS_NOT_COPIED", "SCHEMAS_NOT_MIRRORED", "SCHEMAS_UNRESOLVED", "SCRAM_NOT_ENABLED", "SHARE_LIMIT_LOWER", "SOURCE_LOCKED", "TABLE_INCOMPLETE", "UNREAD_NOT_MIRRORED",
	"USER_NAME_RESERVED", "BOOTSTRAP_NAME_UNKNOWN", "CLIENTS_PINNED", "CLIENT_TELEMETRY", "CONFIG_HIDDEN", "CONFIG_UNSUPPORTED",
	"DELETION_REFUSED", "FAST_ACKS_EXCEEDED", "GROUP_AHEAD", "GROUP_CONFIG_DIFFERS", "LISTENER_GUESSED", "MOVED_ACLS_DIFFER", "NO_LIKE_LISTENER",
	"SOURCE_LEFTOVER", "OLD_CLIENTS", "OLD_LAG_MONITORS", "OWN_TOPIC_IDS", "PRODUCERS_SLOWED", "PRODUCER_ID_REFUSED", "QUOTAS_SHRINK", "QUOTA_DIFFERS",
	"READERS_LEFT_BEHIND", "SHARE_GROUP_WITHOUT_POSITION", "SHARE_STATE_NOT_READ", "SLOW_ACKS", "TOPIC_CONFIG_DIFFERS", "TOPIC_CONFIG_UNSUPPORTED",
	"TWO_PHASE_COMMIT", "DELEGATION_TOKENS", "USER_IMPORT_OLD", "USER_NOT_ON_SOURCE", "OFFSETS_LOST", "OFFSETS_STRANDED", "REPLICATION_WEAKENED",
	"MARKERS_ON_TARGET", "FEWER_REPLICAS", "GROUP_PROTOCOL_MISSING", "NO_WAY_TO_LOG_IN", "TRANSACTIONS_MAY_TEAR"}

// ofAccess has the findings about the ACLs and quotas that a target gets.
var ofAccess = []string{"ACLS_NARROWED", "ACLS_LEFT_OUT", "ACL_REFUSED", "ACL_REVOKED_ON_SOURCE", "TRANSACTIONAL_IDS_UNKNOWN",
	"LOCK_MAY_NOT_BIND", "QUOTA_LEFT_OUT", "QUOTA_LIMITS_HAWSER", "ACLS_DIFFER", "USER_DELETED_ON_SOURCE"}

// Concerned returns the purposes for which a finding counts. It is nil for a code that is in none of the lists, which a test forbids.
func Concerned(code string) []string {
	switch {
	case slices.Contains(ofDisasters, code):
		return []string{api.PurposeStandby}
	case slices.Contains(ofApplications, code), slices.Contains(ofAccess, code):
		return []string{api.PurposeStandby, api.PurposeMigration}
	case slices.Contains(ofMirroring, code):
		return []string{api.PurposeStandby, api.PurposeMigration, api.PurposeSharing}
	}
	return nil
}

// ofTheWay has those of ofApplications that are about what a link copies, and not about what this cluster offers.
var ofTheWay = []string{"ACLS_NOT_SYNCED", "DEAD_LETTER_TOPIC", "GROUP_AHEAD", "GROUP_NOT_SYNCED", "NOT_CHECKED", "READERS_LEFT_BEHIND", "RECORDS_NOT_COPIED",
	"RECORDS_STRANDED", "SCHEMAS_NOT_MIRRORED", "SCHEMAS_UNRESOLVED", "SHARE_GROUP_WITHOUT_POSITION", "SHARE_STATE_NOT_READ", "SOURCE_LEFTOVER",
	"OTHER_STANDBY_LIVE", "SOURCE_LOCKED", "TABLE_INCOMPLETE", "UNREAD_NOT_MIRRORED", "OFFSETS_LOST", "OFFSETS_STRANDED", "TRANSACTIONS_MAY_TEAR"}

// ConcernsTarget reports whether a finding about this cluster also matters to applications that continue on the target of a link.
func ConcernsTarget(code string) bool {
	return slices.Contains(ofTheWay, code) || slices.Contains(ofMirroring, code) && code != "ONE_DISK"
}

// ofPairs has those of ofDisasters that do not depend on this cluster being the standby.
var ofPairs = []string{"TRANSACTIONS_OVER_LIMIT", "TRANSACTION_LOG_HIDDEN", "PRINCIPAL_UNKNOWN", "NO_UNDO_TOPIC", "NO_ACL_CHANGES",
	"ACLS_MAY_NOT_BIND", "REPAIR_CANNOT_CREATE", "NO_FAILBACK"}

// ConcernsPair reports whether a finding that does not concern the target of a move matters if that target stands by.
func ConcernsPair(code string) bool { return slices.Contains(ofPairs, code) }

// hindersMoving leaves out the topics that nobody has chosen yet. The status counts them as the work that is left. A code that only a newer broker
// knows counts.
func hindersMoving(f Finding) bool {
	purposes := Concerned(f.Code)
	counts := purposes == nil || slices.Contains(purposes, api.PurposeMigration)
	notChosen := f.Code == TopicNotMirrored && f.Manual
	return counts && !notChosen
}

// ofMirroring has the findings about mirror topics, and about features that the user has turned on.
var ofMirroring = []string{"SOURCE_NOT_READ", "MIRROR_NOT_ACTIVE", "MIRROR_BEHIND", "TASK_IN_ERROR", "CERTIFICATE_ENDS", "CERTIFICATE_EXPIRED",
	"DISK_TOO_SMALL", "ONE_DISK", "RESTORE_NOT_CONFIRMED", "SCHEMA_COPY_DIFFERS", "SCHEMAS_COPIED_TWICE", "FORWARDING_REFUSED", "FORWARDING_FAILS",
	"BOOTSTRAP_NOT_OFFERED", "BOOTSTRAP_NO_LISTENER", "WINDOW_NOT_KEPT", "TRANSACTIONS_NOT_SYNCED", "ADMIN_LOGIN_FAILS",
	"FAILBACK_TRIAL_LEFT", "GROUP_FILTERS_OVERLAP", "TOKEN_NEEDED", TopicNotMirrored}

func hindersMirroring(f Finding) bool {
	if f.Code == TopicNotMirrored || f.Code == "NOT_CHECKED" && f.Subject == "topics" {
		return !f.Manual
	}
	return slices.Contains(Concerned(f.Code), api.PurposeSharing)
}
