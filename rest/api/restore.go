package api

// The kinds of RestoreItem that wait for a confirmation.
const (
	WaitsFence       = "FENCE"
	WaitsFailback    = "FAILBACK"
	WaitsPush        = "PUSH"
	WaitsRoleChange  = "ROLE_CHANGE"
	WaitsForwarding  = "FORWARDING"
	WaitsClients     = "CLIENTS"
	WaitsConnections = "REVERSE_CONNECTIONS"
	WaitsSchemas     = "SCHEMAS"
	WaitsBackups     = "BACKUPS"
)

// RestoreStatus describes a cluster after a restore, or after a start from a copy. An addition of hawser. Times are in Unix ms.
type RestoreStatus struct {
	Waiting []RestoreItem `json:"waiting"`
	// Expiring has what is deleted from KeepUntilMs on. That is 0 if nothing is kept any more.
	Expiring    []RestoreItem `json:"expiring"`
	KeepUntilMs int64         `json:"keep_until_ms"`
}

// RestoreItem is something that a restored cluster would do.
type RestoreItem struct {
	Kind     string   `json:"kind"`
	LinkName string   `json:"link_name,omitempty"`
	Topics   []string `json:"topics,omitempty"`
	Message  string   `json:"message"` // it names the link and the first topics
}

// RestoreMessages returns the messages of items.
func RestoreMessages(items []RestoreItem) (list []string) {
	for _, item := range items {
		list = append(list, item.Message)
	}
	return list
}

// ConfirmRestoreRequest lets a restored cluster act.
type ConfirmRestoreRequest struct {
	LinkName string `json:"link_name,omitempty"` // only this link; otherwise all links and the backups
	// Discard forgets the restored fences, failbacks and pushes first, without a change on the other cluster.
	Discard      bool `json:"discard,omitempty"`
	ValidateOnly bool `json:"validate_only,omitempty"`
}

// ConfirmedRestore is what a confirmation has done.
type ConfirmedRestore struct {
	Continued []RestoreItem `json:"continued"`
	Discarded []RestoreItem `json:"discarded"`
}

// KeepRestoredRequest sets for how long from now a restored cluster deletes no records.
type KeepRestoredRequest struct {
	KeepMs       *int64 `json:"keep_ms"`
	ValidateOnly bool   `json:"validate_only,omitempty"`
}
