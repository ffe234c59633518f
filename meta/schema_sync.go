package meta

// SchemaSync is what a link has decided about its schema registries.
type SchemaSync struct {
	Phase string `json:"phase,omitempty"` // a link/schemas/merge.Phase
	// Highest has the highest ID that was last seen in each context of the source registry. A failover reserves IDs above it.
	Highest map[string]int `json:"highest,omitempty"`
	// Alone says that no topic has followed the source at some time of this outage, so the compatibility levels of the target count.
	Alone bool `json:"alone,omitempty"`
	// Returns says that a failback runs, or has returned the last topic. Nothing else may write to the source registry.
	Returns bool `json:"returns,omitempty"`
	// Borrowed has the subjects that may be in the mode IMPORT because of the link.
	Borrowed []BorrowedSubject `json:"borrowed,omitempty"`
	// Topics has the source topics in which the source registry keeps its schemas, if the link mirrors them.
	Topics []string `json:"topics,omitempty"`
}

// BorrowedSubject is a subject whose mode must be restored.
type BorrowedSubject struct {
	Subject  string `json:"subject"`
	OnSource bool   `json:"on_source,omitempty"`
	Mode     string `json:"mode,omitempty"` // empty if it had none of its own
}
