package obstacle

// The obstacles of the failback, push or fence of a topic.
const (
	TopicRefused      Code = "TOPIC_REFUSED" // its state does not allow the command
	NotCompared       Code = "NOT_COMPARED"
	OffsetsDiffer     Code = "OFFSETS_DIFFER" // an offset would name two records
	TopicReplaced     Code = "TOPIC_REPLACED" // the source has lost the topic, or has another one with its name
	IncompleteCopy    Code = "INCOMPLETE_COPY"
	WouldDuplicate    Code = "WOULD_DUPLICATE"
	TombstonesExpired Code = "TOMBSTONES_EXPIRED"
	SchemaIDsDiffer   Code = "SCHEMA_IDS_DIFFER"
	TooManyKeys       Code = "TOO_MANY_KEYS"
	UndoesRecovery    Code = "UNDOES_RECOVERY"
	UndoesDeletion    Code = "UNDOES_DELETION"
	MorePartitions    Code = "MORE_PARTITIONS"
	TearsTransactions Code = "TEARS_TRANSACTIONS"
	OpenTransaction   Code = "OPEN_TRANSACTION"
	GroupsInUse       Code = "GROUPS_IN_USE"
	AwaitsTopic       Code = "AWAITS_TOPIC" // another topic of the command was refused
	LacksPermissions  Code = "LACKS_PERMISSIONS"
	CannotLock        Code = "CANNOT_LOCK"
	CannotFence       Code = "CANNOT_FENCE"
	ChangeRefused     Code = "CHANGE_REFUSED" // by the other cluster
	TrialRunning      Code = "TRIAL_RUNNING"
)
