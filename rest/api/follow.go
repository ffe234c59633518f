package api

// FollowRequest gives up what a protecting link keeps although its source has lost or deleted it.
type FollowRequest struct {
	// Topics has names on this cluster. They also skip their recovery window. Without any, the command takes all that the link keeps.
	Topics []string `json:"topics,omitempty"`
	// PlanID is that of a dry run. The command then fails if the source has lost more since.
	PlanID string `json:"plan_id,omitempty"`
}

// FollowPlan is what a FollowRequest gives up. It has no lines if the link keeps nothing.
type FollowPlan struct {
	ID     string     `json:"id"`
	Lines  []PlanLine `json:"lines"`
	Topics []string   `json:"topics"`
}
