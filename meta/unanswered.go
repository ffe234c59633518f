package meta

import "github.com/hawserio/hawser/kafka"

// LateChanges has the changes that a link has sent to the other cluster, and that may still take effect.
type LateChanges struct {
	ACLs    []UnansweredACL    `json:"acls,omitempty"`
	Configs []UnansweredConfig `json:"configs,omitempty"`
	Undos   []UnansweredUndo   `json:"undos,omitempty"`
}

// UnansweredUndo is the topic of an undo that may be created, or get its ACLs, until a Unix time in ms.
type UnansweredUndo struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted,omitempty"` // by hawser, so it must not return
	UntilMs int64  `json:"until_ms"`
}

// UnansweredACL may be created so many times, until a Unix time in ms.
type UnansweredACL struct {
	ACL     ACL   `json:"acl"`
	Copies  int   `json:"copies"`
	UntilMs int64 `json:"until_ms"`
}

// UnansweredConfig is a temporary value that a topic may get so many times, until a Unix time in ms.
type UnansweredConfig struct {
	Topic string        `json:"topic"`
	ID    kafka.TopicID `json:"id"` // on the other cluster
	Name  string        `json:"name"`
	Value string        `json:"value"`
	// Known says that Back is the right value. Without Back, the config should not be set.
	Known   bool    `json:"known,omitempty"`
	Back    *string `json:"back,omitempty"`
	Copies  int     `json:"copies"`
	UntilMs int64   `json:"until_ms"`
}
