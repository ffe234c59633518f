package api

// KindReadiness is the kind of Readiness.
const KindReadiness = "LinkReadinessData"

// Readiness says what applications would miss if the source of a link died now.
type Readiness struct {
	Kind     string   `json:"kind"`
	Metadata Metadata `json:"metadata"`
	LinkName string   `json:"link_name"`
	Ready    bool     `json:"ready"` // it has no error that is not acknowledged
	// LastRehearsalMs is when the last successful rehearsal ended, in Unix ms. It is absent for never.
	LastRehearsalMs int64 `json:"last_rehearsal_ms,omitempty"`
	// SourceReadMs is when the source was last read for a check, in Unix ms. It is absent if that has not succeeded yet.
	SourceReadMs int64     `json:"source_read_ms,omitempty"`
	Findings     []Finding `json:"findings"`
}

// Finding is one result of a check. docs/readiness.md lists the codes.
type Finding struct {
	Code         string `json:"code"`
	Subject      string `json:"subject,omitempty"` // a topic, group or principal
	Severity     string `json:"severity"`          // ERROR or WARNING
	Message      string `json:"message"`
	Fix          string `json:"fix"`
	Acknowledged bool   `json:"acknowledged"`
}
