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
	// OffsetsToFill have no record, and FillMs estimates the least time for them.
	OffsetsToFill int64 `json:"offsets_to_fill"`
	FillMs        int64 `json:"fill_ms"`
	// Translated has the topics that get other offsets, and Refused those that would stop.
	Translated []string `json:"translated"`
	Refused    []string `json:"refused"`
	// Costs, Refusals and Steps say all of that for people.
	Costs    []PlanLine `json:"costs"`
	Refusals []PlanLine `json:"refusals"`
	Steps    []PlanLine `json:"steps"`
	// Warnings are about this cluster.
	Warnings []string `json:"warnings,omitempty"`
}
