package meta

import "github.com/hawserio/hawser/kafka"

// TopicReturn takes a topic that has moved back to the source of its move. "Source" and "target" are always those of the move. Package
// link/state/wayback explains the stages. Times are Unix ms, and lists are by partition.
type TopicReturn struct {
	// Wave is the same for the topics of one command. They switch together.
	Wave    kafka.TopicID `json:"wave"`
	Stage   string        `json:"stage"`
	StageMs int64         `json:"stage_ms"`
	SinceMs int64         `json:"since_ms"`
	// Finish is false while the return is only prepared.
	Finish bool `json:"finish,omitempty"`

	// Login names the secret of the link that may write to the source, and Principal is its user. With an empty Login, the link's own is used.
	Login     string `json:"login,omitempty"`
	Principal string `json:"principal,omitempty"`
	// LocksSource and LocksTarget are false for a cluster on which no ACL keeps producers out.
	LocksSource bool `json:"locks_source,omitempty"`
	LocksTarget bool `json:"locks_target,omitempty"`

	// Copy is the stopped mirror topic on this cluster. It is zero if the move has let go of the topic.
	Copy     kafka.TopicID `json:"copy,omitzero"`
	SourceID kafka.TopicID `json:"source_id,omitzero"` // zero if the source has no such topic
	TargetID kafka.TopicID `json:"target_id"`
	// Stops has the offsets below which the move had compared both clusters.
	Stops []kafka.Offset `json:"stops,omitempty"`
	// Starts has the offsets from which the target is read. Without them, both logs are compared whole (rule F31).
	Starts []kafka.Offset `json:"starts,omitempty"`
	// Fence is the fence that the source had, without its ACLs. A cancellation sets it again.
	Fence    *Fence      `json:"fence,omitempty"`
	Recreate *Recreation `json:"recreate,omitempty"`

	// Kept has the records that stay on the source although the target lacks them. Producers have committed transactions that only the source
	// has, also if the topic is replaced. TargetLeads says that groups get the target's offsets even where the source has higher ones (rule F13).
	Kept        []KeptRange        `json:"kept,omitempty"`
	Producers   []kafka.ProducerID `json:"producers,omitempty"`
	TargetLeads bool               `json:"target_leads,omitempty"`
	// Seam is where the source has opened. It waits here until the new mirror topic has it. It needs Seams, as do the three fields above.
	Seam *Seam `json:"seam,omitempty"`

	// Replacement is the topic that this return, or a canceled one, has created on the source in place of the one that has moved.
	Replacement kafka.TopicID `json:"replacement,omitzero"`
	// Copied has the offsets up to which a canceled return has left records of the target on the source.
	Copied   []kafka.Offset `json:"copied,omitempty"`
	Error    string         `json:"error,omitempty"` // why hawser has canceled the return
	Warnings []string       `json:"warnings,omitempty"`
}

// Recreation is what a return saves of the source's topic before it deletes that topic, and creates it again.
type Recreation struct {
	// Saved has the offsets that only the source has, and Quarantine names the topic of this cluster that gets them. It is empty if there are none.
	Saved      []OffsetRange     `json:"saved,omitempty"`
	Quarantine string            `json:"quarantine,omitempty"`
	Replicas   int16             `json:"replicas"`
	Configs    map[string]string `json:"configs,omitempty"`
}
