package purpose

import "slices"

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
var ofDisasters = []string{"NO_RECOVERY_WINDOW", "NOT_REHEARSED", "TRANSACTIONS_MAY_TEAR", "TRANSACTIONS_OVER_LIMIT", "OFFSETS_OVER_LIMIT", "NO_OFFSET_GAP",
	"OFFSET_GAP_TOO_SMALL", "NO_FAILBACK", "FAILBACK_CHANGES_OFFSETS", "NO_FAILBACK_PERMISSION", "NO_FAILBACK_LOCK", "FAILBACK_TOO_SLOW",
	"FAILBACK_TRIAL_FAILED", "TRANSACTION_LOG_HIDDEN", "PRINCIPAL_UNKNOWN", "NO_UNDO_TOPIC", "NO_ACL_CHANGES", "ACLS_MAY_NOT_BIND",
	"REPAIR_CANNOT_CREATE"}

// hindersMoving leaves out the topics that nobody has chosen yet. The status counts them as the work that is left.
func hindersMoving(f Finding) bool {
	return !slices.Contains(ofDisasters, f.Code) && (f.Code != "TOPIC_NOT_MIRRORED" || !f.Manual)
}

// ofMirroring has the findings about mirror topics, and about features that the user has turned on.
var ofMirroring = []string{"SOURCE_NOT_READ", "MIRROR_NOT_ACTIVE", "MIRROR_BEHIND", "TASK_IN_ERROR", "CERTIFICATE_ENDS", "CERTIFICATE_EXPIRED",
	"DISK_TOO_SMALL", "ONE_DISK", "RESTORE_NOT_CONFIRMED", "SCHEMA_COPY_DIFFERS", "SCHEMAS_COPIED_TWICE", "FORWARDING_REFUSED", "FORWARDING_FAILS",
	"BOOTSTRAP_NOT_OFFERED", "BOOTSTRAP_NO_LISTENER", "WINDOW_NOT_KEPT", "TRANSACTIONS_NOT_SYNCED", "CONFIG_WAITS", "ADMIN_LOGIN_FAILS",
	"FAILBACK_TRIAL_LEFT"}

func hindersMirroring(f Finding) bool {
	if f.Code == "TOPIC_NOT_MIRRORED" || f.Code == "NOT_CHECKED" && f.Subject == "topics" {
		return !f.Manual
	}
	return slices.Contains(ofMirroring, f.Code)
}
