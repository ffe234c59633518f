package api

// RepairRequest is the body of POST …/links/{link}/repairs.
type RepairRequest struct {
	// Topics limits the repair to these topics. It also brings them back if the source has deleted them.
	Topics []string `json:"topics,omitempty"`
	// IncludeHeld has topics that also get the records that a repair holds back.
	IncludeHeld []string `json:"include_held,omitempty"`
	// PlanID is that of a dry run. The request then fails if there is more to repair than that has shown.
	PlanID string `json:"plan_id,omitempty"`
	// AdminConfigs replaces the link's admin credentials for this request.
	AdminConfigs []ConfigData `json:"admin_configs,omitempty"`
}

// Repair is what one request has given the live cluster, or would.
type Repair struct {
	PlanID   string     `json:"plan_id,omitempty"`
	Lines    []PlanLine `json:"lines"`
	Warnings []string   `json:"warnings"`
	Errors   []string   `json:"errors"` // what was not repaired, and why
	Topics   []string   `json:"topics"`
	// Written, Held and Derived count records. Applications write the derived ones again from their input.
	Written int64 `json:"written"`
	Held    int64 `json:"held"`
	Derived int64 `json:"derived"`
	// More says that the request has used up its time. Send it again to continue.
	More bool `json:"more,omitempty"`
}
