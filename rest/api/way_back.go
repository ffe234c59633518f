package api

// KindFailbackTrial is the kind of FailbackTrialResponse.
const KindFailbackTrial = "FailbackTrialData"

// NoFailback is the method of a source that takes no records back. The others are SAME_OFFSETS and TRANSLATE_OFFSETS.
const NoFailback = "NONE"

// WayBack says which failback the source of a link would take, as far as reading tells.
type WayBack struct {
	Method      string   `json:"method"`
	Needs       []string `json:"needs,omitempty"` // what that failback needs beside its command
	RoundTripMs float64  `json:"round_trip_ms"`
	Agent       bool     `json:"agent"` // one that allows writes is connected
}

// FailbackTrialRequest asks to try a failback on a scratch topic of the source.
type FailbackTrialRequest struct {
	Configs   []ConfigData `json:"configs,omitempty"`   // credentials that replace those of the link. They are not stored
	Principal string       `json:"principal,omitempty"` // their name on the source
}

// FailbackTrial is the result of such a trial.
type FailbackTrial struct {
	AtMs      int64  `json:"at_ms"`
	Principal string `json:"principal,omitempty"`
	// Method is the best one that has worked. Problems says why it is not SAME_OFFSETS, or why Lock is false.
	Method   string   `json:"method"`
	Lock     bool     `json:"lock"`
	Problems []string `json:"problems,omitempty"`
}

// FailbackTrialResponse says what a trial changes on the source and then undoes. A dry run has no result.
type FailbackTrialResponse struct {
	Kind     string         `json:"kind"`
	Metadata Metadata       `json:"metadata"`
	Changes  []string       `json:"changes"`
	Result   *FailbackTrial `json:"result,omitempty"`
}
