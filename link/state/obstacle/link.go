package obstacle

// The remedies that are options of the commands for a whole link.
const (
	AcceptLoss   Remedy = "ACCEPT_LOSS"
	SwitchAtOnce Remedy = "SWITCH_AT_ONCE" // to a Kafka that is no standby yet
	NoFence      Remedy = "NO_FENCE"
	Leave        Remedy = "LEAVE"
	LongerPause  Remedy = "LONGER_PAUSE"
	AnyRPO       Remedy = "ANY_RPO"
	PresentState Remedy = "PRESENT_STATE" // instead of an earlier one
	PasswordsSet Remedy = "PASSWORDS_SET"
	NewSinkUIDs  Remedy = "NEW_SINK_UIDS"
	NewClusterID Remedy = "NEW_CLUSTER_ID"
)

// The remedies that are other commands.
const (
	FailOver     Remedy = "FAIL_OVER"
	FailBack     Remedy = "FAIL_BACK"
	PlanFailback Remedy = "PLAN_FAILBACK"
	MirrorAgain  Remedy = "MIRROR_AGAIN" // and keep the source as it is
	Protect      Remedy = "PROTECT"
	Fence        Remedy = "FENCE"
	Follow       Remedy = "FOLLOW"
	Repair       Remedy = "REPAIR"
	Choose       Remedy = "CHOOSE" // what happens to held-back records
	UndoFailover Remedy = "UNDO_FAILOVER"
	Unfence      Remedy = "UNFENCE"
	ResumeLink   Remedy = "RESUME_LINK"
	ResumeTopics Remedy = "RESUME_TOPICS"
	NoSchemaSync Remedy = "NO_SCHEMA_SYNC"
	Check        Remedy = "CHECK"
	Describe     Remedy = "DESCRIBE"
	ListMirrors  Remedy = "LIST_MIRRORS"
	ListTasks    Remedy = "LIST_TASKS"
	MirrorAll    Remedy = "MIRROR_ALL"
	DeleteLink   Remedy = "DELETE_LINK"
)

// The commands that only a status or a sentence advises. No obstacle offers them.
const (
	AcceptCluster     Remedy = "ACCEPT_CLUSTER" // whose ID is its name
	Acknowledge       Remedy = "ACKNOWLEDGE"    // findings
	Cancel            Remedy = "CANCEL"         // the running switch
	Configure         Remedy = "CONFIGURE"
	FailBackAtOnce    Remedy = "FAIL_BACK_AT_ONCE"
	FenceTopics       Remedy = "FENCE_TOPICS"
	FixFinding        Remedy = "FIX_FINDING" // with the command that the finding has
	FollowTopics      Remedy = "FOLLOW_TOPICS"
	PlanFollow        Remedy = "PLAN_FOLLOW"
	RepairTopics      Remedy = "REPAIR_TOPICS"
	MirrorTopic       Remedy = "MIRROR_TOPIC" // its names are the one here and the one on the source
	MirrorTopicsAgain Remedy = "MIRROR_TOPICS_AGAIN"
	ReturnTopics      Remedy = "RETURN_TOPICS" // the same, but refused if that undoes a recovery
	Promote           Remedy = "PROMOTE"
)
