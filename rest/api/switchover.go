package api

import "strings"

// The states of a link as a whole.
const (
	Protected     = "PROTECTED"     // the live cluster has a usable standby
	NotProtected  = "NOT_PROTECTED" // applications would miss something after a failover
	SourceDown    = "SOURCE_DOWN"
	SourceDamaged = "SOURCE_DAMAGED" // it answers, but has lost something, or works only in part
	FailingOver   = "FAILING_OVER"
	FailedOver    = "FAILED_OVER" // this cluster is live, and has no standby. In a move, the target is live, and may lack records
	Prepared      = "PREPARED"    // this cluster is live, and the former source keeps up with it
	Returning     = "RETURNING"
	Split         = "SPLIT" // some topics accept writes here, and others on the source
)

// SwitchStates lists them.
func SwitchStates() []string {
	return []string{Protected, NotProtected, SourceDown, SourceDamaged, FailingOver, FailedOver, Prepared, Returning, Split, Migrating, Migrated, Sharing}
}

// The clusters that can be live.
const (
	LiveSource = "SOURCE"
	LiveHere   = "HERE"
	LiveBoth   = "BOTH"
	// LiveTarget is only for a link whose target is a standby. For such a link, the source and the target in Live and LiveFrom are those that
	// the user has typed, also while LinkClusters.Reversed is set.
	LiveTarget = "TARGET"
)

// The next actions of an operator.
const (
	ActionProtect  = "PROTECT"
	ActionFailover = "FAILOVER"
	ActionRepair   = "REPAIR"
	ActionPrepare  = "PREPARE"
	ActionFailback = "FAILBACK"
	ActionOther    = "OTHER" // only the command says what to do
)

// The modes of a failover.
const (
	Planned   = "PLANNED"   // without loss. It needs the source
	Emergency = "EMERGENCY" // records that were not mirrored are lost
)

// KindLinkStatus is the kind of LinkStatus.
const KindLinkStatus = "KafkaLinkStatus"

// LinkStatus says which cluster of a link is live, whether it has a standby, and what to do next.
type LinkStatus struct {
	Kind     string       `json:"kind"`
	Metadata Metadata     `json:"metadata"`
	LinkName string       `json:"link_name"`
	State    string       `json:"state"`
	Live     string       `json:"live"`
	Clusters LinkClusters `json:"clusters,omitzero"`
	// HasStandby says that the live cluster has a usable standby.
	HasStandby bool    `json:"has_standby"`
	Summary    string  `json:"summary"` // it follows the state in a sentence
	Causes     []Cause `json:"causes"`
	// Chores is set if the link is not protected only because single topics or users are not ready. A failover would work for all others.
	Chores []Chore `json:"chores,omitempty"`
	// NextAction and NextCommand are empty if there is nothing to do but wait.
	NextAction  string `json:"next_action,omitempty"`
	NextCommand string `json:"next_command,omitempty"`

	TopicsHere     int    `json:"topics_here"`
	TopicsOnSource int    `json:"topics_on_source"`
	RPOMs          *int64 `json:"rpo_ms"` // the highest of the mirror topics; nil if unknown
	// Backlog is set while mirror topics are behind, as in the first copy, and its size is known.
	Backlog *Backlog `json:"backlog,omitempty"`
	// Protects says that the link has the configs of a standby for its whole source. HasAdmin says that it has credentials for a failback.
	Protects bool `json:"protects"`
	HasAdmin bool `json:"has_admin"`
	// Switching is true while a failover or failback goes on by itself.
	Switching bool            `json:"switching"`
	Progress  *SwitchProgress `json:"progress,omitempty"`
	// FailoverMs and FailoverMode describe the failover that has made this cluster live. The mode is empty if commands for topics did that.
	FailoverMs   int64  `json:"failover_ms,omitempty"`
	FailoverMode string `json:"failover_mode,omitempty"`
	HasReport    bool   `json:"has_report"`
	// LiveFrom changes with each step of a switch. A file needs it to move the link.
	LiveFrom string `json:"live_from,omitempty"`

	// LiveTopics is set between two hawser clusters that reach each other.
	LiveTopics *LiveTopics `json:"live_topics,omitempty"`

	Applications *Applications `json:"applications,omitempty"`

	// Purpose is that of link.purpose, or standby for a protecting link without it. Healthy says that the link does what it is for.
	Purpose string `json:"purpose,omitempty"`
	Healthy bool   `json:"healthy"`
	// Headline is what people see in place of the state. NotAStandby says that the link is not judged by whether it has a standby.
	Headline    string `json:"headline,omitempty"`
	NotAStandby bool   `json:"not_a_standby,omitempty"`
	// Details follow the summary. They are no problems.
	Details   []string      `json:"details,omitempty"`
	Steps     []PurposeStep `json:"steps,omitempty"`
	Migration *Migration    `json:"migration,omitempty"`
	Flow      *Flow         `json:"flow,omitempty"`
	View      *LinkView     `json:"view,omitempty"`
	// LiveOn names the live cluster of a link with a target. For such a link, LiveHere in Live only says that the topics have left the source.
	LiveOn string `json:"live_on,omitempty"`
	// Standby is set for a protecting link with a target.
	Standby *Standby `json:"standby,omitempty"`
}

// LiveTopics lists the topics of a bidirectional link by the cluster that took them over last. The other cluster has the same lists, with Here
// and There exchanged.
type LiveTopics struct {
	Here    []string `json:"here,omitempty"`
	There   []string `json:"there,omitempty"`
	Both    []string `json:"both,omitempty"`    // were forced open on both
	Unknown []string `json:"unknown,omitempty"` // also while neither accepts writes
}

// The severities of a cause.
const (
	SeverityError   = "ERROR"
	SeverityWarning = "WARNING"
)

// Codes of causes that a client can wait out, or must not miss.
const (
	CheckRunning  = "CHECK_RUNNING"
	StandbyBehind = "STANDBY_BEHIND"
	MirrorBehind  = "MIRROR_BEHIND"
	SwitchUndone  = "SWITCH_UNDONE"
)

// Cause is one reason for the state of a link, for all topics that share it.
type Cause struct {
	Code     string `json:"code"`
	Severity string `json:"severity"` // ERROR or WARNING
	Message  string `json:"message"`
	// Commands has those that Message quotes, in its order, for the layout. Only the message says whether one should be run.
	Commands []string `json:"commands,omitempty"`
}

// Chore is a topic or a user that the standby is not ready for. Code is that of its cause.
type Chore struct {
	Code    string `json:"code"`
	Subject string `json:"subject"`
}

// DeletionWarnings names the records that the live cluster lacks, and that no repair can deliver after the link is deleted.
func (s LinkStatus) DeletionWarnings() (list []string) {
	if m := s.Migration; m != nil && len(m.Incomplete) > 0 {
		topics := strings.Join(m.Incomplete, ", ")
		if m.Topics-m.TopicsMoved > len(m.Incomplete) { // the list has a limit
			topics += ", and any other that has not moved"
		}
		list = append(list, "These topics have not moved: "+topics+". Hawser's copies of them stay incomplete on the target, so the ACLs that "+
			"keep producers out stay too. Delete those ACLs when you delete a copy, but keep the ALLOW of hawser's user if other ACLs cover the "+
			"topic. Hawser deletes only a copy that still has fillers. Do not "+
			"delete a topic that the target had before.")
	}
	for _, c := range s.Causes {
		switch c.Code {
		case "RECORDS_STRANDED", "RECORDS_HELD_BACK", "NAME_HAS_NEW_READERS", "SOURCE_LOST_RECORDS", "SOURCE_MASS_DELETION", "SOURCE_TOPIC_DELETED",
			"SOURCE_TOPIC_REPLACED", "SOURCE_DELETED_RECORDS":
			list = append(list, "Without the link, 'hawser link repair' cannot deliver these records. "+c.Message)
		case "OFFSETS_STRANDED", "RECORDS_KEPT":
			list = append(list, c.Message)
		case "SOURCE_DOWN", "LINK_PAUSED":
			if s.Flow != nil && s.Flow.Target != nil && s.Flow.Target.Missing != nil {
				list = append(list, "The target lacks "+s.Flow.Target.Missing.Text()+". Without the link, no repair can deliver them when the source is back.")
			} else if s.Clusters.TargetLink != "" && c.Code == SourceDown {
				list = append(list, "The source does not answer, so it is unknown whether it has records or offsets that the target lacks.")
			}
		}
	}
	return list
}

// SwitchProgress says how far a failover or failback is.
type SwitchProgress struct {
	Step       string `json:"step"`
	Topics     int    `json:"topics"`
	TopicsDone int    `json:"topics_done"` // in this step
	Lag        *int64 `json:"lag"`         // offsets to copy; nil if unknown
	LeftMs     *int64 `json:"left_ms"`     // nil if unknown
}

// ProtectRequest makes a link the standby of its whole source.
type ProtectRequest struct {
	// OnlyAdmin leaves the configs of the link as they are.
	OnlyAdmin bool `json:"only_admin,omitempty"`
	// BrokerConfigs takes over the limits and defaults of the source's brokers, also with OnlyAdmin.
	BrokerConfigs bool `json:"broker_configs,omitempty"`
	// Keep names configs of the link that stay as they are.
	Keep []string `json:"keep,omitempty"`
	// AdminConfigs has credentials that may change ACLs and write to the source. They are tested and stored. RemoveAdmin deletes them.
	AdminConfigs []ConfigData `json:"admin_configs,omitempty"`
	RemoveAdmin  bool         `json:"remove_admin,omitempty"`
}

// Protection is the response to a ProtectRequest.
type Protection struct {
	Configs  []ConfigData `json:"configs"` // that were changed
	Set      []string     `json:"set"`     // the same for people
	NotSet   []string     `json:"not_set"` // each with its reason
	Warnings []string     `json:"warnings"`
}

// FailoverRequest makes this cluster the live one for all topics of a link.
type FailoverRequest struct {
	// Mode is Planned or Emergency. Without it, the failover is planned if the source answers.
	Mode     string `json:"mode,omitempty"`
	MaxRPOMs *int64 `json:"max_rpo_ms,omitempty"`
	// KeepTorn keeps every mirrored record, also parts of transactions.
	KeepTorn     bool         `json:"keep_torn,omitempty"`
	NoFence      bool         `json:"no_fence,omitempty"`
	AdminConfigs []ConfigData `json:"admin_configs,omitempty"`
	// KeepTails lets a Kafka that stands by keep its last records from before an emergency. Otherwise, a planned switch copies those topics again.
	KeepTails bool `json:"keep_tails,omitempty"`
	// Leave has topics that stay mirror topics, and are not fenced.
	Leave []string `json:"leave,omitempty"`
	// MaxPauseMs limits the time in which a planned failover lets no cluster accept writes. 0 is the default.
	MaxPauseMs int64 `json:"max_pause_ms,omitempty"`
	// AsOfMs returns the topics and their groups to this Unix time in ms. That is an emergency failover.
	AsOfMs int64 `json:"as_of_ms,omitempty"`
	// SourcePrincipal is the name of the link's own user on the source, if hawser cannot derive it.
	SourcePrincipal string `json:"source_principal,omitempty"`
	// Confirmed has the risks of the plan that was agreed to. A plan with more is refused. nil accepts any plan.
	Confirmed []Risk `json:"confirmed,omitzero"`
	// ConfirmedMode is the mode of that plan. A plan with another one is refused, as when the source has returned meanwhile.
	ConfirmedMode string `json:"confirmed_mode,omitempty"`
}

// FailbackRequest returns all topics of a link to its source. The lists have names of topics on this cluster.
type FailbackRequest struct {
	// FalseAlarm undoes an emergency failover that no client has followed, and leaves the source as it is. The plan has the mode FALSE_ALARM.
	FalseAlarm       bool     `json:"false_alarm,omitempty"`
	Prepare          bool     `json:"prepare,omitempty"` // copy and keep copying, but do not switch
	Recreate         []string `json:"recreate,omitempty"`
	TranslateOffsets []string `json:"translate_offsets,omitempty"`
	Delete           []string `json:"delete,omitempty"` // on the source. They were deleted here
	Leave            []string `json:"leave,omitempty"`  // they stay on this cluster
	// PasswordsSet confirms that the source has the users and passwords that the plan names.
	PasswordsSet bool `json:"passwords_set,omitempty"`
	// NewSinkUIDs confirms that the Flink jobs that the plan names have stopped with a savepoint, and will start without the state of their sinks.
	NewSinkUIDs bool `json:"new_sink_uids,omitempty"`
	// NewClusterID accepts a source that was built again with this ID.
	NewClusterID     string       `json:"new_cluster_id,omitempty"`
	NoLock           bool         `json:"no_lock,omitempty"`
	AcceptDifference bool         `json:"accept_difference,omitempty"`
	AdminConfigs     []ConfigData `json:"admin_configs,omitempty"`
	// SourcePrincipal is the name of the failback's credentials on the source, if hawser cannot derive it.
	SourcePrincipal string `json:"source_principal,omitempty"`
	// Confirmed has the risks of the plan that was agreed to. A plan with more is refused. nil accepts any plan.
	Confirmed []Risk `json:"confirmed,omitzero"`

	// These are as in FailoverRequest. Only a link whose target is a standby takes them, because its failback is the same switch as its failover.
	Mode          string `json:"mode,omitempty"`
	ConfirmedMode string `json:"confirmed_mode,omitempty"`
	MaxRPOMs      *int64 `json:"max_rpo_ms,omitempty"`
	MaxPauseMs    int64  `json:"max_pause_ms,omitempty"`
	NoFence       bool   `json:"no_fence,omitempty"`
	KeepTails     bool   `json:"keep_tails,omitempty"`
}

// The codes of risks.
const (
	RiskLoss          = "LOSS"           // records stay behind, or go to a quarantine topic
	RiskNoFence       = "NO_FENCE"       // both clusters can accept writes
	RiskRestoreACLs   = "RESTORE_ACLS"   // Names has their principals
	RiskRestoreTopics = "RESTORE_TOPICS" // that the source has deleted
	RiskTorn          = "TORN_TRANSACTIONS"
	RiskPresentState  = "PRESENT_STATE" // topics cannot go back in time
	RiskDeleteTopic   = "DELETE_TOPIC"  // on the source
	RiskOtherOffsets  = "OTHER_OFFSETS"
	RiskOverwriteKeys = "OVERWRITE_KEYS"
	RiskRevokeACLs    = "REVOKE_ACLS" // its names are principals
)

// Risk is something that a plan can lose or destroy. Without names, it applies to all topics.
type Risk struct {
	Code  string   `json:"code"`
	Names []string `json:"names,omitempty"`
}

// SwitchPlan is what a failover or failback of a link does, or would do. With obstacles, nothing was changed.
type SwitchPlan struct {
	Mode string `json:"mode,omitempty"` // of a failover, or FalseAlarm
	// Done says that the link is where the command would take it.
	Done      bool       `json:"done"`
	Summary   string     `json:"summary"`
	Lines     []PlanLine `json:"lines"`
	Warnings  []string   `json:"warnings"`
	Obstacles []Obstacle `json:"obstacles"`
	// Prepares says that the command only makes its destination the standby, and switches when it is repeated after that.
	Prepares bool `json:"prepares,omitempty"`
	// Parts is nil if the command has nothing to do.
	Parts *PlanParts `json:"parts,omitempty"`
	// Risks goes into Confirmed, to make the plan binding.
	Risks []Risk `json:"risks,omitzero"`
	// OffsetGap is the most offsets that a failover to a target leaves unused in a partition.
	OffsetGap int64 `json:"offset_gap,omitempty"`
	// NextCommand is the command with the options that the obstacles need. With NeedsChoice, a person must decide whether these are right.
	NextCommand string `json:"next_command,omitempty"`
	NeedsChoice bool   `json:"needs_choice,omitempty"`
	// Topics and ACLs have each change that a failback makes on the source.
	Topics []PushOutcome `json:"topics,omitempty"`
	ACLs   []PlanLine    `json:"acls,omitempty"`
}

// PlanLine is one kind of change, such as "Create" and "2 topics: loyalty, points".
type PlanLine struct {
	Verb string `json:"verb"`
	Text string `json:"text"`
	// ViewText replaces both on a screen with buttons, if they quote a command.
	ViewText string `json:"view_text,omitempty"`
}

// The codes of obstacles that an option of the request removes.
const (
	NeedsMethod      = "NEEDS_METHOD"      // Recreate or TranslateOffsets, for Names
	NeedsPasswords   = "NEEDS_PASSWORDS"   // PasswordsSet, after Names were changed on the source
	NeedsClusterID   = "NEEDS_CLUSTER_ID"  // NewClusterID, which is in Names
	NeedsCredentials = "NEEDS_CREDENTIALS" // AdminConfigs
	PlanChanged      = "PLAN_CHANGED"      // Confirmed, with the risks of the new plan
	FalseAlarm       = "FALSE_ALARM"       // AcceptDifference, which can undo the new records of Names on the source
)

// Obstacle is one reason why a command changes nothing, for all topics that share it.
type Obstacle struct {
	Code    string   `json:"code"`
	Message string   `json:"message"`
	Names   []string `json:"names,omitempty"`
	// Passing says that it usually ends by itself, such as an open transaction.
	Passing bool `json:"passing,omitempty"`
	// Remedies names what removes it, with the least harmful one first. Message has them in words.
	Remedies []string `json:"remedies,omitempty"`
	// ViewText and Actions replace Message on a screen with buttons, if it quotes a command.
	ViewText string   `json:"view_text,omitempty"`
	Actions  []Action `json:"actions,omitempty"`
}

// What a failover did to transactions.
const (
	TransactionsNone     = "NONE"
	TransactionsWhole    = "WHOLE"
	TransactionsUnproven = "UNPROVEN"
	TransactionsMayTear  = "MAY_BE_TORN"
)

// OutageReport is the signed text about the last outage of a link. Times are in the form of RFC 3339. A nil number is unknown.
type OutageReport struct {
	Report          string            `json:"report"` // always "outage"
	ClusterID       string            `json:"cluster_id"`
	SourceClusterID string            `json:"source_cluster_id"`
	Clusters        LinkClusters      `json:"clusters,omitzero"` // with their present names
	LinkName        string            `json:"link_name"`
	Ended           string            `json:"ended,omitempty"` // empty while the outage lasts
	Failover        *ReportedFailover `json:"failover,omitempty"`
	Failback        *ReportedFailback `json:"failback,omitempty"`
	// StandbyClusterID is set if the standby was another Kafka. Failover is then the last switch in either direction, from SourceClusterID to
	// that Kafka, and the outage has ended when the link has a standby again.
	StandbyClusterID string `json:"standby_cluster_id,omitempty"`
	// Repairs has at most 1,000 topics.
	Repairs []ReportedRepair `json:"repairs,omitempty"`
	// LiveTopics is set during an outage between two hawser clusters that reach each other.
	LiveTopics *LiveTopics `json:"live_topics,omitempty"`
	// Topics has at most 1,000 of them, first those that lacked records.
	Topics []ReportedTopic `json:"topics"`
	// Earlier has the reports of up to five emergencies before this switch, the newest first, if the standby is another Kafka. Each has at most
	// 100 Topics.
	Earlier []OutageReport `json:"earlier_emergencies,omitempty"`
}

// ReportedFailover is the first part of an OutageReport.
type ReportedFailover struct {
	At           string     `json:"at"`
	Writable     string     `json:"writable,omitempty"` // when all topics accepted writes
	Principal    string     `json:"principal,omitempty"`
	Mode         string     `json:"mode,omitempty"`
	Topics       int        `json:"topics"`
	RPOMs        *int64     `json:"rpo_ms"`
	Transactions string     `json:"transactions,omitempty"`
	Lines        []PlanLine `json:"lines,omitempty"`
	Warnings     []string   `json:"warnings,omitempty"`
	// Sample is what hawser had compared on both Kafkas of a pair before the switch.
	Sample Sample `json:"sample,omitzero"`
}

// ReportedFailback is the second part of an OutageReport.
type ReportedFailback struct {
	At        string     `json:"at"`
	Principal string     `json:"principal,omitempty"`
	Topics    int        `json:"topics"`
	Lines     []PlanLine `json:"lines,omitempty"`
	Warnings  []string   `json:"warnings,omitempty"`
	// Unmirrored is the number of offsets that only the source had. Compared is the number that were read back from it and found equal.
	Unmirrored *int64 `json:"unmirrored"`
	Compared   *int64 `json:"compared"`
	ReadOnlyMs *int64 `json:"read_only_ms"` // from the first read-only topic until all were mirror topics again
}

// ReportedRepair counts the records that repairs have handled for one topic since the failover.
type ReportedRepair struct {
	Topic   string `json:"topic"`
	Written int64  `json:"written"` // without a choice
	// The others were held back. The owner has chosen to deliver or to discard them, or has not chosen yet.
	Delivered int64 `json:"delivered"`
	Discarded int64 `json:"discarded"`
	Waiting   int64 `json:"waiting"`
}

// ReportedTopic is the share of one topic in an OutageReport.
type ReportedTopic struct {
	Name       string   `json:"name"`
	RPOMs      *int64   `json:"rpo_ms,omitempty"`
	Unmirrored *int64   `json:"unmirrored,omitempty"`
	Method     string   `json:"method,omitempty"`
	Compared   *int64   `json:"compared,omitempty"`
	Quarantine []string `json:"quarantine,omitempty"`
}

// SignedOutageReport has an OutageReport as a JSON Web Signature.
type SignedOutageReport struct {
	SignedReport string `json:"signed_report"`
}
