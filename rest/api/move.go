package api

// NewTarget is the Kafka that a new migration moves its topics to. It becomes a link with the mode PUSH.
type NewTarget struct {
	ClusterID string       `json:"cluster_id,omitempty"`
	Configs   []ConfigData `json:"configs"`
}

// MovePlan is what a move would cost, and what it would change on the target.
type MovePlan struct {
	Summary    string `json:"summary"`
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"`
	// Bytes is what this cluster would store. It is nil if the source does not tell.
	Bytes *int64 `json:"bytes"`
	// OffsetsToFill have no record, and FillMs estimates the time for them.
	OffsetsToFill int64 `json:"offsets_to_fill"`
	FillMs        int64 `json:"fill_ms"`
	// TimeMs estimates the whole first copy. Each replica on the target then has TargetBytes, and up to FillerBytes more before.
	TimeMs      int64 `json:"time_ms"`
	TargetBytes int64 `json:"target_bytes"`
	FillerBytes int64 `json:"filler_bytes"`
	// Marked has the topics that get transaction markers.
	Marked []string `json:"marked,omitempty"`
	// ForeignCopies has the topics that a standby has from another replicator, with the same names. The link needs the consent to replace them.
	ForeignCopies []string `json:"foreign_copies,omitempty"`
	// Acknowledgements are findings that the plan shows. A client adds them to check.acknowledged when its user confirms the plan.
	Acknowledgements []string `json:"acknowledgements,omitempty"`
	// Translated has the topics that get other offsets, and Refused those that would stop.
	Translated []string `json:"translated"`
	Refused    []string `json:"refused"`
	// Overview has the time, the disk, and what happens to each cluster. Notices has what applications can notice. With Refusals and Warnings,
	// they are the short form of the plan.
	Overview []PlanLine `json:"overview,omitempty"`
	Notices  []string   `json:"notices,omitempty"`
	// Costs, Refusals and Steps say all of that for people.
	Costs    []PlanLine `json:"costs"`
	Refusals []PlanLine `json:"refusals"`
	Steps    []PlanLine `json:"steps"`
	// Warnings are about this cluster.
	Warnings []string `json:"warnings,omitempty"`
}

// FromTarget is the mode of a SwitchPlan that returns the moved topics of a link from its target. The pushes of the link show its progress.
const FromTarget = "FROM_TARGET"
