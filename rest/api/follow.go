package api

// FollowRequest gives up what a protecting link keeps although its source has lost or deleted it.
type FollowRequest struct {
	// Topics has names on this cluster. They also skip their recovery window.
	Topics []string `json:"topics,omitempty"`
	// Offsets are those of groups, which the source has lost. ACLs are those that it has removed. All is everything that the link keeps.
	Offsets bool `json:"offsets,omitempty"`
	ACLs    bool `json:"acls,omitempty"`
	All     bool `json:"all,omitempty"`
	// PlanID is that of a dry run. The command then fails if the source has lost more since.
	PlanID string `json:"plan_id,omitempty"`
}

// NamesNothing reports whether a request does not say what to give up. Its dry run lists everything, and only the ID of that plan confirms it.
func (rq FollowRequest) NamesNothing() bool {
	return len(rq.Topics) == 0 && !rq.Offsets && !rq.ACLs && !rq.All
}

// FollowPlan is what a FollowRequest gives up. It has no lines if the link keeps nothing.
type FollowPlan struct {
	ID     string     `json:"id"`
	Lines  []PlanLine `json:"lines"`
	Topics []string   `json:"topics"`
}
