package api

// KindFenceList is the kind of a list of Fence.
const KindFenceList = "FenceDataList"

// The states of a fence.
const (
	FencePending = "PENDING"
	Fenced       = "FENCED"
	FenceLifting = "LIFTING"
)

// FenceRequest is the body of the commands that create and lift fences.
type FenceRequest struct {
	TopicNames []string     `json:"topic_names,omitempty"` // none for all that the command can be used for
	Configs    []ConfigData `json:"configs,omitempty"`     // credentials that replace those of the link
	Principal  string       `json:"principal,omitempty"`   // the link's own name on the source
}

// Fence keeps producers from writing to the former source of a topic.
type Fence struct {
	TopicName       string      `json:"topic_name,omitempty"` // absent if the topic was deleted here
	SourceTopicName string      `json:"source_topic_name"`
	State           string      `json:"state"`
	LockedOut       []string    `json:"locked_out"` // principals
	ACLs            []string    `json:"acls"`
	WaitingFor      *CodedError `json:"waiting_for,omitempty"`
	Warnings        []string    `json:"warnings,omitempty"`
}

// KindFootprintList is the kind of a list of FootprintItem.
const KindFootprintList = "FootprintItemDataList"

// The types of items that are no ACLs.
const (
	FootprintConfig = "CONFIG"
	FootprintUndo   = "UNDO"
)

// FootprintItem is an ACL, a config or a topic that hawser has on the other cluster of a link, or is about to create there.
type FootprintItem struct {
	Type            string `json:"type"`
	SourceTopicName string `json:"source_topic_name,omitempty"`
	Description     string `json:"description"`
	Reason          string `json:"reason"`
	Until           string `json:"until"`
	Command         string `json:"removal_command"`
}
