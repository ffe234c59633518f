package event

// What it means that something has entered a state. The log has the names of both states as attributes.
var (
	linkTexts = map[string]string{"ACTIVE": "is connected", "PAUSED": "is paused", "UNAVAILABLE": "cannot reach the other cluster", "FAILED": "has failed"}

	taskNames = map[string]string{"AclSync": "ACL sync", "ConsumerOffsetSync": "Offset sync", "TopicConfigsSync": "Topic config sync",
		"AutoCreateMirror": "Auto-mirroring", "QuotaSync": "Quota sync", "SchemaSync": "Schema sync"}
	taskTexts = map[string]string{"ACTIVE": "works", "IN_ERROR": "has an error", "NOT_CONFIGURED": "is off", "LINK_PAUSED": "waits for the paused link",
		"LINK_UNAVAILABLE": "waits for the other cluster", "LINK_FAILED": "waits for the failed link"}

	mirrorTexts = map[string]string{"ACTIVE": "mirrors its source", "PAUSED": "is paused", "FAILED": "has failed, and is not mirrored",
		"STOPPED": "is no longer mirrored, and accepts writes", "PENDING_STOPPED": "copies its last records for a promotion",
		"STOPPING": "is about to accept writes", "PENDING_SYNCHRONIZE": "copies its last records for a reversal",
		"PENDING_HAND_OVER": "takes over from its source", "PENDING_MIRROR": "is read-only, and about to be a mirror topic",
		"HANDED_OVER": "has handed over to the other cluster", "PENDING_SETUP_FOR_RESTORE": "is compared with its source for a restore",
		"PENDING_RESTORE": "is being restored", "REOPENING": "is about to accept writes again"}

	fenceTexts = map[string]string{"PENDING": "is pending: not set yet, or lifted for a failback", "FENCED": "is set, and denies writes there", "LIFTING": "is being lifted",
		FenceLifted: "is lifted"}

	pushTexts = map[string]string{"LOCKING": "locks the topic on the other cluster", "CHECKING": "compares both clusters",
		"SAVING": "saves the records of the other cluster", "DELETING": "deletes the topic on the other cluster",
		"FETCHING": "reads the copied records back", "REPLACING": "makes the topic a mirror topic again", "CANCELING": "is being canceled",
		"PREPARING": "prepares the other cluster", "COPYING": "copies records", "DRAINING": "copies the last records",
		"HANDING_OVER": "hands the topic over", "OPENING": "makes the topic writable on the other cluster", "COMPLETE": "is complete", "CANCELED": "was canceled",
		"FAILED": "has failed"}
)

func now(texts map[string]string, state string) string {
	if text, known := texts[state]; known {
		return text
	}
	return "is now " + state
}
