package api

import "cmp"

// KindReadiness is the kind of Readiness.
const KindReadiness = "LinkReadinessData"

// Readiness says what applications would miss if the source of a link died now.
type Readiness struct {
	Kind     string   `json:"kind"`
	Metadata Metadata `json:"metadata"`
	LinkName string   `json:"link_name"`
	Ready    bool     `json:"ready"` // it has no error that is not acknowledged
	// ReadyFor is what the link is checked for, such as "a failover".
	ReadyFor string `json:"ready_for,omitempty"`
	// LastRehearsalMs is when the last successful rehearsal ended, in Unix ms. It is absent for never.
	LastRehearsalMs int64 `json:"last_rehearsal_ms,omitempty"`
	// SourceReadMs is when the source was last read for a check, in Unix ms. It is absent if that has not succeeded yet.
	SourceReadMs int64     `json:"source_read_ms,omitempty"`
	Findings     []Finding `json:"findings"`
	// Loss is set while the source cannot be read.
	Loss *FailoverLoss `json:"failover_loss,omitempty"`
	// WayBack is absent if it is unknown, or not a failback. FailbackTrial is the last one.
	WayBack       *WayBack       `json:"way_back,omitempty"`
	FailbackTrial *FailbackTrial `json:"failback_trial,omitempty"`
	// ClientAddresses is what clients get after a failover.
	ClientAddresses []ListenerAddresses `json:"client_addresses,omitempty"`
}

// ListenerAddresses is what a listener for clients advertises.
type ListenerAddresses struct {
	Listener  string   `json:"listener"`
	Protocol  string   `json:"security_protocol"`
	Addresses []string `json:"addresses"` // host:port of each live broker
}

// FailoverLoss is what a failover of all mirror topics of a link would lose now.
type FailoverLoss struct {
	Topics int `json:"topics"`
	// SinceMs is the last time at which the topics had all records, in Unix ms. TopicsBehind never had, and do not count for it.
	SinceMs      int64 `json:"since_ms,omitempty"`
	TopicsBehind int   `json:"topics_behind"`
	// RecordsAtLeast is what the source was known to have beyond the mirror topics.
	RecordsAtLeast int64 `json:"records_at_least"`
}

// Causes groups the findings that are not acknowledged by severity and code, in their order. A fix that differs begins another group.
func (r Readiness) Causes() (causes [][]Finding) {
	places := map[[3]string]int{}
	for _, f := range r.Findings {
		if f.Acknowledged {
			continue
		}
		key := [3]string{f.Severity, f.Code, cmp.Or(f.FixAll, f.Fix)}
		if _, is := places[key]; !is {
			places[key], causes = len(causes), append(causes, nil)
		}
		causes[places[key]] = append(causes[places[key]], f)
	}
	return causes
}

// Finding is one result of a check. docs/codes.md lists the codes.
type Finding struct {
	Code         string `json:"code"`
	Subject      string `json:"subject,omitempty"` // a topic, group or principal
	Severity     string `json:"severity"`          // ERROR or WARNING
	Message      string `json:"message"`
	Fix          string `json:"fix"`
	FixAll       string `json:"fix_all,omitempty"` // for several findings with this code, if Fix names the subject
	Acknowledged bool   `json:"acknowledged"`
	// Acknowledgement is the entry of the link config check.acknowledged that accepts only this finding.
	Acknowledgement string `json:"acknowledgement,omitempty"`
	// Action does what Fix says, if that is a command for the link.
	Action *Action `json:"action,omitempty"`
}

// TargetDown is the code of the finding that hawser cannot use the target of a link. No acknowledgement accepts it.
const TargetDown = "TARGET_DOWN"
