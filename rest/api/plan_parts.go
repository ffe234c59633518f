package api

// PlanParts is a SwitchPlan in the order in which an operator needs it. It has all that Summary, Lines and Warnings say.
type PlanParts struct {
	Title    string       `json:"title,omitempty"` // names both clusters and the direction
	Summary  string       `json:"summary"`
	Clusters LinkClusters `json:"clusters"`
	// Losses is what can be lost, and Duties what the operator must do, in order. Verb is empty if Text is a whole sentence.
	Losses []PlanLine `json:"losses"`
	Duties []PlanLine `json:"duties"`
	// DutiesBefore is how many of the duties come before the plan is confirmed.
	DutiesBefore int `json:"duties_before,omitempty"`
	// Steps is what hawser does itself. StepsSummary has the main ones in one line.
	Steps        []PlanLine `json:"steps"`
	StepsSummary string     `json:"steps_summary"`
	// ChangesSource says that hawser changes records, configs or ACLs on the other cluster, now or when that answers.
	ChangesSource bool     `json:"changes_source"`
	Warnings      []string `json:"warnings"`
}
